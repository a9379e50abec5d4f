// replicated_set.pspec. A set of tags is a mask. A message is such a mask, shifted left, plus 1 for a removal.
const TAGS: usize = REPLICA * OWN; // of one element

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct State {
    issued: [u32; REPLICA],
    live: [u32; REPLICA],
    removed: [u32; REPLICA],
    inbox: [[[u32; OWN]; REPLICA - 1]; REPLICA], // by receiver, and by distance from the sender
}

impl State {
    fn apply(&mut self, r: usize, message: u32) {
        if message & 1 == 1 { self.removed[r] |= message >> 1 }
        self.live[r] = (self.live[r] | message >> 1) & !self.removed[r];
    }

    fn issue(&mut self, r: usize, message: u32) {
        self.issued[r] += 1;
        self.apply(r, message);
        for link in 0..REPLICA - 1 {
            *self.inbox[(r + link + 1) % REPLICA][link].iter_mut().find(|slot| **slot == 0).unwrap() = message;
        }
    }
}

unsafe impl Protocol for State {
    fn steps(&self, out: &mut Vec<Flat<Self>>) {
        let may_issue = self.issued.iter().sum::<u32>() < TOTAL as u32;
        for r in 0..REPLICA {
            if may_issue && self.issued[r] < OWN as u32 {
                for e in 0..ELEMENT {
                    self.step(out, |s| s.issue(r, 2 << (e * TAGS + r * OWN + s.issued[r] as usize)));
                    let seen = self.live[r] & ((1 << TAGS) - 1) << (e * TAGS);
                    if seen != 0 { self.step(out, |s| s.issue(r, seen << 1 | 1)) }
                }
            }
            for link in (0..REPLICA - 1).filter(|&link| self.inbox[r][link][0] != 0) {
                self.step(out, |s| {
                    s.apply(r, s.inbox[r][link][0]);
                    s.inbox[r][link].copy_within(1.., 0);
                    s.inbox[r][link][OWN - 1] = 0;
                });
            }
        }
    }

    fn is_safe(&self) -> bool {
        let mut current = (0..REPLICA).filter(|&r| self.inbox[r].iter().all(|queue| queue[0] == 0));
        current.next().is_none_or(|first| current.all(|r| self.live[r] == self.live[first]))
    }
}
