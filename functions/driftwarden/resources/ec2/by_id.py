"""Batch reads of EC2 resources by id."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.resources.together import NAMES, Batch

_MOST: Final = 200
"""Maximum values per filter (EC2 API reference, "Filtering")."""


def by_id(operation: str, at: str, named: str, filter_by: str, name: Any = "{id}") -> Batch:
    """Declare a batch that filters by id. With an id list, one deleted resource would fail the request."""
    asked = {"Filters": [{"Name": filter_by, "Values": NAMES}]}
    return Batch(operation, asked, at, named, name=name, most=_MOST)
