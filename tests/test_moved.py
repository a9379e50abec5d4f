"""The module names of earlier releases still import."""

import ast
import importlib
import io
import pkgutil
import subprocess
import sys
import tarfile
from dataclasses import replace
from pathlib import Path
from types import ModuleType
from types import SimpleNamespace as Stub

import pytest

from pyspec.base.moved import moved, renamed

ROOT = Path(__file__).resolve().parent.parent


def test_every_old_name_gives_the_module_that_is_there_now() -> None:
    for old, new in moved().items():
        module, now = importlib.import_module(old), importlib.import_module(new)
        assert now.__name__ == new == now.__spec__.name
        if hasattr(now, "__path__"):
            public = [name for name, value in vars(now).items() if name[0] != "_" and not isinstance(value, ModuleType)]
            assert all(getattr(module, name) is getattr(now, name) for name in public)
        else:
            assert module is now
    assert len(moved()) > 200


def test_every_name_that_left_its_module_is_still_there() -> None:
    for old, new in renamed().items():
        module, name = old.split(":")
        imported = {}
        if module in moved():
            imported[name] = pkgutil.resolve_name(old)
        else:
            exec(f"from {module} import *", imported)
            assert not hasattr(sys.modules[module], "no_such_name")
        assert imported[name] is pkgutil.resolve_name(new), old


@pytest.mark.processes
def test_released_code_is_loaded_on_first_use() -> None:
    code = """import sys, pyspec.run.search.runner as runner
assert not hasattr(runner, "other") and "pyspec._released" not in sys.modules
assert runner.execute_on.__module__ == "pyspec._released.searches"
"""
    subprocess.run([sys.executable, "-c", code], check=True)


def test_no_old_name_hides_a_function() -> None:
    """An import of a module sets the attribute of that name in its package."""
    for old in moved():
        package, _, name = old.rpartition(".")
        assert isinstance(vars(importlib.import_module(package)).get(name, importlib), ModuleType), old


def test_an_old_name_is_found_from_its_package() -> None:
    from pyspec.lang import parser
    from pyspec.lang.text import parser as now

    assert parser is now


def test_other_names_are_still_unknown() -> None:
    with pytest.raises(ModuleNotFoundError, match=r"No module named 'pyspec\.lang\.nothing'"):
        importlib.import_module("pyspec.lang.nothing")


@pytest.mark.processes
def test_the_first_import_may_be_an_old_name() -> None:
    code = "from pyspec.model.result import CheckResult; print(CheckResult.__module__)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout == "pyspec.model.traces.result\n"


def released(commit: str) -> dict[str, set[str]]:
    """Each module of `impl` and `refinement` in a release, with the public names that it defined."""
    done = subprocess.run(["git", "archive", commit, "impl", "refinement"], cwd=ROOT, capture_output=True, check=False)
    if done.returncode:
        pytest.skip(f"the history with {commit} is not here")
    found = {}
    with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        for member in archive:
            if member.name.endswith(".py"):
                body = ast.parse(archive.extractfile(member).read()).body
                names = {node.name for node in body if hasattr(node, "name")}
                assigned = (one for node in body if isinstance(node, ast.Assign) for one in node.targets)
                names |= {node.id for one in assigned for node in ast.walk(one) if isinstance(node, ast.Name)}
                names |= {node.target.id for node in body if isinstance(node, ast.AnnAssign)}
                module = member.name.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
                found[module] = {name for name in names if not name.startswith("_")}
    return found


def missing(modules: dict[str, set[str]]) -> set[str]:
    loaded = {module: importlib.import_module(module) for module in modules}
    return {f"{module}.{name}" for module in modules for name in modules[module] if not hasattr(loaded[module], name)}


@pytest.mark.processes
def test_the_implementations_of_the_second_release_have_all_their_names() -> None:
    """Except the special cases for single bugs, which were not documented and are unit tests now."""
    gone = {f"refinement.{name}" for name in ("galera.pruning", "pbft.staged", "raft.staged", "redlock.rehearsal")}
    assert missing({module: names for module, names in released("f3dd30c").items() if module not in gone}) == {
        *(f"refinement.causal_crdt.{name}" for name in ("CONCURRENT", "MALFORMED", "MOST", "OTHERS")),
        "refinement.harness.services.aside.answers",
    }


