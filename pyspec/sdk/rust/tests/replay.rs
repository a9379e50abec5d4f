//! Replay of runs in the Informal Trace Format: what passes, and what a failure says.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};

use pyspec::{Driver, Result, Summary, Value, json, try_replay};
use serde::{Deserialize, Serialize};

#[derive(Deserialize)]
enum Action {
    AddTo { amount: i64 },
}

/// Refuses to go above its limit. Adding 0 panics.
struct Counter {
    count: i64,
    limit: i64,
}

impl Driver for Counter {
    type Action = Action;

    fn apply(&mut self, Action::AddTo { amount }: Action) -> Result {
        assert!(amount != 0, "zero");
        if self.count + amount > self.limit {
            return Err("too much".into());
        }
        self.count += amount;
        Ok(())
    }

    fn state(&self) -> impl Serialize {
        json!({"count": self.count})
    }
}

/// Has one state, and ignores all steps.
struct Constant(Value);

impl Driver for Constant {
    type Action = serde::de::IgnoredAny;

    fn apply(&mut self, _: Self::Action) -> Result {
        Ok(())
    }

    fn state(&self) -> impl Serialize {
        &self.0
    }
}

/// Returns a new folder with one file.
fn save(file: Value) -> PathBuf {
    static FOLDERS: AtomicUsize = AtomicUsize::new(0);
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(FOLDERS.fetch_add(1, Ordering::Relaxed).to_string());
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("run.itf.json"), file.to_string()).unwrap();
    folder
}

fn int(value: i64) -> Value {
    json!({"#bigint": value.to_string()})
}

fn picks(amount: i64) -> Value {
    json!({"amount": {"tag": "Some", "value": int(amount)}, "other": {"tag": "None", "value": {"#tup": []}}})
}

fn state(action: &str, amount: i64, count: i64) -> Value {
    json!({"count": int(count), "hidden": true, "mbt::actionTaken": action, "mbt::nondetPicks": picks(amount)})
}

fn forbid(mut state: Value, action: &str, amount: i64) -> Value {
    state["pyspec::disabled"] = json!([{"action": action, "picks": picks(amount)}]);
    state
}

/// Replays a run that starts with a count of 1, on a counter with a limit of 5.
fn replay_counter(steps: &[Value]) -> std::result::Result<Summary, String> {
    let states = [&[state("init", 0, 1)], steps].concat();
    let outcome =
        try_replay(save(json!({"states": states})), |first| Ok(Counter { count: first.get("count")?, limit: 5 }));
    outcome.map_err(|failure| failure.to_string())
}

/// A run of one step, in which nothing changes.
fn save_constant(mut variables: Value) -> PathBuf {
    variables["mbt::actionTaken"] = json!("wait");
    variables["mbt::nondetPicks"] = json!({});
    save(json!({"states": [variables, variables]}))
}

/// Returns the failure, or an empty text.
fn compare(variables: Value, shown: Value) -> String {
    let outcome = try_replay(save_constant(variables), |_| Ok(Constant(shown.clone())));
    outcome.err().map(|failure| failure.to_string()).unwrap_or_default()
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}

#[test]
fn a_pass_says_what_it_compared() {
    let summary = replay_counter(&[state("add_to", -2, -1), forbid(state("add_to", 6, 5), "add_to", 1)]).unwrap();
    assert_eq!(summary.to_string(), "replayed 1 runs: 2 steps, 1 disabled steps; not compared: hidden");
}

#[test]
fn a_failure_shows_the_step_the_difference_and_the_steps_before() {
    let failure = replay_counter(&[state("add_to", 1, 2), state("add_to", 2, 3)]).unwrap_err();
    let expected = "run.itf.json: step 2, add_to(amount = 2): the states differ
  count: the specification has 3, the code has 4
the steps before it:
    1  add_to(amount = 1)";
    assert!(failure.ends_with(expected), "{failure}");
}

#[test]
fn the_code_must_take_allowed_steps_and_no_others() {
    assert_contains(&replay_counter(&[state("add_to", 9, 10)]).unwrap_err(), "the code refused it: too much");
    let failure = replay_counter(&[forbid(state("add_to", 1, 2), "add_to", 1)]).unwrap_err();
    assert_contains(&failure, "step 2, add_to(amount = 1), which the specification does not allow: the states differ");
}

#[test]
fn a_panic_or_a_missing_variant_is_no_refusal() {
    for (action, amount, report) in [("add_to", 0, "panicked: zero"), ("reset", 1, "does not map it")] {
        assert_contains(&replay_counter(&[forbid(state("add_to", 1, 2), action, amount)]).unwrap_err(), report);
    }
}

#[test]
fn a_variable_may_not_come_and_go() {
    let folder = save_constant(json!({"a": 1, "b": 2}));
    fs::copy(folder.join("run.itf.json"), folder.join("second.itf.json")).unwrap();
    let mut states = vec![json!({"a": 1}), json!({"a": 1, "b": 2})];
    let outcome = try_replay(&folder, |_| Ok(Constant(states.pop().unwrap())));
    fs::remove_dir_all(folder).unwrap();
    assert_contains(&outcome.unwrap_err().to_string(), "always return the same variables");
}

