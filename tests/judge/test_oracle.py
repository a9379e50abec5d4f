"""The verdicts on runs of random protocols, and of their mutants, are those of a brute-force search."""

from collections import Counter
from random import Random

import pytest

from pyspec.inference import Checker, Observation
from pyspec.inference.proposal import propose
from pyspec.judge.record import Objection
from pyspec.judge.replay import judge_run
from pyspec.lang import load_text
from tests.judge.random_protocols import NODES, Protocol, is_explained, record_run


def observe(checker, run):
    observations = []
    for me, view, crashed in run:
        node = NODES[me]
        if crashed:
            observations.append(Observation(node, None, "crash", None, between_steps=True))
        observations.append(
            Observation(node, checker.snapshot(node, dict(zip("xy", view))), causes=None, answered=True)
        )
    return observations


def is_confirmed(checker, outcome, run):
    """Whether the judge, without a leniency, takes the steps of an outcome as an explanation of another run."""
    models = checker._models
    proposal = propose(models.stepper(outcome.needs), outcome)
    try:
        return not judge_run(models.reference(outcome.needs), models.rules, observe(checker, run), proposal).counts
    except Objection:
        return False


@pytest.mark.parametrize("batch", [0, *(pytest.param(batch, marks=pytest.mark.slow) for batch in range(1, 16))])
def test_verdicts_agree_with_brute_force(batch):
    verdicts = Counter()
    for seed in range(30 * batch, 30 * batch + 30):
        random = Random(seed)
        protocol, shown = Protocol.make(random), random.choice([1, 2, 2])
        checker = Checker(load_text(protocol.text()), {"Node": NODES})
        for program in (protocol, *(protocol.mutate(random) for _ in range(5))):
            run = record_run(program, random, shown)
            outcome = checker.check(observe(checker, run))
            verdict = "lenient" if outcome.leniencies.counts else outcome.verdict
            verdicts[verdict] += 1
            about = f"seed {seed}: {outcome} {run}\n{protocol.text()}"
            assert verdict in ("accepted" if is_explained(protocol, run, shown) else "rejected", "lenient"), about
            if verdict == "accepted":
                # The judge must not rely on the inference: here the steps stay, and two lines of the run swap places.
                at = random.randrange(2, len(run) - 1)
                run[at : at + 2] = run[at + 1], run[at]
                confirmed = is_confirmed(checker, outcome, run)
                verdicts["objection"] += not confirmed
                assert not confirmed or is_explained(protocol, run, shown), about
    assert min(verdicts["accepted"], verdicts["rejected"], verdicts["objection"]) >= 5 and verdicts["lenient"] < 15, (
        verdicts
    )
