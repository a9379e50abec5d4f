"""How often the demos of real servers end in which verdict: `python -m tests.observe.frequencies RUNS SYSTEM...`."""

import json
import shutil
import subprocess
import sys
import tempfile
from collections import Counter


def outcome(run: dict) -> str:
    """The verdicts of one setting, with the mistakes that explain them."""
    explained = [one["diagnosis"] for one in run["traces"] if one["diagnosis"] and one["diagnosis"]["explained"]]
    named = [suspect["change"] for one in explained for suspect in one["suspects"]]
    return " ".join([*sorted({one["verdict"] for one in run["traces"]}), *sorted(set(named))])


def main(runs: str, *systems: str) -> None:
    """The files of the first run with each outcome are kept."""
    for system in systems:
        counts, kept = Counter(), {}
        for _ in range(int(runs)):
            folder = tempfile.mkdtemp(prefix=f"{system}-")
            command = [sys.executable, "-m", "pyspec", "observe", system, "--demo", "--seconds", "3", "--json"]
            report = json.loads(subprocess.run([*command, "--keep", folder], capture_output=True).stdout)
            found = [(one["setting"], outcome(one)) for one in report.get("runs", ())]
            found = found or [("", report["errors"][0]["message"])]
            counts.update(found)
            if folder not in [kept.setdefault(one, folder) for one in found]:
                shutil.rmtree(folder)
        for one, count in sorted(counts.items()):
            print(f"{system}, {one[0]}: {count} of {runs} {one[1]} ({kept[one]})", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
