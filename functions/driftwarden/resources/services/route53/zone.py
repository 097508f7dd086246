"""Route 53 hosted zones and health checks."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.services.route53.children import HOSTED_ZONE_CHILDREN
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import DOMAIN_NAMES, RECORDED, TEMPLATE_REFERENCE
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import pick, tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty, by_direction, removes_elements
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import CustomWrite, ListWrite, TagWrite, Write

ZONE_NOT_FOUND = ("NoSuchHostedZone",)


def strip_zone_prefix(zone: str) -> str:
    """Return `Z1` for `/hostedzone/Z1`."""
    return zone.removeprefix("/hostedzone/")


def _validate_zone_response(response: Any, _: ResourceRead) -> Any:
    if response.get("HostedZone") is None:
        raise EmptyResponseError("route53:GetHostedZone", "HostedZone")
    return response


def _read_vpcs(context: ResourceRead) -> Any:
    """Return the associated VPCs, or ABSENT for a public zone."""
    if not context.get("HostedZone.Config.PrivateZone", False):
        return ABSENT
    return context.get("VPCs", [])


def _is_accelerated(features: Mapping[str, Any]) -> bool:
    """Read accelerated recovery from either CloudFormation's flag or Route 53's status."""
    status = features.get("AcceleratedRecoveryStatus", "")
    return features.get("EnableAcceleratedRecovery") in (True, "true") or status in {"ENABLED", "ENABLING"}


def _to_recovery_status(declared: Mapping[str, Any], _captured: Any) -> dict[str, str]:
    if _is_accelerated(declared):
        return {"AcceleratedRecoveryStatus": "ENABLED"}
    return {"AcceleratedRecoveryStatus": "DISABLED"}


def _set_query_logging(update: ResourceUpdate) -> None:
    """Replace the zone's single query logging config, restoring the old one on failure."""
    zone = strip_zone_prefix(update.id)
    configs = update.call_read("ListQueryLoggingConfigs", {"HostedZoneId": zone})["QueryLoggingConfigs"]
    for config in configs:
        update.call("DeleteQueryLoggingConfig", {"Id": config["Id"]})

    group = update.get_desired("QueryLoggingConfig.CloudWatchLogsLogGroupArn")
    if group is ABSENT:
        return

    try:
        update.call("CreateQueryLoggingConfig", {"HostedZoneId": zone, "CloudWatchLogsLogGroupArn": group})
    except UpdateFailed:
        for config in configs:
            former = {"CloudWatchLogsLogGroupArn": config["CloudWatchLogsLogGroupArn"]}
            update.call("CreateQueryLoggingConfig", {"HostedZoneId": zone, **former})
        raise


_STATUS: Final = "HostedZone.Features.AcceleratedRecoveryStatus"

_HOSTED_ZONE_COMMENT = Write("UpdateHostedZoneComment", {"Id": "{id}"})
_HOSTED_ZONE_FEATURES = Write(
    "UpdateHostedZoneFeatures",
    {"HostedZoneId": "{id}"},
    # Wait while the status is transitional, such as ENABLING.
    wait_until=lambda update: not str(update.get(f"main.{_STATUS}", "")).endswith("ING"),
)
# Associate first, because a private zone requires at least one VPC.
_VPCS = ListWrite(
    "AssociateVPCWithHostedZone", "DisassociateVPCFromHostedZone", {"HostedZoneId": "{id}"}, add_path="VPC"
)
_LOG_QUERIES = CustomWrite(_set_query_logging, ("DeleteQueryLoggingConfig", "CreateQueryLoggingConfig"))
_TAGS = TagWrite(
    "ChangeTagsForResource",
    "ChangeTagsForResource",
    {"ResourceType": "hostedzone", "ResourceId": lambda context: strip_zone_prefix(context.id)},
    tags_path="AddTags",
    keys_path="RemoveTagKeys",
    max_tags=10,
)


def _has_public_fallback(context: ResourceRead) -> bool:
    return context.get("HostedZone.Features.PublicDNSFallbackStatus") in ("ENABLING", "ENABLED")


