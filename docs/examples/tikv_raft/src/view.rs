//! The library's state in the variables of the specification.

use pyspec::{json, Env, Value};
use raft::{prelude::*, storage::MemStorage, StateRole};

pub fn show(raft: &Raft<MemStorage>, env: &Env) -> Value {
    let mode = match raft.state {
        // The specification has no pre-votes: a server that asks for them still counts as a follower.
        StateRole::Follower | StateRole::PreCandidate => "follower",
        StateRole::Candidate => "candidate",
        StateRole::Leader => "leader",
    };
    json!({
        "term": raft.term,
        "voted_for": env.name_of(raft.vote),
        "mode": mode,
        "log": Value::from_iter(raft.raft_log.all_entries().iter().map(show_entry)),
        "commit": raft.raft_log.committed,
    })
}

fn show_entry(entry: &Entry) -> Value {
    let value = if entry.data.is_empty() { "noop".into() } else { String::from_utf8_lossy(&entry.data) };
    json!({"term": entry.term, "value": value})
}
