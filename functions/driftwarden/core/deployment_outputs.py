"""The CloudFormation outputs that identify Driftwarden's own stacks, and the template's parameters."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

DEPLOYMENT_OUTPUT: Final = "DriftwardenDeployment"
REPORTS_OUTPUT: Final = "ReportsBucket"
CONTROL_OUTPUT: Final = "ControlBucket"
ALERTS_OUTPUT: Final = "AlertsTopicArn"
ALARMS_OUTPUT: Final = "AlarmsTopicArn"
CHAT_OUTPUT: Final = "ChatTopicArn"
DIGEST_OUTPUT: Final = "DigestFunctionArn"
URGENT_OUTPUT: Final = "UrgentTopicArn"
APPROVALS_OUTPUT: Final = "ApprovalsTopicArn"
VIEWER_OUTPUT: Final = "ViewerPolicyArn"
RESPONDER_OUTPUT: Final = "ResponderPolicyArn"

TEMPLATE_PARAMETERS: Final = {
    "alert_subscriptions": "Email",
    "regions": "Regions",
    "revert": "AllowReverts",
    "four_eyes": "FourEyes",
    "heartbeat_url": "HeartbeatUrl",
    "memory_size": "MemorySize",
    "asset_buckets": "CodeBuckets",
    "secrets": "Secrets",
    "secret_kms_key_arns": "SecretKeys",
    "extra_read_actions": "ExtraReadActions",
    "unmanaged_resources": "UnmanagedResources",
}
"""The parameters of the single template, by setting. Lists are separated by commas, without spaces."""


def is_standalone_stack(description: str, outputs: Collection[str]) -> bool:
    """Return whether Driftwarden's own CDK app defines the stack. `outputs` are its output keys."""
    # A stack whose creation failed has no outputs.
    return DEPLOYMENT_OUTPUT in outputs or description.startswith("Driftwarden:")


def is_own_stack(description: str, outputs: Collection[str]) -> bool:
    """Return whether the stack is standalone, or is a user's stack that embeds Driftwarden's constructs."""
    return is_standalone_stack(description, outputs) or {REPORTS_OUTPUT, ALERTS_OUTPUT} <= set(outputs)
