"""EDN as Jepsen and its libraries write it."""

from typing import Any

import pytest

from pyspec.histories.operations.edn import EdnError, Keyword, read


def values(text: str) -> list[Any]:
    return [value for _, value in read(text)]


def test_a_history_line() -> None:
    text = (
        '{:type :invoke, :f :txn, :value [[:append 3 1] [:r 3 nil]], :process 0, :time 12345678901234567, :error "no"}'
    )
    assert values(text) == [
        {"type": "invoke", "f": "txn", "value": (("append", 3, 1), ("r", 3, None)), "process": 0,
         "time": 12345678901234567, "error": "no"}
    ]  # fmt: skip


def test_values_know_their_lines() -> None:
    assert [line for line, _ in read("; a comment\n{:a 1}\n\n{:a\n 2} {:a 3}")] == [2, 4, 5]


def test_every_kind_of_value() -> None:
    text = r'#{1 2} (1 -2 3N) 1.5M 2e3 \a \newline "q\"\n\u00e9" sym nil true #jepsen.history.Op{:index 0} #_ {:x 1} 4'
    assert values(text) == [
        frozenset({1, 2}), (1, -2, 3), 1.5, 2000.0, "a", "\n", 'q"\né', "sym", None, True, {"index": 0}, 4,
    ]  # fmt: skip


def test_discards_stand_before_one_value_each() -> None:
    assert values("[1 #_ 2 #_ #_ 3 4 5]") == [(1, 5)]


def test_keywords_keep_their_kind() -> None:
    assert isinstance(values(":ok")[0], Keyword) and not isinstance(values('"ok"')[0], Keyword)


@pytest.mark.parametrize(
    ("text", "line"), [("{:a 1", 1), ("\n]", 2), ('"abc', 1), ("{:a}", 1), ("[1 2)", 1), ("\n\n#_", 3)]
)
def test_invalid_edn_is_reported_with_its_line(text: str, line: int) -> None:
    with pytest.raises(EdnError) as wrong:
        values(text)
    assert wrong.value.line == line


def test_a_history_may_begin_with_a_discarded_operation() -> None:
    assert [value for _, value in read("[#_ {:a 0} {:a 1} {:a 2}]", inside=True)] == [{"a": 1}, {"a": 2}]
