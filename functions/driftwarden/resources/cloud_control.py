"""Reads and updates through the Cloud Control API.

Used for types without a service reader, and to update types that declare `CLOUD_CONTROL_WRITE`. See
https://docs.aws.amazon.com/cloudcontrolapi/latest/userguide/resource-operations-update.html
"""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.errors import UpdateFailed, UpdateNotSupported
from driftwarden.model import ABSENT
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import tag_list
from driftwarden.resources.spec import By, Call, ResourceType, Write
from driftwarden.resources.tagging import authored_by_aws, is_tag_property
from driftwarden.schema import SchemaPath, schema_of

SERVICE: Final = "cloudcontrol"

_NOT_SUPPORTED: Final = frozenset({"TypeNotFoundException", "UnsupportedActionException"})
_NOT_UPDATABLE: Final = "NotUpdatable"
_ENDED: Final = frozenset({"SUCCESS", "FAILED", "CANCEL_COMPLETE"})


def _read(reading: Reading) -> Mapping[str, Any]:
    answer = reading.call("GetResource", {"TypeName": reading.record.resource_type, "Identifier": reading.id})
    properties: dict[str, Any] = json.loads(answer["ResourceDescription"]["Properties"])
    tags = properties.get("Tags")
    if isinstance(tags, list) and all(isinstance(t, dict) and "Key" in t for t in tags):
        properties["Tags"] = tag_list(tags)
    return properties


def push_patch(update: Update) -> None:
    """Revert the drifted properties with `UpdateResource` and wait for the result.

    Raises:
        UpdateNotSupported: The type's handler does not support the update.
        UpdateFailed: The update failed for any other reason.
    """
    _send(update, update.id, patch(_with_system_tags(update), update.live, update.drifted))


def push_difference(update: Update) -> None:
    """Revert, through Cloud Control, a resource that was read through its service API.

    The patch is rebased on the `GetResource` result, so fields that the service reader omits are preserved.

    Raises:
        UpdateNotSupported: The primary identifier is unknown, or write-only properties would be lost.
    """
    schema = schema_of(update.record.resource_type)
    declared = update.reading.properties
    lost = [path[0] for path in (schema.write_only if schema else ()) if _holds(declared, path)]
    if schema is None or lost:
        named = ", ".join(dict.fromkeys(lost)) or "its properties"
        raise UpdateNotSupported(
            f"Cloud Control would lose {named}, which cannot be read back; deploy the stack",
            operation=f"{SERVICE}:UpdateResource",
        )
    identifier = _identifier(update, schema.identifier)
    answer = update.ask("GetResource", {"TypeName": update.record.resource_type, "Identifier": identifier})
    stored = json.loads(answer["ResourceDescription"]["Properties"])
    desired = _with_tags_of(update, stored)
    document = list(_onto(stored, patch(desired, update.live, update.drifted)))
    if document:
        _send(update, identifier, document)


def _identifier(update: Update, names: Sequence[str]) -> str:
    """Join the values of the type's primary identifier with pipes."""
    parts = [_named(update, name) for name in names]
    if len(parts) == 1 and parts[0] is ABSENT and len(update.parts) == 1:
        parts = [update.id]
    if not parts or not all(isinstance(part, str) and part for part in parts):
        missing = ", ".join(name for name, part in zip(names, parts, strict=True) if part is ABSENT)
        raise UpdateNotSupported(
            f"cannot determine {missing or 'the identifier'}, which Cloud Control needs to find the resource",
            operation=f"{SERVICE}:UpdateResource",
        )
    return "|".join(parts)


def _named(update: Update, name: str) -> Any:
    told = (update.get(f"main.{spelled}") for spelled in (name, f"{name[0].lower()}{name[1:]}"))
    bags = (update.live, update.reading.properties, update.record.attributes)
    candidates = (*(bag.get(name, ABSENT) for bag in bags), *told)
    return next((found for found in candidates if isinstance(found, str) and found), ABSENT)


def _holds(value: Any, path: SchemaPath) -> bool:
    if not path:
        return value not in (None, "", [], {})
    if path[0] == "*":
        return isinstance(value, list) and any(_holds(item, path[1:]) for item in value)
    return isinstance(value, Mapping) and path[0] in value and _holds(value[path[0]], path[1:])


