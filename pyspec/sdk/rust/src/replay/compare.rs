//! Finds the smallest parts in which the code's state differs. The specification's value says how to read the JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use serde_json::{Map, Value};

use super::term::Term;

/// Returns the differences in the variables that the code shows, and adds their names to `compared`.
pub(crate) fn compare_state(
    variables: &BTreeMap<String, Term>,
    shown: Value,
    compared: &mut BTreeSet<String>,
) -> Result<Vec<String>, String> {
    let shown = match shown {
        Value::Object(shown) if !shown.is_empty() => split_roles(variables, shown),
        _ => {
            return Err(format!(
                "`state` must return at least one variable, or nothing is checked; it returned {shown}"
            ));
        }
    };
    let mut differences = Vec::new();
    let mut names = BTreeSet::new();
    for (name, got) in shown {
        let Some(want) = variables.get(&name) else {
            let known = Vec::from_iter(variables.keys().map(String::as_str)).join(", ");
            return Err(format!("`state` has {name:?}, but the variables of the specification are: {known}"));
        };
        differences.extend(diff(&name, want, &got));
        names.insert(name);
    }
    // A variable that comes and goes would count as compared, although some of its values never are.
    if !compared.is_empty() && names != *compared {
        return Err(format!(
            "`state` must always return the same variables: it has {names:?}, and before it had {compared:?}"
        ));
    }
    *compared = names;
    Ok(differences)
}

/// Turns `{"Server": {node: {"term": 1}}}` into `{"Server.term": {node: 1}}`, which is how the files have it.
fn split_roles(variables: &BTreeMap<String, Term>, shown: Map<String, Value>) -> Vec<(String, Value)> {
    let has_fields = |view: &Value| view.as_object().is_some_and(|fields| !fields.is_empty());
    let mut result = Vec::new();
    for (name, value) in shown {
        match value {
            Value::Object(nodes)
                if !variables.contains_key(&name) && !nodes.is_empty() && nodes.values().all(has_fields) =>
            {
                let mut by_field = BTreeMap::<String, Value>::new();
                for (node, view) in nodes {
                    for (field, value) in view.as_object().into_iter().flatten() {
                        by_field.entry(format!("{name}.{field}")).or_default()[&node] = value.clone();
                    }
                }
                result.extend(by_field);
            }
            value => result.push((name, value)),
        }
    }
    result
}

fn diff(path: &str, want: &Term, got: &Value) -> Vec<String> {
    // serde writes a variant with fields as {"Vote": {...}}.
    if let (Some((name, fields @ [_, ..])), Value::Object(outer)) = (want.as_case(), got)
        && let (1, Some(Value::Object(inner))) = (outer.len(), outer.get(name))
    {
        return diff_maps(path, fields, entries_of(inner));
    }
    match (want, got) {
        (Term::None, Value::Null) => vec![],
        (Term::Bool(want), Value::Bool(got)) if want == got => vec![],
        (Term::Int(want), Value::Number(got)) if want.to_string() == got.to_string() => vec![],
        (Term::Text(want), Value::String(got)) if want == got => vec![],
        (Term::Set(want), Value::Array(got)) => diff_sets(path, want, got),
        (Term::List(want), Value::Array(got)) if want.len() == got.len() => want
            .iter()
            .zip(got)
            .enumerate()
            .flat_map(|(i, (want, got))| diff(&format!("{path}[{i}]"), want, got))
            .collect(),
        // In TLA+ a sequence is a function on 1..n, and the files write every such function as a list.
        (Term::List(want), Value::Object(got)) => {
            diff_maps(path, &Vec::from_iter((1..).map(Term::Int).zip(want.iter().cloned())), entries_of(got))
        }
        (Term::Map(want), Value::Object(got)) => diff_maps(path, want, entries_of(got)),
        // JSON has no other way to write a map whose keys are tuples or records.
        (Term::Map(want), Value::Array(got))
            if got.iter().all(|pair| pair.as_array().is_some_and(|p| p.len() == 2)) =>
        {
            diff_maps(path, want, got.iter().map(|pair| (pair[0].clone(), &pair[1])).collect())
        }
        _ => vec![describe(path, want, got)],
    }
}

fn describe(path: &str, want: impl Display, got: impl Display) -> String {
    format!("{path}: the specification has {want}, the code has {got}")
}

fn entries_of(object: &Map<String, Value>) -> Vec<(Value, &Value)> {
    object.iter().map(|(key, value)| (key.as_str().into(), value)).collect()
}

fn is_equal(want: &Term, got: &Value) -> bool {
    diff("", want, got).is_empty()
}

fn is_same_key(want: &Term, got: &Value) -> bool {
    match (want, got) {
        (Term::Int(_) | Term::Bool(_), Value::String(text)) => want.to_string() == *text, // JSON quotes every key
        _ => is_equal(want, got),
    }
}

fn diff_sets(path: &str, want: &[Term], got: &[Value]) -> Vec<String> {
    let mut extra = Vec::from_iter(got);
    let mut differences = Vec::new();
    for element in want {
        match extra.iter().position(|other| is_equal(element, other)) {
            Some(position) => _ = extra.remove(position),
            None => differences.push(format!("{path}: the code lacks {element}")),
        }
    }
    differences.extend(extra.iter().map(|element| format!("{path}: the code has an extra {element}")));
    differences
}

fn diff_maps(path: &str, want: &[(Term, Term)], mut extra: Vec<(Value, &Value)>) -> Vec<String> {
    let mut differences = Vec::new();
    for (key, value) in want {
        let inner = format!("{path}[{key}]");
        match extra.iter().position(|(other, _)| is_same_key(key, other)) {
            Some(position) => differences.extend(diff(&inner, value, extra.remove(position).1)),
            None => differences.push(describe(&inner, value, "no such key")),
        }
    }
    differences.extend(extra.iter().map(|(key, value)| describe(&format!("{path}[{key}]"), "no such key", value)));
    differences
}
