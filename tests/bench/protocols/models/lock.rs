// lock.pspec. In a variable, a thread is its index + 1, and 0 is none.
use Place::*;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Place { #[default] Reset, Swap, Block, Link, Wait, Critical, Look, Leave, Expect, Wake }

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct State { newest: u8, place: [Place; THREAD], ahead: [u8; THREAD], behind: [u8; THREAD], blocked: [bool; THREAD] }

unsafe impl Protocol for State {
    fn steps(&self, out: &mut Vec<Flat<Self>>) {
        for t in 0..THREAD {
            let me = t as u8 + 1;
            if self.place[t] == Wait && self.blocked[t] || self.place[t] == Expect && self.behind[t] == 0 { continue }
            self.step(out, |s| s.place[t] = match s.place[t] {
                Reset => { s.behind[t] = 0; Swap }
                Swap => { s.ahead[t] = s.newest; s.newest = me; if s.ahead[t] == 0 { Critical } else { Block } }
                Block => { s.blocked[t] = true; Link }
                Link => { s.behind[s.ahead[t] as usize - 1] = me; s.ahead[t] = 0; Wait }
                Wait => Critical,
                Critical => Look,
                Look => if s.behind[t] == 0 { Leave } else { Wake },
                Leave => if s.newest == me { s.newest = 0; Reset } else { Expect },
                Expect => Wake,
                Wake => { s.blocked[s.behind[t] as usize - 1] = false; Reset }
            });
        }
    }

    fn is_safe(&self) -> bool { self.place.iter().filter(|&&place| place == Critical).count() <= 1 }
}
