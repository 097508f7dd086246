"""Lookup of associations, which EC2 returns nested in route tables and network ACLs."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.answers import EmptyAnswer
from driftwarden.resources.contexts import Reading


def own_association(operation: str, owners: str, id_member: str) -> Callable[[Any, Reading], Any]:
    """Build a `result_path` function that finds the association whose `id_field` is the physical id."""

    def read(answer: Any, reading: Reading) -> Any:
        listed = answer.get(owners)
        if listed is None:
            raise EmptyAnswer(f"ec2:{operation}", owners)
        associations = (a for owner in listed for a in owner.get("Associations") or ())
        return next((a for a in associations if a.get(id_member) == reading.id), ABSENT)

    return read
