// broadcast.pspec, with one faulty node. Values count from 1, and 0 is none.
const TRAITOR: usize = NODE - 1;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Node { echo: u8, ready: u8, delivered: u8, echoes: [u8; NODE], readies: [u8; NODE] }

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct State { nodes: [Node; TRAITOR] }

impl Node {
    fn get_ready(&mut self, value: u8) {
        self.ready = value;
        self.echoes = [0; NODE];
    }

    fn on_echo(&mut self, sender: usize, value: u8) {
        self.echoes[sender] = value;
        if 2 * self.echoes.iter().filter(|&&heard| heard == value).count() > NODE + 1 { self.get_ready(value) }
    }

    fn on_ready(&mut self, sender: usize, value: u8) {
        self.readies[sender] = value;
        let support = self.readies.iter().filter(|&&heard| heard == value).count();
        if support > 1 && self.ready == 0 { self.get_ready(value) }
        if support > 2 { self.delivered = value; self.readies = [0; NODE] }
    }
}

unsafe impl Protocol for State {
    fn steps(&self, out: &mut Vec<Flat<Self>>) {
        for n in 0..TRAITOR {
            let node = &self.nodes[n];
            for value in 1..VALUE as u8 + 1 {
                if node.echo == 0 { self.step(out, |s| s.nodes[n].echo = value) }
                for sender in 0..NODE {
                    let lies = sender == TRAITOR;
                    if node.ready == 0 && node.echoes[sender] == 0 && (lies || self.nodes[sender].echo == value) {
                        self.step(out, |s| s.nodes[n].on_echo(sender, value));
                    }
                    if node.delivered == 0 && node.readies[sender] == 0 && (lies || self.nodes[sender].ready == value) {
                        self.step(out, |s| s.nodes[n].on_ready(sender, value));
                    }
                }
            }
        }
    }

    fn is_safe(&self) -> bool {
        (self.nodes.iter().fold(0u32, |values, node| values | 1 << node.delivered) >> 1).count_ones() <= 1
    }
}
