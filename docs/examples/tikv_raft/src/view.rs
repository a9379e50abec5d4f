//! The library's state and messages in the terms of the specification.

use pyspec::{Env, Value, json};
use raft::{StateRole, prelude::*, storage::MemStorage};

/// Returns the entries that have been compacted, and those after them.
pub fn read_log(raft: &Raft<MemStorage>, applied: &[Entry]) -> Vec<Entry> {
    [&applied[..raft.raft_log.first_index() as usize - 1], &raft.raft_log.all_entries()].concat()
}

pub fn show(raft: &Raft<MemStorage>, applied: &[Entry], env: &Env) -> Value {
    let mode = match raft.state {
        // The specification has no pre-votes: a server that asks for them still counts as a follower.
        StateRole::Follower | StateRole::PreCandidate => "follower",
        StateRole::Candidate => "candidate",
        StateRole::Leader => "leader",
    };
    let log = read_log(raft, applied);
    assert_eq!(applied, &log[..raft.raft_log.committed as usize], "the applied entries are not the committed ones");
    json!({
        "term": raft.term,
        "voted_for": env.name_of(raft.vote),
        "mode": mode,
        "log": Value::from_iter(log.iter().map(show_entry)),
        "commit": raft.raft_log.committed,
    })
}

pub fn show_message(m: &Message, log: &[Entry]) -> Value {
    let append = |prev: u64, prev_term: u64, entries: &[Entry], commit: u64| {
        let entries = Value::from_iter(entries.iter().map(show_entry));
        json!({"_": "Append", "term": m.term, "prev": prev, "prev_term": prev_term, "entries": entries, "commit": commit})
    };
    let covered = m.get_snapshot().get_metadata().index;
    match m.msg_type {
        MessageType::MsgRequestVote => {
            json!({"_": "RequestVote", "term": m.term, "last": m.index, "last_term": m.log_term})
        }
        MessageType::MsgRequestVoteResponse if !m.reject => json!({"_": "Vote", "term": m.term}),
        MessageType::MsgAppend => append(m.index, m.log_term, &m.entries, m.commit),
        // The specification never compacts, so a snapshot is an Append from the start.
        MessageType::MsgSnapshot => append(0, 0, &log[..covered as usize], covered),
        // Its commit index is one that the receiver is known to have.
        MessageType::MsgHeartbeat => {
            append(m.commit, log[..m.commit as usize].last().map_or(0, |e| e.term), &[], m.commit)
        }
        MessageType::MsgAppendResponse if !m.reject && m.index > 0 => {
            json!({"_": "Reply", "term": m.term, "success": true, "match": m.index})
        }
        _ => Value::Null,
    }
}

fn show_entry(entry: &Entry) -> Value {
    let value = if entry.data.is_empty() { "noop".into() } else { String::from_utf8_lossy(&entry.data) };
    json!({"term": entry.term, "value": value})
}
