"""Fixtures for report tests."""

from tests.support.reports.fixtures import (
    destinations,
    document,
    drifted,
    fail_operation,
    failure_report,
    finding,
    redactor,
    timeline,
)
from tests.support.reports.fleet_reports import report

__all__ = [
    "destinations",
    "document",
    "drifted",
    "fail_operation",
    "failure_report",
    "finding",
    "redactor",
    "report",
    "timeline",
]
