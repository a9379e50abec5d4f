"""Describes overlapping holders, and sums up the locks so that thousands of them fit on a screen."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import Any, Literal

from pyspec.observe.comparison import VERDICTS, Comparison, Finding, Omission
from pyspec.observe.redis_lock.events import events, short, title
from pyspec.observe.redis_lock.holders import Holder
from pyspec.observe.redis_lock.monitor import Server
from pyspec.observe.redis_lock.operations import Name
from pyspec.observe.redis_lock.overlaps import Cause, Overlap
from pyspec.observe.redis_lock.replay import Checked
from pyspec.observe.sources import Observation, utc

LOCKS = 8  #: up to this many locks get a verdict each; more get one together
EXAMPLES = 3  #: overlaps that are described for each cause
NAMES = 100_000  #: locks that are counted
FLAWS: dict[Cause, tuple[str, ...]] = {
    "failover": ("failover_forgets",),
    "two_masters": ("both_masters", "failover_forgets"),
    "expired": ("lease_is_exclusion",),
    "deleted": ("deletes_any_lock",),
}
#: The specification forbids these. It has no step for a key that is removed from outside the protocol.
REJECTED = frozenset({"failover", "two_masters", "expired"})


@dataclass
class Summary:
    """The results for one lock, or for all of them."""

    requests: int = 0
    undecided: int = 0
    acquisitions: int = 0
    masters: int = 1
    names: set[Name] = field(default_factory=set)
    counts: Counter[tuple[Cause, bool]] = field(default_factory=Counter)  #: by cause, and whether there is a doubt
    examples: dict[tuple[Cause, bool], list[Overlap]] = field(default_factory=dict)
    affected: dict[tuple[Cause, bool], dict[Name, None]] = field(default_factory=dict)
    recent: deque[Holder] = field(default_factory=lambda: deque(maxlen=6))

    def add(self, part: Checked) -> None:
        """Counts a part of a lock's history."""
        self.requests += part.requests
        self.undecided += part.undecided
        self.acquisitions += len(part.holders) - part.undecided
        self.masters = max(self.masters, part.lock.masters)
        if len(self.names) < NAMES:
            self.names.add(part.lock.name)
        if part.holders and self.recent and self.recent[0].take.name != part.lock.name:
            self.recent.clear()
        self.recent.extend(part.holders)
        for overlap in part.overlaps:
            group = overlap.cause, bool(overlap.doubt)
            self.counts[group] += 1
            self.affected.setdefault(group, {})[part.lock.name] = None
            examples = [*self.examples.get(group, ()), overlap]
            self.examples[group] = sorted(examples, key=lambda one: one.second.start)[:EXAMPLES]


def comparisons(parts: Iterable[Checked], servers: Sequence[Server]) -> list[Comparison]:
    """Returns a comparison for each lock, or one for all if there are many. There is none without a lock."""
    whole = Summary()
    single: dict[Name, Summary] = {}
    for part in parts:
        whole.add(part)
        if len(whole.names) <= LOCKS:
            single.setdefault(part.lock.name, Summary()).add(part)
    if len(whole.names) > LOCKS or (len(single) > 1 and any(one.requests <= one.undecided for one in single.values())):
        more = "at least " if len(whole.names) == NAMES else ""
        return [_comparison(f"{more}{len(whole.names):,} locks", whole, servers)]
    found = [_comparison(title(name), one, servers) for name, one in single.items()]
    return sorted(found, key=lambda one: -VERDICTS.index(one.verdict))


def _comparison(name: str, summary: Summary, servers: Sequence[Server]) -> Comparison:
    groups = sorted(summary.examples, key=lambda group: (group[1], summary.examples[group][0].second.start))
    omitted = []
    if undecided := min(summary.undecided, summary.requests):
        omitted.append(Omission(undecided, "for which the files do not show whether they succeeded"))
    notes = [f"acquisitions: {summary.acquisitions:,}"]
    if summary.masters > 1:
        notes[0] += f", by Redlock with a majority of the {summary.masters} recorded masters"
    for server in servers:
        if server.first == inf:
            notes.append(f"{server.name} shows no command")
        elif server.gaps:
            start, end = server.gaps[0]
            more = f", and {len(server.gaps) - 1:,} more times" if len(server.gaps) > 1 else ""
            notes.append(f"{server.name} was not recorded for up to {end - start:,.3f} s after {utc(start)}{more}")

    def window() -> Observation | None:
        overlap = summary.examples[groups[0]][0] if groups else None
        if overlap is not None and (overlap.doubt or overlap.cause not in REJECTED):
            return None
        trace = events([overlap.first, overlap.second], [overlap]) if overlap else events(summary.recent, [])
        return Observation({name: [trace]}, [server.name for server in servers]) if trace else None

    return Comparison(
        name=name,
        unit="lock requests",
        checked=summary.requests - undecided,
        total=summary.requests,
        servers=[server.name for server in servers],
        omitted=omitted,
        findings=[_finding(summary, group) for group in groups],
        notes=notes,
        window=window,
    )


