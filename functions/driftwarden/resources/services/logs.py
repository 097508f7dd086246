"""Amazon CloudWatch Logs."""

from typing import Any

from driftwarden.core.model import ABSENT, UNKNOWN, Properties, ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.spec.attached_policies import parse_policy
from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.children import (
    AccountListing,
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    ParentType,
    Removal,
    list_call,
)
from driftwarden.resources.spec.citations import ERROR_MESSAGE, LIVE_REVERT, RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.converters import json_document, non_empty, tag_list, tag_map
from driftwarden.resources.spec.dependencies import Dependency
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tag_batch, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.value_pairs import pair_fields
from driftwarden.resources.spec.warnings import RevertWarning, becomes, by_direction
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write

_STANDARD_ONLY = "ValidationException: This operation is only supported on the Standard log class"
"""Not in the API model. See turbot/steampipe-plugin-aws#2758."""
_NOT_CONFIGURED = (
    "ResourceNotFoundException",
    "InvalidParameterException",
    "InvalidOperationException",
    _STANDARD_ONLY,
)
"""Only the STANDARD log class supports data protection and indexes; others reject the calls as invalid."""


def _get_log_group_arn(context: ResourceRead) -> Any:
    """Return the ARN without the `:*` suffix, as tagging operations require."""
    return context.get("main.arn", "").removesuffix(":*") or context.get("main.logGroupArn")


def _was_never_protected(context: ResourceRead) -> bool:
    """Detect a log group that never had a data protection policy: it has no `dataProtectionStatus`."""
    return context.get("main.dataProtectionStatus") is ABSENT


def _extract_group_policies(policies: list[dict[str, Any]]) -> list[Any]:
    return [
        json_document(policy["policyDocument"])
        for policy in policies
        if policy.get("policyDocument") and policy.get("source") != "ACCOUNT"
    ]


def _serialize_index_policy(documents: list[Any]) -> str:
    """Serialize the first document. A log group has at most one index policy."""
    return str(json_document.write(documents[0]))


def _has_retention(update: CheckedUpdate) -> bool:
    """Check for a desired retention period. Unlimited retention requires deleting the policy."""
    return bool(update.desired.get("RetentionInDays"))


def _expires_sooner(desired: Any, live: Any) -> bool:
    return _parse_retention(desired) < _parse_retention(live)


def _parse_retention(days: Any) -> float:
    """Return a retention period in days. Without one, log events never expire."""
    if days is ABSENT or not days:
        return float("inf")
    return float(days)


_ASSOCIATE_KMS_KEY = Write("AssociateKmsKey", {"logGroupName": "{id}"})
_RETENTION = Write("PutRetentionPolicy", {"logGroupName": "{id}"}, when=_has_retention)
_DELETE_RETENTION = Write(
    "DeleteRetentionPolicy",
    {"logGroupName": "{id}"},
    body=RequestBody.CUSTOM,
    when=lambda update: not _has_retention(update),
)
_LOG_GROUP_DELETION_PROTECTION = Write("PutLogGroupDeletionProtection", {"logGroupIdentifier": "{id}"})
_BEARER_TOKEN_AUTHENTICATION = Write("PutBearerTokenAuthentication", {"logGroupIdentifier": "{id}"})
_DATA_PROTECTION_POLICY = Write("PutDataProtectionPolicy", {"logGroupIdentifier": "{id}"})
_INDEX_POLICY = Write("PutIndexPolicy", {"logGroupIdentifier": "{id}"})
_TAGS = TagWrite("TagResource", "UntagResource", {"resourceArn": _get_log_group_arn}, serialize_tags=tag_map)


def _get_filter_names(record: ResourceState) -> list[str]:
    """Return the filter's name. The two filter types put it at different positions in their ids."""
    name = record.properties.get("FilterName")
    if name:
        return [name]
    return [part for part in record.physical_id.split("|") if part != record.properties.get("LogGroupName")]


_FILTER = {"logGroupName": "{id}", "filterName": "{child.filterName}"}
_LOG_GROUP_ARNS = (
    build_arn_template("logs", "log-group:{id}"),
    build_arn_template("logs", "log-group:{id}:*"),
)
_EXPECTS_POLICY = stack_expects("ResourcePolicyDocument")
_LOG_GROUP_ARN = build_arn_template("logs", "log-group:{id}")


