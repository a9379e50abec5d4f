//! Two-phase commit for stateright, with the rules of two_phase_commit.m. MANAGERS is given when it is compiled.
use Phase::*;
use stateright::{Checker, Model, Property};

const N: usize = match usize::from_str_radix(env!("MANAGERS"), 10) {
    Ok(n) => n,
    Err(_) => panic!("MANAGERS is no number"),
};

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
enum Phase {
    Working,
    Prepared,
    Committed,
    Aborted,
}

#[derive(Clone, Debug, Hash, PartialEq)]
struct State {
    phase: [Phase; N],
    sent: u16,
    ready: u16,
    decision: Option<Phase>,
}

#[derive(Clone, Debug, PartialEq)]
enum Step {
    Decide(Phase),
    Hear(usize),
    Enter(usize, Phase),
}

struct Commit;

impl Model for Commit {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![State {
            phase: [Working; N],
            sent: 0,
            ready: 0,
            decision: None,
        }]
    }

    fn actions(&self, s: &State, steps: &mut Vec<Step>) {
        if s.decision.is_none() {
            steps.push(Step::Decide(Aborted));
            steps.extend((s.ready.count_ones() as usize == N).then_some(Step::Decide(Committed)));
            steps.extend((0..N).filter(|r| s.sent >> r & 1 == 1).map(Step::Hear));
        }
        for r in 0..N {
            if s.phase[r] == Working {
                steps.extend([Step::Enter(r, Prepared), Step::Enter(r, Aborted)]);
            }
            steps.extend(s.decision.map(|how| Step::Enter(r, how)));
        }
    }

    fn next_state(&self, before: &State, step: Step) -> Option<State> {
        let mut s = before.clone();
        match step {
            Step::Decide(how) => s.decision = Some(how),
            Step::Hear(r) => s.ready |= 1 << r,
            Step::Enter(r, phase) => {
                s.phase[r] = phase;
                s.sent |= u16::from(phase == Prepared) << r;
            }
        }
        Some(s)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("consistent", |_, s: &State| {
            !(s.phase.contains(&Committed) && s.phase.contains(&Aborted))
        })]
    }
}

fn main() {
    let done = Commit.checker().threads(1).spawn_bfs().join();
    done.assert_properties();
    println!(
        "{} distinct, {} generated",
        done.unique_state_count(),
        done.state_count()
    );
}
