"""The parts of a result on which the engines must agree."""

from pyspec.model.traces.result import CheckResult


def summary(result: CheckResult) -> dict[str, object]:
    """What must be equal."""
    return {
        "counts": (result.distinct, result.generated, result.depth),
        "verdict": result.verdict,
        "properties": {p.name: (p.verdict, p.evidence, p.trace and len(p.trace)) for p in result.properties},
        "fired": {a.name: a.fired for a in result.actions},
        "error": result.error is not None,  # with several threads either of two at the same depth
        "error length": result.error_trace and len(result.error_trace),
        "warnings": [w.code for w in result.warnings],
        "limited": result.limited,
    }
