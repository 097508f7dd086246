"""Generate the ARN formats of each write action from the Service Authorization Reference.

The format `*` means that the action does not support resource-level permissions.
"""

import json
from pathlib import Path

from policy_sentry.querying.actions import get_action_data

from driftwarden.remediation.permissions.actions import CLOUD_CONTROL_WRITES, list_write_actions
from driftwarden.resources.registry import list_types

TARGET = Path(__file__).parents[2] / "functions" / "driftwarden" / "resources" / "iam_arns.json"
_INCOMPLETE = {"apigateway": ["arn:{p}:apigateway:{r}::/*"]}
"""Services with incomplete ARN formats in the reference, which lists HTTP APIs but not REST APIs."""
_SHORT = {"${Partition}": "{p}", "${Region}": "{r}", "${Account}": "{a}"}


def get_arn_formats(action: str) -> list[str]:
    """Return an action's ARN formats. Variables other than partition, region and account become `{}`."""
    service, name = action.split(":")
    rows = (get_action_data(service, name) or {}).get(service, [])
    if service in _INCOMPLETE:
        return _INCOMPLETE[service]
    formats = {row["resource_arn_format"] for row in rows if row["action"].lower() == action.lower()}
    return sorted({_abbreviate(item) for item in formats - {"*"}}) or ["*"]


def _abbreviate(text: str) -> str:
    for long, short in _SHORT.items():
        text = text.replace(long, short)
    start, *rest = text.split("${")
    return start + "".join("{}" + part.partition("}")[2] for part in rest)


def render_document() -> str:
    """Return the contents of `iam_arns.json`."""
    actions = sorted({*list_write_actions(item.name for item in list_types()), *CLOUD_CONTROL_WRITES})
    return json.dumps({action: get_arn_formats(action) for action in actions}, indent=0) + "\n"


def generate() -> dict[Path, bytes]:
    return {TARGET: render_document().encode()}
