"""Amazon Route 53."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from driftwarden.core.advice import CHECK_DECLARATION
from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.services.route53.children import HOSTED_ZONE_CHILDREN, normalize_name
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import pick, pluck, tag_list
from driftwarden.resources.spec.dependencies import excluded_by
from driftwarden.resources.spec.identity import DeployedResource
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.responses import EmptyResponseError, NotAddressableError, ResourceDeletedError
from driftwarden.resources.spec.sources import (
    BUG_REPORT,
    DOMAIN_NAMES,
    RECORDED,
    SCHEMA_DESCRIPTION,
)
from driftwarden.resources.spec.types import Call, CustomWrite, ListWrite, Prop, ResourceType, TagWrite, Write
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty, removes_elements

_ZONE_NOT_FOUND = ("NoSuchHostedZone",)


def _strip_zone_prefix(zone: str) -> str:
    return zone.removeprefix("/hostedzone/")


def _validate_zone_response(response: Any, _: ResourceRead) -> Any:
    if response.get("HostedZone") is None:
        raise EmptyResponseError("route53:GetHostedZone", "HostedZone")
    return response


def _read_vpcs(context: ResourceRead) -> Any:
    """Return the associated VPCs, or ABSENT for a public zone."""
    return context.get("VPCs", []) if context.get("HostedZone.Config.PrivateZone", False) else ABSENT


def _is_accelerated(features: Mapping[str, Any]) -> bool:
    """Read accelerated recovery from either CloudFormation's flag or Route 53's status."""
    status = features.get("AcceleratedRecoveryStatus", "")
    return features.get("EnableAcceleratedRecovery") in (True, "true") or status in {"ENABLED", "ENABLING"}


def _to_recovery_status(declared: Mapping[str, Any], _captured: Any) -> dict[str, str]:
    return {"AcceleratedRecoveryStatus": "ENABLED" if _is_accelerated(declared) else "DISABLED"}


def _set_query_logging(update: ResourceUpdate) -> None:
    """Replace the zone's single query logging config, restoring the old one on failure."""
    zone = _strip_zone_prefix(update.id)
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
    {"ResourceType": "hostedzone", "ResourceId": lambda context: _strip_zone_prefix(context.id)},
    tags_path="AddTags",
    keys_path="RemoveTagKeys",
)

HOSTED_ZONE = ParentType(
    name="AWS::Route53::HostedZone",
    console_page="route53/v2/hostedzones#ListRecordSets/{id}",
    service="route53",
    not_found_codes=_ZONE_NOT_FOUND,
    calls=(
        Call("GetHostedZone", {"Id": "{id}"}, result_path=_validate_zone_response),
        Call(
            "ListTagsForResource",
            {"ResourceType": "hostedzone", "ResourceId": lambda context: _strip_zone_prefix(context.id)},
            result_path="ResourceTagSet.Tags",
            result_key="tags",
            default=[],
            not_configured_codes=_ZONE_NOT_FOUND,
        ),
        Call(
            "ListQueryLoggingConfigs",
            {"HostedZoneId": lambda context: _strip_zone_prefix(context.id)},
            result_path="QueryLoggingConfigs.0.CloudWatchLogsLogGroupArn",
            result_key="logging",
            not_configured_codes=_ZONE_NOT_FOUND,
        ),
    ),
    children=HOSTED_ZONE_CHILDREN,
    to_capture_format={"HostedZoneFeatures": _to_recovery_status},
    properties={
        "DelegationSetId": Prop(
            lambda found: found.removeprefix("/delegationset/"), response_path="DelegationSet.Id"
        ),
        "HostedZoneConfig": Prop(
            lambda config: {"Comment": ""} | pick("Comment", "PrivateZone")(config),
            response_path="HostedZone.Config",
            empty={"Comment": ""},
        ),
        "HostedZoneConfig.Comment": Prop(write=_HOSTED_ZONE_COMMENT, request_path="Comment", unset=""),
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
            warn="queries are not logged during the change",
        ),
        "VPCs": Prop(
            read=_read_vpcs,
            write=_VPCS,
            warn=RevertWarning(
                "a removed VPC can no longer resolve the zone",
                removes_elements,
            ),
            refuse=RevertWarning("a private zone requires at least one VPC", becomes_empty),
        ),
    },
    writes=(_HOSTED_ZONE_COMMENT, _HOSTED_ZONE_FEATURES, _VPCS, _LOG_QUERIES, _TAGS),
)

_MAX_ITEMS: Final = "5"
"""Listing starts at the requested name, so a small page is enough."""


