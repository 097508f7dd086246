"""Distinguishes configuration changes from the ordinary traffic that CloudTrail also logs as writes.

CloudTrail sets `readOnly: false` on calls such as `CreateLogStream` and `StartExecution`, which use a
resource without changing it. An unknown operation counts as a change: a needless scan costs less than a
missed edit. Operation names are from the botocore models, and a test checks that no revert uses one.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

_RUNTIME_OPERATION: Final = re.compile(
    # Verbs that use a resource.
    r"(Admin|Batch)?(Acknowledge|Assume|Decrypt|Describe|Discover|Encrypt|Evaluate|Flush|Generate|Get"
    r"|Invalidate|Invoke|List|Poll|Purge|Query|Reboot|Receive|Retry|Send|Submit|Test|Validate)([A-Z].*)?"
    # Work that a resource performs, and copies of its data.
    r"|(Batch)?(Start|Stop|Cancel|Terminate|Redrive|Resume|Checkpoint)\w*"
    r"(Build|Command|Execution|Job|Query|Replay|Run|Scan|Session|Task)(s|Batch)?"
    r"|(Create|Copy)\w*(Backup|Snapshot)s?"
    r"|Create\w*(ExportTask|Invalidation|Session)"
)
_RUNTIME_OPERATIONS_BY_SERVICE: Final = {
    "autoscaling": r"\w+LifecycleAction\w*|SetInstance(Health|Protection)|TerminateInstanceIn\w+",
    "codecommit": r"Git\w+|\w*(Comment|Commit|Merge|PullRequest)\w*|(Create|Delete)Branch|(Put|Delete)File",
    "codedeploy": r"(Create|Continue|Stop)Deployment|PutLifecycleEvent\w+|RegisterApplicationRevision",
    "codepipeline": r"Put\w+(Result|Revision)",
    "cognito-idp": r"\w*(Auth|AuthChallenge|Device|Password|SignOut|SignUp|Token|_GET|_POST)"
    r"|\w+User(Attributes?|MFAPreference)?|ResendConfirmationCode",
    "config": r"Put\w*Evaluations?|Start\w+Evaluation",
    "dynamodb": r"(Export|Restore)Table\w+",
    # These name subnets, security groups and instances, but create other resources.
    "ec2": r"CreateNetworkInterface(Permission)?|Create(Fleet|Image)|RunInstances|Shared\w+Created",
    "ecr": r"\w*Layer\w+|PutImage|BatchDeleteImage",
    "ecs": r"RunTask|ExecuteCommand|\w+ContainerInstance\w*|UpdateTaskProtection|PutSystemLogEvents",
    "elasticfilesystem": r"NewClientConnection",
    "elasticmapreduce": r"AddJobFlowSteps|CancelSteps",
    "glue": r"\w+Partition|(Start|Stop)Crawler|RunStatement|ResetJobBookmark|PutWorkflowRunProperties",
    "kms": r"ReEncrypt|Sign|Verify\w*|RetireGrant",
    "logs": r"(Create|Delete)LogStream|PutLogEvents|StartLiveTail",
    "monitoring": r"SetAlarmState",
    "servicediscovery": r"UpdateInstanceCustomHealthStatus",
    "sns": r"Publish(Batch)?",
    "ssm": r"UpdateInstance\w+|Put(Inventory|ComplianceItems)|\w+(Control|Data)Channel",
}
_MANAGED_OPERATIONS: Final = {
    "CreateGrant": r"(?!cloudformation|cloudcontrol|states|ssm)[\w.-]+",
    "RegisterTargets": r"autoscaling|ecs",
    "DeregisterTargets": r"autoscaling|ecs",
    "RegisterInstance": r"ecs",
    "DeregisterInstance": r"ecs",
}
"""Changes that are routine when one of these services makes them for the resources that it manages."""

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


def is_configuration_change(record: Mapping[str, Any]) -> bool:
    """Return whether a CloudTrail record is a successful call that may have changed a resource's settings.

    `readOnly` can be a boolean or a string.
    """
    if str(record.get("readOnly")).lower() == "true" or record.get("errorCode"):
        return False
    service, operation = str(record.get("eventSource")).partition(".")[0], get_operation_name(record)
    identity = record.get("userIdentity")
    caller = str(identity.get("invokedBy")) if isinstance(identity, Mapping) else ""
    managers = _MANAGED_OPERATIONS.get(operation)
    pattern = _RUNTIME_OPERATIONS_BY_SERVICE.get(service)
    return not (
        _RUNTIME_OPERATION.fullmatch(operation)
        or (pattern and re.fullmatch(pattern, operation))
        or (managers and re.fullmatch(rf"({managers})\.amazonaws\.com", caller))
    )


def get_operation_name(record: Mapping[str, Any]) -> str:
    """Return a record's `eventName` without the API version that Lambda and CloudFront append."""
    return re.sub(r"\d{4}_?\d\d_?\d\d.*", "", str(record.get("eventName")))
