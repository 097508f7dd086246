"""Generate the ARN formats of each write action from the Service Authorization Reference.

The format `*` means that the action does not support resource-level permissions.
"""

from __future__ import annotations

import json
from pathlib import Path

from policy_sentry.querying.actions import get_action_data

from driftwarden.permissions import CLOUD_CONTROL_WRITES, write_actions
from driftwarden.resources.registry import all_types

TARGET = Path(__file__).parent.parent / "functions" / "driftwarden" / "resources" / "iam_arns.json"
_INCOMPLETE = {"apigateway": ["arn:{p}:apigateway:{r}::/*"]}
"""Services whose formats the reference lists only in part: HTTP APIs are there, REST APIs are not."""
_SHORT = {"${Partition}": "{p}", "${Region}": "{r}", "${Account}": "{a}"}


def arns_of(action: str) -> list[str]:
    """Return an action's ARN formats. Variables other than partition, region and account become `{}`."""
    service, name = action.split(":")
    rows = (get_action_data(service, name) or {}).get(service, [])
    if service in _INCOMPLETE:
        return _INCOMPLETE[service]
    formats = {row["resource_arn_format"] for row in rows if row["action"].lower() == action.lower()}
    return sorted({_short(each) for each in formats - {"*"}}) or ["*"]


def _short(text: str) -> str:
    for long, short in _SHORT.items():
        text = text.replace(long, short)
    start, *rest = text.split("${")
    return start + "".join("{}" + part.partition("}")[2] for part in rest)


def document() -> str:
    """Return the contents of `iam_arns.json`."""
    actions = sorted({*write_actions(each.name for each in all_types()), *CLOUD_CONTROL_WRITES})
    return json.dumps({action: arns_of(action) for action in actions}, indent=0) + "\n"


if __name__ == "__main__":
    TARGET.write_text(document(), encoding="utf-8")
