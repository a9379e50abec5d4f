"""Single-server membership changes (sections 4.1 and 4.2)."""

from dataclasses import replace

from impl.raft import config, election, spreading
from impl.raft.messages import Admin, AdminReply, Kind, Members
from impl.raft.state import LEADER, State, Turn, committed_in_term
from impl.shared import gateway
from pyspec.runtime.core.effects import OK, UNKNOWN, Failure, Request

CLOSE = 10
"""A learner within this many entries of the leader is promoted to voter."""


def ready(s: State) -> str | None:
    """Return the error that forbids a membership change now, or None."""
    # Section 4.1: majorities overlap only between configurations that differ by one server, so changes are serial.
    if config.changing(s):
        return "ERR another membership change is in progress"
    # The correction of 2015: an earlier leader may have left an uncommitted change on other nodes. Until an entry of
    # this term is committed, that change could still win, with a majority disjoint from ours.
    if not committed_in_term(s):
        return "ERR the leader has not committed in its term yet, try again"
    return None


def changed(members: Members, words: tuple[bytes, ...]) -> Members | str:
    """Return the configuration after `ADD n4 host:port` or `REMOVE n4`, or an error text."""
    try:
        verb, *rest = [word.decode() for word in words]
    except UnicodeDecodeError, ValueError:
        return "ERR MEMBER ADD node [address] | MEMBER REMOVE node"
    if verb.upper() == "ADD" and len(rest) in (1, 2) and rest[0]:
        return added(members, rest[0], rest[1] if len(rest) == 2 else "")
    if verb.upper() == "REMOVE" and len(rest) == 1:
        return removed(members, rest[0])
    return "ERR MEMBER ADD node [address] | MEMBER REMOVE node"


def added(members: Members, node: str, address: str) -> Members | str:
    """Add a node as a learner. As a voter with an empty log it could stall commits (section 4.2.1)."""
    if node in members.everyone:
        return f"ERR {node} is a member already"
    return replace(members, learners=(*members.learners, node), addresses=(*members.addresses, (node, address)))


def removed(members: Members, node: str) -> Members | str:
    """Return the configuration without a node. The last voter cannot be removed."""
    if node not in members.everyone:
        return f"ERR {node} is not a member"
    if members.voters == (node,):
        return "ERR the last voter cannot be removed"
    return Members(
        tuple(voter for voter in members.voters if voter != node),
        tuple(learner for learner in members.learners if learner != node),
        tuple(known for known in members.addresses if known[0] != node),
    )


def order(turn: Turn, request: Request) -> None:
    """Forward a client's MEMBER command to the leader. It is never retried, so its outcome may stay unknown."""
    s, number = turn.s, turn.s.clients.read + 1
    gateway.change(turn, read=number)
    s.admin = s.admin.set(number, (request.ticket, 0))
    if s.leader is not None:
        words = tuple(word for word in request.commands[0][1:] if type(word) is bytes)
        turn.send(s.leader, Admin(number, words), held=False)


def on_admin_reply(turn: Turn, sender: str, message: AdminReply) -> None:
    """Give the client the outcome of its MEMBER command."""
    s = turn.s
    if message.id in s.admin:
        turn.reply(s.admin[message.id][0], (OK if message.error is None else Failure(message.error),))
        s.admin = s.admin.delete(message.id)


def age_orders(turn: Turn) -> None:
    """Age the pending MEMBER commands, and answer UNKNOWN to those that have timed out."""
    s = turn.s
    for number, (ticket, age) in sorted(s.admin.items()):
        s.admin = s.admin.set(number, (ticket, age + 1))
        if age >= s.options.give_up_ticks:
            s.admin = s.admin.delete(number)
            turn.reply(ticket, (UNKNOWN,))


def on_admin(turn: Turn, sender: str, message: Admin) -> None:
    """As leader, propose a membership change or refuse it."""
    s = turn.s
    if s.role != LEADER:
        return
    problem = ready(s)
    members = changed(s.members, message.words) if problem is None else problem
    if isinstance(members, str):
        turn.send(sender, AdminReply(message.id, members), held=False)
        return
    index = spreading.propose(turn, Kind.MEMBERS, config.encode(members))
    s.orders = (*s.orders, (index, sender, message.id))


def after_commit(turn: Turn) -> None:
    """Answer committed membership changes, then step down, forget removed nodes or promote a learner as needed."""
    s = turn.s
    for index, origin, number in s.orders:
        if index <= s.commit:
            turn.send(origin, AdminReply(number, None), held=False)
    s.orders = tuple([order for order in s.orders if order[0] > s.commit])
    if config.changing(s):
        return
    # Section 4.2.2: a removed leader steps down only once the change is committed. Before that it may be the only node
    # that can be elected.
    if s.me not in s.members.voters:
        spreading.spread(turn)
        election.become_follower(turn, s.term, None)
        return
    gone = [node for node in s.progress if node not in s.members.everyone]
    for node in sorted(gone):
        s.progress = s.progress.delete(node)
    promote(turn)


def promote(turn: Turn) -> None:
    """Promote one learner that has caught up to voter."""
    s = turn.s
    if s.role != LEADER or not s.members.learners or ready(s) is not None:
        return
    for node in s.members.learners:
        progress = s.progress[node]
        if progress.active and progress.match + CLOSE >= s.log.last:
            learners = tuple(learner for learner in s.members.learners if learner != node)
            members = replace(s.members, voters=(*s.members.voters, node), learners=learners)
            spreading.propose(turn, Kind.MEMBERS, config.encode(members))
            return
