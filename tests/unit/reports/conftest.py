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

__all__ = [
    "destinations",
    "document",
    "drifted",
    "fail_operation",
    "failure_report",
    "finding",
    "redactor",
    "timeline",
]
