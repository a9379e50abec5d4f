"""A call that fitted what a release offered (`signatures.py`) still fits, and each argument means the same."""

import json
import lzma
import pkgutil

import pytest

from pyspec.base.source import Span
from pyspec.lang.core import Action
from pyspec.model.traces.result import CheckResult
from pyspec.run import PropertyVerdict
from pyspec.run.reports.outcomes import flaw_note
from tests.stored import signatures
from tests.stored.releases import RELEASES

#: These tell their released forms apart by the arguments. `ProcessNode` is tested with the processes, the rest below.
TWO_FORMS = {"Action", "CheckResult", "ProcessNode", "PropertyVerdict.of", "flaw_note"}
_HOOKS = ("view", "says", "follow", "restarted")
_OF_CAMPAIGNS = ("load", "small", "of", "resized", "living", "size", "alike", "beyond", "glance", "demands")
#: What had changed before 9029895e. The hooks of a mapping, which pyspec calls by position, renamed `walk`. The base
#: classes of `ProtocolMapping` exchanged methods. Only pyspec constructs a `LivenessDecl` or a `Host`.
CHANGED = {
    "419b15f": {"LivenessDecl", *(f"ProtocolMapping.{name}" for name in (*_HOOKS, "demands"))},
    "f3dd30c": {
        *("LivenessDecl", "Host", "OrderedMapping.demands", "OrderedMapping.stray_pieces"),
        *(f"Abstraction.{name}" for name in (*_HOOKS, *_OF_CAMPAIGNS)),
        *(f"Driving.{name}" for name in ("liars", "believed", "walks", "worlds")),
    },
}
#: Parts of the engines that a plain module's `__all__` listed, and that had changed before 09614407. Add none.
LOST = {
    *("Names", "Lock", "Induction"),
    *(f"RulePlan.{name}" for name in ("after", "applies", "values", "fits")),
    *(f"Induction.{name}" for name in ("add", "counterexamples", "inductive", "needed")),
}
#: A record has the module that defined a name. Where that is gone, this is the one that exports the name.
EXPORTED_BY = {
    "pyspec.prove.lemma_search": "pyspec.prove.suggest",
    "pyspec.prove.reading": "pyspec.prove.obligations",
    "pyspec.prove.encoding.reading": "pyspec.prove.conditions.obligations",
}


def find_today(recorded: str) -> object:
    module, name = recorded.split(":")
    return pkgutil.resolve_name(f"{EXPORTED_BY.get(module, module)}:{name}")


def accepts_calls(old: list, new: list) -> bool:
    """Whether every call that fits the old parameters gives its arguments to the same new ones."""
    old_order, new_order = ([name for name, kind, _ in side if kind.startswith("POSITIONAL")] for side in (old, new))
    old_rest, new_rest = ({kind for _, kind, _ in side if kind.startswith("VAR")} for side in (old, new))
    old_names, new_names = ({name for name, kind, _ in side if not kind.startswith("VAR")} for side in (old, new))
    old_optional, new_optional = ({name for name, _, has_default in side if has_default} for side in (old, new))
    return (
        new_order[: len(old_order)] == old_order
        and old_rest <= new_rest
        and (old_names <= new_names or "VAR_KEYWORD" in new_rest)
        and new_names - new_optional <= old_names - old_optional
    )


@pytest.mark.parametrize("release", RELEASES)
def test_what_a_release_offered_takes_the_same_calls(release: str) -> None:
    released = json.loads(lzma.decompress((signatures.RECORDS / f"{release}.json.xz").read_bytes()))
    assert len(released) > 200
    changed = set()
    for name, parameters in released.items():
        try:
            fits = accepts_calls(parameters, signatures.list_parameters(find_today(name)))
        except (AttributeError, TypeError):
            fits = False
        if not fits:
            changed.add(name.partition(":")[2])
    if RELEASES.index(release) < RELEASES.index("09614407"):
        changed -= LOST
    assert changed - TWO_FORMS == CHANGED.get(release, set())


def test_a_check_result_takes_its_arguments_with_and_without_guided() -> None:
    first = ("p", "ci", "python", "holds", 1, 2, 3, 0.5, 0.0, (), (), (), None, None, None, False, (), 0.0, 1, 0)
    first += (False, ("bug",))
    wanted = CheckResult(*first, viewed=True, beyond=1, notes=("note",))
    assert CheckResult(*first, True, False, 1, ("note",), None) == wanted
    assert CheckResult(*first, True, False, 1, notes=("note",)) == wanted
    assert CheckResult(*first, False, True, False, 1, ("note",)) == wanted
    assert CheckResult(*first, False, True, False, beyond=1, notes=("note",)) == wanted


def test_an_action_takes_its_span_with_and_without_restarts() -> None:
    first = ("go", (), (), "action", None, None, None, None)
    span = Span("p.pspec", 3)
    actions = (Action(*first, span), Action(*first, True, span))
    assert [(action.restarts, action.span) for action in actions] == [(False, span), (True, span)]


def test_a_note_takes_its_flaw_by_both_names() -> None:
    flaw = {"violates": ["safe"], "verdict": "caught", "steps": None}
    assert flaw_note(flaw) == flaw_note(flaw=flaw) == flaw_note(found=flaw) == "violates safe"


def test_a_released_module_does_not_hide_the_function_of_its_name() -> None:
    assert callable(pkgutil.resolve_name("pyspec.draw.protocol_map:sends"))
    assert callable(pkgutil.resolve_name("pyspec.draw:protocol_map"))


def test_a_verdict_takes_its_entry_by_both_names() -> None:
    entry = {"name": "safe", "kind": "invariant", "verdict": "holds", "trace": None}
    wanted = PropertyVerdict("safe", "invariant", "holds", None)
    assert PropertyVerdict.of(entry) == PropertyVerdict.of(prop=entry) == PropertyVerdict.of(found=entry) == wanted
    for arguments in ({}, {"prop": entry, "found": entry}):
        with pytest.raises(TypeError):
            PropertyVerdict.of(**arguments)
