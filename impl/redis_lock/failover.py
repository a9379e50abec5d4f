"""Leader election for the lock service: claims, promises, heartbeats and the leader's lease."""

from impl.redis_lock import clients, stream
from impl.redis_lock.messages import Beat, BeatReply, Claim, Grant, Promise
from impl.redis_lock.state import (
    CLAIMANT,
    LEADER,
    NONE,
    PRECLAIMANT,
    REPLICA,
    Follower,
    State,
    Turn,
    data_time,
)
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.turn import majority


def promise(turn: Turn, epoch: int, leader: str) -> None:
    """Persist the promise to follow only `leader` in `epoch`, and no leader of an earlier epoch."""
    s = turn.s
    if (s.promise.epoch, s.promise.leader) != (epoch, leader):
        s.promise = Promise(epoch, leader)
        turn.persist(s.promise)


def become_replica(turn: Turn, leader: str | None) -> None:
    """Become a replica. Requests that were not yet confirmed have an unknown outcome."""
    s = turn.s
    if s.role == LEADER:
        turn.note("deposed", epoch=s.promise.epoch)
    s.role, s.granted = REPLICA, frozenset()
    s.followers, s.backlog, s.sent_at = NONE, (), ()
    clients.drop_pending(turn)
    follow(turn, leader)


def follow(turn: Turn, leader: str | None) -> None:
    """Record the leader, and send it the requests that were waiting for one."""
    s = turn.s
    if s.leader != leader:
        s.leader = leader
        if leader is not None:
            clients.next_leader(turn)


def claim(turn: Turn, pre: bool) -> None:
    """Start an election for the next epoch. With `pre` it is a pre-vote, which changes no durable state."""
    s = turn.s
    s.waited, s.jitter = 0, None
    s.role = PRECLAIMANT if pre else CLAIMANT
    s.granted = frozenset()
    s.leader = None
    epoch = s.promise.epoch + 1
    turn.note("preclaim" if pre else "claim", epoch=epoch)
    if not pre:
        s.quiet = 0
        promise(turn, epoch, s.me)
    # Our own vote is a held message, so it counts only once the promise is durable.
    turn.send(s.me, Grant(epoch, True, pre))
    turn.broadcast(Claim(epoch, s.at, pre), held=False)


def in_lease(s: State) -> bool:
    """Whether this node withholds its vote: it leads, has recently heard from a leader, or has just restarted."""
    return s.role == LEADER or s.quiet < s.options.wait_ticks


def has_enough(s: State, message: Claim) -> bool:
    """Whether the claimant's data is at least as recent as ours."""
    return message.at.key() >= s.at.key()


def on_claim(turn: Turn, sender: str, message: Claim) -> None:
    """Grant or refuse a vote or a pre-vote."""
    s = turn.s
    # The leader's lease relies on this: no rival can be elected until the lease has run out.
    if in_lease(s):
        return
    # One promise per epoch gives one leader per epoch, and so unique tokens. Comparing the data limits what a failover
    # loses, but cannot prevent a loss, because writes do not wait for replicas.
    granted = message.epoch > s.promise.epoch and has_enough(s, message)
    # The first grant may have been lost, and repeating it is safe.
    again = (message.epoch, sender) == (s.promise.epoch, s.promise.leader)
    if granted and not message.pre:
        promise(turn, message.epoch, sender)
        become_replica(turn, None)
        s.quiet = s.waited = 0
    granted = granted or (again and not message.pre)
    turn.send(sender, Grant(message.epoch if granted else s.promise.epoch, granted, message.pre))


def on_grant(turn: Turn, sender: str, message: Grant) -> None:
    """Count a vote or a pre-vote, and advance once a majority has granted it."""
    s = turn.s
    if not message.granted:
        if message.epoch > s.promise.epoch:
            promise(turn, message.epoch, "")
            become_replica(turn, None)
        return
    asked = s.promise.epoch + 1 if message.pre else s.promise.epoch
    if message.epoch != asked or s.role != (PRECLAIMANT if message.pre else CLAIMANT):
        return
    s.granted |= {sender}
    if not majority(s.members, s.granted):
        return
    if message.pre:
        claim(turn, pre=False)
    else:
        lead(turn)


def lead(turn: Turn) -> None:
    """Become leader. Fencing tokens of this epoch are larger than all earlier ones."""
    s = turn.s
    s.role, s.granted, s.round = LEADER, frozenset(), s.round + 1
    s.followers = Map({node: Follower() for node in s.members if node != s.me})
    s.start, s.backlog = s.at, ()
    s.ahead = data_time(s) - s.clock
    # Catch up with the wall clock only if no key can expire. Otherwise a fast clock would end locks early.
    if not s.keys.volatile and s.wall is not None:
        s.ahead = max(s.ahead, s.wall)
    turn.note("lead", epoch=s.promise.epoch, start=s.start.offset)
    s.sent_at = ((s.round, s.ticks),)
    follow(turn, s.me)
    beat(turn)


def beat(turn: Turn) -> None:
    """Broadcast a heartbeat for a new round, and record when it was sent."""
    s = turn.s
    s.round += 1
    s.sent_at = (*s.sent_at[-64:], (s.round, s.ticks))
    turn.broadcast(Beat(s.promise.epoch, s.round), held=False)


def on_beat(turn: Turn, sender: str, message: Beat) -> None:
    """Follow and acknowledge a leader's heartbeat, or reject it if its epoch is stale."""
    s = turn.s
    if message.epoch < s.promise.epoch:
        turn.send(sender, BeatReply(s.promise.epoch, 0, s.at), held=False)
        return
    promise(turn, message.epoch, sender)
    if s.role != REPLICA:
        become_replica(turn, sender)
    s.quiet = s.waited = 0
    follow(turn, sender)
    turn.send(sender, BeatReply(message.epoch, message.round, s.at))


def on_beat_reply(turn: Turn, sender: str, message: BeatReply) -> None:
    """Record a replica's acknowledgement and send it what it lacks, or step down if it knows a later epoch."""
    s = turn.s
    if message.epoch > s.promise.epoch:
        promise(turn, message.epoch, "")
        become_replica(turn, None)
    elif s.role == LEADER and message.epoch == s.promise.epoch and sender in s.followers:
        known = s.followers[sender]
        clients.acknowledged(turn, sender, Follower(max(known.round, message.round), message.at))
        if message.at != s.at:
            stream.feed(turn, sender, message.at)


def has_lease(s: State) -> bool:
    """Whether a majority has acknowledged a heartbeat that we sent within the last `lease_ticks`."""
    reached = clients.quorum_round(s)
    # The lease counts from sending. Counted from the reply, a slow network would extend it past the replicas' wait.
    acknowledged = [moment for number, moment in s.sent_at if number <= reached]
    return bool(acknowledged) and s.ticks - acknowledged[-1] < s.options.lease_ticks


def tick(turn: Turn, random: int) -> None:
    """Advance the timers: the leader sends a heartbeat or loses its lease, and a replica may start a pre-vote."""
    s = turn.s
    s.ticks += 1
    if s.role == LEADER:
        if has_lease(s):
            beat(turn)
        else:
            become_replica(turn, None)
            s.quiet = s.waited = 0
        return
    s.quiet, s.waited = s.quiet + 1, s.waited + 1
    if s.jitter is None:
        s.jitter = random % s.options.claim_ticks
    if not in_lease(s) and s.waited >= s.options.claim_ticks + s.jitter:
        claim(turn, pre=True)
