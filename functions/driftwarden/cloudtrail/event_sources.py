"""The services under which CloudTrail logs the writes to a resource type, and their regions.

A CloudTrail record can concern a resource if its `list_written_sources` and the type's `list_event_sources`
have a source in common, such as `sqs.amazonaws.com`.
"""

import re
from collections.abc import Mapping
from functools import cache
from typing import Any, Final

from driftwarden.core.property_paths import get_value, iter_strings
from driftwarden.resources.registry import find_parent_type, get_declaration
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.partition import get_partition

CLOUD_CONTROL: Final = "cloudcontrolapi.amazonaws.com"
_SUFFIX: Final = ".amazonaws.com"
# Event sources that are not the service's name in lower case.
_EVENT_SOURCES: Final = {
    "CertificateManager": "acm",
    "CloudWatch": "monitoring",
    "Cognito": "cognito-idp",
    "DocDB": "rds",
    "Neptune": "rds",
    "EFS": "elasticfilesystem",
    "KinesisFirehose": "firehose",
    "StepFunctions": "states",
    "ApplicationAutoScaling": "autoscaling",
    "AutoScalingPlans": "autoscaling",
    "BedrockAgentCore": "bedrock-agentcore",
    "CustomerProfiles": "profile",
    "DirectoryService": "ds",
    "EMR": "elasticmapreduce",
    "Elasticsearch": "es",
    "EventSchemas": "schemas",
    "EventsV2": "eventsv2",
    "InspectorV2": "inspector2",
    "Location": "geo",
    "MSK": "kafka",
    "MWAA": "airflow",
    "Macie": "macie2",
    "OpenSearchServerless": "aoss",
    "OpenSearchService": "es",
    "S3ObjectLambda": "s3",
    "WAFRegional": "waf-regional",
}
_SOURCES_BY_PREFIX: Final = {"application-autoscaling": "autoscaling", "cloudwatch": "monitoring"}
"""The IAM prefixes that differ from their service's event source."""
_SUPPORTING_ACTIONS: Final = ("iam:PassRole", "kms:", "sts:")
"""A read needs these actions, but they return none of the resource's settings."""
_HOME_REGIONS: Final = {"aws-cn": "cn-north-1", "aws-us-gov": "us-gov-west-1"}
"""In these partitions, all global services log in one region."""
_MULTI_REGION_MARKER: Final = "MultiRegionAccessPoint"
"""Occurs in the names of the resource types and API operations of S3 Multi-Region Access Points."""
_MULTI_REGION_PSEUDO_SERVICE: Final = "MultiRegionAccessPoint"
"""A service name of our own, which no CloudTrail record has.

S3 logs the writes to these access points in us-west-2 (S3 User Guide, "Multi-Region Access Points"), and its
other writes in the bucket's region. Regions are looked up by service, so the access points need a separate
name. `list_event_sources` adds it for their types and `list_written_sources` for their records.
"""
_GLOBAL_SERVICES: Final = {
    **dict.fromkeys(("budgets", "billingconductor", "ce", "cur", "organizations"), "us-east-1"),
    **dict.fromkeys(("cloudfront", "iam", "notifications-contacts", "route53", "shield", "waf"), "us-east-1"),
    **dict.fromkeys(("globalaccelerator", "networkmanager", "route53-recovery-control-config"), "us-west-2"),
    _MULTI_REGION_PSEUDO_SERVICE: "us-west-2",
    "chatbot": "us-east-2",
}
"""The one region in which each logs. From botocore's `endpoints.json`, and Chatbot's sample records."""


def get_event_source(resource_type: str) -> str:
    """Return the `eventSource` of a resource type's own service, such as `sqs.amazonaws.com`."""
    if resource_type.startswith("AWS::Cognito::IdentityPool"):
        return "cognito-identity" + _SUFFIX
    if resource_type.startswith("Custom::"):
        reader = get_declaration(resource_type)
        if reader:
            return reader.service + _SUFFIX
    service = resource_type.removeprefix("AWS::").partition("::")[0]
    if service in _EVENT_SOURCES:
        return _EVENT_SOURCES[service] + _SUFFIX

    # A second version of a service, such as `ApiGatewayV2`, logs under the name of the first.
    name = service.removesuffix("V2").lower()
    # IAM actions have the hyphens: `NetworkFirewall` is `network-firewall`.
    if schema := get_schema(resource_type):
        for action in (*schema.read_actions, *schema.update_actions):
            prefix = action.partition(":")[0]
            if prefix.replace("-", "") == name:
                return prefix + _SUFFIX
    return name + _SUFFIX


@cache
def list_read_actions(resource_type: str) -> tuple[str, ...]:
    """Return the IAM actions with which a type's reader or schema reads its settings."""
    actions: list[str] = []
    if schema := get_schema(resource_type):
        actions += schema.read_actions
    if spec := get_declaration(resource_type):
        calls = [*spec.calls, *spec.extra_read_calls]
        if parent := find_parent_type(resource_type):
            for collection in parent.children:
                calls += collection.calls
        actions += [get_iam_action(call.service or spec.service, call.operation) for call in calls]
    return tuple(action for action in actions if not action.startswith(_SUPPORTING_ACTIONS))


@cache
def list_event_sources(resource_type: str) -> frozenset[str]:
    """Return the `eventSource` of a type's own service, and of each service that its reader or schema reads.

    For example, the capacity of an `AWS::DynamoDB::GlobalTable` is set through Application Auto Scaling.
    """
    prefixes = {action.partition(":")[0].lower() for action in list_read_actions(resource_type)}
    if _MULTI_REGION_MARKER in resource_type:
        prefixes.add(_MULTI_REGION_PSEUDO_SERVICE)
    return frozenset({get_event_source(resource_type), *map(_to_event_source, prefixes)})


def list_written_sources(trail_record: Mapping[str, Any]) -> set[str]:
    """Return a record's `eventSource`, and those that it reaches through Cloud Control or the tagging API.

    `CLOUD_CONTROL` is returned only for a request without a type name, which can write to any service.
    """
    service = str(trail_record.get("eventSource")).removesuffix(_SUFFIX)
    request = trail_record.get("requestParameters")
    sources = {_to_event_source(service)}
    if service == "tagging":
        for text in iter_strings(request):
            if arn := re.match(r"arn:[\w-]+:(?P<service>[\w-]{1,40}):", text):
                sources.add(_to_event_source(arn["service"]))
    if service in ("cloudcontrolapi", "cloudformation"):
        for resource_type in iter_strings(get_value(request, ("typeName",))):
            sources.add(get_event_source(resource_type))
    if _MULTI_REGION_MARKER in str(trail_record.get("eventName")):
        sources.add(_to_event_source(_MULTI_REGION_PSEUDO_SERVICE))

    if len(sources) > 1:
        sources.discard(CLOUD_CONTROL)
    return sources


def _to_event_source(prefix: str) -> str:
    return _SOURCES_BY_PREFIX.get(prefix, prefix) + _SUFFIX


def get_source_region(source: str, region: str) -> str:
    """Return the region that logs an `eventSource` for the stacks of `region`."""
    home = _GLOBAL_SERVICES.get(source.removesuffix(_SUFFIX))
    if not home:
        return region
    return _HOME_REGIONS.get(get_partition(region), home)


def get_event_region(resource_type: str, region: str) -> str:
    """Return the region that logs the events of a resource type's own service."""
    return get_source_region(get_event_source(resource_type), region)


def is_global_source(source: str) -> bool:
    """Return whether an `eventSource` logs the events for the stacks of all regions in one region."""
    return source.removesuffix(_SUFFIX) in _GLOBAL_SERVICES
