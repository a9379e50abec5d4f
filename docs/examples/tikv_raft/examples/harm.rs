//! A stale read in the unmodified library, without pyspec: cargo run --example harm

use raft::{prelude::*, storage::MemStorage};

/// Delivers messages among some of the nodes until none are left, and returns them.
fn settle(nodes: &mut [RawNode<MemStorage>]) -> raft::Result<Vec<Message>> {
    let mut delivered = vec![];
    while let Some(node) = nodes.iter_mut().find(|node| node.has_ready()) {
        let mut ready = node.ready();
        node.store().wl().append(ready.entries())?;
        let mut messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
        messages.extend(node.advance(ready).take_messages());
        for message in messages {
            if let Some(receiver) = nodes.iter_mut().find(|node| node.raft.id == message.to) {
                receiver.step(message.clone())?;
                delivered.push(message);
            }
        }
    }
    Ok(delivered)
}

fn main() -> raft::Result<()> {
    let mut nodes = vec![];
    for id in 1..=3 {
        let store = MemStorage::new_with_conf_state(([1, 2, 3], []));
        nodes.push(RawNode::new(&Config::new(id), store, &slog::Logger::root(slog::Discard, slog::o!()))?);
    }
    nodes[0].campaign()?;
    settle(&mut nodes)?;
    nodes[1].read_index(b"first".into());
    let earlier = settle(&mut nodes)?;

    // Node 1 is cut off. The others elect a leader and commit a write.
    nodes[1].campaign()?;
    settle(&mut nodes[1..])?;
    nodes[1].propose(vec![], b"x".into())?;
    settle(&mut nodes[1..])?;
    let committed = nodes[1].raft.raft_log.committed;

    // Node 1 gets a new read, and then copies of the messages of the first one.
    nodes[0].read_index(b"second".into());
    for message in earlier.into_iter().filter(|message| message.to == 1) {
        nodes[0].step(message)?;
    }
    for read in nodes[0].ready().read_states() {
        println!("index {committed} was committed, and a later read is served at index {}", read.index);
    }
    Ok(())
}
