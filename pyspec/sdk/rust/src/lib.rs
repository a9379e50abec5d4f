//! Checks a Rust program against a pyspec specification, in two ways.
//!
//! - The program leads: implement [`Node`] and call [`serve`] from `main`. pyspec runs the nodes in its deterministic
//!   simulator. Take messages, time, random numbers and storage from the [`Env`].
//! - The specification leads: implement [`Driver`] and call [`replay()`] from a test. It needs no Python.
//!
//! The manual is `docs/other-languages.md` in pyspec's repository.

#![warn(missing_docs)]

mod disk;
mod effect;
mod env;
mod node;
mod panics;
mod replay;

pub use disk::Disk;
pub use env::Env;
pub use node::{Node, serve, serve_on};
pub use replay::{Driver, Failure, Initial, Summary, replay, try_replay};
pub use serde_json::{Value, json};

/// The result of a handler. `?` converts any error, and `"text".into()` makes one.
pub type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;
