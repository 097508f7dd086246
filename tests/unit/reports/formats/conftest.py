"""Fixtures for the output formats."""

from tests.support.reports.sample_reports import clean, hostile, make_large_view, scan

__all__ = ["clean", "hostile", "make_large_view", "scan"]