HOSTED_ZONE = ParentType(
    name="AWS::Route53::HostedZone",
    console_page="route53/v2/hostedzones#ListRecordSets/{id}",
    not_found_codes=ZONE_NOT_FOUND,
    calls=(
        Call("GetHostedZone", {"Id": "{id}"}, result_path=_validate_zone_response),
        build_tags_call(
            "ListTagsForResource",
            {"ResourceType": "hostedzone", "ResourceId": lambda context: strip_zone_prefix(context.id)},
            "ResourceTagSet.Tags",
            ZONE_NOT_FOUND,
            default=[],
        ),
        Call(
            "ListQueryLoggingConfigs",
            {"HostedZoneId": lambda context: strip_zone_prefix(context.id)},
            result_path="QueryLoggingConfigs.0.CloudWatchLogsLogGroupArn",
            result_key="logging",
            not_configured_codes=ZONE_NOT_FOUND,
        ),
    ),
    children=HOSTED_ZONE_CHILDREN,
    to_capture_format={"HostedZoneFeatures": _to_recovery_status},
    non_schema_fields={
        "ChangeGuardrails": WatchedField(
            "HostedZone.Features.ChangeGuardrails", derived_from=("HostedZoneFeatures",)
        ),
        "ChangeHistory": WatchedField(
            "HostedZone.Features.ChangeHistory.Status",
            safe=("ENABLING", "ENABLED"),
            derived_from=("HostedZoneConfig", "HostedZoneFeatures"),
        ),
        "HostedZoneTier": WatchedField(
            "HostedZone.Config.HostedZoneTier", derived_from=("HostedZoneConfig",)
        ),
        "PublicDNSFallback": WatchedField(
            _has_public_fallback, safe=(False,), derived_from=("HostedZoneFeatures",)
        ),
    },
    properties={
        "DelegationSetId": Prop(
            lambda found: found.removeprefix("/delegationset/"), response_path="DelegationSet.Id"
        ),
        "HostedZoneConfig": Prop(
            lambda config: {"Comment": ""} | pick("Comment", "PrivateZone")(config),
            response_path="HostedZone.Config",
            empty={"Comment": ""},
        ),
        "HostedZoneConfig.Comment": Prop(
            write=_HOSTED_ZONE_COMMENT,
            request_path="Comment",
            unset="",
            never_defaulted=True,
            evidence=RECORDED,
        ),
        "HostedZoneFeatures": Prop(
            lambda status: {"AcceleratedRecoveryStatus": status},
            convert_uncaptured=lambda status: {
                "EnableAcceleratedRecovery": _is_accelerated({"AcceleratedRecoveryStatus": status})
            },
            response_path="HostedZone.Features.AcceleratedRecoveryStatus",
            write=_HOSTED_ZONE_FEATURES,
            request_path="EnableAcceleratedRecovery",
            serialize=_is_accelerated,
            unset={"EnableAcceleratedRecovery": False},
        ),
        "HostedZoneTags": Prop(tag_list, response_path="tags", write=_TAGS),
        "Name": Prop(response_path="HostedZone.Name", kind=ComparisonKind.DNS_NAME, evidence=DOMAIN_NAMES),
        "QueryLoggingConfig": Prop(
            lambda group: {"CloudWatchLogsLogGroupArn": group},
            response_path="logging",
            empty={},
            write=_LOG_QUERIES,
            warn=by_direction(
                added="queries are logged again, which incurs charges",
                changed="queries are not logged during the change",
                removed="queries are no longer logged",
            ),
        ),
        "VPCs": Prop(
            read=_read_vpcs,
            write=_VPCS,
            warn=RevertWarning(
                "each VPC that the revert disassociates can no longer resolve names in the zone",
                removes_elements,
            ),
            refuse=RevertWarning("a private zone requires at least one VPC", becomes_empty),
        ),
    },
    writes=(_HOSTED_ZONE_COMMENT, _HOSTED_ZONE_FEATURES, _VPCS, _LOG_QUERIES, _TAGS),
)

HEALTH_CHECK = ResourceType(
    name="AWS::Route53::HealthCheck",
    read_formats={"Disabled": 1},
    # No template can disable a health check, so Cloud Control does not return that setting.
    supplement=ResourceType(
        name="AWS::Route53::HealthCheck",
        not_found_codes=("NoSuchHealthCheck",),
        calls=(Call("GetHealthCheck", {"HealthCheckId": "{id}"}, result_path="HealthCheck"),),
        properties={"Disabled": Prop(response_path="HealthCheckConfig.Disabled", empty=False)},
    ),
    properties={
        "Disabled": Prop(
            initial_value=False,
            refuse="Driftwarden cannot enable or disable a health check. Enable it with `aws route53 "
            "update-health-check --no-disabled`",
            evidence="registry schema: no property disables a health check",
        ),
        "HealthCheckConfig.EnableSNI": Prop(
            initial_value=UNKNOWN, evidence="Terraform's aws_route53_health_check: on by default for HTTPS"
        ),
        "HealthCheckConfig.FailureThreshold": Prop(initial_value=3, evidence=TEMPLATE_REFERENCE),
        "HealthCheckConfig.Inverted": Prop(initial_value=False, evidence=RECORDED),
    },
)
