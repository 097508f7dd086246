"""Fixtures for report tests."""

from tests.support.reports.fixtures import document, drifted, failure_report, finding, redactor, timeline

__all__ = ["document", "drifted", "failure_report", "finding", "redactor", "timeline"]
