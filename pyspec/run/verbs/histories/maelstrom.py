"""`pyspec.run.maelstrom`: runs unmodified Maelstrom nodes and checks their clients' history."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from pyspec.base.files import write_whole
from pyspec.codecheck.processes import check_maelstrom
from pyspec.run.reports import exits
from pyspec.run.reports.outcomes import Outcome, RunResult
from pyspec.run.reports.text import OnLine, Transcript, plain
from pyspec.run.verbs.arguments import PathLike
from pyspec.run.verbs.results import Result, failing_as

_EXIT_CODES = {"holds": exits.OK, "violated": exits.FAILED, "unknown": exits.BUDGET}


@dataclass(frozen=True, repr=False, kw_only=True)
class MaelstromRun(Result):
    """The result of `maelstrom`."""

    verdict: str = "error"  # or "holds", "violated", "unknown"


@failing_as(MaelstromRun)
def maelstrom(
    workload: str,
    command: Sequence[PathLike],
    *,
    nodes: int = 3,
    seconds: float = 20.0,
    rate: float = 100.0,
    latency: float = 0.002,
    partitions: float = 4.0,
    consistency: str = "strict-serializable",
    seed: int = 0,
    history: PathLike | None = None,
    on_line: OnLine | None = None,
) -> MaelstromRun:
    """Starts `command` once for each node and runs a workload, as `pyspec refine maelstrom` does.

    `partitions` is how long each partition lasts; 0 means none. `history` names a file for the clients' history.
    """
    run = check_maelstrom(
        command,
        workload,
        nodes=nodes,
        seconds=seconds,
        rate=rate,
        latency=latency,
        partitions=partitions or None,
        consistency=consistency,
        seed=seed,
    )
    out = Transcript(on_line)
    for line in run.lines():
        out.print(plain(line))
    if history is not None:
        write_whole(Path(history), "".join(f"{json.dumps(row)}\n" for row in run.history))
    code = _EXIT_CODES[run.verdict]
    problem = f"{workload}: {run.verdict}" if code else ""
    story = out.text if code else ""
    result = RunResult((Outcome("", "maelstrom", workload, problem, story, "history", severity=code),))
    report = run.to_json() | result.to_json()
    return MaelstromRun(exit_code=code, text=out.text, outcomes=result.outcomes, _json=report, verdict=run.verdict)
