"""Amazon Route 53."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.answers import EmptyAnswer, NotAddressable, ResourceGone
from driftwarden.resources.caution import Caution, emptied, loses
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import every, pick, tag_list
from driftwarden.resources.sources import DOMAIN_NAMES, RECORDED, REPORTED, UNANSWERED
from driftwarden.resources.spec import By, Call, Items, Prop, ResourceType, Tags, Write
from driftwarden.resources.together import Batch

_ZONE_GONE = ("NoSuchHostedZone",)


def _bare_id(zone: str) -> str:
    return zone.removeprefix("/hostedzone/")


def _zone(answer: Any, _: Reading) -> Any:
    if answer.get("HostedZone") is None:
        raise EmptyAnswer("route53:GetHostedZone", "HostedZone")
    return answer


def _networks(reading: Reading) -> Any:
    """Return the associated VPCs, or ABSENT for a public zone."""
    return reading.get("VPCs", []) if reading.get("HostedZone.Config.PrivateZone", False) else ABSENT


def _is_accelerated(features: Mapping[str, Any]) -> bool:
    """Read accelerated recovery from either CloudFormation's flag or Route 53's status."""
    status = features.get("AcceleratedRecoveryStatus", "")
    return features.get("EnableAcceleratedRecovery") in (True, "true") or status in {"ENABLED", "ENABLING"}


def _log_queries(update: Update) -> None:
    """Replace the zone's single query logging config, restoring the old one on failure."""
    zone = _bare_id(update.id)
    found = update.ask("ListQueryLoggingConfigs", {"HostedZoneId": zone})["QueryLoggingConfigs"]
    for config in found:
        update.call("DeleteQueryLoggingConfig", {"Id": config["Id"]})
    group = update.wanted("QueryLoggingConfig.CloudWatchLogsLogGroupArn")
    if group is ABSENT:
        return
    try:
        update.call("CreateQueryLoggingConfig", {"HostedZoneId": zone, "CloudWatchLogsLogGroupArn": group})
    except UpdateFailed:
        for config in found:
            former = {"CloudWatchLogsLogGroupArn": config["CloudWatchLogsLogGroupArn"]}
            update.call("CreateQueryLoggingConfig", {"HostedZoneId": zone, **former})
        raise


_STATUS: Final = "HostedZone.Features.AcceleratedRecoveryStatus"

_HOSTED_ZONE_COMMENT = Write("UpdateHostedZoneComment", {"Id": "{id}"})
_HOSTED_ZONE_FEATURES = Write(
    "UpdateHostedZoneFeatures",
    {"HostedZoneId": "{id}"},
    ready=lambda update: not str(update.get(f"main.{_STATUS}", "")).endswith("ING"),
)
# Associate first, because a private zone requires at least one VPC.
_NETWORKS = Items(
    "AssociateVPCWithHostedZone", "DisassociateVPCFromHostedZone", {"HostedZoneId": "{id}"}, at="VPC"
)
_LOG_QUERIES = By(_log_queries, ("DeleteQueryLoggingConfig", "CreateQueryLoggingConfig"))
_TAGS = Tags(
    "ChangeTagsForResource",
    "ChangeTagsForResource",
    {"ResourceType": "hostedzone", "ResourceId": lambda reading: _bare_id(reading.id)},
    pairs_at="AddTags",
    keys_at="RemoveTagKeys",
)

