"""The EventBridge pattern of change events."""

from typing import Final

from aws_cdk import aws_events as events

FREQUENT_RUNTIME_OPERATIONS: Final = (
    "AdminInitiateAuth",
    "AssumeRole",
    "AssumeRoleWithSAML",
    "AssumeRoleWithWebIdentity",
    "CreateLogStream",
    "CreateNetworkInterface",
    "InitiateAuth",
    "InitiateLayerUpload",
    "CompleteLayerUpload",
    "UploadLayerPart",
    "PutEvaluations",
    "PutInventory",
    "RespondToAuthChallenge",
    "RetireGrant",
    "RunTask",
    "SendTaskHeartbeat",
    "SendTaskSuccess",
    "StartExecution",
    "StartQueryExecution",
    "SubmitJob",
    "SubmitTaskStateChange",
    "UpdateInstanceAssociationStatus",
    "UpdateInstanceInformation",
)
"""The runtime operations that event rules exclude, because each forwarded event is billed."""


def build_event_pattern() -> events.EventPattern:
    """Build the pattern for successful management writes of every service, in any account and region.

    It names no services, because a stack can gain a resource of any type without a redeploy.
    """
    return events.EventPattern(
        # Only AWS can publish events with this prefix.
        source=events.Match.prefix("aws."),
        detail_type=["AWS API Call via CloudTrail"],
        detail={
            "eventCategory": ["Management"],
            "readOnly": [False],
            "errorCode": [{"exists": False}],
            "eventName": [{"anything-but": sorted(FREQUENT_RUNTIME_OPERATIONS)}],
        },
    )
