"""Declare where a service reports the changes that it has accepted, but has not applied yet.

For example, RDS returns the old `DBInstanceClass` until the maintenance window, and the new one under
`PendingModifiedValues`. `scan/resource/pending.py` compares these pending values with the template.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final, TypeAlias

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list, get_path

_CHANGING_STATUS: Final = re.compile(
    r"creating|updating|modifying|upgrading|resizing|pending|provisioning|initializing|processing"
    r"|backingup|configuring\w*|(create|creation|update|operation)?inprogress"
)
"""From the service models, in lowercase without separators."""

PendingField: TypeAlias = str | Callable[[Any], Any]
"""The dotted path of a pending value in the call's result, or a function of it that returns it or ABSENT."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PendingValues:
    """How to read the pending values of a resource type.

    Attributes:
        fields: By the dotted path of the property.
        list_values: Returns further values by path, if the service names the properties itself.
        call: The request, with its `service`. A type with `calls` needs none, because its main call is used.
    """

    fields: Mapping[str, PendingField]
    list_values: Callable[[Any], Mapping[str, Any]] = lambda _: {}
    call: Call | None = None

    def extract(self, result: Any) -> dict[str, Any]:
        """Return the pending values in the result of the call, by dotted property path."""
        values = dict(self.list_values(result))
        for path, field in self.fields.items():
            if callable(field):
                values[path] = field(result)
            else:
                values[path] = get_path(result, field)
        return {path: value for path, value in values.items() if value is not ABSENT}


def list_modified_fields(*names: str, **renamed: str) -> dict[str, PendingField]:
    """Return the `fields` below `PendingModifiedValues`. `renamed` has the API's name for a property."""
    api_names = {name: name for name in names} | renamed
    return {name: f"PendingModifiedValues.{api_name}" for name, api_name in api_names.items()}


def build_list_change(current: str, added: str, removed: str) -> PendingField:
    """Build the field of a list whose pending additions and removals are reported. Arguments are paths."""

    def apply_change(result: Any) -> Any:
        to_add = get_list(result, added)
        to_remove = get_list(result, removed)
        if not (to_add or to_remove):
            return ABSENT
        items = dict.fromkeys([*get_list(result, current), *to_add])
        return [item for item in items if item not in to_remove]

    return apply_change


def is_changing_status(status: Any) -> bool:
    """Return whether a status means that AWS is still creating or updating the resource."""
    return bool(_CHANGING_STATUS.fullmatch(re.sub(r"[ _-]", "", str(status).lower())))
