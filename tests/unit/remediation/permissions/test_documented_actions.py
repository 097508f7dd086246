"""Each IAM action that botocore's documentation names for an operation that we send is granted, or explained.

AWS checks some actions implicitly. For example, GetFunction returns tags only with `lambda:ListTags`. The
policies are built from our own declarations, so only another source can show that one is missing.
"""

import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from functools import cache
from typing import Any, NamedTuple

import botocore.session
import pytest

from driftwarden.remediation.permissions.actions import (
    ASSET_READS,
    list_batch_actions,
    list_read_actions,
    list_removal_actions,
    list_write_actions,
)
from driftwarden.remediation.permissions.dependent_actions import list_dependent_actions
from driftwarden.remediation.permissions.write_permissions import list_indirect_reads
from driftwarden.remediation.write.update import list_write_operations
from driftwarden.resources.registry import find_parent_type, list_types
from driftwarden.resources.spec.types import ResourceType
from driftwarden.state.cloudformation.api import STACK_LIST_ACTIONS, STACK_READ_ACTIONS

ACTION = re.compile(r"(?<![\w:/$-])[a-z][a-z0-9-]+:[A-Z][A-Za-z0-9]+(?![:\w])")

NOT_GRANTED = {
    "It is a condition key": (
        "* aws:*",
        "* iam:AssociatedResourceArn",
        "* kms:PolicyName",
        "* kms:RotationPeriodInDays",
        "* s3express:SessionMode",
    ),
    "It is an example of a value": (
        "AddPermission lambda:*",
        "*Association* resource-groups:*",
        "*Association* value:*",
        "* tag:*",
        "DescribeTaskDefinition apparmor:*",
        "DescribeTaskDefinition credentialspec*",
        "DescribeUserPool custom:*",
        "DescribeUserPool dev:*",
        "PutBucketNotificationConfiguration s3:ReducedRedundancyLostObject",
    ),
    "The resource's own role, a service or another user needs it": (
        "*Function* s3:GetObject*",
        "*GraphqlApi lambda:InvokeFunction",
        "*Project* s3:PutBucketAcl",
        "*UserPool* sms-voice:SendTextMessage",
        "* logs:CreateLogGroup",
        "* signin:CreateOAuth2Token",
        "DescribeDeliveryStream ec2:*",
        "PutBucketLifecycleConfiguration s3:DeleteObject*",
        "PutDataProtectionPolicy logs:Unmask",
        "PutPermissionPolicy wafv2:*",
    ),
    "The text is about the write that sets a returned field": (
        "GetBucketMetadata* kms:DescribeKey",
        "GetBucketMetadata* s3tables:*",
        "GetTableMaintenanceConfiguration s3tables:GetTableData",
        "GetWebACL* iam:PassRole",
        "GetWebACL* payments:GetConnectedAccount",
    ),
    "It applies to directory buckets, but the request is for a general purpose bucket": (
        "*Bucket* s3express:*Configuration",
        "*BucketPolicy s3express:*",
        "*agResource s3express:*agResource",
        "GetObject s3express:CreateSession",
        "HeadBucket s3express:CreateSession",
        "PutBucketEncryption kms:*",
    ),
    "It applies to general purpose buckets, but the request is for a directory bucket": (
        "DeleteBucketPolicy s3:DeleteBucketPolicy",
        "GetBucketEncryption s3:GetEncryptionConfiguration",
        "GetBucketLifecycleConfiguration s3:GetLifecycleConfiguration",
        "GetBucketPolicy s3:GetBucketPolicy",
        "HeadBucket s3:ListBucket",
        "ListBucket*Configurations s3:Get*Configuration",
        "ListTagsForResource s3:ListTagsForResource",
        "PutBucketPolicy s3:PutBucketPolicy",
    ),
    "We do not use that feature": (
        "BatchGetSecretValue secretsmanager:ListSecrets",
        "GetObject s3:GetObjectRetention",
        "UpdateTable dynamodb:DisassociateTableReplica",
    ),
    "It reads data, so the user lists the key, which the report of a denial names": (
        "*EventSourceMapping* kms:Decrypt",
        "*SecretValue kms:Decrypt",
        "DescribeStateMachine kms:Decrypt",
        "GetEvaluator kms:Decrypt",
        "GetObject kms:*",
    ),
    "The plan finds the roles in a request, and refuses if they may not be passed": (
        "PutBucketReplication iam:PassRole",
    ),
    "The deploy of the alarm has created the role": ("PutMetricAlarm iam:CreateServiceLinkedRole",),
    "The operation needs no permission": ("GetCallerIdentity *",),
}
"""By reason, the patterns of `Operation action` that no policy needs."""

