"""Updates shared by tables and global tables.

UpdateTable accepts one kind of change per call, and the table must be ACTIVE before the next.
"""

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateNotSupported
from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.converters import pick
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.resources.spec.warnings import RevertWarning, becomes, by_direction
from driftwarden.resources.spec.writes import CustomWrite, RequestBody, Write

_READY_STATUSES: Final = (None, "ACTIVE")
_PENDING_ENCRYPTION_STATUSES: Final = ("ENABLING", "DISABLING", "UPDATING")
_PENDING_INSIGHTS_STATUSES: Final = ("ENABLING", "DISABLING")
_PRECISION: Final = "ApproximateCreationDateTimePrecision"
_NO_LIMIT: Final = -1
_ID_PARAMS: Final = {"TableName": "{id}"}


def is_table_ready(update: ResourceUpdate) -> bool:
    """Return whether the table accepts another update.

    Global tables have no main call, so this calls DescribeTable for them.
    """
    table = update.get("main", None) or update.call_read("DescribeTable", {"TableName": update.id})["Table"]
    states = [
        table.get("TableStatus"),
        *(index.get("IndexStatus") for index in table.get("GlobalSecondaryIndexes", ())),
        *(replica.get("ReplicaStatus") for replica in table.get("Replicas", ())),
    ]
    encryption = get_path(table, "SSEDescription.Status")
    return (
        all(state in _READY_STATUSES for state in states) and encryption not in _PENDING_ENCRYPTION_STATUSES
    )


PROTECTION: Final = Write("UpdateTable", _ID_PARAMS, wait_until=is_table_ready)
"""Deletion protection is sent first and alone, so that other failures cannot affect it."""
SETTINGS: Final = Write(
    "UpdateTable", _ID_PARAMS, body=RequestBody.ONE_PROPERTY_PER_REQUEST, wait_until=is_table_ready
)


def update_table(update: ResourceUpdate, **fields: Any) -> None:
    """Call UpdateTable with `fields` and wait until the table is ready."""
    update.call("UpdateTable", {"TableName": update.id, **fields})
    update.wait(is_table_ready)


def build_limits_serializer(*units: str) -> Callable[[Mapping[str, Any]], dict[str, Any]]:
    """Build a serializer for on-demand limits that sends -1 for missing `units`; AWS keeps omitted ones."""
    return lambda desired: {unit: desired.get(unit, _NO_LIMIT) for unit in units}


def serialize_encryption(desired: Mapping[str, Any]) -> dict[str, Any]:
    """Convert SSESpecification to its request format. `Enabled: False` selects the AWS owned key."""
    if not desired.get("SSEEnabled"):
        return {"Enabled": False}

    request: dict[str, Any] = {"Enabled": True}
    # A key is accepted only with the type (the API notes of the ACK DynamoDB controller).
    if desired.get("KMSMasterKeyId"):
        request["SSEType"] = "KMS"
    return {**request, **pick("SSEType", "KMSMasterKeyId")(desired)}


def serialize_recovery(desired: Mapping[str, Any]) -> dict[str, Any]:
    """Convert point-in-time recovery settings to their request format, omitting the period if disabled."""
    if desired.get("PointInTimeRecoveryEnabled") is not True:
        return {"PointInTimeRecoveryEnabled": False}
    return {"PointInTimeRecoveryEnabled": True, **pick("RecoveryPeriodInDays")(desired)}


def _update_stream(update: ResourceUpdate) -> None:
    """Disable and re-enable the stream, because an active stream's view type cannot change."""
    desired = update.desired.get("StreamSpecification") or {}
    if update.live.get("StreamSpecification"):
        update_table(update, StreamSpecification={"StreamEnabled": False})
    if desired.get("StreamViewType") and desired.get("StreamEnabled", True):
        view = {"StreamEnabled": True, "StreamViewType": desired["StreamViewType"]}
        update_table(update, StreamSpecification=view)