def _is_delivery_policy(policy: Child, read: ChildRead) -> bool:
    """Match the policy that AWS attaches when a service of this account sends logs to the group.

    Source: CloudWatch Logs User Guide, "Logs sent to CloudWatch Logs".
    """
    return all(
        statement.get("Principal") == {"Service": "delivery.logs.amazonaws.com"}
        and get_path(statement, "Condition.StringEquals.aws:SourceAccount") in (read.account, [read.account])
        for statement in policy["Statement"]
    )


_DESCRIBE_POLICY = Call(
    "DescribeResourcePolicies",
    {"resourceArn": _LOG_GROUP_ARN, "policyScope": "RESOURCE"},
    result_path="resourcePolicies",
    not_configured_codes=_NOT_CONFIGURED,
    when=lambda read: not _EXPECTS_POLICY(read),
)


def _list_added_policies(read: ChildRead) -> list[Child]:
    return [
        policy for item in read.fetch(_DESCRIBE_POLICY) for policy in parse_policy(item.get("policyDocument"))
    ]


_LOG_GROUP_CHILDREN = (
    ChildCollection(
        name="ResourcePolicy",
        calls=(_DESCRIBE_POLICY,),
        list_children=_list_added_policies,
        is_implicit=_is_delivery_policy,
        is_optional=True,
        is_costly=True,
        created_by="PutResourcePolicy",
        effect="An added resource policy changes who has access",
        removal="the policy can also contain the statements that log deliveries need",
    ),
    ChildCollection(
        name="SubscriptionFilters",
        calls=(
            list_call(
                "DescribeSubscriptionFilters", {"logGroupName": "{id}"}, "subscriptionFilters", _STANDARD_ONLY
            ),
        ),
        identity="filterName",
        omit=("creationTime",),
        declared_by=(
            DeclaredBy(
                "AWS::Logs::SubscriptionFilter",
                parent="LogGroupName",
                keys=_get_filter_names,
                values=pair_fields(DestinationArn="destinationArn"),
            ),
        ),
        created_by="PutSubscriptionFilter",
        effect="An added filter forwards log events",
        removal=Removal(
            Write("DeleteSubscriptionFilter", _FILTER),
            resources=_LOG_GROUP_ARNS,
            warning="the destination stops receiving log events",
        ),
    ),
    ChildCollection(
        name="MetricFilters",
        calls=(
            list_call("DescribeMetricFilters", {"logGroupName": "{id}"}, "metricFilters", _STANDARD_ONLY),
        ),
        account_listing=AccountListing("logGroupName", lambda item: item["logGroupName"]),
        identity="filterName",
        omit=("creationTime",),
        declared_by=(DeclaredBy("AWS::Logs::MetricFilter", parent="LogGroupName", keys=_get_filter_names),),
        created_by="PutMetricFilter",
        level=SeverityLevel.LOW,
        effect="An added filter publishes a metric",
        removal=Removal(
            Write("DeleteMetricFilter", _FILTER),
            resources=_LOG_GROUP_ARNS,
            warning="alarms on the metric stop receiving data",
            allows_bulk_revert=True,
        ),
    ),
)


def _get_initial_retention(live: Properties) -> Any:
    if live.get("LogGroupClass") == "DELIVERY":
        return UNKNOWN
    return ABSENT


