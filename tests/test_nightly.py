"""The shards of `make nightly` together run every test once, and with `--no-skips` a skip is a failure.

Every reason to skip a test is either about a generated case, or about something that the nightly workflow provides.
"""

import ast
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from datetime import date, timedelta
from pathlib import Path

import pytest

from tests import sweeps
from tests.nightly import DOES_NOT_APPLY
from tests.waiting import WAIT_LIMIT

pytestmark = pytest.mark.processes

ROOT = Path(__file__).resolve().parent.parent
IMAGE = "python:3.15-bookworm"
SERVERS = "redis-server etcd-server postgresql mariadb-server galera-4 zookeeper mongodb mysql-server"
#: Each reason to skip, or module to skip without, and the words of the workflow that provide what is missing.
PROVIDED_BY = {
    # programs
    "no answer is recorded: needs Java, and TLC's jar in TLA2TOOLS": (
        "actions/setup-java extension/tools/tla2tools.jar TLA2TOOLS"
    ),
    "needs the jar of the community modules in TLA2TOOLS": "extension/tools/CommunityModules-deps.jar",
    "code-server is not installed": "code-server",
    "not built: `npm run vsix` in docs/editors/vscode": "docs/editors/vscode vsix",
    "the program dot is not on this machine": "graphviz",
    "LaTeX is not on this machine": "texlive-latex-base",
    "TikZ is not on this machine": "texlive-pictures",
    "there is no Chromium on this machine": "chromium",
    "needs Node.js and npm": "actions/setup-node",
    "{tool} is not installed": "actions/setup-node actions/setup-go dtolnay/rust-toolchain",
    "needs node, and redlock 5 and ioredis in $NODE_PATH": "redlock ioredis NODE_PATH",
    "node is not installed": "actions/setup-node",
    "go is not installed": "actions/setup-go",
    "cargo is not installed": "dtolnay/rust-toolchain clippy rustfmt",
    "javac is not installed": "actions/setup-java",
    "Pyodide is not installed": "pyodide",
    "no ps here": "procps",
    "needs SPIN and gcc": "spin",
    # servers
    "apt-get install redis-server": "redis-server",
    "needs redis-server 7.0": f"redis-server {IMAGE}",
    "needs a Redis with the command DELEX, such as 8.8": "redis-server 8.8",
    "apt-get install zookeeper": "zookeeper",
    "needs mongod": "mongodb",
    "mongodump is not installed": "mongo-tools",
    "etcd is not installed: apt-get install etcd-server etcd-client": "etcd-server etcd-client",
    "PostgreSQL is not installed: apt-get install postgresql": "postgresql",
    "{name} is not installed: apt-get install {' '.join(absent)}": f"{SERVERS} postgresql-client mariadb-client rsync",
    "no server of {system} is on PATH or in $PYSPEC_SERVERS": SERVERS,
    "{program} is not installed": "etcd-server mongodb mariadb-server",
    "the dump tool of {vendor} is not installed": "mariadb-client mysql-client",
    "needs java, and the jars of {name} in $PYSPEC_SERVERS/{name}-VERSION/lib": "maven PYSPEC_SERVERS",
    # Python packages; `make setup` installs the dependencies and the extra `dev`
    "immutables": "immutables",
    "kazoo.client": "setup",
    "mcp": "setup",
    "cvc5": "cvc5",
    "solver": "cvc5",  # a parameter, z3 or cvc5
    "ziglang": "ziglang",
    "needs the extra `compiler`": "ziglang",
    "playwright.sync_api": "setup",
    "IPython.core.interactiveshell": "ipython",
    "traitlets.config": "ipython",
    "pymysql": "pymysql",
    "{library} is not installed": "docs/examples/libraries/requirements.txt",
    # the machine and the clone
    "there is no C compiler": IMAGE,
    "needs git": IMAGE,
    "no /dev/full here": IMAGE,
    "this Python hides SQLite's functions": IMAGE,
    "the stored addresses {', '.join(taken)} are in use": "container",
    "the search was saved on another architecture": "ubuntu-latest",
    "the simulator follows Linux": "ubuntu-latest",
    "the history with {release} is not here: {done.stderr.decode().strip()}": "fetch-depth",
}
SWEEP = """import pytest

@pytest.mark.parametrize("seed", range(9))
def test_sweep(seed): pass

def test_one(): pass
def test_another(): pass
"""
FAILS_AT_NIGHT = """from tests import sweeps

@sweeps.run_each("ltl")
def test_sweep(seed): assert seed != sweeps.choose_seeds("ltl")[-1], f"bad seed {seed}"
"""
SKIPS = """import pytest

@pytest.mark.skipif(True, reason="no etcd")
def test_marked(): pass

def test_called(): pytest.skip("no Chromium")
def test_generated(): pytest.skip("the prover cannot encode this action")

@pytest.mark.xfail
def test_known(): assert False
"""


