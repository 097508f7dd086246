"""Fixtures for report tests."""

from tests.support.report_fixtures import (
    document,
    drifted,
    fail_operation,
    failure_report,
    finding,
    redactor,
    timeline,
    world,
)

__all__ = [
    "document",
    "drifted",
    "fail_operation",
    "failure_report",
    "finding",
    "redactor",
    "timeline",
    "world",
]
