"""Compares the WAL of a PostgreSQL cluster's servers, and names the committed transactions that a fork left behind."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache, partial
from itertools import combinations
from pathlib import Path
from typing import Any

from pyspec.base.words import plural
from pyspec.observe.comparison import Comparison, Finding, Omission
from pyspec.observe.postgresql.overlap import Overlap, overlap
from pyspec.observe.postgresql.timelines import Branch, Server, Switch, fork, read_server
from pyspec.observe.postgresql.transactions import Commits, commits_from
from pyspec.observe.postgresql.wal import lsn_text
from pyspec.observe.progress import Progress
from pyspec.observe.sources import Event, Observation, ranges, server_names, unfit, utc

TABLES = 5  #: tables shown in a finding
#: How a history file's reason begins if recovery stopped at a chosen point (`getRecoveryStopReason`).
_RECOVERY_TARGETS = ("before ", "after ", "at restore point", "reached consistency")


@dataclass(frozen=True)
class Fork:
    """Two branches that differ from `lsn` on, and what the first of them commits after it. `new` has the newer
    timeline, or the same."""

    old: Branch
    new: Branch
    lsn: int
    reason: str
    commits: Commits


def compare_folders(sources: Sequence[Path], progress: Progress) -> Comparison:
    """Compares data directories, `pg_wal` folders or WAL archives. Raises SpecError."""
    servers = list(map(read_server, server_names(sources), sources))
    branches = sorted((one for server in servers for one in server.branches), key=lambda one: one.timeline)
    segments = [segment for branch in branches for segment in branch.segments]
    if other := next((one for one in segments if one.system != segments[0].system), None):
        message = f"this WAL is of another cluster than {segments[0].path}: their system identifiers differ"
        raise unfit(message, other.path, "only physical replicas can be compared")
    common = overlap(branches, progress)
    commits = cache(partial(commits_from, progress=progress))
    forks = [Fork(old, new, at.lsn, at.reason, commits(old, at.lsn)) for old, new, at in _forks(branches, common)]
    synchronous = {server.name for server in servers if server.is_synchronous}
    findings, notes, failovers = [], [], []
    for one in _distinct(forks):
        if one.old.timeline == one.new.timeline:
            findings += _rewritten(one, commits(one.new, one.lsn))
        elif one.commits.count:
            findings.append(_left_behind(one, one.old.server in synchronous))
            failovers += [one] * (findings[-1].verdict == "harmful")
        if not one.commits.count:
            notes.append(
                f"{one.old.server} has other WAL than {one.new.server} from {lsn_text(one.lsn)}, but no commit"
            )
    return Comparison(
        unit="WAL records",
        checked=common.shared,
        total=common.shared + common.alone.total(),
        servers=[server.name for server in servers],
        omitted=list(_omissions(servers, common)),
        findings=findings,
        notes=[_positions(servers, common), *notes],
        window=partial(_window, failovers[0]) if failovers else None,
    )


def _forks(branches: Sequence[Branch], common: Overlap) -> Iterator[tuple[Branch, Branch, Switch]]:
    """Yields each pair of branches that differ by their history files or by their records."""
    for old, new in combinations(branches, 2):
        by_content = Switch(new.timeline, common.differ[old, new]) if (old, new) in common.differ else None
        first = min(filter(None, (fork(old, new), by_content)), key=lambda switch: switch.lsn, default=None)
        if first is not None and common.last.get(old, -1) >= first.lsn:
            yield old, new, first


def _distinct(forks: Sequence[Fork]) -> list[Fork]:
    """Keeps one pair of servers for each fork: the one that shows the most commits."""
    best: dict[tuple[int, int, bool], Fork] = {}
    for one in sorted(forks, key=lambda one: (one.commits.count, one.old.server != one.new.server)):
        best[one.lsn, one.old.timeline, one.old.timeline == one.new.timeline] = one
    return [best[key] for key in sorted(best)]


def _left_behind(one: Fork, is_synchronous: bool) -> Finding:
    """Reports commits on a timeline after the position at which a newer one left it."""
    summary = (
        f"{_transactions(one.commits)} on {one.old.server} (timeline {one.old.timeline}){_period(one.commits)} "
        f"{'is' if one.commits.count == 1 else 'are'} not on {one.new.server} (timeline {one.new.timeline}), "
        f"which forked at {lsn_text(one.lsn)}"
    )
    details, facts = _details(one.old, one.commits), {"fork": lsn_text(one.lsn), **_facts(one.old, one.commits)}
    if one.reason.startswith(_RECOVERY_TARGETS):
        why = f"this may be intended: the fork is a point-in-time recovery ({one.reason})"
    elif is_synchronous:
        why = f"{one.old.server} has synchronous_standby_names set, so the clients may never have got an answer"
    else:
        why = f"no synchronous_standby_names is set in the files of {one.old.server}, so a commit waits for no standby"
        keep = f"keep a copy of {one.old.server} before pg_rewind, which removes these transactions"
        return Finding("harmful", "lost", summary, [*details, why, keep], facts=facts)
    return Finding("unknown", "lost", summary, [*details, why], facts=facts)


def _rewritten(one: Fork, other: Commits) -> list[Finding]:
    """Reports two versions of the same timeline. The files do not show which of them is the original."""
    sides = [(branch, commits) for branch, commits in ((one.old, one.commits), (one.new, other)) if commits.count]
    if not sides:
        return []
    own = " and ".join(
        f"{_transactions(commits)} only on {branch.server}{_period(commits)}" for branch, commits in sides
    )
    where = f"{one.old.server} and {one.new.server} have different WAL on timeline {one.old.timeline}"
    details = [line for branch, commits in sides for line in _details(branch, commits)]
    details.append("a server was started as a primary from an older copy, or two were promoted to the same timeline")
    if len(sides) == 1:
        details.append("nothing is lost if the server without these transactions is only a test of a backup")
    facts = {"fork": lsn_text(one.lsn), "sides": [_facts(*side) for side in sides]}
    summary = f"{where} from {lsn_text(one.lsn)}: {own}"
    return [Finding("rejected" if len(sides) == 2 else "unknown", "diverged", summary, details, facts=facts)]


def _transactions(commits: Commits) -> str:
    return plural(commits.count, "committed transaction")


def _period(commits: Commits) -> str:
    times = [one.time for one in (*commits.first, commits.last) if one is not None and one.time is not None]
    if not times:
        return ""
    return f" at {utc(times[0])}" if len(set(times)) == 1 else f" from {utc(min(times))} to {utc(max(times))}"


def _details(branch: Branch, commits: Commits) -> list[str]:
    xids = ranges(one.xid for one in commits.first) + " ..." * (commits.count > len(commits.first))
    lines = [f"on {branch.server}: transactions {xids}"]
    for (database, file, operation), number in commits.changes.most_common(TABLES):
        table = f"pg_filenode_relation(0, {file})" if file else "system catalogs"
        lines.append(f"  {plural(number, operation)}" + f" in {table} of database {database}" * (database + file > 0))
    lines += [f"  and {len(commits.changes) - TABLES:,} more; --json lists them"] * (len(commits.changes) > TABLES)
    folder = branch.segments[-1].path.parent
    start = lsn_text(min(one.lsn for one in commits.first))
    return [*lines, f"  list them with: pg_waldump -p {shlex.quote(str(folder))} -t {branch.timeline} -s {start}"]


def _facts(branch: Branch, commits: Commits) -> dict[str, Any]:
    return {
        "server": branch.server,
        "timeline": branch.timeline,
        "count": commits.count,
        "transactions": [{"xid": one.xid, "lsn": lsn_text(one.lsn), "time": one.time} for one in commits.first],
        "changes": [
            {"database": database, "filenode": file, "operation": operation, "records": number}
            for (database, file, operation), number in commits.changes.most_common()
        ],
    }


def _omissions(servers: Sequence[Server], common: Overlap) -> Iterator[Omission]:
    for server in servers:
        if number := common.alone[server.name]:
            why = "" if server.name in common.compared else "; it shares no WAL with another server"
            yield Omission(number, f"that only {server.name} has{why}")
        for path, why in server.unreadable:
            yield Omission(None, f"{path}: {why}", shared=True)
        for branch in server.branches:
            if not branch.history:
                yield Omission(
                    None, f"where timeline {branch.timeline} forked: {server.name} has no history file of it"
                )
    for path, lsn in common.damaged.items():
        yield Omission(None, f"a part of {path}, which is damaged at {lsn_text(lsn)} or was being written", shared=True)


def _positions(servers: Sequence[Server], common: Overlap) -> str:
    newest = [next((one for one in reversed(server.branches) if one in common.last), None) for server in servers]
    return "last records: " + ", ".join(
        f"{one.server} {lsn_text(common.last[one])} (timeline {one.timeline})" for one in newest if one is not None
    )


def _window(one: Fork) -> Observation:
    """Returns the first lost commits and the promotion as events. Rows are counted from the fork."""
    old, new = one.old.server, one.new.server + "'" * (one.old.server == one.new.server)
    events: list[Event] = [{"event": "asynchronous", "node": old, "said": f"{old} waits for no standby"}]
    for row, commit in enumerate(one.commits.first[:3], 1):
        about = {"node": old, "row": row, "at": lsn_text(commit.lsn)}
        events.append({"event": "insert", "said": f"{old} logs transaction {commit.xid}", **about})
        events.append({"event": "answered", "said": f"{old} commits transaction {commit.xid}", **about})
    events.append({"event": "killed", "node": old, "said": f"{old} is no longer the primary"})
    events.append({"event": "promoted", "node": new, "row": 0, "said": f"{new} starts timeline {one.new.timeline}"})
    return Observation({"": [events]})
