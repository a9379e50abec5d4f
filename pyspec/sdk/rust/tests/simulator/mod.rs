//! Takes the simulator's place: gives lines to a node, and collects its answers.

use pyspec::{Env, Node, Result, Value, json};

/// The line that starts the node `n2` of three, with some fields replaced.
pub fn start_line(fields: Value) -> Value {
    let mut line = json!({
        "type": "start", "now": 1000, "wall": 5_000_000, "node": "n2", "nodes": ["n1", "n2", "n3"], "role": null,
        "seed": 0, "files": {}, "folder": "/nowhere",
    });
    line.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    line
}

/// Returns the answers that follow the greeting.
pub fn exchange<N: Node>(lines: &[Value], start: impl FnMut(&Env) -> Result<N>) -> Vec<Value> {
    let input: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let mut output = Vec::new();
    pyspec::serve_on(input.as_bytes(), &mut output, start).unwrap();
    let text = String::from_utf8(output).unwrap();
    let mut answers = text.lines().map(|line| serde_json::from_str(line).unwrap());
    assert_eq!(answers.next(), Some(json!({"protocol": 2, "language": "rust"})));
    answers.collect()
}

/// Calls `work` at the first tick of a node, 250 microseconds after its start. Returns the effects.
pub fn in_a_step(start_fields: Value, work: impl Fn(&Env) -> Result) -> Value {
    let lines = [start_line(start_fields), json!({"type": "tick", "now": 1250})];
    let answers = exchange(&lines, |_| Ok(Ticking(&work)));
    assert_eq!(answers[1]["error"], Value::Null);
    answers[1]["effects"].clone()
}

struct Ticking<F>(F);

impl<F: Fn(&Env) -> Result> Node for Ticking<F> {
    type Message = ();
    type Request = ();

    fn receive(&mut self, _: &Env, _: &str, _: ()) -> Result {
        Ok(())
    }

    fn tick(&mut self, env: &Env) -> Result {
        self.0(env)
    }

    fn view(&self) -> impl serde::Serialize {
        json!({})
    }
}
