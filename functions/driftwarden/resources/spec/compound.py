"""Declares top-level properties that are one value, such as the protocol, ports and source of a rule.

They are compared one by one. Their differences are then combined into one (see `compare/compounds.py`), so
that nobody can accept or revert half of an edit.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.resources.spec.protocols import ResourceRead


class ParentElement(NamedTuple):
    """The list element by which another resource shows the same value, as a group shows its rule."""

    physical_id: str
    path: PropertyPath


@dataclass(frozen=True, slots=True, kw_only=True)
class Compound:
    """Properties that are reported, rated, accepted and reverted as one value.

    Attributes:
        name: The path of their finding. No property may have this name.
        members: The top-level properties. Their write changes them in place, even if they are create-only.
        applies_to: Whether a resource can be read and written in that way.
        locate: Given declared or live properties, returns where the parent shows them, if that is known.
        has_readable_id: Whether the resource can be looked up by an id that an edit keeps. It may call AWS.
    """

    name: str
    members: tuple[str, ...]
    applies_to: Callable[[ResourceState], bool]
    locate: Callable[[Properties], ParentElement | None]
    has_readable_id: Callable[[ResourceRead], bool]

    def select(self, properties: Properties) -> Any:
        """Return the members that a resource's properties have, or ABSENT if they have none."""
        values = {name: properties.get(name, ABSENT) for name in self.members}
        return {name: value for name, value in values.items() if value is not ABSENT} or ABSENT
