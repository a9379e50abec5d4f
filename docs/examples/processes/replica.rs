//! A replica of ../primary_backup/primary_backup.pspec. With --bug it promises the same epoch twice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pyspec::{Env, Node, Result};
use serde::{Deserialize, Serialize};

#[derive(Deserialize, Serialize)]
enum Message {
    Claim { epoch: u64 },
    Promise { epoch: u64, log_epoch: u64, log: Vec<String> },
    Replicate { epoch: u64, log: Vec<String> },
    Ack { epoch: u64, length: usize },
}

#[derive(Deserialize)]
struct Append {
    value: String,
}

#[derive(Default, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Mode {
    #[default]
    Backup,
    Candidate,
    Primary,
}

/// The fields that are not skipped are the variables of the specification.
#[derive(Default, Serialize)]
struct Replica {
    epoch: u64,
    log_epoch: u64,
    log: Vec<String>,
    mode: Mode,
    promised: BTreeSet<String>,
    acked: BTreeMap<String, usize>,
    commit: usize,
    #[serde(skip)]
    deadline: Duration,
    #[serde(skip)]
    bug: bool,
}

fn main() -> Result {
    let bug = std::env::args().any(|argument| argument == "--bug");
    pyspec::serve(|env| {
        let (epoch, log_epoch, log) = env.disk().read_records("state")?.pop().unwrap_or_default();
        let mut replica = Replica { log_epoch, log, bug, ..Replica::default() };
        replica.enter(env, epoch);
        Ok(replica)
    })
}

impl Node for Replica {
    type Message = Message;
    type Request = Append;

    fn tick(&mut self, env: &Env) -> Result {
        if self.mode == Mode::Primary {
            self.replicate(env);
        } else if env.uptime() > self.deadline {
            self.enter(env, self.epoch + 1);
            self.mode = Mode::Candidate;
            self.promised.insert(env.name().into());
            self.save(env)?;
            env.broadcast(Message::Claim { epoch: self.epoch });
        }
        Ok(())
    }

    fn request(&mut self, env: &Env, _id: u64, request: Append) -> Result {
        if self.mode == Mode::Primary {
            self.log.push(request.value);
            self.save(env)?;
            self.replicate(env);
        }
        Ok(())
    }

    fn receive(&mut self, env: &Env, from: &str, message: Message) -> Result {
        match message {
            Message::Claim { epoch } if epoch > self.epoch || (self.bug && epoch == self.epoch) => {
                self.enter(env, epoch);
                self.save(env)?;
                env.send(from, Message::Promise { epoch, log_epoch: self.log_epoch, log: self.log.clone() });
            }
            Message::Promise { epoch, log_epoch, log } if self.mode == Mode::Candidate && epoch == self.epoch => {
                self.adopt_if_newer(log_epoch, log);
                self.promised.insert(from.into());
                if 2 * self.promised.len() > env.nodes().len() {
                    self.mode = Mode::Primary;
                    self.log_epoch = epoch;
                }
                self.save(env)?;
            }
            Message::Replicate { epoch, log } if epoch >= self.epoch => {
                let length = log.len();
                self.enter(env, epoch);
                if self.adopt_if_newer(epoch, log) {
                    self.save(env)?;
                }
                env.send(from, Message::Ack { epoch, length });
            }
            Message::Ack { epoch, length } if self.mode == Mode::Primary && epoch == self.epoch => {
                self.acked.insert(from.into(), self.acked[from].max(length));
                let copies = 1 + env.peers().filter(|peer| self.acked[*peer] >= length).count();
                if 2 * copies > env.nodes().len() {
                    self.commit = self.commit.max(length);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn view(&self) -> impl Serialize {
        self
    }
}

impl Replica {
    fn enter(&mut self, env: &Env, epoch: u64) {
        self.epoch = epoch;
        self.mode = Mode::Backup;
        self.promised.clear();
        self.acked = env.nodes().iter().map(|node| (node.clone(), 0)).collect();
        self.deadline = env.uptime() + Duration::from_millis(env.random_range(300..600));
    }

    fn adopt_if_newer(&mut self, epoch: u64, log: Vec<String>) -> bool {
        let is_newer = (epoch, log.len()) > (self.log_epoch, self.log.len());
        if is_newer {
            self.log_epoch = epoch;
            self.log = log;
        }
        is_newer
    }

    fn replicate(&self, env: &Env) {
        env.broadcast(Message::Replicate { epoch: self.epoch, log: self.log.clone() });
    }

    fn save(&self, env: &Env) -> Result {
        env.disk().append_record("state", (self.epoch, self.log_epoch, &self.log))?;
        env.disk().sync("state")?;
        Ok(())
    }
}
