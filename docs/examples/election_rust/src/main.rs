use election::{Message, Voter};
use pyspec::{Env, Node, Result};

struct Simulated(Voter);

fn main() -> Result {
    // The closure is called at first, and again after each crash.
    pyspec::serve(|env| {
        let term = env.disk().read_records("terms")?.pop().unwrap_or(0);
        Ok(Simulated(Voter { name: env.name().into(), term, ..Voter::default() }))
    })
}

fn save(env: &Env, term: u64) -> Result {
    env.disk().append_record("terms", term)?;
    env.disk().sync("terms")?;
    Ok(())
}

impl Node for Simulated {
    type Message = Message;
    type Request = ();

    fn receive(&mut self, env: &Env, from: &str, message: Message) -> Result {
        if let Some(reply) = self.0.receive(from, message) {
            save(env, self.0.term)?;
            env.send(from, reply);
        }
        Ok(())
    }

    fn tick(&mut self, env: &Env) -> Result {
        if env.random_range(0..5) == 0
            && let Some(ask) = self.0.stand(env.nodes().len())
        {
            save(env, self.0.term)?;
            env.broadcast(ask);
        }
        Ok(())
    }

    fn view(&self) -> impl serde::Serialize {
        &self.0
    }
}
