"""A full run fails if requests or memory rise, or if CPU time doubles."""

import pytest

from tests.benchmarks.figures import list_regressions

BASELINE = {"requests": 900, "megabytes": 400, "cpu_seconds": 10}


def test_small_variations_and_elapsed_time_pass() -> None:
    figures = {"requests": 910, "megabytes": 420, "cpu_seconds": 19.9, "seconds": 3_600}
    assert list_regressions(figures, BASELINE) == []


@pytest.mark.parametrize(("key", "value"), [("requests", 950), ("megabytes", 450), ("cpu_seconds", 20.1)])
def test_regression_is_named(key: str, value: float) -> None:
    (problem,) = list_regressions(BASELINE | {key: value}, BASELINE)
    assert problem.startswith(f"{key} rose from {BASELINE[key]} to {value}")
