"""The cases in `tests/cases/first_scan`: what `drift` makes of AWS's responses, without a snapshot."""

from typing import Literal

import pytest

from tests.support.cases.loading import for_each_case
from tests.support.cases.stubbed_stack import StubbedStackCase, run_drift
from tests.support.resources.responses import StubResponses, responses

__all__ = ["responses"]


class FirstScanCase(StubbedStackCase):
    """`no drift` allows a resource that is not compared. With `advice`, the output must have that text."""

    folder = "first_scan"

    expect: Literal["no finding", "no drift", "finding", "advice"]
    advice: str = ""


@pytest.fixture(autouse=True)
def deploy(case: FirstScanCase, responses: StubResponses, monkeypatch: pytest.MonkeyPatch) -> None:
    case.deploy(responses, monkeypatch)


@for_each_case(FirstScanCase, lambda case: case.expect == "no finding")
def test_unedited_resource_has_no_finding(case: FirstScanCase) -> None:
    result = run_drift("--json")
    (report,) = result.reports
    assert result.status == 0, result.output
    assert [group for group in ("drifted", "deleted", "appeared", "notSupported") if report.get(group)] == []


@for_each_case(FirstScanCase, lambda case: case.expect == "no drift")
def test_existing_resource_is_not_reported_as_deleted(case: FirstScanCase) -> None:
    result = run_drift("--json")
    assert result.status == 0, result.output


@for_each_case(FirstScanCase, lambda case: case.expect == "finding")
def test_edit_is_reported(case: FirstScanCase) -> None:
    result = run_drift("--json")
    (report,) = result.reports
    assert result.status == 1, result.output
    assert [row["logicalId"] for row in report["drifted"]] == ["It"]


@for_each_case(FirstScanCase, lambda case: case.expect == "advice")
def test_output_has_the_advice(case: FirstScanCase) -> None:
    assert case.advice
    assert case.advice in run_drift().output
