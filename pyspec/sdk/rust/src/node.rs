//! Version 2 of the node protocol: for each line from the simulator, one line with the effects and the view.

use std::any::type_name;
use std::io::{self, BufRead, Write};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::effect::{Effect, to_sorted_json};
use crate::env::{Env, Start};
use crate::{Result, panics};

/// One node of the program.
///
/// The methods are called one at a time, and each must finish its work before it returns.
/// An error or a panic fails the run.
pub trait Node {
    /// What nodes send to each other. It travels as JSON.
    type Message: DeserializeOwned;
    /// What the adapter passes to `node.request`. Write `()` if there are no clients, or [`Value`] for any JSON.
    type Request: DeserializeOwned;

    /// Handles a message from a node.
    fn receive(&mut self, env: &Env, from: &str, message: Self::Message) -> Result;

    /// Is called at a fixed interval of simulated time.
    fn tick(&mut self, env: &Env) -> Result;

    /// Handles a client's request. [`Env::reply`] answers it, now or later.
    fn request(&mut self, _env: &Env, _id: u64, _request: Self::Request) -> Result {
        Err("the adapter sent a request, but the node does not implement `Node::request`".into())
    }

    /// Returns the node's state in the variables of the specification, as a struct, a map or `json!({...})`.
    fn view(&self) -> impl Serialize;
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum Input {
    Start(Start),
    Tick {
        now: u64,
    },
    Message {
        now: u64,
        from: String,
        #[serde(default)]
        body: Value,
    },
    Request {
        now: u64,
        id: u64,
        #[serde(default)]
        body: Value,
    },
}

#[derive(Default, Serialize)]
struct Answer<'a> {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    effects: Vec<Effect>,
    #[serde(skip_serializing_if = "Option::is_none")]
    view: Option<&'a Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// Serves the simulator on standard input and output, until the input ends.
///
/// `start` builds a node from what is on its disk. It is called for every run and after every crash, in one process,
/// so keep no state in statics. On Unix, what the program prints from now on goes to standard error.
pub fn serve<N: Node>(start: impl FnMut(&Env) -> Result<N>) -> Result {
    serve_on(io::stdin().lock(), take_stdout()?, start)
}

/// Does the same as [`serve`] on other streams.
pub fn serve_on<N: Node>(input: impl BufRead, mut output: impl Write, start: impl FnMut(&Env) -> Result<N>) -> Result {
    let mut host = Host { start, env: None, node: None, view: None };
    write_line(&mut output, &serde_json::json!({"protocol": 2, "language": "rust"}))?;
    for line in input.lines() {
        let Some(input) = parse(&line?)? else { continue };
        let outcome = panics::catch(|| host.step(input).map_err(|error| error.to_string())).and_then(|result| result);
        let mut answer = Answer { effects: host.env.iter().flat_map(Env::take_effects).collect(), ..Answer::default() };
        match outcome {
            Ok(view) if host.view.as_ref() == Some(&view) => {}
            Ok(view) => answer.view = Some(host.view.insert(view)),
            Err(error) => answer.error = Some(error),
        }
        write_line(&mut output, &answer)?;
    }
    Ok(())
}

/// The current node, and the last view that the simulator got from it.
struct Host<N, F> {
    start: F,
    env: Option<Env>,
    node: Option<N>,
    view: Option<Value>,
}

impl<N: Node, F: FnMut(&Env) -> Result<N>> Host<N, F> {
    /// Handles one input, and returns the view after it.
    fn step(&mut self, input: Input) -> Result<Value> {
        match input {
            Input::Start(start) => {
                // The old node is dropped first, to free its locks. What its destructor does stays in the old `Env`.
                self.env = None;
                self.node = None;
                self.view = None;
                let env = self.env.insert(Env::new(start)?);
                self.node = Some((self.start)(env)?);
            }
            Input::Tick { now } => self.call(now, N::tick)?,
            Input::Message { now, from, body } => {
                self.call(now, |node, env| node.receive(env, &from, decode(&body)?))?
            }
            Input::Request { now, id, body } => self.call(now, |node, env| node.request(env, id, decode(&body)?))?,
        }
        match to_sorted_json(self.node.as_ref().map(N::view)) {
            Ok(view) if view.is_object() => Ok(view),
            Ok(view) => Err(format!("the view must be a struct or a map of variables, but is {view}").into()),
            Err(error) => Err(format!("cannot write the view as JSON: {error}").into()),
        }
    }

    fn call(&mut self, now: u64, handler: impl FnOnce(&mut N, &Env) -> Result) -> Result {
        let (node, env) = self.node.as_mut().zip(self.env.as_ref()).ok_or("the node has not started")?;
        env.set_clock(now);
        handler(node, env)
    }
}

/// Returns `None` for a line of version 1, which the simulator sends before it has read the greeting.
fn parse(line: &str) -> Result<Option<Input>> {
    match serde_json::from_str(line) {
        Ok(input) => Ok(Some(input)),
        Err(_) if serde_json::from_str::<Value>(line).is_ok_and(|json| json.get("type").is_none()) => Ok(None),
        Err(error) => {
            Err(format!("this program is started by pyspec, and cannot read the line {line}: {error}").into())
        }
    }
}

fn decode<T: DeserializeOwned>(body: &Value) -> Result<T> {
    T::deserialize(body).map_err(|error| format!("cannot read {body} as {}: {error}", type_name::<T>()).into())
}

fn write_line(output: &mut impl Write, value: &impl Serialize) -> Result {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    output.write_all(&line)?;
    Ok(output.flush()?)
}

/// Returns standard output, and points its descriptor at standard error, so that `println!` cannot break the protocol.
#[cfg(unix)]
fn take_stdout() -> io::Result<impl Write> {
    use std::ffi::c_int;
    use std::os::fd::{AsFd, AsRawFd};

    unsafe extern "C" {
        fn dup2(from: c_int, to: c_int) -> c_int;
    }
    let original = io::stdout().as_fd().try_clone_to_owned()?;
    // SAFETY: dup2 touches no memory, and both descriptors stay open.
    if unsafe { dup2(io::stderr().as_raw_fd(), io::stdout().as_raw_fd()) } < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(std::fs::File::from(original))
}

#[cfg(not(unix))]
fn take_stdout() -> io::Result<impl Write> {
    Ok(io::stdout())
}
