"""Batch reads of EC2 resources by id."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead

_MAX_FILTER_VALUES: Final = 200
"""Maximum values per filter (EC2 API reference, "Filtering")."""


def build_id_batch(
    operation: str, items_path: str, item_name: str, filter_name: str, name: Any = "{id}"
) -> BatchRead:
    """Declare a batch that filters by id. With an id list, one deleted resource would fail the request."""
    params = {"Filters": [{"Name": filter_name, "Values": RESOURCE_NAMES}]}
    return BatchRead(operation, params, items_path, item_name, name=name, max_names=_MAX_FILTER_VALUES)
