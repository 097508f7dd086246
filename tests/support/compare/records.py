"""Build the state record of a resource to compare."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from driftwarden.compare import ComparisonResult
from driftwarden.core.model import ResourceState

Diff = Callable[..., ComparisonResult]


def build_record(logical_id: str, resource_type: str, **fields: Any) -> ResourceState:
    return ResourceState(
        logical_id=logical_id,
        resource_type=resource_type,
        physical_id=fields.pop("physical_id", logical_id.lower()),
        properties=fields.pop("properties", {}),
        **fields,
    )