def _finding(summary: Summary, group: tuple[Cause, bool]) -> Finding:
    overlap, *others = summary.examples[group]
    count, affected = summary.counts[group], summary.affected[group]
    details = [_holder_line(overlap.first), _holder_line(overlap.second), _last_use(overlap)]
    if overlap.doubt:
        details.append(f"there was no overlap if {overlap.doubt}")
    details += [f"also: {_headline(one)}" for one in others]
    if count > 1:
        listed = ", ".join(title(name) for name in list(affected)[:5]) + (", ..." if len(affected) > 5 else "")
        details.append(f"{count:,} holders lost their lock in this way; locks ({len(affected):,}): {listed}")
    verdict: Literal["unknown", "harmful", "rejected"] = "rejected" if overlap.cause in REJECTED else "harmful"
    lost_data = {one.server.name for one in (overlap, *others) if one.cause == "vanished" and not one.doubt}
    return Finding(
        "unknown" if overlap.doubt else verdict,
        overlap.cause,
        f"{_headline(overlap)}: {_cause(overlap)}",
        details,
        suspects=sorted(lost_data),
        flaws=() if overlap.doubt else FLAWS.get(overlap.cause, ()),
        facts={"count": count, "locks": len(affected), "overlaps": [_facts(one) for one in (overlap, *others)]},
    )


def _seconds(overlap: Overlap) -> float:
    return max(0.0, min(overlap.first.until, overlap.second.until) - overlap.second.start)


def _headline(overlap: Overlap) -> str:
    first, second, seconds = overlap.first, overlap.second, _seconds(overlap)
    end = second.start + seconds
    is_exact = all(one.used is not None and one.used.time >= end - 1e-6 for one in (first, second))
    length = "with no end" if seconds == inf else f"for {'' if is_exact else 'up to '}{seconds:,.3f} s"
    verb = "may both have held" if overlap.doubt else "both held"
    who = "two clients" if first.value == second.value else f"{short(first.value)} and {short(second.value)}"
    return f"{who} {verb} {title(first.take.name)} {length} from {utc(second.start)}"


def _cause(overlap: Overlap) -> str:
    old, new, removal = overlap.first.take.server.name, overlap.server.name, overlap.removal
    if overlap.cause == "failover":
        return f"{new} took over from {old} without the first holder's lease"
    if overlap.cause == "two_masters":
        return f"{old} and {new} were masters at the same time"
    if overlap.cause == "expired":
        return f"the first holder's lease had ended at {utc(overlap.first.deadline)}"
    if overlap.cause == "vanished" or removal is None:
        return f"{new} lost the key without a command, as in a restart without persistence or an eviction"
    what = "flushed the database" if overlap.cause == "flushed" else "deleted or overwrote the key"
    return f"{'its master' if removal.is_copy else removal.client} {what} on {new} ({removal.at})"


def _holder_line(holder: Holder) -> str:
    take = holder.take
    where = ", ".join(one.take.server.name for one in holder.grants)
    how = f"had it on {where}" if take.is_copy else f"took it on {where} from {take.client}"
    certainty = "" if holder.evidence.name == "CERTAIN" else ", if nobody held it from before"
    return f"{short(holder.value)} {how} at {utc(holder.start)}{certainty} ({take.at})"


def _last_use(overlap: Overlap) -> str:
    first = overlap.first
    if first.used is not None and first.used.time > overlap.second.start:
        return f"the first holder still used the lock at {utc(first.used.time)} ({first.used.at})"
    lease = "has no end" if first.deadline > 1e11 else f"ran until {utc(first.deadline)}"
    return f"the first holder's lease {lease}, and the files show no release"


def _facts(overlap: Overlap) -> dict[str, Any]:
    database, key = overlap.first.take.name
    seconds = _seconds(overlap)
    return {
        "database": int(database),
        "key": key,
        "start": overlap.second.start,
        "seconds": None if seconds == inf else round(seconds, 6),
        "holders": [
            {"value": one.value, "server": one.take.server.name, "client": one.take.client, "at": one.take.at}
            for one in (overlap.first, overlap.second)
        ],
    }
