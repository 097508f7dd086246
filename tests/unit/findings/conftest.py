"""Fixtures for the tests of finding histories."""

from tests.support.reports.fixtures import (
    deliver,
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
    "deliver",
    "destinations",
    "document",
    "drifted",
    "fail_operation",
    "failure_report",
    "finding",
    "redactor",
    "timeline",
]