class _RecordSetId(NamedTuple):
    zone: str
    name: str
    kind: str


def _build_record_key(record: Mapping[str, Any]) -> str:
    """Return `name|type|set identifier`, which is unique within a zone."""
    return "|".join((normalize_name(record["Name"]), record["Type"], record.get("SetIdentifier", "")))


def _build_key_from_state(context: ResourceRead) -> Any:
    """Return the record key, or ABSENT unless the physical id is `zone|name|type`."""
    if len(context.parts) != len(_RecordSetId._fields):
        return ABSENT
    _, name, kind = context.parts
    return _build_record_key(
        {"Name": name, "Type": kind, "SetIdentifier": _get_string_property(context, "SetIdentifier")}
    )


def _read_record_set(context: ResourceRead) -> dict[str, Any]:
    """Read a record set with ListResourceRecordSets.

    This needs a custom reader: the zone may have to be looked up by name, and the identifying properties come
    from the state.
    """
    identity = _resolve_identity(context)
    request = {
        "HostedZoneId": identity.zone,
        "StartRecordName": _encode_name(identity.name),
        "StartRecordType": identity.kind,
        "MaxItems": _MAX_ITEMS,
    }
    set_identifier = context.get("props.SetIdentifier")
    if isinstance(set_identifier, str):
        request["StartRecordIdentifier"] = set_identifier
    records = context.call("ListResourceRecordSets", request).get("ResourceRecordSets")
    if records is None:
        raise EmptyResponseError("route53:ListResourceRecordSets", "ResourceRecordSets")
    for record in records:
        name_matches = normalize_name(record.get("Name", "")) == normalize_name(identity.name)
        identifier_matches = (
            not isinstance(set_identifier, str) or record.get("SetIdentifier") == set_identifier
        )
        if name_matches and identifier_matches and record.get("Type") == identity.kind:
            return _convert_record_set(record, identity)
    raise ResourceDeletedError


def _resolve_identity(context: ResourceRead) -> _RecordSetId:
    """Parse the physical id `zone|name|type`, or use the template if the two disagree."""
    name, kind = _get_string_property(context, "Name"), _get_string_property(context, "Type")
    if len(context.parts) == len(_RecordSetId._fields):
        recorded = _RecordSetId(*context.parts)
        if kind in {"", recorded.kind} and (
            not name or normalize_name(name) == normalize_name(recorded.name)
        ):
            return recorded
    zone = (_get_string_property(context, "HostedZoneId") or _find_zone_by_name(context)) if kind else ""
    if not zone:
        raise NotAddressableError(
            f"{context.record.logical_id} names no hosted zone and type; {CHECK_DECLARATION}"
        )
    return _RecordSetId(zone, name or context.id, kind)


def _get_string_property(context: ResourceRead, name: str) -> str:
    value = context.get(f"props.{name}", "")
    return value if isinstance(value, str) else ""


def _find_zone_by_name(context: ResourceRead) -> str:
    name = _get_string_property(context, "HostedZoneName")
    if not name:
        return ""
    request = {"DNSName": f"{name.rstrip('.')}.", "MaxItems": _MAX_ITEMS}
    zones = context.call("ListHostedZonesByName", request).get("HostedZones")
    if zones is None:
        raise EmptyResponseError("route53:ListHostedZonesByName", "HostedZones")
    found = next((z for z in zones if normalize_name(z.get("Name", "")) == normalize_name(name)), None)
    if found is None:
        raise ResourceDeletedError
    return _strip_zone_prefix(found["Id"])


def _encode_name(name: str) -> str:
    return f"{name.rstrip('.').lower()}.".replace("*", r"\052")


def _convert_record_set(record: Mapping[str, Any], identity: _RecordSetId) -> dict[str, Any]:
    result: dict[str, Any] = {"HostedZoneId": identity.zone, "Name": identity.name, "Type": identity.kind}
    if record.get("AliasTarget") is not None:
        result["AliasTarget"] = record["AliasTarget"]
    else:
        result |= pick("TTL")(record) | {"ResourceRecords": pluck("Value")(record.get("ResourceRecords", []))}
    result |= pick(*_ROUTING)(record)
    return result


_ROUTING: Final = (
    "SetIdentifier",
    "Weight",
    "Region",
    "Failover",
    "MultiValueAnswer",
    "HealthCheckId",
    "GeoLocation",
    "GeoProximityLocation",
    "CidrRoutingConfig",
)


