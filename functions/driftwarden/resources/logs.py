"""Amazon CloudWatch Logs."""

from __future__ import annotations

from typing import Any

from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.contexts import Reading, Update, declares
from driftwarden.resources.convert import json_document, non_empty, tag_list, tag_map
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write
from driftwarden.resources.tagged import arn_of, tags_by
from driftwarden.resources.together import NAMES, Batch

_NOT_CONFIGURED = ("ResourceNotFoundException", "InvalidParameterException", "InvalidOperationException")
"""Only the STANDARD log class supports data protection and indexes; others reject the calls as invalid."""


def _arn_without_streams(reading: Reading) -> Any:
    """Return the ARN without the `:*` suffix, as tagging operations require."""
    return reading.get("main.arn", "").removesuffix(":*") or reading.get("main.logGroupArn")


def _was_never_protected(reading: Reading) -> bool:
    """A log group shows the status of its data protection if it has, or ever had, a policy."""
    return reading.get("main.dataProtectionStatus") is ABSENT


def _own_documents(policies: list[dict[str, Any]]) -> list[Any]:
    return [
        json_document(policy["policyDocument"])
        for policy in policies
        if policy.get("policyDocument") and policy.get("source") != "ACCOUNT"
    ]


def _only_document(documents: list[Any]) -> str:
    """Serialize the first document. A log group has at most one index policy."""
    return str(json_document.write(documents[0]))


def _expires(update: Update) -> bool:
    """Check for a desired retention period. Unlimited retention requires deleting the policy."""
    return bool(update.desired.get("RetentionInDays"))


def _expires_sooner(desired: Any, live: Any) -> bool:
    forever = float("inf")
    kept, now = (forever if days is ABSENT else float(days or forever) for days in (desired, live))
    return kept < now


_ASSOCIATE_KMS_KEY = Write("AssociateKmsKey", {"logGroupName": "{id}"})
_DISASSOCIATE_KMS_KEY = Write("DisassociateKmsKey", {"logGroupName": "{id}"})
_RETENTION = Write("PutRetentionPolicy", {"logGroupName": "{id}"}, when=_expires)
_DELETE_RETENTION = Write(
    "DeleteRetentionPolicy", {"logGroupName": "{id}"}, style="bare", when=lambda update: not _expires(update)
)
_LOG_GROUP_DELETION_PROTECTION = Write("PutLogGroupDeletionProtection", {"logGroupIdentifier": "{id}"})
_BEARER_TOKEN_AUTHENTICATION = Write("PutBearerTokenAuthentication", {"logGroupIdentifier": "{id}"})
_DATA_PROTECTION_POLICY = Write("PutDataProtectionPolicy", {"logGroupIdentifier": "{id}"})
_DELETE_DATA_PROTECTION_POLICY = Write("DeleteDataProtectionPolicy", {"logGroupIdentifier": "{id}"})
_INDEX_POLICY = Write("PutIndexPolicy", {"logGroupIdentifier": "{id}"})
_DELETE_INDEX_POLICY = Write("DeleteIndexPolicy", {"logGroupIdentifier": "{id}"})
_TAGS = Tags(
    "TagResource",
    "UntagResource",
    {"resourceArn": _arn_without_streams},
    pairs_at="tags",
    keys_at="tagKeys",
    pairs=tag_map,
)

LOG_GROUP = ResourceType(
    name="AWS::Logs::LogGroup",
    service="logs",
    lowercase=True,
    gone=("ResourceNotFoundException",),
    calls=(
        Call(
            "DescribeLogGroups",
            {"logGroupNamePrefix": "{id}"},
            at="logGroups",
            one=lambda group, reading: group.get("logGroupName") == reading.id,
            pages=True,
        ),
        Call("ListTagsForResource", {"resourceArn": _arn_without_streams}, at="tags", into="tags"),
        Call(
            "GetDataProtectionPolicy",
            {"logGroupIdentifier": "{id}"},
            at="policyDocument",
            into="protection",
            absent=_NOT_CONFIGURED,
            unless=_was_never_protected,
        ),
        Call(
            "DescribeIndexPolicies",
            {"logGroupIdentifiers": ["{id}"]},
            at="indexPolicies",
            into="indexes",
            pages=("nextToken", "nextToken"),
            absent=_NOT_CONFIGURED,
        ),
        Call(
            "DescribeResourcePolicies",
            {"resourceArn": _arn_without_streams, "policyScope": "RESOURCE"},
            at="resourcePolicies.0.policyDocument",
            into="policy",
            absent=_NOT_CONFIGURED,
            when=declares("ResourcePolicyDocument"),
        ),
    ),
    batches=(
        Batch(
            "DescribeLogGroups",
            {"logGroupIdentifiers": NAMES},
            "logGroups",
            "logGroupName",
            most=50,
            pages=True,
        ),
        tags_by("ListTagsForResource", arn_of("logs", "log-group:{id}"), "tags"),
    ),
    properties={
        "BearerTokenAuthenticationEnabled": Prop(
            empty=False,
            write=_BEARER_TOKEN_AUTHENTICATION,
            warn=Caution("events can be sent with a bearer token", becomes(True)),
        ),
        "DataProtectionPolicy": Prop(
            non_empty(json_document),
            at="protection",
            empty="",
            users_own=True,
            write=_DATA_PROTECTION_POLICY,
            remove=_DELETE_DATA_PROTECTION_POLICY,
            to="policyDocument",
            warn="data masking of log events changes",
            evidence="PutDataProtectionPolicy reference",
        ),
        "DeletionProtectionEnabled": Prop(
            empty=False,
            write=_LOG_GROUP_DELETION_PROTECTION,
            warn=Caution("deletion protection is disabled", becomes(False)),
        ),
        "FieldIndexPolicies": Prop(
            _own_documents,
            at="indexes",
            empty=[],
            write=_INDEX_POLICY,
            remove=_DELETE_INDEX_POLICY,
            to="policyDocument",
            send=_only_document,
        ),
        "KmsKeyId": Prop(
            empty="",
            write=_ASSOCIATE_KMS_KEY,
            remove=_DISASSOCIATE_KMS_KEY,
            warn="existing log events still need the current key",
        ),
        "LogGroupClass": Prop(refuse="the log class cannot be changed after creation"),
        "LogGroupName": Prop(),
        "ResourcePolicyDocument": Prop(
            non_empty(json_document), at="policy", filled=UNKNOWN, evidence=RECORDED
        ),
        "RetentionInDays": Prop(
            empty=0,
            write=(_RETENTION, _DELETE_RETENTION),
            warn=Caution("log events older than the retention period are deleted", _expires_sooner),
        ),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_TAGS),
    },
    writes=(
        _ASSOCIATE_KMS_KEY,
        _DISASSOCIATE_KMS_KEY,
        _RETENTION,
        _DELETE_RETENTION,
        _LOG_GROUP_DELETION_PROTECTION,
        _BEARER_TOKEN_AUTHENTICATION,
        _DATA_PROTECTION_POLICY,
        _DELETE_DATA_PROTECTION_POLICY,
        _INDEX_POLICY,
        _DELETE_INDEX_POLICY,
        _TAGS,
    ),
)

DELIVERY = ResourceType(
    name="AWS::Logs::Delivery", properties={"RecordFields": Prop(filled=UNKNOWN, evidence=RECORDED)}
)

TYPES = (
    LOG_GROUP,
    DELIVERY,
)
