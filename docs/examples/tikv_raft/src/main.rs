//! A node of TiKV's `raft` crate for pyspec's simulator. test_tikv_raft.py checks it against the specification `raft`.

mod view;

use protobuf::Message as _;
use pyspec::{Env, Node, Result};
use raft::{prelude::*, storage::MemStorage};

struct Server(RawNode<MemStorage>, Env);

fn main() -> Result {
    pyspec::serve(|env| {
        let store = MemStorage::new_with_conf_state((env.ids(), []));
        for (term, vote, entries) in env.disk().read_records::<(u64, u64, Vec<Vec<u8>>)>("wal")? {
            store.wl().set_hardstate(HardState { term, vote, ..HardState::default() });
            for entry in entries {
                store.wl().append(&[Entry::parse_from_bytes(&entry)?])?;
            }
        }
        // Each start draws some options, so that the runs cover their combinations.
        let config = Config {
            election_tick: 3,
            heartbeat_tick: 1,
            pre_vote: env.random_bool(0.5),
            check_quorum: true, // not drawn: a node without it may never rejoin those that have it
            max_size_per_msg: env.random_range(0..32),
            ..Config::new(env.id())
        };
        Ok(Server(RawNode::new(&config, store, &slog::Logger::root(slog::Discard, slog::o!()))?, env.clone()))
    })
}

impl Node for Server {
    type Message = (String, Vec<u8>); // its type, for the report, and its encoding
    type Request = String;

    fn tick(&mut self, env: &Env) -> Result {
        // This replaces the timeout that the library draws from a generator without a seed.
        self.0.raft.set_randomized_election_timeout(env.random_range(3..6) as usize);
        self.0.tick();
        advance(&mut self.0, env, |_| Ok(()))
    }

    fn receive(&mut self, env: &Env, _from: &str, (_, bytes): Self::Message) -> Result {
        advance(&mut self.0, env, |node| node.step(Message::parse_from_bytes(&bytes)?))
    }

    fn request(&mut self, env: &Env, _id: u64, value: String) -> Result {
        advance(&mut self.0, env, |node| node.propose(vec![], value.into()))
    }

    fn view(&self) -> impl serde::Serialize {
        view::show(&self.0.raft, &self.1)
    }
}

/// Calls the library, and does what it then asks for. A leader's messages may leave before the write, others after it.
fn advance(
    node: &mut RawNode<MemStorage>,
    env: &Env,
    call: impl FnOnce(&mut RawNode<MemStorage>) -> raft::Result<()>,
) -> Result {
    call(node).or_else(|error| if error == raft::Error::ProposalDropped { Ok(()) } else { Err(error) })?;
    while node.has_ready() {
        let mut ready = node.ready();
        send(env, ready.take_messages())?;
        if ready.hs().is_some() || !ready.entries().is_empty() {
            let entries: Vec<_> = ready.entries().iter().map(|entry| entry.write_to_bytes().unwrap()).collect();
            env.disk().append_record("wal", (node.raft.term, node.raft.vote, entries))?;
            node.store().wl().append(ready.entries())?;
        }
        if ready.must_sync() {
            env.disk().sync("wal")?;
        }
        send(env, ready.take_persisted_messages())?;
        send(env, node.advance(ready).take_messages())?;
    }
    Ok(())
}

fn send(env: &Env, messages: Vec<Message>) -> Result {
    for message in messages {
        let to = env.name_of(message.to).ok_or("no such node")?;
        env.send(to, (format!("{:?}", message.msg_type), message.write_to_bytes()?));
    }
    Ok(())
}
