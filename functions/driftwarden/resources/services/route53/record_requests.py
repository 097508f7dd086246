"""Look up Route 53 record sets, and build the requests that write them."""

from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import Properties
from driftwarden.resources.services.route53.children import normalize_name
from driftwarden.resources.services.route53.zone import strip_zone_prefix
from driftwarden.resources.spec.converters import pick, pluck
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import EmptyResponseError, ResourceDeletedError

_MAX_ITEMS: Final = "5"
"""Listing starts at the requested name, so a small page is enough."""


class RecordSetId(NamedTuple):
    """The parts of the physical id `zone|name|type`."""

    zone: str
    name: str
    record_type: str


def find_record(context: ResourceRead, identity: RecordSetId, declared: Properties) -> Properties | None:
    """Return a record in CloudFormation's format, or None if the zone does not have it.

    If a routing policy has replaced a simple record, its first record is returned, because the name resolves.
    """
    value = declared.get("SetIdentifier")
    set_identifier = "" if value is None else str(value)
    request = {
        "HostedZoneId": identity.zone,
        "StartRecordName": _encode_name(identity.name),
        "StartRecordType": identity.record_type,
        "MaxItems": _MAX_ITEMS,
    }
    if set_identifier:
        request["StartRecordIdentifier"] = set_identifier

    records = context.call("ListResourceRecordSets", request).get("ResourceRecordSets")
    if records is None:
        raise EmptyResponseError("route53:ListResourceRecordSets", "ResourceRecordSets")

    for record in records:
        name_matches = normalize_name(record.get("Name", "")) == normalize_name(identity.name)
        identifier_matches = set_identifier in ("", record.get("SetIdentifier"))
        if name_matches and identifier_matches and record.get("Type") == identity.record_type:
            return _convert_record_set(record, identity)
    return None


def list_conflicts(context: ResourceRead, zone: str, record: Properties) -> list[Properties]:
    """Return the zone's records beside which Route 53 does not create this one.

    A CNAME must be alone at its name, and a simple record at its name and type.
    """
    name = get_text(record, "Name")
    request = {"HostedZoneId": zone, "StartRecordName": _encode_name(name)}
    conflicts = []
    for other in context.call("ListResourceRecordSets", request).get("ResourceRecordSets", ()):
        if other["Type"] == record.get("Type"):
            is_conflict = ("SetIdentifier" in other) != bool(str(record.get("SetIdentifier", "")))
        else:
            is_conflict = "CNAME" in (other["Type"], record.get("Type"))
        if is_conflict and normalize_name(other["Name"]) == normalize_name(name):
            conflicts.append(other)
    return conflicts


def get_text(declared: Properties, name: str) -> str:
    """Return a property if it is text, otherwise ""."""
    value = declared.get(name)
    if isinstance(value, str):
        return value
    return ""


def find_zone(context: ResourceRead, declared: Properties) -> str:
    """Return the id of the zone that a record or group names, or "" if it names none."""
    zone = get_text(declared, "HostedZoneId")
    name = get_text(declared, "HostedZoneName")
    if zone or not name:
        return zone

    request = {"DNSName": f"{name.rstrip('.')}.", "MaxItems": _MAX_ITEMS}
    zones = context.call("ListHostedZonesByName", request).get("HostedZones")
    if zones is None:
        raise EmptyResponseError("route53:ListHostedZonesByName", "HostedZones")

    for candidate in zones:
        if normalize_name(candidate.get("Name", "")) == normalize_name(name):
            return strip_zone_prefix(candidate["Id"])
    raise ResourceDeletedError


def _encode_name(name: str) -> str:
    """Return a name as Route 53 lists it: in lower case, with a final dot, and with `*` in octal."""
    return f"{name.rstrip('.').lower()}.".replace("*", r"\052")


def _convert_record_set(record: Mapping[str, Any], identity: RecordSetId) -> dict[str, Any]:
    result: dict[str, Any] = {"Name": identity.name, "Type": identity.record_type}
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


def build_upserts(zone: str, records: Iterable[Properties]) -> dict[str, Any]:
    """Build the ChangeResourceRecordSets request that creates or replaces these records."""
    changes = [{"Action": "UPSERT", "ResourceRecordSet": _serialize_record(record)} for record in records]
    return {"HostedZoneId": zone, "ChangeBatch": {"Changes": changes}}


def _serialize_record(desired: Properties) -> dict[str, Any]:
    """Return a whole record, with either its alias target or its values and TTL."""
    fields = {name: value for name, value in desired.items() if value not in (None, "", [], {})}
    if fields.get("MultiValueAnswer") in (False, "false"):
        del fields["MultiValueAnswer"]  # Route 53 accepts only true.
    record = pick("Name", "Type", *_ROUTING)(fields)
    if "AliasTarget" in fields:
        return {**record, "AliasTarget": {"EvaluateTargetHealth": False, **fields["AliasTarget"]}}
    if not fields.keys() >= {"ResourceRecords", "TTL"}:
        raise UpdateFailed("the expected values have neither values with a TTL nor an alias target")
    values = [{"Value": value} for value in fields["ResourceRecords"]]
    return {**record, "TTL": fields["TTL"], "ResourceRecords": values}
