//! A node of TiKV's `raft` crate for pyspec's simulator. test_tikv_raft.py checks it against the specification `raft`.

mod view;

use std::collections::HashSet;

use protobuf::Message as _;
use pyspec::{Env, Node, Result, Value};
use raft::{prelude::*, storage::MemStorage};

struct Server {
    node: RawNode<MemStorage>,
    env: Env,
    reads: HashSet<Vec<u8>>, // those that others have forwarded
    applied: Vec<Entry>,     // the state machine, and so the content of a snapshot
    has_snapshot: bool,      // on its disk
    is_eager: bool,          // whether it also sends snapshots that nobody needs
}

fn main() -> Result {
    pyspec::serve(|env| {
        let store = MemStorage::new_with_conf_state((env.ids(), []));
        let mut applied = vec![];
        for (term, vote, snapshot, entries) in env.disk().read_records::<(u64, u64, Vec<u8>, Vec<Vec<u8>>)>("wal")? {
            if !snapshot.is_empty() {
                applied = restore(&store, &Snapshot::parse_from_bytes(&snapshot)?)?;
            }
            store.wl().set_hardstate(HardState { term, vote, commit: applied.len() as u64, ..HardState::default() });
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
        let node = RawNode::new(&config, store, &slog::Logger::root(slog::Discard, slog::o!()))?;
        Ok(Server {
            node,
            env: env.clone(),
            reads: HashSet::new(),
            has_snapshot: !applied.is_empty(),
            applied,
            is_eager: env.random_bool(0.5),
        })
    })
}

impl Node for Server {
    type Message = (String, Value, Vec<u8>); // its type, what it is in the specification, and its encoding
    type Request = String;

    fn tick(&mut self, env: &Env) -> Result {
        // This replaces the timeout that the library draws from a generator without a seed.
        self.node.raft.set_randomized_election_timeout(env.random_range(3..6) as usize);
        self.node.tick();
        self.advance()
    }

    fn receive(&mut self, _env: &Env, _from: &str, (_, _, bytes): Self::Message) -> Result {
        let message = Message::parse_from_bytes(&bytes)?;
        // A forwarded read that comes twice can make the library serve a stale one: see examples/harm.rs.
        if message.msg_type == MessageType::MsgReadIndex && !self.reads.insert(message.entries[0].data.to_vec()) {
            return Ok(());
        }
        allow_dropped(self.node.step(message))?;
        self.advance()
    }

    fn request(&mut self, env: &Env, id: u64, value: String) -> Result {
        match value.as_str() {
            "read" => self.node.read_index(id.to_string().into()),
            "transfer" => self.node.transfer_leader(env.random_range(1..env.ids().end() + 1)),
            "compact" => self.node.store().wl().compact(self.applied.len() as u64)?,
            _ => allow_dropped(self.node.propose(vec![], value.into()))?,
        }
        self.advance()
    }

    fn view(&self) -> impl serde::Serialize {
        view::show(&self.node.raft, &self.applied, &self.env)
    }
}

/// Returns the entries that the snapshot stands for.
fn restore(store: &MemStorage, snapshot: &Snapshot) -> Result<Vec<Entry>> {
    store.wl().apply_snapshot(snapshot.clone())?;
    Ok(Message::parse_from_bytes(&snapshot.data)?.entries.into())
}

fn allow_dropped(result: raft::Result<()>) -> raft::Result<()> {
    result.or_else(|error| if error == raft::Error::ProposalDropped { Ok(()) } else { Err(error) })
}

impl Server {
    /// Does what the library asks for. A leader's messages may leave before the write, others after it.
    fn advance(&mut self) -> Result {
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            // The specification has no restart that both loses sent entries and keeps a snapshot's commit index.
            let mut reports = if self.has_snapshot { vec![] } else { self.send(ready.take_messages())? };
            self.store(&ready)?;
            reports.extend(self.send(ready.take_messages())?);
            reports.extend(self.send(ready.take_persisted_messages())?);
            for read in ready.take_read_states() {
                self.env.reply(String::from_utf8(read.request_ctx)?.parse()?, read.index);
            }
            self.applied.extend(ready.take_committed_entries());
            let mut rest = self.node.advance(ready);
            reports.extend(self.send(rest.take_messages())?);
            self.applied.extend(rest.take_committed_entries());
            self.node.advance_apply();
            self.node.store().wl().mut_hard_state().commit = self.applied.len() as u64; // it takes snapshots there
            for (to, status) in reports {
                self.node.report_snapshot(to, status);
            }
        }
        Ok(())
    }

    fn store(&mut self, ready: &Ready) -> Result {
        if !ready.snapshot().is_empty() {
            self.applied = restore(self.node.store(), ready.snapshot())?;
            self.has_snapshot = true;
        }
        if ready.hs().is_some() || !ready.entries().is_empty() {
            let entries: Vec<_> = ready.entries().iter().map(|entry| entry.write_to_bytes().unwrap()).collect();
            let snapshot = ready.snapshot().write_to_bytes()?;
            self.env.disk().append_record("wal", (self.node.raft.term, self.node.raft.vote, snapshot, entries))?;
            self.node.store().wl().append(ready.entries())?;
        }
        if ready.must_sync() {
            self.env.disk().sync("wal")?;
        }
        Ok(())
    }

    /// Returns what the library is to be told of each snapshot among the messages.
    fn send(&self, messages: Vec<Message>) -> Result<Vec<(u64, SnapshotStatus)>> {
        let mut reports = vec![];
        for message in messages {
            if message.has_snapshot() {
                let status = if self.env.random_bool(0.5) { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
                reports.push((message.to, status));
            }
            // A leader may send a snapshot at any time. The library sends one only to a follower that is far behind.
            let is_new = self.node.raft.prs().get(message.to).is_some_and(|follower| follower.matched == 0);
            if self.is_eager && message.msg_type == MessageType::MsgAppend && (is_new || self.env.random_bool(0.1)) {
                let Message { from, to, term, .. } = message;
                let mut extra = Message { msg_type: MessageType::MsgSnapshot, from, to, term, ..Message::default() };
                extra.set_snapshot(self.node.store().snapshot(0, to)?);
                if !extra.get_snapshot().is_empty() {
                    self.transmit(extra)?;
                }
            }
            // Raft lets a leader send any slice of its log. The library seldom sends an empty one, so this adds some.
            if message.msg_type == MessageType::MsgAppend && !message.entries.is_empty() && self.env.random_bool(0.25) {
                self.transmit(Message { entries: Default::default(), ..message.clone() })?;
            }
            self.transmit(message)?;
        }
        Ok(reports)
    }

    fn transmit(&self, mut message: Message) -> Result {
        if message.has_snapshot() {
            let entries = self.applied[..message.get_snapshot().get_metadata().index as usize].into();
            message.mut_snapshot().data = Message { entries, ..Message::default() }.write_to_bytes()?.into();
        }
        let to = self.env.name_of(message.to).ok_or("no such node")?;
        let shown = view::show_message(&message, &view::read_log(&self.node.raft, &self.applied));
        self.env.send(to, (format!("{:?}", message.msg_type), shown, message.write_to_bytes()?));
        Ok(())
    }
}