def pytest_in(folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-p", "tests.nightly", "-q", "-rA", *words]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)


def test_shards_run_each_test_once_and_split_sweeps_evenly(tmp_path: Path) -> None:
    (tmp_path / "test_a.py").write_text(SWEEP)
    shards = [re.findall(r"PASSED (\S+)", pytest_in(tmp_path, f"--shard={n}/3").stdout) for n in (1, 2, 3)]
    passed = [test for shard in shards for test in shard]
    assert len(passed) == len(set(passed)) == 11
    assert [sum("test_sweep" in test for test in shard) for shard in shards] == [3, 3, 3]


def plan_make(*words: str) -> str:
    environment = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "SHARD", "NIGHT")}
    return subprocess.check_output(["make", "--dry-run", *words], cwd=ROOT, env=environment, text=True)


def test_ten_nights_in_a_row_run_every_shard() -> None:
    nights = [date(2030, 12, 27) + timedelta(days) for days in range(10)]
    shards = {re.search(r"SHARD=(\S+)", plan_make("nightly", f"NIGHT={night}"))[1] for night in nights}
    assert shards == {f"{number}/10" for number in range(1, 11)}


@pytest.mark.parametrize("count", [1, 3, 10, 16])
def test_each_undivided_job_is_in_one_shard(count: int) -> None:
    targets = [f"nightly-{part}" for part in ("docs", "proofs", "newest", "mutants")]
    plans = "".join(plan_make(*targets, f"SHARD={number}/{count}") for number in range(1, count + 1))
    assert [plans.count(job) for job in ("site/build.py", "--laws", "test_stacks.py")] == [1, 1, 1]
    samples = " ".join(re.findall(r"for job in (.*); do", plans)).split()
    assert len(samples) == len(set(samples)) == 3


def test_a_shard_reports_only_the_parts_that_it_runs() -> None:
    def list_parts(shard: str) -> set[str]:
        return set(re.findall(r"nightly-(\w+)", plan_make("nightly", f"SHARD={shard}")))

    always = list_parts("1/10")
    assert always == {"flaws", "larger", "published", "proofs", "installed", "tests"}
    assert [list_parts(f"{number}/10") - always for number in (5, 6, 9)] == [{"docs"}, {"newest"}, {"mutants"}]
    assert list_parts("1/1") - always == {"docs", "newest", "mutants"}


