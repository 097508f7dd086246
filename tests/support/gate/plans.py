"""Build the entries of a revert plan."""

from datetime import UTC, datetime
from typing import Any

NOW = datetime(2025, 1, 31, 8, 15, tzinfo=UTC)
EXECUTION = "arn:aws:states:eu-central-1:111122223333:execution:Driftwarden-revert:run"


def make_resource(name: str, **overrides: Any) -> dict[str, Any]:
    return {
        "logicalId": name,
        "type": "AWS::SQS::Queue",
        "physicalId": f"https://sqs/{name.lower()}",
        "properties": ["VisibilityTimeout"],
        "changes": [{"path": "VisibilityTimeout", "from": 120, "to": 30}],
        "preserved": [],
        "leftAlone": [],
        "kept": [],
        "warnings": [],
        "liveHash": "d" * 64,
        **overrides,
    }


def make_refusal(name: str, **overrides: Any) -> dict[str, Any]:
    return {
        "logicalId": name,
        "type": "AWS::SNS::Topic",
        "physicalId": f"arn:{name}",
        "kind": "deleted",
        "reason": "the resource was deleted; deploy the stack",
        "nextStep": "inReason",
        "changes": [],
        "leftAlone": [],
        **overrides,
    }
