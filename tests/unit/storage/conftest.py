"""Fixtures for a reports bucket on moto."""

from tests.support.reports.fixtures import destinations, document, drifted, finding, redactor

__all__ = ["destinations", "document", "drifted", "finding", "redactor"]