LOG_GROUP = ParentType(
    name="AWS::Logs::LogGroup",
    attributes={"Arn": build_arn_template("logs", "log-group:{id}:*")},
    console_page="cloudwatch/home#logsV2:log-groups/log-group/{id}",
    camel_case_api=True,
    not_found_codes=("ResourceNotFoundException",),
    calls=(
        Call(
            "DescribeLogGroups",
            {"logGroupNamePrefix": "{id}"},
            result_path="logGroups",
            match=lambda group, context: group.get("logGroupName") == context.id,
            paginate=True,
        ),
        build_tags_call("ListTagsForResource", {"resourceArn": _get_log_group_arn}, "tags"),
        Call(
            "GetDataProtectionPolicy",
            {"logGroupIdentifier": "{id}"},
            result_path="policyDocument",
            result_key="protection",
            not_configured_codes=_NOT_CONFIGURED,
            skip_if=_was_never_protected,
        ),
        Call(
            "DescribeIndexPolicies",
            {"logGroupIdentifiers": ["{id}"]},
            result_path="indexPolicies",
            result_key="indexes",
            paginate=("nextToken", "nextToken"),
            not_configured_codes=_NOT_CONFIGURED,
        ),
        Call(
            "DescribeResourcePolicies",
            {"resourceArn": _get_log_group_arn, "policyScope": "RESOURCE"},
            result_path="resourcePolicies.0.policyDocument",
            result_key="policy",
            not_configured_codes=_NOT_CONFIGURED,
            when=_EXPECTS_POLICY,
        ),
    ),
    batches=(
        BatchRead(
            "DescribeLogGroups",
            {"logGroupIdentifiers": RESOURCE_NAMES},
            items_path="logGroups",
            item_name="logGroupName",
            max_names=50,
            paginate=True,
        ),
        build_tag_batch("ListTagsForResource", build_arn_template("logs", "log-group:{id}"), "tags"),
    ),
    children=_LOG_GROUP_CHILDREN,
    uncaptured=("ResourcePolicyDocument",),
    creation_marker="creationTime",
    properties={
        "BearerTokenAuthenticationEnabled": Prop(
            empty=False,
            write=_BEARER_TOKEN_AUTHENTICATION,
            warn=RevertWarning("bearer token authentication is enabled for log ingestion", becomes(True)),
        ),
        "DataProtectionPolicy": Prop(
            non_empty(json_document),
            response_path="protection",
            empty="",
            never_defaulted=True,
            write=_DATA_PROTECTION_POLICY,
            remove=Write("DeleteDataProtectionPolicy", {"logGroupIdentifier": "{id}"}),
            request_path="policyDocument",
            effect="data masking of log events changes",
            evidence="PutDataProtectionPolicy reference",
        ),
        "DeletionProtectionEnabled": Prop(
            empty=False,
            write=_LOG_GROUP_DELETION_PROTECTION,
            warn=RevertWarning("deletion protection is disabled", becomes(False), restates=("D-DEL",)),
        ),
        "FieldIndexPolicies": Prop(
            _extract_group_policies,
            response_path="indexes",
            empty=[],
            write=_INDEX_POLICY,
            remove=Write("DeleteIndexPolicy", {"logGroupIdentifier": "{id}"}),
            request_path="policyDocument",
            serialize=_serialize_index_policy,
        ),
        "KmsKeyId": Prop(
            empty="",
            dependent_actions=("kms:DescribeKey",),
            write=_ASSOCIATE_KMS_KEY,
            remove=Write("DisassociateKmsKey", {"logGroupName": "{id}"}),
            effect=by_direction(
                added="only new log events are encrypted with the key",
                changed="existing log events still need the current key",
            ),
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "LogGroupClass": Prop(refuse="the log class cannot be changed after creation"),
        "LogGroupName": Prop(),
        "ResourcePolicyDocument": Prop(
            non_empty(json_document), response_path="policy", initial_value=UNKNOWN, evidence=RECORDED
        ),
        "RetentionInDays": Prop(
            empty=0,
            is_empty_placeholder=True,
            unlimited=0,
            initial_value=_get_initial_retention,
            evidence="hashicorp/terraform-provider-aws#42657: only the service sets it in the Delivery class",
            write=(_RETENTION, _DELETE_RETENTION),
            warn=RevertWarning(
                "log events older than the retention period are deleted",
                _expires_sooner,
                loses_data=True,
                restates=("D-RETENTION", "L-RET", "L-RET-CUT"),
            ),
        ),
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_TAGS),
    },
    writes=(
        _ASSOCIATE_KMS_KEY,
        _RETENTION,
        _DELETE_RETENTION,
        _LOG_GROUP_DELETION_PROTECTION,
        _BEARER_TOKEN_AUTHENTICATION,
        _DATA_PROTECTION_POLICY,
        _INDEX_POLICY,
        _TAGS,
    ),
    update_handler=UpdateHandler(
        service_properties=("BearerTokenAuthenticationEnabled",), evidence=LIVE_REVERT
    ),
    has_data=True,
)

DELIVERY = ResourceType(
    name="AWS::Logs::Delivery", properties={"RecordFields": Prop(initial_value=UNKNOWN, evidence=RECORDED)}
)

SUBSCRIPTION_FILTER = ResourceType(
    name="AWS::Logs::SubscriptionFilter",
    properties={
        "Distribution": Prop(initial_value="ByLogStream", evidence="PutSubscriptionFilter reference"),
    },
    dependencies=(
        Dependency(
            ("RoleArn",),
            on=("DestinationArn",),
            when=lambda subscription: ":lambda:" in str(subscription.get("DestinationArn")),
            reason="CloudWatch Logs invokes a Lambda function without a role",
            evidence=ERROR_MESSAGE,
        ),
    ),
)
