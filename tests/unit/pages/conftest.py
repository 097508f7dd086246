"""Fixtures for the stored pages."""

from tests.support.reports.fixtures import document, failure_report, redactor, timeline
from tests.support.reports.fleet_reports import report
from tests.support.reports.sample_reports import clean, hostile, scan

__all__ = ["clean", "document", "failure_report", "hostile", "redactor", "report", "scan", "timeline"]