def test_helpers_of_the_second_release_that_nothing_here_uses_still_work() -> None:
    from pyspec.base.moved import FOLDERS
    from pyspec.lang.desugar.completes import Types
    from pyspec.lang.typing.messaging import byzantine_of
    from pyspec.model.traces.itf import SMALL

    assert "lang: lexer=lang.text.lexer" in FOLDERS.splitlines()
    assert SMALL == 2**53 and Types.__args__[0] is str
    node = Stub(name="Node")
    roles = {name: Stub(name=name, sort=node, decl=Stub(byzantine=name == "Replica")) for name in ("Client", "Replica")}
    env = Stub(names=Stub(roles=roles))
    found = [byzantine_of(Stub(decl=Stub(sender=sender)), env) for sender in (node, Stub(name="Other"), None)]
    assert found == ["Replica.byzantine", None, None]


@pytest.mark.processes
def test_the_moved_modules_of_the_first_release_have_the_names_that_still_mean_something() -> None:
    modules = released("419b15f")
    for module in modules:
        importlib.import_module(module)
    assert missing({module: names for module, names in modules.items() if module in moved()}) == {
        "impl.runtime.commands.glob",
        "impl.runtime.local.wrong_password",
        "impl.runtime.store.refuse_if_sound_follows",
        "refinement.harness.mutants.statements",
        "refinement.harness.why.STATEMENTS",
    }


@pytest.mark.processes
@pytest.mark.parametrize(
    "line",
    [
        "from impl.runtime.effects import Send as found",
        "from impl.runtime import effects; found = effects.Send",
        "import impl.runtime.core.effects; found = impl.runtime.core.effects.Send",
        "from refinement.harness.mapping.abstraction import Send as found",
        "from pyspec.bundled.impl.shared.ordered import Protocol; from impl.runtime.core.effects import Send as found",
    ],
)
def test_an_old_name_of_the_runtime_needs_no_import_before_it_and_loads_nothing_twice(line: str) -> None:
    code = f"{line}\nfrom pyspec.runtime.core.effects import Send\nassert found is Send"
    subprocess.run([sys.executable, "-c", code], cwd=ROOT, check=True)


def test_the_names_of_the_library_lookup_still_work(capfd: pytest.CaptureFixture[str]) -> None:
    from pyspec.cli.running import bundled

    raft = str(bundled.home() / "specs" / "raft" / "raft.pspec")
    assert bundled.typed("raft") == bundled.find("raft") == str(bundled.library()["raft"]) == raft
    assert bundled.find_all(None, None, ("raft",)) == (raft,)
    assert bundled.run("impl", "pyspec cluster", ["--help"]) == 0
    assert "Usage: pyspec cluster" in capfd.readouterr().out


def test_a_protocol_takes_its_admin_commands_by_both_names() -> None:
    from pyspec.runtime.core.protocol import find

    old = replace(find("multi_paxos"), orders=("campaign",))
    assert old.admin_commands == old.orders == ("campaign",)
    assert replace(old, admin_commands=("resign",)).orders == ("resign",)


@pytest.mark.parametrize(
    ("module", "core", "old", "new"),
    [
        ("impl.multi_paxos", "MultiPaxos", "tell", "send_heartbeat"),
        ("impl.pbft.core", "Pbft", "begin_anew", "reset_configuration"),
    ],
)
def test_a_renamed_method_of_a_core_is_called_and_overridden_by_its_old_name(
    module: str, core: str, old: str, new: str
) -> None:
    base = getattr(importlib.import_module(module), core)
    assert getattr(base, old) is getattr(base, new)
    subclass = type("Mine", (base,), {old: lambda self, argument: "overridden"})
    assert getattr(subclass, new)(None, None) == "overridden"
