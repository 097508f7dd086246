"""The cases in `tests/cases/severity`: how a first scan rates an edit."""

from typing import Any, Literal, get_args

import pytest

from tests.support.cases.loading import Case, for_each_case
from tests.support.scanners import make_record, scan_offline

Rating = Literal["none", "info", "low", "medium", "high", "critical"]
RATINGS = get_args(Rating)


class SeverityCase(Case):
    """A resource's template and live properties, and the bounds of its highest finding, or `none`."""

    folder = "severity"

    resource_type: str
    properties: dict[str, Any]
    aws: dict[str, Any]
    at_least: Rating = "none"
    at_most: Rating = "critical"


@for_each_case(SeverityCase)
def test_highest_severity_is_within_bounds(case: SeverityCase, monkeypatch: pytest.MonkeyPatch) -> None:
    # That step needs the raw responses, which a case does not have.
    monkeypatch.setattr("driftwarden.scan.resource.scanner.fill_unmodeled_fields", lambda *args: args[2])
    record = make_record(case.resource_type.removeprefix("AWS::"), case.properties)

    (report,) = scan_offline((record, case.aws), strict=True, undeclared="drift")

    levels = [finding.severity.level.value for finding in report.findings if not finding.suppression]
    allowed = RATINGS[RATINGS.index(case.at_least) : RATINGS.index(case.at_most) + 1]
    assert max(levels, key=RATINGS.index, default="none") in allowed, case.why
