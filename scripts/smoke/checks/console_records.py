"""Describes the CloudTrail records of a tester's actions in the console, by their fields and types alone."""

import json
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.cloudtrail.event_history import EventHistory, EventHistoryError
from driftwarden.core.formatting.timestamps import format_timestamp
from scripts.polling import poll
from scripts.smoke.results import Result, Verdict

_STRUCTURES: Final = frozenset(
    {
        *("", "requestParameters", "responseElements", "resources", "tlsDetails"),
        *("userIdentity", "onBehalfOf", "sessionContext", "sessionIssuer", "attributes"),
        *("ModifySecurityGroupRulesRequest", "ModifySecurityGroupRulesResponse", "SecurityGroupRule"),
    }
)
"""The objects whose keys AWS chooses. In any other object, such as a map of tags, a key can be a name."""
_TYPES: Final = {str: "string", bool: "boolean", type(None): "null"}


def describe_shape(value: Any, field: str = "") -> str:
    """Return a text such as `{eventName: string, resources: [{ARN: string}]}` for a JSON value."""
    if isinstance(value, list):
        return f"[{', '.join(dict.fromkeys(describe_shape(item, field) for item in value))}]"
    if not isinstance(value, dict):
        return _TYPES.get(type(value), "number")
    members = []
    for key, item in value.items():
        name = key if field in _STRUCTURES and key.isalnum() else "<key>"
        members.append(f"{name}: {describe_shape(item, name)}")
    return f"{{{', '.join(dict.fromkeys(members))}}}"


def check_record(
    clients: Clients, operation: str, *, texts: Sequence[str], since: datetime, seconds: float
) -> Result:
    """Wait for the records of an operation that contain all `texts`, and return their shapes as evidence.

    Raises:
        EventHistoryError: The last lookup failed.
    """

    def list_shapes() -> list[str]:
        window = (format_timestamp(since), format_timestamp(datetime.now(UTC) + timedelta(minutes=2)))
        records = EventHistory(clients).iter_records(clients.region, window, operation=operation)
        matching = (record for record in records if all(text in json.dumps(record) for text in texts))
        return list(dict.fromkeys(map(describe_shape, matching)))

    def try_listing() -> list[str]:
        with suppress(EventHistoryError):  # The deployment shares the quota of two requests a second.
            return list_shapes()
        return []

    if shapes := poll(try_listing, seconds) or list_shapes():
        return Result(Verdict.HOLDS, "\n".join([f"{operation} has this shape:", *shapes]))
    return Result(Verdict.NOT_CHECKED, f"No {operation} record was found in {seconds:.0f} s.")
