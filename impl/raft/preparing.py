"""For a machine with `prepare`: the leader turns each batch into the commands that the log gets in its place."""

from dataclasses import replace

from impl.raft import machine, spreading
from impl.raft.messages import Kind
from impl.raft.state import LEADER, State, Turn, committed_in_term
from impl.shared import sessions
from impl.shared.sessions import Replica


def go_on(turn: Turn) -> None:
    """As leader, append the waiting batches, as far as the machine has prepared them."""
    s = turn.s
    if s.role != LEADER:
        s.unprepared, s.tip = (), None
    # A new leader may have a long log to apply, and `_find_tip` would do so in one step.
    while s.unprepared and s.machine.prepare and committed_in_term(s) and s.applied == s.commit:
        s.tip = _find_tip(s)
        batch = sessions.decode_batch(s.unprepared[0])
        commands = s.machine.prepare(s.tip.value, batch.commands)
        if commands is None:
            return
        s.unprepared = s.unprepared[1:]
        for command in commands[:-1]:
            spreading.append(turn, Kind.BATCH, sessions.unowned(command))
        spreading.append(turn, Kind.BATCH, sessions.encode_batch(replace(batch, commands=commands[-1:])))


def _find_tip(s: State) -> Replica:
    """Return the replica after the whole log. Whichever node applies the next entry of this term has the same."""
    tip = s.tip if s.tip is not None and s.tip.applied >= s.applied else s.replica
    for entry in s.log.between(tip.applied + 1, s.log.last):
        tip, _ = sessions.apply(s.machine, tip, machine.ordered(entry), s.options.most_sessions)
    return tip
