"""Route 53 record sets, declared singly or in a group."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Final, NamedTuple

from driftwarden.core.advice import CHECK_DECLARATION
from driftwarden.core.errors import UpdateFailed
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.services.route53.children import identify_record, normalize_name
from driftwarden.resources.services.route53.zone import ZONE_NOT_FOUND, strip_zone_prefix
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import pick, pluck
from driftwarden.resources.spec.dependencies import excluded_by
from driftwarden.resources.spec.identity import DeployedResource
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError, NotAddressableError, ResourceDeletedError
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.sources import BUG_REPORT, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import CustomWrite, RequestBody, Write

_REROUTES: Final = "DNS responses change, which may reroute clients"
_MAX_ITEMS: Final = "5"
"""Listing starts at the requested name, so a small page is enough."""


class _RecordSetId(NamedTuple):
    zone: str
    name: str
    record_type: str


def _build_key_from_state(context: ResourceRead) -> Any:
    """Return the record key, or ABSENT unless the physical id is `zone|name|type`."""
    if len(context.id_parts) != len(_RecordSetId._fields):
        return ABSENT
    _, name, record_type = context.id_parts
    return identify_record({**context.properties, "Name": name, "Type": record_type})


def _read_record_set(context: ResourceRead) -> dict[str, Any]:
    """Read a record set with ListResourceRecordSets.

    This needs a custom reader: the zone may have to be looked up by name, and the identifying properties come
    from the state.
    """
    identity = _resolve_identity(context)
    record = _find_record(context, identity, context.get("props.SetIdentifier"))
    if record is None:
        raise ResourceDeletedError
    return {"HostedZoneId": identity.zone, **record}


def _find_record(context: ResourceRead, identity: _RecordSetId, set_identifier: Any) -> Properties | None:
    """Return a record in CloudFormation's format, or None if the zone does not have it."""
    request = {
        "HostedZoneId": identity.zone,
        "StartRecordName": _encode_name(identity.name),
        "StartRecordType": identity.record_type,
        "MaxItems": _MAX_ITEMS,
    }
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
        if name_matches and identifier_matches and record.get("Type") == identity.record_type:
            return _convert_record_set(record, identity)
    return None


def _resolve_identity(context: ResourceRead) -> _RecordSetId:
    """Parse the physical id `zone|name|type`, or use the template if the two disagree."""
    name = _get_text(context.properties, "Name")
    record_type = _get_text(context.properties, "Type")
    if len(context.id_parts) == len(_RecordSetId._fields):
        recorded = _RecordSetId(*context.id_parts)
        type_agrees = not record_type or record_type == recorded.record_type
        name_agrees = not name or normalize_name(name) == normalize_name(recorded.name)
        if type_agrees and name_agrees:
            return recorded

    zone = ""
    if record_type:
        zone = _find_zone(context, context.properties)
    if not zone:
        raise NotAddressableError(
            f"{context.record.logical_id} names no hosted zone and type; {CHECK_DECLARATION}"
        )
    return _RecordSetId(zone, name or context.id, record_type)


def _get_text(declared: Properties, name: str) -> str:
    value = declared.get(name)
    if isinstance(value, str):
        return value
    return ""


def _find_zone(context: ResourceRead, declared: Properties) -> str:
    """Return the id of the zone that a record or group names, or "" if it names none."""
    zone = _get_text(declared, "HostedZoneId")
    name = _get_text(declared, "HostedZoneName")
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


def _convert_record_set(record: Mapping[str, Any], identity: _RecordSetId) -> dict[str, Any]:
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


def _build_upsert_request(update: ResourceUpdate, _: Mapping[str, Any]) -> dict[str, Any]:
    """A different name or type would create a second record, so both come from the id."""
    identity = _resolve_identity(update.read_context)
    return _build_upserts(
        identity.zone, [{**update.desired, "Name": identity.name, "Type": identity.record_type}]
    )


def _build_upserts(zone: str, records: Iterable[Properties]) -> dict[str, Any]:
    changes = [{"Action": "UPSERT", "ResourceRecordSet": _serialize_record(record)} for record in records]
    return {"HostedZoneId": zone, "ChangeBatch": {"Changes": changes}}


def _serialize_record(desired: Properties) -> dict[str, Any]:
    """Return a whole record, with either its alias target or its values and TTL."""
    fields = {name: value for name, value in desired.items() if value not in (None, "", [], {})}
    record = pick("Name", "Type", *_ROUTING)(fields)
    if "AliasTarget" in fields:
        return {**record, "AliasTarget": {"EvaluateTargetHealth": False, **fields["AliasTarget"]}}
    if not fields.keys() >= {"ResourceRecords", "TTL"}:
        raise UpdateFailed("the expected values have neither values with a TTL nor an alias target")
    values = [{"Value": value} for value in fields["ResourceRecords"]]
    return {**record, "TTL": fields["TTL"], "ResourceRecords": values}


_UPSERT = Write("ChangeResourceRecordSets", body=RequestBody.CUSTOM, finalize_request=_build_upsert_request)


