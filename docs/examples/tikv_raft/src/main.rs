//! A node of TiKV's `raft` crate for pyspec's simulator. test_tikv_raft.py checks it against the specification `raft`.

mod view;

use protobuf::Message as _;
use pyspec::{Env, Node, Result, Value};
use raft::{prelude::*, storage::MemStorage};

struct Server {
    node: RawNode<MemStorage>,
    env: Env,
    applied: Vec<Entry>, // the state machine, and so the content of a snapshot
}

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
        let node = RawNode::new(&config, store, &slog::Logger::root(slog::Discard, slog::o!()))?;
        Ok(Server { node, env: env.clone(), applied: vec![] })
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
        allow_dropped(self.node.step(Message::parse_from_bytes(&bytes)?))?;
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

fn allow_dropped(result: raft::Result<()>) -> raft::Result<()> {
    result.or_else(|error| if error == raft::Error::ProposalDropped { Ok(()) } else { Err(error) })
}

impl Server {
    /// Does what the library asks for. A leader's messages may leave before the write, others after it.
    fn advance(&mut self) -> Result {
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            let mut reports = self.send(ready.take_messages())?;
            self.store(&ready)?;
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

    /// A snapshot goes to the disk as its entries, so that a restart brings back no commit index.
    fn store(&mut self, ready: &Ready) -> Result {
        let mut entries = ready.entries().clone();
        if !ready.snapshot().is_empty() {
            self.applied = Message::parse_from_bytes(&ready.snapshot().data)?.entries.into();
            self.node.store().wl().apply_snapshot(ready.snapshot().clone())?;
            entries.splice(..0, self.applied.clone());
        }
        if ready.hs().is_some() || !entries.is_empty() {
            let encoded: Vec<_> = entries.iter().map(|entry| entry.write_to_bytes().unwrap()).collect();
            self.env.disk().append_record("wal", (self.node.raft.term, self.node.raft.vote, encoded))?;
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
        for mut message in messages {
            if message.has_snapshot() {
                let entries = self.applied[..message.get_snapshot().get_metadata().index as usize].into();
                message.mut_snapshot().data = Message { entries, ..Message::default() }.write_to_bytes()?.into();
                let status = if self.env.random_bool(0.5) { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
                reports.push((message.to, status));
            }
            // Raft lets a leader send any slice of its log. The library seldom sends an empty one, so this adds some.
            if message.msg_type == MessageType::MsgAppend && !message.entries.is_empty() && self.env.random_bool(0.25) {
                self.transmit(&Message { entries: Default::default(), ..message.clone() })?;
            }
            self.transmit(&message)?;
        }
        Ok(reports)
    }

    fn transmit(&self, message: &Message) -> Result {
        let to = self.env.name_of(message.to).ok_or("no such node")?;
        let shown = view::show_message(message, &view::read_log(&self.node.raft, &self.applied));
        self.env.send(to, (format!("{:?}", message.msg_type), shown, message.write_to_bytes()?));
        Ok(())
    }
}
