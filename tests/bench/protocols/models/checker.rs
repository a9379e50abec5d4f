//! What the models for stateright share. They use `Model` directly, with states that need no heap, and no actors.
use stateright::{Checker, Model, Property};
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;

/// A state of a protocol. The default is the initial one.
///
/// # Safety
/// The type must have no padding, since it is hashed as one slice of bytes.
pub unsafe trait Protocol:
    Copy + Debug + Default + PartialEq + Send + Sync + 'static
{
    fn steps(&self, out: &mut Vec<Flat<Self>>);
    fn is_safe(&self) -> bool;

    /// Adds a successor. One that changes nothing is dropped before it is hashed.
    #[inline(always)]
    fn step(&self, out: &mut Vec<Flat<Self>>, change: impl FnOnce(&mut Self)) {
        let mut next = *self;
        change(&mut next);
        if bytes(&next) != bytes(self) {
            out.push(Flat(next))
        }
    }
}

fn bytes<P: Protocol>(state: &P) -> &[u8] {
    unsafe { std::slice::from_raw_parts((state as *const P).cast(), size_of::<P>()) }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Flat<P>(P);

impl<P: Protocol> Hash for Flat<P> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write(bytes(&self.0))
    }
}

struct Search<P>(PhantomData<P>);

impl<P: Protocol> Model for Search<P> {
    type State = Flat<P>;
    type Action = Flat<P>;

    fn init_states(&self) -> Vec<Flat<P>> {
        vec![Flat(P::default())]
    }
    fn actions(&self, state: &Flat<P>, out: &mut Vec<Flat<P>>) {
        state.0.steps(out)
    }
    fn next_state(&self, _: &Flat<P>, next: Flat<P>) -> Option<Flat<P>> {
        Some(next)
    }
    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("safe", |_, state: &Flat<P>| {
            state.0.is_safe()
        })]
    }
}

pub fn check<P: Protocol, const DEPTH_FIRST: bool>() {
    let builder = Search::<P>(PhantomData).checker().threads(1);
    if DEPTH_FIRST {
        report(builder.spawn_dfs().join())
    } else {
        report(builder.spawn_bfs().join())
    }
}

fn report<P: Protocol>(done: impl Checker<Search<P>>) {
    assert!(done.discoveries().is_empty());
    println!("{} states", done.unique_state_count());
    std::process::exit(0) // without freeing the table
}
