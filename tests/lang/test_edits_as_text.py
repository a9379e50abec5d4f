"""An edit that is off is the text without it, and one that is on is the text with the replacement made."""

import random
import re

import pytest

from pyspec.base.source import Source
from pyspec.lang import load_spec, load_text
from pyspec.lang import syntax as s
from pyspec.lang.modules.edit_sites import find_site
from pyspec.lang.text.parser import parse
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.values import show
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from tests.library import copy_library, list_protocols
from tests.processes.random_processes import RandomProcess

EDITED = [path.name for path in list_protocols() if re.search(r"\n    in \w+:", path.read_text("utf-8"))]
BY_DAY = ("zookeeper_lock.pspec", "paxos.pspec")


def describe(state):
    """The values, without the numbers of lines, which move."""
    return re.sub(r"line_\d+(_\d+)?", "line", repr([show(value) for value in state.values().values()]))


def list_next(machine, state):
    try:
        following = machine.initial() if state is None else [after for *_, after in machine.successors(state)]
        return [after for after in following if machine.within_limits(after)]
    except EvaluationError:
        return []


def compare_walks(instances, steps):
    """Along random runs, both have the same successors in the same order."""
    machines, dice, states = list(map(Machine, instances)), random.Random(0), (None, None)
    for _ in range(steps):
        one, other = map(list_next, machines, states)
        assert list(map(describe, one)) == list(map(describe, other))
        states = dice.choice(list(zip(one, other, strict=True))) if one and dice.random() > 0.03 else (None, None)


def list_switches(text):
    """The flaws with edits. A variant is read as one too, since only the edits of flaws keep their text."""
    text = re.sub(r"(?m)^const (\w+): bool.*", r"flaw \1 violates nothing", text)
    return [d for d in parse(Source("p", text)).decls if isinstance(d, s.FlawDecl) and d.edits]


def edit_by_hand(text, names):
    """The text with the edits of bodies taken out, after those of some flaws and variants have been made in it."""
    starts = [0, 0, *(found.end() for found in re.finditer("\n", text))]
    decls = parse(Source("p", text)).decls

    def locate(span):
        return starts[span.line] + span.column - 1, starts[span.end_line] + span.end_column - 1

    splices = []
    for switch in list_switches(text):
        for edit in (edit for edit in switch.edits if isinstance(edit, s.BodyEdit)):
            splices.append((*locate(edit.span), ""))
            if switch.name not in names:
                continue
            node = find_site(edit, decls).node
            new = [line[2:] for line in edit.difference[1:] if line.startswith("+")]
            start, end = locate(node.span)
            if edit.old is None:
                start, end = (
                    locate(node.body[0 if edit.verb == "return" else -1].span)[0],
                    locate(node.body[-1].span)[1],
                )
            if isinstance(node, s.Expr):
                splices.append((start, end, f"({new[0]})"))
            elif isinstance(node, s.SendStmt) and isinstance(edit.old, s.Expr) and isinstance(edit.new, s.Expr):
                splices.append((*locate(node.message.span), new[0]))
            else:
                head = text[text.rfind("\n", 0, start) + 1 : start]
                newline = "\n" + re.match(" *", head)[0] + ("    " if head.strip() else "")
                block = "".join(newline + line for line in new or ["pass"])
                if edit.verb in ("after", "add"):
                    splices += [(start, start, newline), (end, end, block)]
                else:
                    splices.append((start, start, block + newline) if edit.verb == "before" else (start, end, block))
    for start, end, new in sorted(splices, key=lambda splice: splice[:2])[::-1]:
        text = text[:start] + new + text[end:]
    return text


def compare_switches(text, load, steps):
    spec, switches = load(text), list_switches(text)
    for switch in (None, *switches):
        flaws = tuple(flaw.name for flaw in spec.flaws if switch and flaw.name == switch.name)
        values = {other.name: other is switch for other in switches if f"const {other.name}:" in text}
        by_hand = load(edit_by_hand(text, [switch.name] if switch else []))
        compare_walks([instantiate(each, None, values, flaws) for each in (spec, by_hand)], steps)


@pytest.mark.library
@pytest.mark.parametrize("name", [n if n in BY_DAY else pytest.param(n, marks=pytest.mark.slow) for n in EDITED])
def test_the_edits_of_the_library(name, tmp_path):
    path = copy_library(tmp_path, name.removesuffix(".pspec"))

    def load(text):
        path.write_text(text, "utf-8")
        return load_spec(path)

    compare_switches(path.read_text("utf-8"), load, 40)


@pytest.mark.parametrize("head", ["flaw edited violates evaluation", "const EDITED: bool = false"])
@pytest.mark.parametrize(
    ("statement", "edit"),
    [
        ("x = log[-1]", "-1 becomes 0"),
        ("x = log[0]", "0 becomes -1"),
        ("log[-1] = 0", "-1 becomes 0"),
        ("log = log[:-1]", "-1 becomes 0"),
        ("x = len(network.M)", "network.M becomes {m for m in network.M}"),
    ],
)
def test_text_that_has_its_meaning_only_in_its_place(head, statement, edit):
    text = "protocol p\nmessage M via bag\nvar log: seq[0..2] = [1, 2]\nvar x: int = 0\naction post: send M\n"
    compare_switches(f"{text}action a: {statement}\n{head}\n    in a: {edit}\n", load_text, 30)


@pytest.mark.parametrize("seed", [*range(25), *(pytest.param(n, marks=pytest.mark.slow) for n in range(25, 200))])
def test_the_edits_of_random_processes(seed):
    dice = random.Random(seed)
    lines = RandomProcess(seed).write().splitlines()
    first = next(at for at, line in enumerate(lines) if "process run" in line) + 1
    last = next(at for at in range(first, len(lines)) if not lines[at].startswith(" " * 8))
    at = dice.choice(
        [at for at in range(first, last) if not re.match(r" *(else|or|case|receive|await)\b", lines[at])] or [first]
    )
    lines.insert(at, re.match(" *", lines[at])[0] + "let kept = 7")
    edits = ["7 becomes x", "after let kept = 7 add y = kept % 2", "before let kept = 7 add return"]
    heads = ["flaw one violates evaluation", "const TWO: bool = false", "flaw three violates evaluation"]
    lines += [f"{head}\n    in run: {edit}" for head, edit in zip(heads, dice.sample(edits, 3), strict=True)]
    compare_switches("\n".join(lines) + "\n", load_text, 30)
