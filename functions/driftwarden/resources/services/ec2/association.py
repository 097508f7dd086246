"""Lookup of associations, which EC2 returns nested in route tables and network ACLs."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import EmptyResponseError


def build_association_finder(
    operation: str, parents_field: str, id_field: str
) -> Callable[[Any, ResourceRead], Any]:
    """Build a `result_path` function that finds the association whose `id_field` is the physical id."""

    def read(response: Any, context: ResourceRead) -> Any:
        parents = response.get(parents_field)
        if parents is None:
            raise EmptyResponseError(f"ec2:{operation}", parents_field)
        associations = (a for parent in parents for a in parent.get("Associations") or ())
        return next((a for a in associations if a.get(id_field) == context.id), ABSENT)

    return read