def test_a_night_must_be_a_date(capfd: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(subprocess.CalledProcessError):
        plan_make("nightly", "NIGHT=tomorrow")
    assert "NIGHT must be a date" in capfd.readouterr().err


def test_a_night_goes_on_after_a_failure_and_fails(tmp_path: Path) -> None:
    (tmp_path / "Makefile").write_text("bad:\n\tfalse\ngood:\n\ttest $(SHARD) = 2/3\n")
    command = ["bash", ROOT / ".ci/parts", "SHARD=2/3", "NIGHT=", "bad", "good"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 1
    assert re.findall(r"(\w+) +(passed|FAILED)", done.stdout) == [("bad", "FAILED"), ("good", "passed")]


@pytest.mark.parametrize(("last", "result"), [("true", "passed"), ("false", "FAILED")])
def test_a_part_runs_beside_the_later_ones_and_counts(tmp_path: Path, last: str, result: str) -> None:
    os.mkfifo(tmp_path / "pipe")  # neither end opens without the other
    (tmp_path / "Makefile").write_text(f"reader:\n\t@cat pipe; {last}\nwriter:\n\t@echo received >pipe\n")
    command = ["bash", ROOT / ".ci/parts", "+reader", "writer"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=WAIT_LIMIT)
    assert "received" in done.stdout
    assert re.findall(r"(\w+) +(passed|FAILED)", done.stdout) == [("writer", "passed"), ("reader", result)]
    assert done.returncode == (result == "FAILED")


def test_a_shard_out_of_range_is_a_usage_error(tmp_path: Path) -> None:
    assert "invalid shard value: '0/3'" in pytest_in(tmp_path, "--shard=0/3").stderr


def test_skipped_tests_and_modules_fail(tmp_path: Path) -> None:
    (tmp_path / "test_a.py").write_text(SKIPS)
    (tmp_path / "test_b.py").write_text("import pytest\npytest.importorskip('no_such_package')\n")
    lenient = pytest_in(tmp_path).stdout
    assert "4 skipped, 1 xfailed" in lenient
    assert "     1  no etcd\n" in lenient
    strict = pytest_in(tmp_path, "--no-skips", "--continue-on-collection-errors")
    assert strict.returncode == 1
    assert "1 failed, 1 skipped, 1 xfailed, 2 errors" in strict.stdout
    assert "skipped under --no-skips: no etcd" in strict.stdout


def test_nights_have_their_own_seeds_and_other_runs_the_usual_ones(monkeypatch: pytest.MonkeyPatch) -> None:
    def choose_on(night: str, scale: float) -> dict[str, range]:
        monkeypatch.setattr(sweeps, "NIGHT", night)
        monkeypatch.setattr(sweeps, "SCALE", scale)
        return {name: sweeps.choose_seeds(name) for name in sweeps.SWEEPS}

    usual = choose_on("", 100)
    long_night = choose_on("2030-12-31", 100)
    next_night = choose_on("2031-01-01", 1)
    for name, sweep in sweeps.SWEEPS.items():
        assert usual[name] == sweep.usual
        assert usual[name].stop <= long_night[name].start < long_night[name].stop <= next_night[name].start
        assert len(long_night[name]) == 100 * len(next_night[name])


def test_the_printed_command_repeats_a_failure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "test_a.py").write_text(FAILS_AT_NIGHT)
    (tmp_path / ".venv").symlink_to(sys.prefix)
    with monkeypatch.context() as night:
        night.setenv("PYSPEC_NIGHT", "2030-05-06")
        night.setenv("PYSPEC_SWEEP_SCALE", "0.1")
        output = pytest_in(tmp_path).stdout
    (command,) = re.findall(r"^PYSPEC_NIGHT=.*", output, re.MULTILINE)
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    again = subprocess.run(command, shell=True, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert "1 failed in" in again.stdout
    assert re.search(r"bad seed \d+", output)[0] in again.stdout


def format_reason(node: ast.expr) -> str:
    """The text of a string, with the fields of an f-string in braces; for another expression, its source."""
    match node:
        case ast.Constant(value):
            return str(value)
        case ast.JoinedStr(parts):
            return "".join(map(format_reason, parts))
        case ast.FormattedValue(value):
            return f"{{{ast.unparse(value)}}}"
    return ast.unparse(node)


def read_skip_reasons(source: str) -> Iterator[str]:
    """The reason of each `skip` and `skipif` in a module, and the module of each `importorskip`."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Call(ast.Attribute(attr="skip" | "importorskip"), [reason, *_]):
                yield format_reason(reason)
            case ast.Call(ast.Attribute(attr="skip" | "skipif"), keywords=keywords):
                yield from (format_reason(keyword.value) for keyword in keywords if keyword.arg == "reason")


def test_every_reason_to_skip_is_listed() -> None:
    paths = set(ROOT.glob("tests/**/*.py")) - set(ROOT.glob("tests/bench/**/*.py"))  # benchmarks do not run at night
    sources = [path.read_text(encoding="utf-8") for path in paths]
    reasons = {reason for source in sources if "skip" in source for reason in read_skip_reasons(source)}
    assert reasons == {*PROVIDED_BY, *DOES_NOT_APPLY}


def test_the_workflow_provides_what_tests_skip_without() -> None:
    workflow = (ROOT / ".github/workflows/nightly.yml").read_text(encoding="utf-8")
    without_prose = re.sub(r"#.*|name: .*", "", workflow)
    words = set(re.findall(r"[\w./:-]*\w", without_prose))
    assert {word for needed in PROVIDED_BY.values() for word in needed.split()} - words == set()


def test_the_release_gate_refuses_uncommitted_files_and_has_fixed_seeds(tmp_path: Path) -> None:
    (tmp_path / ".ci").mkdir()
    (tmp_path / ".ci/run").write_text('echo "night=${PYSPEC_NIGHT:-} $*"\n')
    command = ["make", "-f", ROOT / "Makefile", "release-gate", "PYSPEC_NIGHT=2027-01-31"]
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    refused = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert refused.returncode != 0
    assert "commit or remove these first" in refused.stderr

    subprocess.run(["git", "add", "."], cwd=tmp_path, check=True)
    author = ["-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"]
    subprocess.run(["git", *author, "commit", "-qm", "Begin"], cwd=tmp_path, check=True)
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert "night= release-proofs docs release-stored\n" in done.stdout
