"""These tests read resources from stubbed responses."""

from tests.support.resources.responses import read, responses

__all__ = ["read", "responses"]
