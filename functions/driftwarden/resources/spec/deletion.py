"""Recognize deleted resources that AWS still describes."""

import re
from datetime import datetime
from functools import cache
from typing import Any, Final

from driftwarden.resources.schema.store import get_schema

_DELETED_STATUS: Final = re.compile(
    r"(delet|terminat|disassociat)(ed|ing)|terminatedwitherrors|shuttingdown|deprovisioning"
    r"|(delete|deletion|removal)(requested|initiating|pending|scheduled|inprogress|completed?|succeeded)"
    r"|pending(replica)?delet(e|ion)"
)
"""From the service models and schemas, in lowercase without separators. A failed deletion is excluded."""


def is_scheduled_status(status: Any) -> bool:
    """Return whether a status of `is_deleted_status` means that the deletion has not started yet."""
    return isinstance(status, datetime) or any(word in status.lower() for word in ("pending", "scheduled"))


def is_deleted_status(status: Any) -> bool:
    """Return whether a status means deleted, being deleted or scheduled for deletion.

    Args:
        status: A status string, or a deletion timestamp such as `DeletedDate` in Secrets Manager.
    """
    if isinstance(status, str):
        return bool(_DELETED_STATUS.fullmatch(re.sub(r"[ _-]", "", status.lower())))
    return isinstance(status, datetime)


@cache
def list_status_paths(resource_type: str) -> tuple[str, ...]:
    """Return the dotted paths at which Cloud Control reports the status of the resource itself.

    Schemas do not mark this attribute, so it is found by name: `Status`, `State` or `Lifecycle`, optionally
    after the last words of the type's name (`DatastoreStatus` of a FHIRDatastore). That excludes the statuses
    of parts and operations, such as `BuildStatus`.
    """
    schema = get_schema(resource_type)
    if schema is None:
        return ("Status", "State")

    name = resource_type.rpartition("::")[2]
    nouns = "|".join(name[word.start() :] for word in re.finditer("[A-Z]", name))
    pattern = re.compile(
        rf"(({nouns})\.?)?(current|lifecycle|provisioning)?(status|state|lifecycle)(\.(state|name|code))?",
        re.IGNORECASE,
    )

    paths: list[str] = []
    for field in schema.root.properties:
        if nested_fields := schema.root.get_field(field).properties:
            paths.extend(f"{field}.{nested}" for nested in nested_fields)
        else:
            paths.append(field)
    return tuple(path for path in paths if pattern.fullmatch(path))
