"""Maps the zxids in replies to zookeeper_sessions.pspec: a session's reads go forward, and `sync` is current.

The specification's one znode is not used, since znodes.pspec has the whole tree. So each transaction stands for the
end of some other session.
"""

from bisect import bisect_left

from pyspec.model.data.values import Atom, Rec
from pyspec.refine.mapping import Step
from pyspec.refine.mapping.wire_clients import ReplyMapping
from pyspec.refine.specification.cursor import Refused
from refinement.zab.znodes import WITHOUT_ZXID, WRITES

ME, OTHER = Atom("Session", 0, "Session1"), Atom("Session", 1, "Session2")
CHANGE = Rec("Close", ("session",), (OTHER,), 1)


class SessionOrder(ReplyMapping):
    """Takes `read` for each reply, after a `sync` if the request goes through the leader."""

    spec = "zookeeper_sessions.pspec"
    role = "Server"
    properties = ("reads_go_forward", "sync_is_current")

    def follow(self, steps: list[Step]) -> None:
        """Checks the replies in the order in which they came."""
        self.begin({"Session": 2, "CHANGES": 1 << 16}, one_leader=True)
        seen: dict[int, int] = {}
        times, latest = [0.0], [0]  # the highest zxid that any client knew at each time
        for exchange in self.conversation.answered:
            name, zxid = exchange.request[0], exchange.reply[0]
            if name in WITHOUT_ZXID or (not zxid and isinstance(exchange.reply[1], int | str)):
                continue
            self.subject = exchange
            server = self.atom(exchange.link.node)
            self.assume(ME, "Client", at=server, seen=seen.get(exchange.client, 0), watching=False, called=0)
            if name in WRITES or name == "sync":
                known = latest[bisect_left(times, exchange.invoked) - 1]
                self.assume(order=(CHANGE,) * known)
                self.take("sync", ME, known)
            self.assume(order=(CHANGE,) * zxid)
            self.assume(server, applied=zxid)
            try:
                self.take("read", ME)
            except Refused as refused:
                raise Refused(f"the reply is stale, with zxid {zxid}", [refused.title, *refused.lines]) from None
            seen[exchange.client] = zxid
            times.append(exchange.returned or 0.0)
            latest.append(max(latest[-1], zxid))
