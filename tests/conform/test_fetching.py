"""Generated readers give the same values as `getter`, and the quick JSON parser the same records as `json`."""

from __future__ import annotations

import json
from random import Random

import pytest

from pyspec.base.fast_json import LEAST_BYTES
from pyspec.conform.log.fetching import Fetcher
from pyspec.conform.log.lines import ABSENT, getter, reader
from pyspec.conform.log.mapping import LogForm

PATHS = ["a", "b?", "a.b", "a.b.c", "a.c.b?", "b.0", "a.b | b", "len(a)", "a.b + 1", "not b", "=a", 7, "it's", "a-b.c"]


def value(random, depth):
    if depth == 0 or random.random() < 0.3:
        return random.choice([0, 3, "abc", None, True, [1, 2]])
    return record(random, depth - 1)


def record(random, depth):
    keys = ["a", "b", "c", "a.b", "a.b.c", "it's", "a-b"]
    return {key: value(random, depth) for key in keys if random.random() < 0.6}


def test_generated_code_reads_what_getters_read():
    code, random = Fetcher(), Random(0)
    read = code.function("test", f"return [{', '.join(code.value(path) for path in PATHS)}]")
    for _ in range(300):
        one = record(random, 3)
        assert read(one) == [getter(path)(one) for path in PATHS]


def test_a_field_with_a_dot_in_its_name_is_found():
    code = Fetcher()
    read = code.function("test", f"return {code.value('msg.term')}")
    assert [read({"msg.term": 3}), read({"msg": {"term": 4}}), read({"msg": "text"})] == [3, 4, ABSENT]


@pytest.mark.parametrize("line", ['{"a": 1}\n', '{"a": 1}', ' {"a": {}} \n', '{"a": 1}{"b": 2}\n', '{"a": 1}}\n'])
def test_a_line_is_one_whole_object(line):
    def parsed(parse):
        try:
            return parse(line)
        except ValueError:
            return None

    assert parsed(reader(LogForm())) == parsed(json.loads)


def test_long_files_are_decoded_like_short_ones():
    def parse(read, line):
        try:
            return repr(read(line))
        except ValueError as wrong:
            return repr(wrong)

    random = Random(0)
    values = ["NaN", "1e999", "-0", "-0.0", "01", "1.", '"\\ud800"', '"\udc80"', '"\\u0000é\\ud83d\\ude00"', '"\t"']
    values += ['1, "a": 2', "1,", "1}{", "1" * 4000, "1" * 4001, "19933688932870350000", str(2**64), str(-(2**63) - 1)]
    for depth in (98, 99, 100, 5000):
        values += ["[" * depth + "]" * depth, '{"":' * depth + "{}" + "}" * depth]
    for _ in range(1000):
        digits = random.randrange(10 ** random.randrange(1, 30))
        values += [str(digits), f"-0.{digits}e{random.randrange(-330, 330)}"]
        values.append("".join(random.choices('[]{}",:1.e- \\u', k=random.randrange(6))))
    plain = reader(LogForm())
    fast = reader(LogForm(), LEAST_BYTES)
    for line in ["[]\n", "3\n", *(f'{{"{key}":{text}}}\n' for text in values for key in ("", "a"))]:
        assert parse(fast, line) == parse(plain, line)