def _onto(stored: Any, document: Iterable[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Adapt a patch to Cloud Control's model of the resource.

    Removals of missing fields are dropped. Other operations become `add`, which also replaces an existing
    value (RFC 6902, section 4.1).
    """
    for operation in document:
        *above, last = (
            part.replace("~1", "/").replace("~0", "~") for part in operation["path"].split("/")[1:]
        )
        holder = stored
        for part in above:
            holder = holder.get(part, ABSENT) if isinstance(holder, Mapping) else ABSENT
        if not isinstance(holder, Mapping):
            raise UpdateFailed(
                f"cannot patch {'/'.join(above)}: Cloud Control returned no object at that path",
                operation=f"{SERVICE}:UpdateResource",
            )
        if operation["op"] != "remove":
            yield {**operation, "op": "add"}
        elif last in holder:
            yield operation


def _send(update: Update, identifier: str, document: list[dict[str, Any]]) -> None:
    request = {
        "TypeName": update.record.resource_type,
        "Identifier": identifier,
        "PatchDocument": json.dumps(document),
        "ClientToken": str(uuid.uuid4()),
    }
    try:
        event = update.call("UpdateResource", request)["ProgressEvent"]
    except UpdateFailed as error:
        if error.code in _NOT_SUPPORTED:
            raise UpdateNotSupported(str(error), operation=error.operation, code=error.code) from error
        raise
    _follow(update, event)


def patch(desired: Mapping[str, Any], live: Mapping[str, Any], names: frozenset[str]) -> list[dict[str, Any]]:
    """Build the RFC 6902 patch from `live` to `desired` for top-level `names`; lists are replaced whole."""
    return [
        operation
        for name in sorted(names)
        for operation in _operations(f"/{_escaped(name)}", desired.get(name, ABSENT), live.get(name, ABSENT))
    ]


def _operations(pointer: str, desired: Any, live: Any) -> Iterator[dict[str, Any]]:
    if desired == live:
        return
    if desired is ABSENT:
        yield {"op": "remove", "path": pointer}
    elif live is ABSENT:
        yield {"op": "add", "path": pointer, "value": desired}
    elif isinstance(desired, Mapping) and isinstance(live, Mapping) and live:
        for key in sorted({*desired, *live}):
            inner = f"{pointer}/{_escaped(key)}"
            yield from _operations(inner, desired.get(key, ABSENT), live.get(key, ABSENT))
    else:
        yield {"op": "replace", "path": pointer, "value": desired}


def _escaped(key: str) -> str:
    return key.replace("~", "~0").replace("/", "~1")


def _with_system_tags(update: Update) -> dict[str, Any]:
    if not _tag_lists(update):
        return dict(update.desired)
    answer = update.ask("GetResource", {"TypeName": update.record.resource_type, "Identifier": update.id})
    return _with_tags_of(update, json.loads(answer["ResourceDescription"]["Properties"]))


def _tag_lists(update: Update) -> list[str]:
    return [
        name
        for name in update.drifted
        if is_tag_property(name) and isinstance(update.desired.get(name), list)
    ]


def _with_tags_of(update: Update, stored: Mapping[str, Any]) -> dict[str, Any]:
    """Add live AWS-managed tags to the desired tags, because a patch replaces the whole list."""
    desired = dict(update.desired)
    for name in _tag_lists(update):
        held = stored.get(name)
        system = [tag for tag in held if _is_system(tag)] if isinstance(held, list) else []
        desired[name] = [*(tag for tag in system if tag not in desired[name]), *desired[name]]
    return desired


def _is_system(tag: Any) -> bool:
    return isinstance(tag, Mapping) and isinstance(tag.get("Key"), str) and authored_by_aws(tag["Key"])


def _follow(update: Update, event: Mapping[str, Any]) -> None:
    latest = dict(event)

    def ended() -> bool:
        if latest.get("OperationStatus") not in _ENDED:
            answer = update.ask("GetResourceRequestStatus", {"RequestToken": event["RequestToken"]})
            latest.update(answer["ProgressEvent"])
        return latest.get("OperationStatus") in _ENDED

    update.poll(ended)
    if latest.get("OperationStatus") == "SUCCESS":
        return
    code, message = latest.get("ErrorCode", ""), latest.get("StatusMessage", "")
    text = f"Cloud Control could not update it: {code or latest['OperationStatus']}"
    error = UpdateNotSupported if code == _NOT_UPDATABLE else UpdateFailed
    raise error(
        f"{text} ({message})" if message else text, operation="cloudcontrol:UpdateResource", code=code
    )


PATCH_READS: Final = (
    Call("GetResource", service=SERVICE, gone=False),
    Call("GetResourceRequestStatus", service=SERVICE, gone=False),
)
"""The `update_read_calls` of a type that uses `CLOUD_CONTROL_WRITE`."""
PATCHED: Final = By(push_difference, (Write("UpdateResource", service=SERVICE),), every=True)
"""Cloud Control update for a type with a service reader. The handler uses the caller's credentials."""

_PATCH: Final = By(push_patch, ("UpdateResource",), every=True)

ANY_TYPE: Final = ResourceType(
    name="",
    service=SERVICE,
    gone=("ResourceNotFoundException",),
    more=(Call("GetResource"),),
    asks=(Call("GetResourceRequestStatus", gone=False),),
    custom=_read,
    writes=(_PATCH,),
    busy=("ConcurrentOperationException",),
)
"""Fallback declaration for any type with a Cloud Control handler."""
