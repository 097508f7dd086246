"""Route 53 record sets that are declared singly."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.advice import CHECK_DECLARATION
from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.route53.children import identify_record, normalize_name
from driftwarden.resources.services.route53.record_requests import (
    RecordSetId,
    build_upserts,
    find_record,
    find_zone,
    get_text,
)
from driftwarden.resources.services.route53.zone import ZONE_NOT_FOUND
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.citations import BUG_REPORT, RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.dependencies import excluded_by
from driftwarden.resources.spec.identity import DeployedResource
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import NotAddressableError, ResourceDeletedError
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import by_direction
from driftwarden.resources.spec.writes import RequestBody, Write

REROUTE_WARNING: Final = "DNS responses can change, which may reroute clients"
TTL_WARNING: Final = "resolvers cache the answer for a different time, which may disturb a planned migration"


def _build_key_from_state(context: ResourceRead) -> Any:
    """Return the record key, or ABSENT unless the physical id is `zone|name|type`."""
    if len(context.id_parts) != len(RecordSetId._fields):
        return ABSENT
    _, name, record_type = context.id_parts
    return identify_record({**context.properties, "Name": name, "Type": record_type})


def _read_record_set(context: ResourceRead) -> dict[str, Any]:
    """Read a record set with ListResourceRecordSets.

    This needs a custom reader: the zone may have to be looked up by name, and the identifying properties come
    from the state.
    """
    identity = _resolve_identity(context)
    # `properties` omits the values that are not known, such as those of NoEcho parameters.
    if context.record.properties.get("SetIdentifier") and "SetIdentifier" not in context.properties:
        raise NotAddressableError(f"the SetIdentifier of {context.record.logical_id} is not known")
    record = find_record(context, identity, context.properties)
    if record is None:
        raise ResourceDeletedError
    return {"HostedZoneId": identity.zone, **record}


def _resolve_identity(context: ResourceRead) -> RecordSetId:
    """Parse the physical id `zone|name|type`, or use the template if the two disagree."""
    name = get_text(context.properties, "Name")
    record_type = get_text(context.properties, "Type")
    if len(context.id_parts) == len(RecordSetId._fields):
        recorded = RecordSetId(*context.id_parts)
        type_agrees = not record_type or record_type == recorded.record_type
        name_agrees = not name or normalize_name(name) == normalize_name(recorded.name)
        if type_agrees and name_agrees:
            return recorded

    zone = ""
    if record_type:
        zone = find_zone(context, context.properties)
    if not zone:
        raise NotAddressableError(
            f"{context.record.logical_id} names no hosted zone and type; {CHECK_DECLARATION}"
        )
    return RecordSetId(zone, name or context.id, record_type)


def _build_upsert_request(update: ResourceUpdate, _: Mapping[str, Any]) -> dict[str, Any]:
    """A different name or type would create a second record, so both come from the id."""
    identity = _resolve_identity(update.read_context)
    return build_upserts(
        identity.zone, [{**update.desired, "Name": identity.name, "Type": identity.record_type}]
    )


def _check_is_declared_record(update: CheckedUpdate) -> None:
    """An upsert would overwrite one record of the routing policy, or conflict with it."""
    if "SetIdentifier" in update.live and update.get("props.SetIdentifier") is ABSENT:
        raise UpdateFailed(
            "records with a routing policy have replaced the simple record, and Route 53 does not create it "
            "beside them. Delete them and create it manually, in one change batch"
        )


_UPSERT = Write(
    "ChangeResourceRecordSets",
    body=RequestBody.CUSTOM,
    check=_check_is_declared_record,
    finalize_request=_build_upsert_request,
)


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
        "AliasTarget": Prop(write=_UPSERT, warn=REROUTE_WARNING),
        "CidrRoutingConfig": Prop(write=_UPSERT),
        "Failover": Prop(write=_UPSERT, warn="the failover order changes, which may undo a manual failover"),
        "GeoLocation": Prop(write=_UPSERT),
        "GeoProximityLocation": Prop(write=_UPSERT),
        "HealthCheckId": Prop(
            write=_UPSERT,
            warn=by_direction(
                changed="the record gets its expected health check, and may not be served while that check "
                "fails",
                removed="the record is served even if its target is unhealthy",
            ),
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "MultiValueAnswer": Prop(write=_UPSERT),
        "Name": Prop(kind=ComparisonKind.DNS_NAME, evidence=BUG_REPORT),
        "Region": Prop(write=_UPSERT),
        "ResourceRecords": Prop(write=_UPSERT, warn=REROUTE_WARNING),
        "SetIdentifier": Prop(write=_UPSERT, never_defaulted=True, evidence=RECORDED),
        "TTL": Prop(write=_UPSERT, warn=TTL_WARNING),
        "Weight": Prop(
            write=_UPSERT, warn="the record's weight changes, which may undo a manual traffic shift"
        ),
    },
    dependencies=(
        excluded_by("AliasTarget", paths=("ResourceRecords", "TTL"), evidence="ResourceRecordSet reference"),
        excluded_by("ResourceRecords", paths=("AliasTarget",), evidence="ResourceRecordSet reference"),
    ),
    takes_over=True,  # If the record is identical (cloudformation-coverage-roadmap, issue 560).
)
