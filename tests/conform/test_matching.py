"""The generated matchers, and the loop for a single file, do what the plain code does."""

import json
from pathlib import Path
from random import Random

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.conform import Limits, load_mapping
from pyspec.conform.following.search import Search
from pyspec.conform.log.lines import ABSENT, Line
from tests.conform.foreign import etcd_log

ODD = [None, True, False, 1, 1.0, "1", "2", "true", "", "x", [], {}]


def damage(record, random):
    """Removes a field at any depth, or gives it another value."""
    name = random.choice(sorted(record.keys() - {"name"}))
    if isinstance(record[name], dict) and record[name] and random.random() < 0.9:
        damage(record[name], random)
    elif random.random() < 0.4:
        del record[name]
    else:
        record[name] = random.choice(ODD)


def test_damaged_lines_get_the_same_rule_values_and_errors():
    session = load_mapping("raft", Path(__file__).with_name("etcd.toml")).session()
    absent = {plan: [] for plan in session.plans}

    def match_each(line):
        for plan in session.plans:
            if session.kind_of(line) in plan.typed.rule.names and (values := plan.match(line)) is not None:
                absent[plan].append({slot for slot, value in enumerate(values) if value is ABSENT})
                plan.require_fields(line, sum(1 << slot for slot in absent[plan][-1]))
                return plan, repr(values)
        return None

    def match_at_once(line):
        event = session.event_of(line)
        return event.plan, repr(event.values)

    def attempt(match, line):
        try:
            return match(line)
        except SpecError as wrong:
            return None if wrong.diagnostics[0].code == "E0826" else str(wrong)

    random = Random(0)
    outcomes = set()
    for record in json.loads(json.dumps(etcd_log(1, 4) * 3)):
        for _ in range(random.randrange(3)):
            damage(record["event"], random)
        line = Line(record, "log", 1)
        expected = attempt(match_each, line)
        assert attempt(match_at_once, line) == expected
        outcomes.add(type(expected))
    assert outcomes == {tuple, str, type(None)}
    for plan, lines in absent.items():
        assert plan.matched == bool(lines)
        if lines:
            assert plan.find_absent(all) == set.intersection(*lines)
            assert plan.find_absent(any) == set.union(*lines)


@pytest.mark.parametrize("is_damaged", [False, True])
def test_a_file_longer_than_the_window_ends_like_single_steps(is_damaged, tmp_path, monkeypatch):
    records = etcd_log(1, 2)
    records[-3]["event"]["state"]["commit"] += 7 * is_damaged
    log = tmp_path / "log.jsonl"
    log.write_text("".join(json.dumps(record) + "\n" for record in records))
    mapping = load_mapping("raft", Path(__file__).with_name("etcd.toml"))

    def validate():
        session = mapping.session(seen=mapping.scan([str(log)]), limits=Limits(window=20))
        result = session.run([str(log)])
        assert result.accepted != is_damaged
        return result.events, result.scope, str(result.rejection), [step.line for step in session.course()]

    quick = validate()
    monkeypatch.setattr(Search, "_take_plain_events", lambda _: None)
    assert validate() == quick
