"""The settings that no longer exist, and what to write instead."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from pydantic import ValidationError
from pydantic_core import InitErrorDetails

_ADVICE_BY_SETTING: Final = {
    "alarms": "Delete it: each listed stack has two alarms. For fewer alarms, use a [[fleets]] table",
    "approver_groups": "List the allowed people in `approvers`, and set their number in `approvals`",
    "attribution": "Delete it: scans always look up authors in CloudTrail event history",
    "chat": "Delete it: every deployment has the chat topic, and publishes to it once a channel is connected",
    "deployers": "Delete it: the writes of a deploy can start a scan, which reports no drift",
    "outcome_subscriptions": "Add these recipients to `approval_subscriptions`, which get outcomes too",
    "state_file": "List the stack's types in `resource_types`, and the roles that reverts may pass in "
    "`pass_roles`",
}
_METRICS_ADVICE: Final = 'Write "stack" or "none". A [[fleets]] table has metrics for all its stacks together'


def reject_removed_settings(values: Mapping[str, Any]) -> None:
    """Check the unvalidated values of one table.

    Raises:
        pydantic.ValidationError: It has one error for each removed setting, located at its key.
    """
    errors = [
        InitErrorDetails(type="value_error", loc=(name,), input=values[name], ctx={"error": message})
        for name, message in _iter_messages(values)
    ]
    if errors:
        raise ValidationError.from_exception_data("settings", errors)


def _iter_messages(values: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    for name in values:
        if name in _ADVICE_BY_SETTING:
            yield name, f"this setting was removed. {_ADVICE_BY_SETTING[name]}"
    if values.get("metrics") == "deployment":
        yield "metrics", f'"deployment" was removed. {_METRICS_ADVICE}'
