"""Fixtures for the tests of finding histories."""

from tests.support.report_fixtures import (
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
