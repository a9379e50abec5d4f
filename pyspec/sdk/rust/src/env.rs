//! A node's access to the simulation: names, messages, the clock and random numbers.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::disk::Disk;
use crate::effect::{Effect, Effects, Shared, to_sorted_json};

/// The simulator's message `start`. Times are in microseconds, and files in base64.
#[derive(Debug, Deserialize)]
pub(crate) struct Start {
    node: String,
    nodes: Vec<String>,
    role: Option<String>,
    folder: PathBuf,
    seed: u64,
    now: u64,
    wall: u64,
    files: Option<BTreeMap<String, String>>,
}

/// A node's access to the simulation, from one start until the next crash.
///
/// It is a handle: keep clones in your transport, clock and storage.
#[derive(Clone, Debug)]
pub struct Env {
    start: Arc<Start>,
    started: Instant,
    now: Shared<u64>,
    generator: Shared<u64>,
    disk: Disk,
    effects: Effects,
}

impl Env {
    pub(crate) fn new(mut start: Start) -> crate::Result<Self> {
        let effects = Effects::default();
        Ok(Self {
            started: Instant::now(),
            now: Shared::new(start.now),
            generator: Shared::new(start.seed),
            disk: Disk::decode(start.files.take().unwrap_or_default(), effects.clone())?,
            start: Arc::new(start),
            effects,
        })
    }

    pub(crate) fn set_clock(&self, now: u64) {
        *self.now.lock() = now;
    }

    pub(crate) fn take_effects(&self) -> Vec<Effect> {
        std::mem::take(&mut self.effects.lock())
    }

    /// The name of this node, such as `n1`.
    pub fn name(&self) -> &str {
        &self.start.node
    }

    /// The names of all nodes, this one included. They have the same order on every node.
    pub fn nodes(&self) -> &[String] {
        &self.start.nodes
    }

    /// The names of the other nodes.
    pub fn peers(&self) -> impl Iterator<Item = &str> {
        self.nodes().iter().map(String::as_str).filter(|name| *name != self.name())
    }

    /// The number of this node, for libraries that number their nodes: its position in [`Env::nodes`], from 1.
    pub fn id(&self) -> u64 {
        self.nodes().iter().take_while(|name| *name != self.name()).count() as u64 + 1
    }

    /// The numbers of all nodes.
    pub fn ids(&self) -> RangeInclusive<u64> {
        1..=self.nodes().len() as u64
    }

    /// The name of the node with this number. No node has the number 0, which often stands for none.
    pub fn name_of(&self, id: u64) -> Option<&str> {
        self.ids().zip(self.nodes()).find(|(other, _)| *other == id).map(|(_, name)| name.as_str())
    }

    /// The node's role in the specification, if it has one.
    pub fn role(&self) -> Option<&str> {
        self.start.role.as_deref()
    }

    /// Storage that can lose power.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// A real folder that survives restarts. Unlike [`Env::disk`], it never loses a write.
    pub fn folder(&self) -> &Path {
        &self.start.folder
    }

    /// Sends a message to a node.
    ///
    /// # Panics
    /// If the message cannot be written as JSON, as with a map whose keys are tuples.
    #[track_caller]
    pub fn send(&self, to: &str, message: impl Serialize) {
        let body = encode_body(message);
        self.effects.lock().push(Effect::Send { to: to.into(), body });
    }

    /// Sends a message to each of the other nodes, and panics as [`Env::send`] does.
    #[track_caller]
    pub fn broadcast(&self, message: impl Serialize) {
        for peer in self.peers() {
            self.send(peer, &message);
        }
    }

    /// Answers the request with this `id`, in any step and from any node.
    ///
    /// # Panics
    /// If the body cannot be written as JSON.
    #[track_caller]
    pub fn reply(&self, id: u64, body: impl Serialize) {
        let body = encode_body(body);
        self.effects.lock().push(Effect::Reply { id, body });
    }

    /// The simulated time since the node started. It stands still during a step.
    pub fn uptime(&self) -> Duration {
        Duration::from_micros(self.now.lock().saturating_sub(self.start.now))
    }

    /// The simulated monotonic clock. Write `env.now() - earlier`: `earlier.elapsed()` reads the real clock.
    pub fn now(&self) -> Instant {
        self.started + self.uptime()
    }

    /// The simulated wall clock.
    pub fn system_time(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_micros(self.start.wall) + self.uptime()
    }

    /// The next number of a generator that the simulator seeds. Use it to seed a generator of your own.
    pub fn random(&self) -> u64 {
        // SplitMix64 (Steele, Lea and Flood, OOPSLA 2014). A crate's generator could change, and with it saved runs.
        let mut state = self.generator.lock();
        *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns `true` with this probability.
    pub fn random_bool(&self, probability: f64) -> bool {
        let fraction = (self.random() >> 11) as f64 / (1u64 << 53) as f64; // an f64 holds 53 bits exactly
        fraction < probability
    }

    /// A random number in the range.
    ///
    /// # Panics
    /// If the range is empty.
    #[track_caller]
    pub fn random_range(&self, range: Range<u64>) -> u64 {
        assert!(!range.is_empty(), "cannot draw from the empty range {range:?}");
        range.start + self.random() % (range.end - range.start)
    }
}

#[track_caller]
fn encode_body(body: impl Serialize) -> Value {
    to_sorted_json(body).expect("a message must be representable as JSON")
}
