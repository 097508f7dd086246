"""Distinguishes configuration changes from the ordinary traffic that CloudTrail also logs as writes.

CloudTrail sets `readOnly: false` on calls such as `CreateLogStream` and `StartExecution`, which use a
resource without changing it. An unknown operation counts as a change: a needless scan costs less than a
missed edit. Operation names are from the botocore models, and a test checks that no revert uses one.
"""

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.property_paths import get_value, iter_leaves, iter_strings

TrailRecord = Mapping[str, Any]
"""A CloudTrail record. Its request parameters can contain secrets, so it is never stored."""

EC2: Final = "ec2.amazonaws.com"
_MAX_FIELD_LENGTH: Final = 2_048
"""The longest ARN. A longer field is forged, and could make a scan request too large to send."""
_MAX_NAME_LENGTH: Final = 128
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
EC2_MANAGERS: Final = (
    r"autoscaling|batch|dms|ec2fleet|ecs|eks[\w-]*|elasticache|elasticloadbalancing|elasticmapreduce|es|glue"
    r"|lambda|rds|redshift|sagemaker|spotfleet"
)
"""Services that take and release instances, network interfaces and addresses of their own."""
_ROUTINE_EC2_OPERATION: Final = re.compile(
    r"(Attach|Detach|Delete|Modify)NetworkInterface\w*|(Assign|Unassign)(PrivateIp|Ipv6)Addresses"
    r"|(Start|Stop|Terminate)Instances|BidEvictedEvent|(Create|Attach|Detach|Delete)Volume|DeleteSnapshot"
)
_MANAGED_OPERATIONS: Final = {
    **{f"{verb}Address": EC2_MANAGERS for verb in ("Allocate", "Associate", "Disassociate", "Release")},
    "CreateGrant": r"(?!cloudformation|cloudcontrol|states|ssm)[\w.-]+",
    "RegisterTargets": r"autoscaling|ecs",
    "DeregisterTargets": r"autoscaling|ecs",
    "RegisterInstance": r"ecs",
    "DeregisterInstance": r"ecs",
}
"""Changes that are routine when one of these services makes them for the resources that it manages."""
_ACCESS_TERM: Final = re.compile(
    # Policies and their equivalents.
    r"Polic(y|ies)|Permission|Grant|A[Cc][Ll]|Public(ly)?Access|AccessEntry|Auth\w*Type"
    r"|Authorizer|OwnershipControls"
    # The members of an IAM group. Applications call Cognito's AdminAddUserToGroup all day.
    r"|^(AddUserTo|RemoveUserFrom)Group"
    # Network rules, and the addresses or groups that they apply to.
    r"|SecurityGroup|GroupSet|Rule|Ingress|Route(?![a-z])|PrefixList|I[Pp]Set|Firewall"
)
"""A part of the name of an operation or a parameter. A needless match costs only an earlier scan."""


def is_configuration_change(trail_record: Mapping[str, Any]) -> bool:
    """Return whether a CloudTrail record is a successful call that may have changed a resource's settings.

    `readOnly` can be a boolean or a string.
    """
    if str(trail_record.get("readOnly")).lower() == "true" or trail_record.get("errorCode"):
        return False
    service = str(trail_record.get("eventSource")).partition(".")[0]
    operation = get_operation_name(trail_record)
    if _RUNTIME_OPERATION.fullmatch(operation):
        return False
    pattern = _RUNTIME_OPERATIONS_BY_SERVICE.get(service)
    if pattern and re.fullmatch(pattern, operation):
        return False
    managers = _MANAGED_OPERATIONS.get(operation)
    return managers is None or not is_invoked_by(trail_record, managers)


def is_access_change(trail_record: Mapping[str, Any]) -> bool:
    """Return whether a write changes a rule or a policy.

    A general operation shows that only in its parameters, as `ModifyVpcEndpoint` does with `PolicyDocument`.
    SNS names the parameter in `attributeName`, and API Gateway in the `path` of a patch.
    """
    names = {get_operation_name(trail_record)}
    for path, value in iter_leaves(trail_record.get("requestParameters")):
        names.update(map(str, path))
        if path and path[-1] in ("attributeName", "path"):
            names.add(str(value).removeprefix("/"))
    # CloudTrail starts most parameters with a lowercase letter.
    return any(_ACCESS_TERM.search(name[:1].upper() + name[1:_MAX_NAME_LENGTH]) for name in names)


def is_routine_ec2_call(trail_record: Mapping[str, Any]) -> bool:
    """Return whether a write changes only instances, or their network interfaces, volumes and snapshots."""
    if trail_record.get("eventSource") != EC2:
        return False
    if (operation := get_operation_name(trail_record)) in ("CreateTags", "DeleteTags"):
        ids = list(iter_strings(get_value(trail_record, ("requestParameters", "resourcesSet"))))
        return bool(ids) and all(text.startswith(("i-", "eni-", "vol-", "snap-")) for text in ids)
    return bool(_ROUTINE_EC2_OPERATION.fullmatch(operation))


def is_invoked_by(trail_record: Mapping[str, Any], services: str) -> bool:
    """Return whether a service that matches a pattern made the call. A caller cannot set `invokedBy`."""
    caller = get_field(trail_record, "userIdentity", "invokedBy")
    return bool(re.fullmatch(rf"({services})\.amazonaws\.com", caller))


def get_field(trail_record: Any, *path: str) -> str:
    """Return a nested field of a record, or "" if it is missing, not a string or too long."""
    value = get_value(trail_record, path)
    if isinstance(value, str) and len(value) <= _MAX_FIELD_LENGTH:
        return value
    return ""


def get_operation_name(trail_record: Mapping[str, Any]) -> str:
    """Return a record's `eventName` without the API version that Lambda and CloudFront append."""
    return re.sub(r"\d{4}_?\d\d_?\d\d.*", "", str(trail_record.get("eventName")))