#[test]
fn a_replay_that_checks_nothing_fails() {
    assert_contains(&replay_counter(&[]).unwrap_err(), "no run has a step");
    assert_contains(&compare(json!({"a": 1}), json!({})), "at least one variable");
    assert_contains(&compare(json!({"a": 1}), json!({"b": 1})), "the variables of the specification are: a");
    let failure = try_replay("src", |_| Ok(Constant(json!({"a": 1})))).unwrap_err();
    assert_contains(&failure.to_string(), "there are no *.itf.json files");
}

#[test]
fn a_bad_file_is_named_with_its_fault() {
    for (file, report) in [
        (json!(7), "this is not a run in ITF"),
        (json!({"states": []}), "the run has no states"),
        (json!({"#meta": {"form": "2"}, "states": [{}]}), "update the crate"),
        (json!({"states": [{"a": 1}]}), "a step lacks mbt::actionTaken"),
        (json!({"states": [{"a": {"#bigint": "x"}}]}), "state 0: a: x is not an integer"),
        (json!({"states": [{"a": {"#map": [[1]]}}]}), "is not a pair"),
    ] {
        let failure = try_replay(save(file), |_| Ok(Constant(json!({"a": 1})))).unwrap_err().to_string();
        assert_contains(&failure, "run.itf.json: ");
        assert_contains(&failure, report);
    }
}

#[test]
fn each_kind_of_value_equals_its_json_and_no_other() {
    let vote = json!({"tag": "Vote", "value": {"from_": "n1"}});
    let by_tuple = json!({"#map": [[{"#tup": [1, 2]}, true]]});
    for (value, equal, different, report) in [
        (int(1), json!(1), json!("1"), r#"v: the specification has 1, the code has "1""#),
        (json!([1, 2]), json!([1, 2]), json!([2, 1]), "v[0]: the specification has 1"),
        (json!([1, 2]), json!({"1": 1, "2": 2}), json!([1]), "v: the specification has [1,2]"),
        (json!({"#set": [1, 2]}), json!([2, 1]), json!([2]), "v: the code lacks 1"),
        (json!({"#set": [1]}), json!([1]), json!([1, 1]), "v: the code has an extra 1"),
        (json!({"#map": [[int(1), "a"]]}), json!({"1": "a"}), json!({}), "the code has no such key"),
        (json!({"a": 1}), json!({"a": 1}), json!({"a": 1, "b": 1}), "the specification has no such key"),
        (by_tuple, json!([[[1, 2], true]]), json!([[[1, 2], false]]), "v[[1,2]]: the specification has true"),
        (json!({"tag": "None", "value": {"#tup": []}}), json!(null), json!(0), "the specification has null"),
        (json!({"tag": "Some", "value": {"value": int(1)}}), json!(1), json!(null), "the code has null"),
        (json!({"tag": "Some", "value": {"tag": "None_", "value": "U_OF_UNIT"}}), json!("None"), json!(null), "null"),
        (vote.clone(), json!({"Vote": {"from": "n1"}}), json!({"Vote": {"from": "n2"}}), r#"v["from"]"#),
        (vote, json!({"_": "Vote", "from": "n1"}), json!({"_": "Ask", "from": "n1"}), r#"the code has "Ask""#),
    ] {
        assert_eq!(compare(json!({"v": value}), json!({"v": equal})), "");
        assert_contains(&compare(json!({"v": value}), json!({"v": different})), report);
    }
}

#[test]
fn the_fields_of_a_role_are_compared_for_every_node() {
    let terms = json!({"Node.term": {"#map": [["n1", 1], ["n2", 2]]}});
    assert_eq!(compare(terms.clone(), json!({"Node": {"n1": {"term": 1}, "n2": {"term": 2}}})), "");
    assert_contains(&compare(terms, json!({"Node": {"n1": {"term": 1}}})), r#"Node.term["n2"]"#);
}

#[test]
fn values_are_read_into_the_types_of_the_code() {
    #[derive(Debug, Deserialize, PartialEq)]
    enum Message {
        Ping,
        RequestVote { from: String, term: Option<u8> },
    }
    let folder = save_constant(json!({
        "large": {"#bigint": "-170141183460469231731687303715884105728"},
        "seen": {"#map": [[{"#tup": [int(1), "a"]}, {"#set": [int(2)]}]]},
        "sent": ["ping", {"tag": "RequestVote", "value": {"from_": "n1", "term": {"tag": "Some", "value": int(3)}}}],
        "up": true,
    }));
    pyspec::replay(folder, |first| {
        assert_eq!(first.get::<i128>("large")?, i128::MIN);
        let seen = BTreeMap::from([((1, 'a'), BTreeSet::from([2]))]);
        assert_eq!(first.get::<BTreeMap<(u8, char), BTreeSet<u8>>>("seen")?, seen);
        let request = Message::RequestVote { from: "n1".into(), term: Some(3) };
        assert_eq!(first.get::<Vec<Message>>("sent")?, [Message::Ping, request]);
        assert_contains(&first.get::<u8>("large").unwrap_err().to_string(), "cannot read large as u8");
        assert_contains(&first.get::<u8>("absent").unwrap_err().to_string(), "has no variable \"absent\"");
        Ok(Constant(json!({"up": true})))
    });
}
