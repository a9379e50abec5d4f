import pytest

from pyspec import run
from pyspec.check.larger import hunt, small
from pyspec.lang import load_spec
from pyspec.lang.core import find_default_model


@pytest.fixture
def little_work(monkeypatch, unoptimized, toy_claims):
    """Enough for models of some hundred states."""
    monkeypatch.setattr(hunt, "USUAL_WORK", 60_000_000)


@pytest.fixture
def nothing_is_small(monkeypatch):
    """Every larger model is only sampled."""
    monkeypatch.setattr(small, "MOST_STATES", 1)


@pytest.fixture
def check(tmp_path, little_work):
    """Checks a text with `--larger`. Without that, it searches the default model alone."""

    def check(text, **options):
        path = tmp_path / "spec.pspec"
        path.write_text(text)
        if options.get("larger") is False and "model" not in options:
            default = find_default_model(load_spec(path).models)
            options["model"] = default.name if default else "*"
        return run.check(path, **{"larger": True, "cache": False, "threads": 1, **options})

    return check