def _build_upsert_request(update: ResourceUpdate, _: Mapping[str, Any]) -> dict[str, Any]:
    """Build a full UPSERT. A different name or type would create a second record."""
    identity = _resolve_identity(update.read_context)
    record: dict[str, Any] = {"Name": identity.name, "Type": identity.kind}
    record |= {name: update.get_desired(name) for name in _ROUTING if not update.is_unset(name)}
    record |= _build_record_target(update)
    batch = {"Changes": [{"Action": "UPSERT", "ResourceRecordSet": record}]}
    return {"HostedZoneId": identity.zone, "ChangeBatch": batch}


def _build_record_target(update: ResourceUpdate) -> dict[str, Any]:
    """Return either the baseline's alias target or its values and TTL."""
    values = not update.is_unset("ResourceRecords")
    if not update.is_unset("AliasTarget"):
        return {"AliasTarget": {"EvaluateTargetHealth": False, **update.get_desired("AliasTarget")}}
    if not values or update.is_unset("TTL"):
        raise UpdateFailed("the expected values have neither values with a TTL nor an alias target")
    records = [{"Value": value} for value in update.get_desired("ResourceRecords")]
    return {"TTL": update.get_desired("TTL"), "ResourceRecords": records}


_UPSERT = Write("ChangeResourceRecordSets", style="bare", finalize_request=_build_upsert_request)


def _build_record_id(record: DeployedResource) -> str:
    """Build `zone|name|type`. Given only a `HostedZoneName`, the reader looks up the zone."""
    has_zone_id = record.fill("{props.HostedZoneId=}")
    return record.fill("{props.HostedZoneId}|{props.Name}|{props.Type}") if has_zone_id else record.id


RECORD_SET = ResourceType(
    name="AWS::Route53::RecordSet",
    deploy_inputs=("Comment", "HostedZoneName"),
    reader_id=_build_record_id,
    located_by=("HostedZoneName", "Name", "SetIdentifier", "Type"),
    console_page="route53/v2/hostedzones#ListRecordSets/{props.HostedZoneId}",
    service="route53",
    not_found_codes=_ZONE_NOT_FOUND,
    extra_read_calls=(Call("ListResourceRecordSets"), Call("ListHostedZonesByName")),
    batches=(
        BatchRead(
            "ListResourceRecordSets",
            {"HostedZoneId": "{id.0}"},
            "ResourceRecordSets",
            _build_record_key,
            name=_build_key_from_state,
            paginate=True,
        ),
    ),
    custom_reader=_read_record_set,
    properties={
        "AliasTarget": Prop(write=_UPSERT, warn="DNS responses change, which may reroute clients"),
        "CidrRoutingConfig": Prop(write=_UPSERT),
        "Failover": Prop(write=_UPSERT, warn="manual traffic shifts are undone"),
        "GeoLocation": Prop(write=_UPSERT),
        "GeoProximityLocation": Prop(write=_UPSERT),
        "HealthCheckId": Prop(
            write=_UPSERT,
            warn="manual traffic shifts are undone",
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "MultiValueAnswer": Prop(write=_UPSERT),
        "Name": Prop(kind=ComparisonKind.DNS_NAME, evidence=BUG_REPORT),
        "Region": Prop(write=_UPSERT),
        "ResourceRecords": Prop(write=_UPSERT, warn="DNS responses change, which may reroute clients"),
        "TTL": Prop(write=_UPSERT, warn="DNS responses change, which may reroute clients"),
        "Weight": Prop(write=_UPSERT, warn="manual traffic shifts are undone"),
    },
    dependencies=(
        excluded_by("AliasTarget", paths=("ResourceRecords", "TTL"), evidence="ResourceRecordSet reference"),
        excluded_by("ResourceRecords", paths=("AliasTarget",), evidence="ResourceRecordSet reference"),
    ),
    writes=(_UPSERT,),
)

RECORD_SET_GROUP = ResourceType(
    name="AWS::Route53::RecordSetGroup",
    deploy_inputs=("Comment",),
    properties={
        "RecordSets": Prop(
            kind=ComparisonKind.SET, evidence="ListResourceRecordSets reference: sorted by name"
        ),
        "RecordSets.*.Name": Prop(kind=ComparisonKind.DNS_NAME, evidence=RECORDED),
    },
)

HEALTH_CHECK = ResourceType(
    name="AWS::Route53::HealthCheck",
    properties={
        "HealthCheckConfig.EnableSNI": Prop(
            initial_value=UNKNOWN, evidence="Terraform's aws_route53_health_check: on by default for HTTPS"
        )
    },
)