OTHER_REQUESTS = {
    "account": (("ListRegions",), STACK_LIST_ACTIONS),
    "cloudformation": (
        (
            "DescribeStackEvents",
            "DescribeStacks",
            "GetTemplate",
            "ListExports",
            "ListStackResources",
            "ListStacks",
        ),
        (*STACK_READ_ACTIONS, *STACK_LIST_ACTIONS),
    ),
    "cloudcontrol": (("GetResource", "GetResourceRequestStatus", "UpdateResource"), ()),
    "cloudtrail": (("LookupEvents",), ()),
    "s3": (("GetObject",), (*ASSET_READS, "s3:ListBucket")),
    "secretsmanager": (
        ("BatchGetSecretValue", "GetSecretValue", "ListSecretVersionIds"),
        [
            f"secretsmanager:{name}"
            for name in ("BatchGetSecretValue", "GetSecretValue", "ListSecretVersionIds")
        ],
    ),
    "ssm": (("GetParameter", "GetParameters"), ("ssm:GetParameter", "ssm:GetParameters")),
}
"""By service, the operations of a scan that belong to no type, and the actions that are granted for them."""


class Request(NamedTuple):
    service: str
    operation: str
    granted: frozenset[str]


@cache
def load_model(service: str) -> Any:
    return botocore.session.get_session().get_service_model(service)


def iter_texts(shape: Any, seen: set[str]) -> Iterator[str]:
    """Yield the documentation of a shape and of all fields in it."""
    if shape is None:
        return
    yield shape.documentation
    if shape.name in seen:
        return
    seen.add(shape.name)
    children = [
        *getattr(shape, "members", {}).values(),
        *(getattr(shape, n, None) for n in ("member", "value")),
    ]
    for child in children:
        yield from iter_texts(child, seen)


@cache
def list_documented_actions(service: str, operation: str) -> set[str]:
    model = load_model(service).operation_model(operation)
    texts = [
        model.documentation,
        *iter_texts(model.input_shape, set()),
        *iter_texts(model.output_shape, set()),
    ]
    return {*ACTION.findall(re.sub("<[^>]+>", " ", " ".join(texts)))}


def iter_type_requests(declared: ResourceType) -> Iterator[Request]:
    name = declared.name
    reads = frozenset({*list_read_actions([name]), *list_batch_actions([name])})
    writes = frozenset(
        {*list_write_actions([name]), *list_removal_actions([name])}
        | list_dependent_actions(name)
        | list_indirect_reads(name)
    )
    specs = [declared, declared.supplement]
    if parent := find_parent_type(name):
        specs.append(parent.child_spec)
    for spec in filter(None, specs):
        for call in (*spec.calls, *spec.extra_read_calls):
            yield Request(call.service or spec.service, call.operation, reads)
        for batch in spec.batches:
            yield Request(batch.service or spec.service, batch.operation, reads)
        for call in spec.update_read_calls:
            yield Request(call.service or spec.service, call.operation, reads | writes)
        for write in (request for item in spec.all_writes for request in list_write_operations(item)):
            yield Request(write.service or spec.service, write.operation, writes)


@cache
def list_missing() -> set[str]:
    """Return `Operation action` for each documented action that is not granted with its operation."""
    requests = [request for spec in list_types() for request in iter_type_requests(spec)]
    for service, (operations, granted) in OTHER_REQUESTS.items():
        requests += (Request(service, operation, frozenset(granted)) for operation in operations)
    return {
        f"{request.operation} {action}"
        for request in requests
        for action in list_documented_actions(request.service, request.operation)
        if action.lower() not in map(str.lower, request.granted)
    }


PATTERNS = [pattern for patterns in NOT_GRANTED.values() for pattern in patterns]


@pytest.mark.slow
def test_each_documented_action_is_granted_or_has_a_reason() -> None:
    unexplained = [item for item in list_missing() if not any(fnmatchcase(item, p) for p in PATTERNS)]
    assert sorted(unexplained) == [], "Declare it in `dependent_actions`, or give its reason in NOT_GRANTED"


def test_each_reason_is_still_needed() -> None:
    assert [p for p in PATTERNS if not any(fnmatchcase(item, p) for item in list_missing())] == []
