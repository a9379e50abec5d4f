use std::collections::{BTreeMap, BTreeSet};

use election::{Message, Voter};
use serde::{Deserialize, Serialize};

#[derive(Deserialize)]
struct Received {
    from: String,
    term: u64,
}

#[derive(Serialize, PartialEq, Eq, PartialOrd, Ord)]
enum Sent {
    Ask { term: u64, from: String },
    Vote { term: u64, from: String, to: String },
}

#[derive(Deserialize)]
enum Action {
    Stand { node: String },
    OnAsk { node: String, msg: Received },
    OnVote { node: String, msg: Received },
}

#[derive(Default)]
struct Voters {
    nodes: BTreeMap<String, Voter>,
    asks: BTreeSet<Sent>,
    votes: BTreeSet<Sent>,
}

impl pyspec::Driver for Voters {
    type Action = Action;

    fn apply(&mut self, action: Action) -> pyspec::Result {
        let (Action::Stand { node } | Action::OnAsk { node, .. } | Action::OnVote { node, .. }) = &action;
        let voter = self.nodes.get_mut(node).ok_or("no such node")?;
        let from = node.clone();
        let (message, to) = match action {
            Action::Stand { .. } if voter.term == 1 => return Err("TERMS bounds the model, not the code".into()),
            Action::Stand { .. } => (voter.stand(2), String::new()),
            Action::OnAsk { msg, .. } => (voter.receive(&msg.from, Message::Ask(msg.term)), msg.from),
            Action::OnVote { msg, .. } => (voter.receive(&msg.from, Message::Vote(msg.term)), msg.from),
        };
        // Messages are only recorded: the run says which arrive.
        match message {
            Some(Message::Ask(term)) => _ = self.asks.insert(Sent::Ask { term, from }),
            Some(Message::Vote(term)) => _ = self.votes.insert(Sent::Vote { term, from, to }),
            None => {}
        }
        Ok(())
    }

    fn state(&self) -> impl Serialize {
        pyspec::json!({"Node": self.nodes, "network.Ask": self.asks, "network.Vote": self.votes})
    }
}

#[test]
fn runs() {
    let voter = |name: &str| (name.into(), Voter { name: name.into(), ..Voter::default() });
    pyspec::replay("../election/testdata/runs", |_| {
        Ok(Voters { nodes: ["Node1", "Node2"].map(voter).into(), ..Voters::default() })
    });
}
