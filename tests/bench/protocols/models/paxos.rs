// paxos.pspec. Arrays are indexed by ballot - 1. A ballot has one value, so a vote is known by its ballot.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct State {
    prepared: u8,
    promised: [u8; ACCEPTOR],
    voted: [u8; ACCEPTOR],
    promise: [[u8; ACCEPTOR]; BALLOTS], // 0, or 1 + the ballot of the last vote
    proposal: [u8; BALLOTS],            // 0, or a value from 1
    accepted: [u8; BALLOTS],
}

impl State {
    fn may_propose(&self, b: usize, value: u8) -> bool {
        self.promise[b].iter().any(|&top| {
            (top == 1 || top > 1 && self.proposal[top as usize - 2] == value)
                && 2 * self.promise[b].iter().filter(|&&other| other != 0 && other <= top).count() > ACCEPTOR
        })
    }
}

unsafe impl Protocol for State {
    fn steps(&self, out: &mut Vec<Flat<Self>>) {
        for b in 0..BALLOTS {
            let ballot = b as u8 + 1;
            if self.prepared >> b & 1 == 0 {
                self.step(out, |s| s.prepared |= 1 << b);
                continue;
            }
            for value in 1..VALUE as u8 + 1 {
                if self.proposal[b] == 0 && self.may_propose(b, value) { self.step(out, |s| s.proposal[b] = value) }
            }
            for a in 0..ACCEPTOR {
                if ballot > self.promised[a] {
                    self.step(out, |s| { s.promised[a] = ballot; s.promise[b][a] = 1 + s.voted[a] });
                }
                if self.proposal[b] != 0 && ballot >= self.promised[a] && ballot != self.voted[a] {
                    self.step(out, |s| { s.promised[a] = ballot; s.voted[a] = ballot; s.accepted[b] |= 1 << a });
                }
            }
        }
    }

    fn is_safe(&self) -> bool {
        let chosen = (0..BALLOTS).filter(|&b| 2 * self.accepted[b].count_ones() as usize > ACCEPTOR);
        chosen.fold(0u32, |values, b| values | 1 << self.proposal[b]).count_ones() <= 1
    }
}