def _build_record_id(record: DeployedResource) -> str:
    """Build `zone|name|type`. Given only a `HostedZoneName`, the reader looks up the zone."""
    # With the trailing `=`, a missing property gives an empty string.
    has_zone_id = record.fill("{props.HostedZoneId=}")
    if has_zone_id:
        return record.fill("{props.HostedZoneId}|{props.Name}|{props.Type}")
    return record.id


RECORD_SET = ResourceType(
    name="AWS::Route53::RecordSet",
    deploy_inputs=("Comment", "HostedZoneName"),
    reader_id=_build_record_id,
    located_by=("HostedZoneName", "Name", "SetIdentifier", "Type"),
    console_page="route53/v2/hostedzones#ListRecordSets/{props.HostedZoneId}",
    not_found_codes=ZONE_NOT_FOUND,
    extra_read_calls=(Call("ListResourceRecordSets"), Call("ListHostedZonesByName")),
    batches=(
        BatchRead(
            "ListResourceRecordSets",
            {"HostedZoneId": "{id.0}"},
            items_path="ResourceRecordSets",
            item_name=identify_record,
            name=_build_key_from_state,
            paginate=True,
        ),
    ),
    custom_reader=_read_record_set,
    properties={
        "AliasTarget": Prop(write=_UPSERT, warn=_REROUTES),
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
        "ResourceRecords": Prop(write=_UPSERT, warn=_REROUTES),
        "TTL": Prop(write=_UPSERT, warn=_REROUTES),
        "Weight": Prop(write=_UPSERT, warn="manual traffic shifts are undone"),
    },
    dependencies=(
        excluded_by("AliasTarget", paths=("ResourceRecords", "TTL"), evidence="ResourceRecordSet reference"),
        excluded_by("ResourceRecords", paths=("AliasTarget",), evidence="ResourceRecordSet reference"),
    ),
)


_ZONE_FIELDS: Final = ("HostedZoneId", "HostedZoneName")
_LOCATING_FIELDS: Final = (*_ZONE_FIELDS, "Name", "SetIdentifier", "Type")


def _read_group(context: ResourceRead) -> dict[str, Any]:
    """Read each declared record. The list lacks those that were deleted.

    If a field that locates a record is not known, the read fails, so that the record does not look deleted.
    """
    declared = list_or_empty(context.properties.get("RecordSets"))
    # `properties` omits the values that are not known, such as those of NoEcho parameters.
    recorded = list_or_empty(context.record.properties.get("RecordSets"))
    known_fields = [pick(*_LOCATING_FIELDS)(item).keys() for item in declared]
    all_fields = [pick(*_LOCATING_FIELDS)(item).keys() for item in recorded]
    if known_fields != all_fields:
        raise NotAddressableError(f"the names of the records in {context.record.logical_id} are not known")

    found = []
    for zone, records in _group_by_zone(context, declared).items():
        for item in records:
            identity = _RecordSetId(zone, _get_text(item, "Name"), _get_text(item, "Type"))
            record = _find_record(context, identity, str(item.get("SetIdentifier", "")) or None)
            if record and identify_record(record) == identify_record(item):
                found.append({**pick(*_ZONE_FIELDS)(item), **record})
    return {**pick(*_ZONE_FIELDS)(context.properties), "RecordSets": found}


def _group_by_zone(context: ResourceRead, records: Iterable[Properties]) -> dict[str, list[Properties]]:
    """Return records by zone id. The group names the zone, or else each record does."""
    shared = _find_zone(context, context.properties)
    zones = group_by(records, lambda record: shared or _find_zone(context, record))
    if "" in zones:
        raise NotAddressableError(f"{context.record.logical_id} names no hosted zone; {CHECK_DECLARATION}")
    return zones


def _upsert_records(update: ResourceUpdate) -> None:
    desired, live = update.get_values("RecordSets", [])
    changed = (record for record in desired if record not in live)
    for zone, records in _group_by_zone(update.read_context, changed).items():
        update.call("ChangeResourceRecordSets", _build_upserts(zone, records))


def _get_record_key(record: Any) -> str | None:
    if not isinstance(record, Mapping):
        return None
    return identify_record(record)


_UPSERT_RECORDS = CustomWrite(_upsert_records, ("ChangeResourceRecordSets",), can_unset=False)

RECORD_SET_GROUP = ResourceType(
    name="AWS::Route53::RecordSetGroup",
    deploy_inputs=RECORD_SET.deploy_inputs,
    # Only CloudFormation knows the group's own id.
    reader_id="{props.HostedZoneId=}|{props.HostedZoneName=}",
    located_by=tuple(f"RecordSets.*.{name}" for name in _LOCATING_FIELDS),
    console_page=RECORD_SET.console_page,
    not_found_codes=ZONE_NOT_FOUND,
    extra_read_calls=RECORD_SET.extra_read_calls,
    custom_reader=_read_group,
    read_formats={"*": 1},
    properties={
        "RecordSets": Prop(
            kind=ComparisonKind.SET,
            element_key=_get_record_key,
            write=_UPSERT_RECORDS,
            warn=_REROUTES,
            evidence="ListResourceRecordSets reference: sorted by name",
        ),
        **{
            f"RecordSets.*.{name}": replace(prop, write=(), warn="")
            for name, prop in RECORD_SET.properties.items()
            if prop.has_comparison_rules
        },
    },
)
