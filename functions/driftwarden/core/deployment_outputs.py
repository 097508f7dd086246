"""The CloudFormation outputs by which Driftwarden recognizes its own stacks."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

DEPLOYMENT_OUTPUT: Final = "DriftwardenDeployment"
REPORTS_OUTPUT: Final = "ReportsBucket"
CONTROL_OUTPUT: Final = "ControlBucket"
ALERTS_OUTPUT: Final = "AlertsTopicArn"
ALARMS_OUTPUT: Final = "AlarmsTopicArn"
CHAT_OUTPUT: Final = "ChatTopicArn"


def is_standalone_stack(description: str, outputs: Collection[str]) -> bool:
    """Return whether Driftwarden's own CDK app defines the stack. `outputs` are its output keys."""
    # A stack whose creation failed has no outputs.
    return DEPLOYMENT_OUTPUT in outputs or description.startswith("Driftwarden:")


def is_own_stack(description: str, outputs: Collection[str]) -> bool:
    """Return whether the stack is standalone, or is a user's stack that embeds Driftwarden's constructs."""
    return is_standalone_stack(description, outputs) or {REPORTS_OUTPUT, ALERTS_OUTPUT} <= set(outputs)
