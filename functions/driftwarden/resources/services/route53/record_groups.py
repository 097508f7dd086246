"""Route 53 record sets that are declared in a group."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.advice import CHECK_DECLARATION
from driftwarden.core.grouping import group_by
from driftwarden.core.model import Properties
from driftwarden.resources.services.route53.children import identify_record
from driftwarden.resources.services.route53.record_requests import (
    RecordSetId,
    build_upserts,
    find_record,
    find_zone,
    get_text,
    list_conflicts,
)
from driftwarden.resources.services.route53.records import (
    RECORD_SET,
    REROUTE_WARNING,
    TTL_WARNING,
)
from driftwarden.resources.services.route53.zone import ZONE_NOT_FOUND, strip_zone_prefix
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import pick
from driftwarden.resources.spec.obstacles import Obstacle
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.responses import NotAddressableError
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, differs_outside
from driftwarden.resources.spec.writes import CustomWrite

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
            identity = RecordSetId(zone, get_text(item, "Name"), get_text(item, "Type"))
            record = find_record(context, identity, item)
            if record and identify_record(record) == identify_record(item):
                found.append({**pick(*_ZONE_FIELDS)(item), **record})
    return {**pick(*_ZONE_FIELDS)(context.properties), "RecordSets": found}


def _group_by_zone(context: ResourceRead, records: Iterable[Properties]) -> dict[str, list[Properties]]:
    """Return records by zone id. The group names the zone, or else each record does."""
    shared = find_zone(context, context.properties)
    zones = group_by(records, lambda record: shared or find_zone(context, record))
    if "" in zones:
        raise NotAddressableError(f"{context.record.logical_id} names no hosted zone; {CHECK_DECLARATION}")
    return zones


def _upsert_records(update: ResourceUpdate) -> None:
    desired, live = update.get_values("RecordSets", [])
    changed = (record for record in desired if record not in live)
    for zone, records in _group_by_zone(update.read_context, changed).items():
        update.call("ChangeResourceRecordSets", build_upserts(zone, records))


def _list_obstacles(written: Any, context: ResourceRead) -> Iterator[Obstacle]:
    """Yield the records that took the place of a deleted one. The stack's zone reports them as additions."""
    owners = {
        strip_zone_prefix(other.physical_id): other.logical_id
        for other in context.siblings.values()
        if other.resource_type == "AWS::Route53::HostedZone"
    }
    records = [item for item in list_or_empty(written) or [written] if isinstance(item, Mapping)]
    for zone, own in _group_by_zone(context, records).items():
        for record in own:
            for key in map(identify_record, list_conflicts(context, zone, record)):
                reason = (
                    f"Route 53 does not create {identify_record(record)} while the record {key} exists. "
                    "Delete that record or select its finding too, and revert again"
                )
                yield Obstacle(reason, owners.get(strip_zone_prefix(zone), ""), (("Records", key),))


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
            list_obstacles=_list_obstacles,
            warn=(RevertWarning(REROUTE_WARNING, differs_outside("TTL")), RevertWarning(TTL_WARNING)),
            evidence="ListResourceRecordSets reference: sorted by name",
        ),
        **{
            f"RecordSets.*.{name}": replace(prop, write=(), warn="")
            for name, prop in RECORD_SET.properties.items()
            if prop.has_comparison_rules
        },
    },
    takes_over=True,
)