def _finalize_ttl_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build the TTL request. Refuse an attribute change, which needs TTL disabled for an hour."""
    desired, live = update.get_values("TimeToLiveSpecification", {})
    if changes_ttl_attribute(desired.get("AttributeName"), live.get("AttributeName")):
        raise UpdateNotSupported("changing the TTL attribute requires disabling TTL for an hour")
    attribute = desired.get("AttributeName") or live.get("AttributeName")
    if not attribute:
        return {}
    enabled = bool(desired) and desired.get("Enabled", True) is True
    return {**request, "TimeToLiveSpecification": {"Enabled": enabled, "AttributeName": attribute}}


STREAM_WARNING: Final = by_direction(
    added="a stream with a new ARN starts, and consumers of the earlier stream do not read the new stream",
    changed="the stream is closed and replaced, so consumers must switch to the new stream ARN",
    removed="the stream is closed, so its consumers get no further changes",
    is_set=lambda stream: mapping_or_empty(stream).get("StreamViewType"),
)
BILLING_MODE_EFFECT: Final = "AWS limits how often a table can switch to on-demand billing"
STREAM: Final = CustomWrite(_update_stream, ("UpdateTable",))
TTL: Final = Write(
    "UpdateTimeToLive", _ID_PARAMS, body=RequestBody.CUSTOM, finalize_request=_finalize_ttl_request
)


def changes_ttl_attribute(desired: Any, live: Any) -> bool:
    """Return whether both TTL attribute names are set and differ."""
    return desired not in (None, ABSENT) and live not in (None, ABSENT) and desired != live


def enables_ttl(desired: Any, live: Any) -> bool:
    """Return whether the desired TTL specification, or a field of it, enables expiry."""
    if isinstance(desired, Mapping):
        return bool(desired.get("Enabled"))
    return bool(desired) and desired is not ABSENT


KINESIS_OPERATIONS: Final = tuple(
    f"{verb}KinesisStreamingDestination" for verb in ("Enable", "Update", "Disable")
)


def update_kinesis_destination(
    update: ResourceUpdate, desired: Mapping[str, Any], live: Mapping[str, Any], region: str = ""
) -> None:
    """Replace the Kinesis streaming destination, or update its timestamp precision in place.

    A table has at most one destination that is not disabled, and a request for one that is still changing
    is rejected (the API notes of the ACK DynamoDB controller, DDB-TABLE-299).
    """
    table = {"TableName": update.id}

    # Sends one request, and waits until the destination has left the `pending` statuses.
    def send(verb: str, arn: str, pending: tuple[str, ...], **fields: Any) -> None:
        def has_finished() -> bool:
            response = update.read_context.call("DescribeKinesisStreamingDestination", table, region=region)
            destinations = response.get("KinesisDataStreamDestinations", ())
            return not any(
                destination.get("StreamArn") == arn and destination.get("DestinationStatus") in pending
                for destination in destinations
            )

        update.call(
            f"{verb}KinesisStreamingDestination", {**table, "StreamArn": arn, **fields}, region=region
        )
        update.poll(has_finished)

    precision = pick(_PRECISION)(desired)
    target = desired.get("StreamArn")
    current = live.get("StreamArn")
    if target and target == current:
        settings = precision or {_PRECISION: "MILLISECOND"}
        send("Update", target, ("UPDATING",), UpdateKinesisStreamingConfiguration=settings)
        return
    if current:
        send("Disable", current, ("ACTIVE", "DISABLING"))

    if target:
        options = {}
        if precision:
            options["EnableKinesisStreamingConfiguration"] = precision
        send("Enable", target, ("ENABLING",), **options)


def update_contributor_insights(
    update: ResourceUpdate, desired: Mapping[str, Any], region: str = "", index: str = ""
) -> None:
    """Enable or disable Contributor Insights for a table or index and wait for completion."""
    table = {"TableName": update.id}
    if index:
        table["IndexName"] = index

    if desired.get("Enabled"):
        mode = pick(ContributorInsightsMode="Mode")(desired)
        request = {**table, "ContributorInsightsAction": "ENABLE", **mode}
    else:
        request = {**table, "ContributorInsightsAction": "DISABLE"}

    update.call("UpdateContributorInsights", request, region=region)

    def has_finished() -> bool:
        response = update.read_context.call("DescribeContributorInsights", table, region=region)
        return response.get("ContributorInsightsStatus") not in _PENDING_INSIGHTS_STATUSES

    update.poll(has_finished)


TTL_ATTRIBUTE: Final = Prop(
    refuse=RevertWarning(
        "changing the TTL attribute requires disabling TTL for an hour and may delete the wrong items",
        changes_ttl_attribute,
    )
)
DELETION_PROTECTION: Final = Prop(
    write=PROTECTION,
    unset=False,
    warn=RevertWarning("deletion protection is disabled", becomes(False), restates=("D-DEL",)),
)
TTL_WARNING: Final = RevertWarning(
    "the revert enables TTL, so expired items are deleted", enables_ttl, restates=("D-TTL",)
)
