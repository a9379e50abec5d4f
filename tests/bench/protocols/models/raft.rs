// raft.pspec. Messages are indexed by term - 1. A term has one leader, so its Appends for an index differ only in `commit`.
use Mode::*;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Mode { #[default] Follower, Candidate, Leader }

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Server { term: u8, mode: Mode, has_voted: bool, length: u8, commit: u8, log: [u8; ENTRIES] }

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Append { previous: u8, entry: u8, commits: u8, stored: u8 }

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct State {
    servers: [Server; SERVER],
    asked: [[u8; SERVER]; TERMS], // 0, or the rank of the candidate's log
    votes: [[u8; SERVER]; TERMS],
    appends: [[Append; ENTRIES]; TERMS],
    sent: u8,
}

fn wins_with(others: u8) -> bool { 2 * (others.count_ones() as usize + 1) > SERVER }

impl Server {
    fn term_at(&self, length: usize) -> u8 { if length == 0 { 0 } else { self.log[length - 1] } }
    fn rank(&self) -> u8 { 1 + self.term_at(self.length as usize) * (ENTRIES as u8 + 1) + self.length }

    fn observe(&mut self, term: u8) {
        if term > self.term { (self.term, self.mode, self.has_voted) = (term, Follower, false) }
    }
}

impl State {
    fn on_append(&mut self, n: usize, t: usize, i: usize, commit: u8) {
        let (me, append) = (&mut self.servers[n], &mut self.appends[t][i]);
        me.observe(t as u8 + 1);
        me.mode = Follower;
        if i > me.length as usize || me.term_at(i) != append.previous { return }
        if me.log[i] != append.entry {
            me.log[i..].fill(0);
            (me.log[i], me.length) = (append.entry, i as u8 + 1);
        }
        me.commit = me.commit.max(commit.min(i as u8 + 1));
        append.stored |= 1 << n;
    }

    fn lead(&self, n: usize, out: &mut Vec<Flat<Self>>) {
        let me = &self.servers[n];
        let (t, length) = (me.term as usize - 1, me.length as usize);
        if length < ENTRIES { self.step(out, |s| { s.servers[n].log[length] = me.term; s.servers[n].length += 1 }) }
        for i in 0..length {
            let Append { commits, stored, .. } = self.appends[t][i];
            if self.sent < APPENDS as u8 && commits >> me.commit & 1 == 0 {
                let commits = commits | 1 << me.commit;
                self.step(out, |s| {
                    s.appends[t][i] = Append { previous: me.term_at(i), entry: me.log[i], commits, stored };
                    s.sent += 1;
                });
            }
            if i >= me.commit as usize && me.log[i] == me.term && wins_with(stored) {
                self.step(out, |s| s.servers[n].commit = i as u8 + 1);
            }
        }
    }
}

unsafe impl Protocol for State {
    fn steps(&self, out: &mut Vec<Flat<Self>>) {
        for (n, me) in self.servers.iter().enumerate() {
            let term = me.term as usize;
            if me.mode == Leader {
                self.lead(n, out);
            } else if term < TERMS {
                self.step(out, |s| {
                    s.servers[n] = Server { term: me.term + 1, mode: Candidate, has_voted: true, ..*me };
                    s.asked[term][n] = me.rank();
                });
            }
            if me.mode == Candidate && wins_with(self.votes[term - 1][n]) { self.step(out, |s| s.servers[n].mode = Leader) }
            for t in term.saturating_sub(1)..TERMS {
                for asker in (0..SERVER).filter(|&asker| (t >= term || !me.has_voted) && self.asked[t][asker] != 0) {
                    self.step(out, |s| {
                        s.servers[n].observe(t as u8 + 1);
                        if s.asked[t][asker] >= me.rank() { s.servers[n].has_voted = true; s.votes[t][asker] |= 1 << n }
                    });
                }
                if t < term && me.mode == Leader { continue }
                for i in 0..ENTRIES {
                    for commit in (0..ENTRIES as u8 + 1).filter(|commit| self.appends[t][i].commits >> commit & 1 == 1) {
                        self.step(out, |s| s.on_append(n, t, i, commit));
                    }
                }
            }
        }
    }

    fn is_safe(&self) -> bool {
        self.servers.iter().enumerate().all(|(n, a)| self.servers[..n].iter().all(|b| {
            !(a.mode == Leader && b.mode == Leader && a.term == b.term)
                && (0..a.commit.min(b.commit) as usize).all(|i| a.log[i] == b.log[i])
        }))
    }
}