HOSTED_ZONE = ResourceType(
    name="AWS::Route53::HostedZone",
    service="route53",
    gone=_ZONE_GONE,
    calls=(
        Call("GetHostedZone", {"Id": "{id}"}, at=_zone),
        Call(
            "ListTagsForResource",
            {"ResourceType": "hostedzone", "ResourceId": lambda reading: _bare_id(reading.id)},
            at="ResourceTagSet.Tags",
            into="tags",
            lacking=[],
            absent=_ZONE_GONE,
        ),
        Call(
            "ListQueryLoggingConfigs",
            {"HostedZoneId": lambda reading: _bare_id(reading.id)},
            at="QueryLoggingConfigs.0.CloudWatchLogsLogGroupArn",
            into="logging",
            absent=_ZONE_GONE,
        ),
    ),
    properties={
        "DelegationSetId": Prop(lambda found: found.removeprefix("/delegationset/"), at="DelegationSet.Id"),
        "HostedZoneConfig": Prop(
            lambda config: {"Comment": ""} | pick("Comment", "PrivateZone")(config),
            at="HostedZone.Config",
            empty={"Comment": ""},
        ),
        "HostedZoneConfig.Comment": Prop(write=_HOSTED_ZONE_COMMENT, to="Comment", unset=""),
        "HostedZoneFeatures": Prop(
            lambda status: {"AcceleratedRecoveryStatus": status},
            uncaptured=lambda status: {
                "EnableAcceleratedRecovery": _is_accelerated({"AcceleratedRecoveryStatus": status})
            },
            at="HostedZone.Features.AcceleratedRecoveryStatus",
            write=_HOSTED_ZONE_FEATURES,
            to="EnableAcceleratedRecovery",
            send=_is_accelerated,
            unset={"EnableAcceleratedRecovery": False},
        ),
        "HostedZoneTags": Prop(tag_list, at="tags", write=_TAGS),
        "Name": Prop(at="HostedZone.Name", kind=Kind.DNS_NAME, evidence=DOMAIN_NAMES),
        "QueryLoggingConfig": Prop(
            lambda group: {"CloudWatchLogsLogGroupArn": group},
            at="logging",
            empty={},
            write=_LOG_QUERIES,
            warn="queries are not logged during the change",
        ),
        "VPCs": Prop(
            read=_networks,
            write=_NETWORKS,
            warn=Caution(
                "VPCs that are not in the baseline can no longer resolve the zone",
                loses,
            ),
            refuse=Caution("a private zone requires at least one VPC", emptied),
        ),
    },
    writes=(_HOSTED_ZONE_COMMENT, _HOSTED_ZONE_FEATURES, _NETWORKS, _LOG_QUERIES, _TAGS),
)

_FEW: Final = "5"
"""Listing starts at the requested name, so a small page is enough."""


class _Identity(NamedTuple):
    zone: str
    name: str
    kind: str


def _key(record: Mapping[str, Any]) -> str:
    """Return `name|type|set identifier`, which is unique within a zone."""
    return "|".join((_plain_name(record["Name"]), record["Type"], record.get("SetIdentifier", "")))


def _recorded_key(reading: Reading) -> Any:
    """Return the record key, or ABSENT unless the physical id is `zone|name|type`."""
    if len(reading.parts) != len(_Identity._fields):
        return ABSENT
    _, name, kind = reading.parts
    return _key({"Name": name, "Type": kind, "SetIdentifier": _text(reading, "SetIdentifier")})


def _record_set(reading: Reading) -> dict[str, Any]:
    """Read a record set with ListResourceRecordSets.

    This needs a custom reader: the zone may have to be looked up by name, and the identifying properties come
    from the state.
    """
    identity = _identity(reading)
    request = {
        "HostedZoneId": identity.zone,
        "StartRecordName": _wire_name(identity.name),
        "StartRecordType": identity.kind,
        "MaxItems": _FEW,
    }
    variant = reading.get("props.SetIdentifier")
    if isinstance(variant, str):
        request["StartRecordIdentifier"] = variant
    listed = reading.call("ListResourceRecordSets", request).get("ResourceRecordSets")
    if listed is None:
        raise EmptyAnswer("route53:ListResourceRecordSets", "ResourceRecordSets")
    for record in listed:
        same = _plain_name(record.get("Name", "")) == _plain_name(identity.name)
        mine = not isinstance(variant, str) or record.get("SetIdentifier") == variant
        if same and mine and record.get("Type") == identity.kind:
            return _properties(record, identity)
    raise ResourceGone


def _identity(reading: Reading) -> _Identity:
    """Parse the physical id `zone|name|type`, or use the template if the two disagree."""
    name, kind = _text(reading, "Name"), _text(reading, "Type")
    if len(reading.parts) == len(_Identity._fields):
        recorded = _Identity(*reading.parts)
        if kind in {"", recorded.kind} and (not name or _plain_name(name) == _plain_name(recorded.name)):
            return recorded
    zone = (_text(reading, "HostedZoneId") or _zone_named(reading)) if kind else ""
    if not zone:
        raise NotAddressable(
            f"the state of {reading.record.logical_id} names no hosted zone and type; deploy the stack again"
        )
    return _Identity(zone, name or reading.id, kind)


def _text(reading: Reading, name: str) -> str:
    value = reading.get(f"props.{name}", "")
    return value if isinstance(value, str) else ""


def _zone_named(reading: Reading) -> str:
    name = _text(reading, "HostedZoneName")
    if not name:
        return ""
    request = {"DNSName": f"{name.rstrip('.')}.", "MaxItems": _FEW}
    zones = reading.call("ListHostedZonesByName", request).get("HostedZones")
    if zones is None:
        raise EmptyAnswer("route53:ListHostedZonesByName", "HostedZones")
    found = next((z for z in zones if _plain_name(z.get("Name", "")) == _plain_name(name)), None)
    if found is None:
        raise ResourceGone
    return _bare_id(found["Id"])


def _wire_name(name: str) -> str:
    return f"{name.rstrip('.').lower()}.".replace("*", r"\052")


