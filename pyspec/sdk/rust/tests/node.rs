//! The node protocol, and what a node gets from its `Env`.

mod simulator;

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use pyspec::{Env, Node, Result, Value, json};
use simulator::{exchange, in_a_step, start_line};

/// Adds up what it receives, and passes it on. It fails for 1 and panics for 2.
struct Adder {
    sum: u64,
    env: Env,
}

impl Node for Adder {
    type Message = u64;
    type Request = ();

    fn receive(&mut self, env: &Env, from: &str, number: u64) -> Result {
        env.send(from, number);
        assert!(number != 2, "two");
        self.sum += number;
        if number == 1 {
            return Err("one".into());
        }
        Ok(())
    }

    fn tick(&mut self, _: &Env) -> Result {
        Ok(())
    }

    fn request(&mut self, env: &Env, id: u64, _: ()) -> Result {
        env.reply(id, self.sum);
        Ok(())
    }

    fn view(&self) -> impl serde::Serialize {
        json!({"sum": self.sum})
    }
}

impl Drop for Adder {
    fn drop(&mut self) {
        self.env.send("n1", "goodbye");
    }
}

fn run_adder(lines: &[Value]) -> Vec<Value> {
    exchange(lines, |env| Ok(Adder { sum: 0, env: env.clone() }))
}

fn message(body: Value) -> Value {
    json!({"type": "message", "now": 2000, "from": "n3", "body": body})
}

#[test]
fn each_line_with_a_type_gets_one_answer_with_the_view_if_it_changed() {
    let answers = run_adder(&[
        json!({"src": "c0", "dest": "n2", "body": {"type": "init"}}),
        start_line(json!({"unknown": 1})),
        json!({"type": "tick", "now": 1500}),
        message(json!(5)),
        json!({"type": "request", "now": 2500, "id": 9, "body": null}),
    ]);
    let expected = [
        json!({"view": {"sum": 0}}),
        json!({}),
        json!({"effects": [{"op": "send", "to": "n3", "body": 5}], "view": {"sum": 5}}),
        json!({"effects": [{"op": "reply", "id": 9, "body": 5}]}),
    ];
    assert_eq!(answers, expected);
}

#[test]
fn a_start_repeats_the_view_and_discards_what_the_old_node_does_as_it_ends() {
    let answers = run_adder(&[start_line(json!({})), start_line(json!({}))]);
    assert_eq!(answers, [json!({"view": {"sum": 0}}), json!({"view": {"sum": 0}})]);
}

#[test]
fn an_error_or_a_panic_is_reported_with_the_effects_before_it() {
    for (number, error) in [(1, "one"), (2, "panicked: two")] {
        let answers = run_adder(&[start_line(json!({})), message(json!(number))]);
        assert_eq!(answers[1], json!({"effects": [{"op": "send", "to": "n3", "body": number}], "error": error}));
    }
}

#[test]
fn a_message_of_another_type_is_an_error_that_shows_both() {
    let answers = run_adder(&[start_line(json!({})), message(json!([]))]);
    assert!(answers[1]["error"].as_str().unwrap().starts_with("cannot read [] as u64"), "{}", answers[1]);
}

#[test]
fn a_node_that_fails_to_start_takes_no_steps() {
    let answers = exchange::<Adder>(&[start_line(json!({})), message(json!(5))], |_| Err("no disk".into()));
    assert_eq!(answers, [json!({"error": "no disk"}), json!({"error": "the node has not started"})]);
}

#[test]
fn a_line_that_is_not_json_ends_the_program() {
    let error = pyspec::serve_on::<Adder>(&b"hello\n"[..], Vec::new(), |_| Err("unused".into())).unwrap_err();
    assert!(error.to_string().starts_with("this program is started by pyspec"), "{error}");
}

#[test]
fn nodes_have_names_and_numbers() {
    let effects = in_a_step(json!({"role": "Server"}), |env| {
        assert_eq!((env.name(), env.id(), env.role()), ("n2", 2, Some("Server")));
        assert_eq!(env.ids(), 1..=3);
        assert_eq!([0, 1, 3, 4].map(|id| env.name_of(id)), [None, Some("n1"), Some("n3"), None]);
        env.broadcast(7);
        Ok(())
    });
    assert_eq!(effects, json!([{"op": "send", "to": "n1", "body": 7}, {"op": "send", "to": "n3", "body": 7}]));
}

#[test]
fn the_clocks_are_those_of_the_simulator() {
    in_a_step(json!({}), |env| {
        assert_eq!(env.uptime(), Duration::from_micros(250));
        assert_eq!(env.system_time(), SystemTime::UNIX_EPOCH + Duration::from_micros(5_000_250));
        let before = env.now();
        std::thread::sleep(Duration::from_millis(1));
        assert_eq!(env.now(), before);
        Ok(())
    });
}

/// Saved schedules depend on these numbers.
#[test]
fn the_generator_is_splitmix64_and_clones_share_it() {
    in_a_step(json!({"seed": 1234567}), |env| {
        assert_eq!([env.random(), env.clone().random()], [6457827717110365317, 3203168211198807973]);
        Ok(())
    });
}

#[test]
fn draws_keep_to_their_range_and_probability() {
    in_a_step(json!({}), |env| {
        assert_eq!(BTreeSet::from_iter((0..100).map(|_| env.random_range(3..6))), BTreeSet::from([3, 4, 5]));
        let count = |probability| (0..1000).filter(|_| env.random_bool(probability)).count();
        assert_eq!((count(0.0), count(1.0)), (0, 1000));
        assert!((200..300).contains(&count(0.25)));
        Ok(())
    });
}
