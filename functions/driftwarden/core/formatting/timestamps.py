"""The timestamp format used in all stored documents."""

from __future__ import annotations

from datetime import datetime


def format_timestamp(value: datetime) -> str:
    """Format a UTC datetime as `2025-01-31T08:15:00Z`."""
    return f"{value:%Y-%m-%dT%H:%M:%SZ}"


def parse_timestamp(text: str) -> datetime:
    """Parse an ISO 8601 timestamp such as `2025-01-31T08:15:00Z`."""
    return datetime.fromisoformat(text)