def _plain_name(name: str) -> str:
    """Lowercase a DNS name, drop its trailing dot and decode Route 53's octal escapes.

    Dots and backslashes stay escaped (Developer Guide, "DNS domain name format").
    """
    plain = re.sub(r"\\(?!056|134)([0-7]{3})", lambda code: chr(int(code[1], 8)), name)
    return plain.lower().removesuffix(".")


def _properties(record: Mapping[str, Any], identity: _Identity) -> dict[str, Any]:
    made: dict[str, Any] = {"HostedZoneId": identity.zone, "Name": identity.name, "Type": identity.kind}
    if record.get("AliasTarget") is not None:
        made["AliasTarget"] = record["AliasTarget"]
    else:
        made |= pick("TTL")(record) | {"ResourceRecords": every("Value")(record.get("ResourceRecords", []))}
    made |= pick(*_ROUTING)(record)
    return made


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


def _whole_record(update: Update, _: Mapping[str, Any]) -> dict[str, Any]:
    """Build a full UPSERT. A different name or type would create a second record."""
    identity = _identity(update.reading)
    record: dict[str, Any] = {"Name": identity.name, "Type": identity.kind}
    record |= {name: update.wanted(name) for name in _ROUTING if not update.unset(name)}
    record |= {"Weight": int(record["Weight"])} if "Weight" in record else {}
    record |= _answer(update)
    batch = {"Changes": [{"Action": "UPSERT", "ResourceRecordSet": record}]}
    return {"HostedZoneId": identity.zone, "ChangeBatch": batch}


def _answer(update: Update) -> dict[str, Any]:
    """Return either the baseline's alias target or its values and TTL."""
    values = not update.unset("ResourceRecords")
    alias = not update.unset("AliasTarget")
    if alias and values:
        alias = update.differs("AliasTarget")
    if alias:
        return {"AliasTarget": {"EvaluateTargetHealth": False, **update.wanted("AliasTarget")}}
    if not values or update.unset("TTL"):
        raise UpdateFailed("the baseline has neither values with a TTL nor an alias target")
    listed = [{"Value": value} for value in update.wanted("ResourceRecords")]
    return {"TTL": int(update.wanted("TTL")), "ResourceRecords": listed}


_UPSERT = Write("ChangeResourceRecordSets", style="bare", complete=_whole_record)

RECORD_SET = ResourceType(
    name="AWS::Route53::RecordSet",
    service="route53",
    gone=_ZONE_GONE,
    more=(Call("ListResourceRecordSets"), Call("ListHostedZonesByName")),
    batches=(
        Batch(
            "ListResourceRecordSets",
            {"HostedZoneId": "{id.0}"},
            "ResourceRecordSets",
            _key,
            name=_recorded_key,
            pages=True,
        ),
    ),
    custom=_record_set,
    properties={
        "AliasTarget": Prop(write=_UPSERT, warn="DNS responses change, which may reroute clients"),
        "CidrRoutingConfig": Prop(write=_UPSERT),
        "Failover": Prop(write=_UPSERT, warn="manual traffic shifts are undone"),
        "GeoLocation": Prop(write=_UPSERT),
        "GeoProximityLocation": Prop(write=_UPSERT),
        "HealthCheckId": Prop(write=_UPSERT, warn="manual traffic shifts are undone"),
        "MultiValueAnswer": Prop(write=_UPSERT),
        "Name": Prop(kind=Kind.DNS_NAME, evidence=REPORTED),
        "Region": Prop(write=_UPSERT),
        "ResourceRecords": Prop(write=_UPSERT, warn="DNS responses change, which may reroute clients"),
        "TTL": Prop(write=_UPSERT, warn="DNS responses change, which may reroute clients"),
        "Weight": Prop(write=_UPSERT, warn="manual traffic shifts are undone"),
    },
    writes=(_UPSERT,),
)

RECORD_SET_GROUP = ResourceType(
    name="AWS::Route53::RecordSetGroup",
    properties={
        "Comment": Prop(unread="stored with the change batch, not the records", evidence=UNANSWERED),
        "RecordSets": Prop(kind=Kind.SET, evidence="ListResourceRecordSets reference: sorted by name"),
        "RecordSets.*.Name": Prop(kind=Kind.DNS_NAME, evidence=RECORDED),
    },
)

HEALTH_CHECK = ResourceType(
    name="AWS::Route53::HealthCheck",
    properties={
        "HealthCheckConfig.EnableSNI": Prop(filled=True, evidence="HealthCheckConfig reference: with HTTPS")
    },
)


TYPES = (HOSTED_ZONE, RECORD_SET, RECORD_SET_GROUP, HEALTH_CHECK)
