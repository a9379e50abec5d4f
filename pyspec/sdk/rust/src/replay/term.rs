//! A value of the specification, and how it is read from the Informal Trace Format (ITF).

use std::fmt::{self, Display, Formatter};

use serde_json::{Map, Value};

/// The field that holds the name of a message or of a union's case, as in a node's view.
pub(crate) const CASE: &str = "_";

/// A record is a map with texts as keys, a tuple is a list, and an option is its content or `None`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Term {
    None,
    Bool(bool),
    Int(i128),
    Text(String),
    List(Vec<Term>),
    Set(Vec<Term>),
    Map(Vec<(Term, Term)>),
}

impl Term {
    pub(crate) fn read(json: &Value) -> Result<Self, String> {
        match json {
            Value::Bool(value) => Ok(Self::Bool(*value)),
            Value::Number(number) => read_integer(&number.to_string()),
            Value::String(text) => Ok(Self::Text(text.clone())),
            Value::Array(items) => read_all(items).map(Self::List),
            Value::Object(fields) => read_object(fields),
            Value::Null => Err("null is not a value of ITF".into()),
        }
    }

    /// Makes a record that is a case of a union.
    pub(crate) fn case(name: &str, mut fields: Vec<(Term, Term)>) -> Self {
        fields.insert(0, (Self::Text(CASE.into()), Self::Text(name.into())));
        Self::Map(fields)
    }

    /// Returns the name and the fields of a case of a union, or of an element of an enum.
    pub(crate) fn as_case(&self) -> Option<(&str, &[(Term, Term)])> {
        match self {
            Self::Text(name) => Some((name, &[])),
            Self::Map(pairs) => match pairs.split_first()? {
                ((Self::Text(key), Self::Text(name)), fields) if key == CASE => Some((name, fields)),
                _ => None,
            },
            _ => None,
        }
    }
}

fn read_integer(digits: &str) -> Result<Term, String> {
    digits.parse().map(Term::Int).map_err(|_| format!("{digits} is not an integer of at most 128 bits"))
}

fn read_all(items: &[Value]) -> Result<Vec<Term>, String> {
    items.iter().map(Term::read).collect()
}

fn read_pair(json: &Value) -> Result<(Term, Term), String> {
    match json.as_array().map(Vec::as_slice) {
        Some([key, value]) => Ok((Term::read(key)?, Term::read(value)?)),
        _ => Err(format!("{json} in a #map is not a pair")),
    }
}

fn read_object(fields: &Map<String, Value>) -> Result<Term, String> {
    if let (2, Some(Value::String(tag)), Some(content)) = (fields.len(), fields.get("tag"), fields.get("value")) {
        return read_variant(unescape(tag), content);
    }
    match fields.iter().find(|(name, _)| name.starts_with('#')).map(|(name, value)| (name.as_str(), value)) {
        None => read_fields(fields).map(Term::Map),
        Some(("#bigint", Value::String(digits))) => read_integer(digits),
        Some(("#tup", Value::Array(items))) => read_all(items).map(Term::List),
        Some(("#set", Value::Array(items))) => read_all(items).map(Term::Set),
        Some(("#map", Value::Array(items))) => items.iter().map(read_pair).collect::<Result<_, _>>().map(Term::Map),
        Some((name, value)) => Err(format!("cannot read the value {{{name:?}: {value}}}")),
    }
}

fn read_fields(fields: &Map<String, Value>) -> Result<Vec<(Term, Term)>, String> {
    fields.iter().map(|(name, value)| Ok((Term::Text(unescape(name).into()), Term::read(value)?))).collect()
}

fn read_variant(tag: &str, content: &Value) -> Result<Term, String> {
    let is_unit = content == "U_OF_UNIT" || content["#tup"].as_array().is_some_and(Vec::is_empty);
    match (tag, content) {
        ("None", _) if is_unit => Ok(Term::None),
        _ if is_unit => Ok(Term::Text(tag.into())),
        // pyspec wraps these in a record, for readers that need one.
        ("Some", Value::Object(fields)) if fields.len() == 1 && is_marked(&content["value"]) => {
            Term::read(&content["value"])
        }
        ("Some", _) => match Term::read(content)? {
            // Options do not nest, so this is a union's case of that name, which is not `none`.
            Term::None => Ok(Term::Text("None".into())),
            term => Ok(term),
        },
        (_, Value::Object(fields)) if !is_marked(content) => Ok(Term::case(tag, read_fields(fields)?)),
        _ => Ok(Term::case(tag, vec![(Term::Text("value".into()), Term::read(content)?)])),
    }
}

/// Whether a value is an integer, a tuple, a set or a map.
fn is_marked(json: &Value) -> bool {
    json.as_object().is_some_and(|fields| fields.keys().any(|name| name.starts_with('#')))
}

/// Removes the underscore that the files add to keywords, such as `from_`.
fn unescape(name: &str) -> &str {
    name.strip_suffix('_').unwrap_or(name)
}

/// Texts are quoted and `None` is `null`, as in the JSON of the code's state beside which a term is shown.
impl Display for Term {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        let join = |items: &[Term]| items.iter().map(Term::to_string).collect::<Vec<_>>().join(",");
        match self {
            Self::None => write!(out, "null"),
            Self::Bool(value) => write!(out, "{value}"),
            Self::Int(value) => write!(out, "{value}"),
            Self::Text(text) => write!(out, "{text:?}"),
            Self::List(items) => write!(out, "[{}]", join(items)),
            Self::Set(items) => write!(out, "{{{}}}", join(items)),
            Self::Map(pairs) => {
                let pairs: Vec<_> = pairs.iter().map(|(key, value)| format!("{key}:{value}")).collect();
                write!(out, "{{{}}}", pairs.join(","))
            }
        }
    }
}
