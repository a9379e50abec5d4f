"""These tests are about the translation, so it is searched however small the model is."""

import pytest

from pyspec.tla.verbs.verdicts import TwoSearches


@pytest.fixture(autouse=True)
def translating_first(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(TwoSearches, "_asks_for_types", lambda _: True)
