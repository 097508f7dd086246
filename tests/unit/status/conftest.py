"""Fixtures for the status of several stacks."""

from tests.support.reports.fixtures import document, failure_report, redactor, timeline
from tests.support.reports.fleet_reports import report

__all__ = ["document", "failure_report", "redactor", "report", "timeline"]
