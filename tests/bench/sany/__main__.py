"""python -m tests.bench.sany FOLDER [SLIPS [SEED]]: each module as it is, and with single slips. Needs TLA2TOOLS."""

import os
import random
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from pyspec.base.diagnostics import SpecError
from pyspec.tla.syntax.modules import Modules
from pyspec.tla.validity.modules import find_slips

NAME = r"(?<![\\\w\".])[A-Za-z]\w*[a-z]\b"
#: A pattern, and what replaces one of its matches. OTHER is another name of the module.
SLIPS = {
    "typo": (NAME, r"\g<0>x"),
    "other name": (NAME, "OTHER"),
    "defined twice": (r"(?m)^(\w+) *==", r"\1 == TRUE\n\g<0>"),
    "hiding": (r"\\[AE] ", r"\g<0>OTHER, "),
    "missing module": (r"(?<=EXTENDS )\w+, *|EXTENDS \w+ *\n", ""),
    "extra argument": (rf"{NAME}\(", r"\g<0>1, "),
    "missing argument": (rf"({NAME}\()\w+, ", r"\1"),
    "prime": (rf"{NAME}'?", r"\g<0>'"),
    "or": (r"/\\", r"\\/"),
    "operator": (r" (\\cup|\\in|\+|=|=>) ", " SYMBOL "),
    "parentheses": (r"(?<=[ ~\]>])\(([^()\n]+)\)", r" \1 "),
    "subscript": (r"\[\]\[(\w+)\]_\w+", r"[]\1"),
    "lost line": (r"(?m)^.*\S.*\n", ""),
}


def add_slip(text, chance):
    code = re.sub(r"(?s)\(\*.*?\*\)|\\\*[^\n]*|\n====.*", lambda found: re.sub(r"\S", " ", found[0]), text)
    places = {kind: list(re.finditer(pattern, code)) for kind, (pattern, _) in SLIPS.items()}
    kind = chance.choice([kind for kind in places if places[kind]])
    place = chance.choice(places[kind])
    new = place.expand(SLIPS[kind][1]).replace("OTHER", chance.choice(re.findall(NAME, code) or ["x"]))
    new = new.replace("SYMBOL", chance.choice(["\\cap", "=", "%", "=>", "* -", "\\X", "~>"]))
    return f"{kind} at line {text.count(chr(10), 0, place.start()) + 1}", text[: place.start()] + new + text[
        place.end() :
    ]


def ask_pyspec(file, folder):
    try:
        slips = find_slips(Modules(file, [folder]))
    except SpecError as refusal:
        slips = refusal.diagnostics
    return f"{slips[0].span.line}: {slips[0].message}" if slips else ""


def compare(corpus, slips=2, seed=0):
    chance = random.Random(seed)
    counts = Counter()
    with TemporaryDirectory() as scratch:
        Path(scratch, ".tlaplus").mkdir()
        Path(scratch, ".tlaplus", "esc.txt").write_text("NO_STATISTICS\n")
        java = ["java", "-XX:TieredStopAtLevel=1", f"-Duser.home={scratch}", f"-Djava.io.tmpdir={scratch}"]
        java += ["-cp", os.environ["TLA2TOOLS"], Path(__file__).with_name("Verdicts.java")]
        with subprocess.Popen(java, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as sany:
            for original in sorted(Path(corpus).resolve().rglob("*.tla")):
                text = original.read_text(errors="replace")
                file = Path(scratch, original.name)
                for slip, edited in [("", text), *(add_slip(text, chance) for _ in range(slips))]:
                    file.write_text(edited)
                    print(file, scratch, original.parent, sep="\t", file=sany.stdin, flush=True)
                    theirs = sany.stdout.readline().strip()
                    if theirs and not slip:  # mostly for a module of the proof system, which TLC's jar lacks
                        counts["left out"] += 1
                        break
                    ours = ask_pyspec(file, original.parent)
                    case = f"{'edited' if slip else 'unchanged'}, SANY {'rejects' if theirs else 'accepts'}"
                    counts[f"{case}, pyspec {'rejects' if ours else 'accepts'}"] += 1
                    if bool(ours) != bool(theirs):
                        print(original, slip, ours or theirs[:200], flush=True)
                file.unlink()
    for case, count in sorted(counts.items()):
        print(f"{count:5} {case}")


if __name__ == "__main__":
    sys.setrecursionlimit(10_000)
    compare(sys.argv[1], *map(int, sys.argv[2:]))
