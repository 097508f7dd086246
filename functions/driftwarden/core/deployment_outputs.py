"""The CloudFormation outputs that identify Driftwarden's own stacks."""

from collections.abc import Collection
from typing import Final

DEPLOYMENT_OUTPUT: Final = "DriftwardenDeployment"
REPORTS_OUTPUT: Final = "ReportsBucket"
CONTROL_OUTPUT: Final = "ControlBucket"
KEY_OUTPUT: Final = "BucketKeyArn"
ALERTS_OUTPUT: Final = "AlertsTopicArn"
ALARMS_OUTPUT: Final = "AlarmsTopicArn"
CHAT_OUTPUT: Final = "ChatTopicArn"
DIGEST_OUTPUT: Final = "DigestFunctionArn"
PAGES_OUTPUT: Final = "PageFunctionArn"
URGENT_OUTPUT: Final = "UrgentTopicArn"
APPROVALS_OUTPUT: Final = "ApprovalsTopicArn"
VIEWER_OUTPUT: Final = "ViewerPolicyArn"
RESPONDER_OUTPUT: Final = "ResponderPolicyArn"
AUDITOR_OUTPUT: Final = "AuditorPolicyArn"
RESPOND_OUTPUT: Final = "RespondStateMachineArn"

SCANNER_ALIAS: Final = "driftwarden-manual"
"""The Lambda alias through which a scanner takes only the name of a stack."""
CHANGES_QUEUE_SUFFIX: Final = "-changes"
"""Follows the deployment's name in the name of the queue that exists only if `watch_events` is on."""
RESPOND_MACHINE_SUFFIX: Final = "-respond"
"""Follows the deployment's name in the name of the state machine that accepts, ignores and scans."""
RESPONSE_REFUSED: Final = "ResponseRefused"
"""The error of an execution of that machine whose input was refused."""


def is_own_stack(description: str, outputs: Collection[str]) -> bool:
    """Return whether Driftwarden's own CDK app defines the stack. `outputs` are its output keys."""
    # A stack has no outputs until its creation has succeeded.
    return DEPLOYMENT_OUTPUT in outputs or description.startswith("Driftwarden:")
