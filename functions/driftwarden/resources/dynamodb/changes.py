"""Updates shared by tables and global tables.

UpdateTable accepts one kind of change per call, and the table must be ACTIVE before the next.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.errors import UpdateNotSupported
from driftwarden.model import ABSENT
from driftwarden.resources.answers import dig
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import pick
from driftwarden.resources.spec import By, Write

_SETTLED: Final = (None, "ACTIVE")
_SETTLING_ENCRYPTION: Final = ("ENABLING", "DISABLING", "UPDATING")
_SETTLING_INSIGHTS: Final = ("ENABLING", "DISABLING")
_NO_LIMIT: Final = -1
_NAMED: Final = {"TableName": "{id}"}


def settled(update: Update) -> bool:
    """Return whether the table accepts another update.

    Global tables have no main call, so this calls DescribeTable for them.
    """
    table = update.get("main", None) or update.ask("DescribeTable", {"TableName": update.id})["Table"]
    states = [
        table.get("TableStatus"),
        *(index.get("IndexStatus") for index in table.get("GlobalSecondaryIndexes", ())),
        *(replica.get("ReplicaStatus") for replica in table.get("Replicas", ())),
    ]
    encryption = dig(table, "SSEDescription.Status")
    return all(state in _SETTLED for state in states) and encryption not in _SETTLING_ENCRYPTION


PROTECTION: Final = Write("UpdateTable", _NAMED, ready=settled)
"""Deletion protection is sent first and alone, so that other failures cannot affect it."""
SETTINGS: Final = Write("UpdateTable", _NAMED, style="each", ready=settled)


def change(update: Update, **members: Any) -> None:
    """Call UpdateTable with `fields` and wait until the table is ready."""
    update.call("UpdateTable", {"TableName": update.id, **members})
    update.wait(settled)


def limits(*units: str) -> Callable[[Mapping[str, Any]], dict[str, Any]]:
    """Build a serializer for on-demand limits that sends -1 for missing `units`; AWS keeps omitted ones."""
    return lambda wanted: {unit: wanted.get(unit, _NO_LIMIT) for unit in units}


def encrypted(wanted: Mapping[str, Any]) -> dict[str, Any]:
    """Convert SSESpecification to its request format. `Enabled: False` selects the AWS owned key."""
    if not wanted.get("SSEEnabled"):
        return {"Enabled": False}
    return {"Enabled": True, **pick("SSEType", "KMSMasterKeyId")(wanted)}


def recoverable(wanted: Mapping[str, Any]) -> dict[str, Any]:
    """Convert point-in-time recovery settings to their request format, omitting the period if disabled."""
    if wanted.get("PointInTimeRecoveryEnabled") is not True:
        return {"PointInTimeRecoveryEnabled": False}
    return {"PointInTimeRecoveryEnabled": True, **pick("RecoveryPeriodInDays")(wanted)}


def _stream(update: Update) -> None:
    """Disable and re-enable the stream, because an active stream's view type cannot change."""
    wanted = update.desired.get("StreamSpecification") or {}
    if update.live.get("StreamSpecification"):
        change(update, StreamSpecification={"StreamEnabled": False})
    if wanted.get("StreamViewType") and wanted.get("StreamEnabled", True):
        view = {"StreamEnabled": True, "StreamViewType": wanted["StreamViewType"]}
        change(update, StreamSpecification=view)


def _expiring(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Build the TTL request. Refuse an attribute change, which needs TTL disabled for an hour."""
    wanted, found = (bag.get("TimeToLiveSpecification") or {} for bag in (update.desired, update.live))
    if switches_attribute(wanted.get("AttributeName"), found.get("AttributeName")):
        raise UpdateNotSupported("changing the TTL attribute requires disabling TTL for an hour")
    attribute = wanted.get("AttributeName") or found.get("AttributeName")
    if not attribute:
        return {}
    enabled = bool(wanted) and wanted.get("Enabled", True) is True
    return {**request, "TimeToLiveSpecification": {"Enabled": enabled, "AttributeName": attribute}}


STREAM: Final = By(_stream, ("UpdateTable",))
EXPIRY: Final = Write("UpdateTimeToLive", _NAMED, style="bare", complete=_expiring)


def switches_attribute(wanted: Any, found: Any) -> bool:
    """Return whether both TTL attribute names are set and differ."""
    return wanted not in (None, ABSENT) and found not in (None, ABSENT) and wanted != found


def expires_items(desired: Any, live: Any) -> bool:
    """Return whether the desired TTL specification, or a field of it, enables expiry."""
    if isinstance(desired, Mapping):
        return bool(desired.get("Enabled"))
    return bool(desired) and desired is not ABSENT


def send_to_kinesis(
    update: Update, wanted: Mapping[str, Any], found: Mapping[str, Any], region: str = ""
) -> None:
    """Replace the Kinesis streaming destination, or update its timestamp precision in place."""
    table = {"TableName": update.id}
    precision = pick("ApproximateCreationDateTimePrecision")(wanted)
    target, now = wanted.get("StreamArn"), found.get("StreamArn")
    if target and target == now:
        settings = {"UpdateKinesisStreamingConfiguration": precision}
        update.call(
            "UpdateKinesisStreamingDestination", {**table, "StreamArn": now, **settings}, region=region
        )
        return
    if target:
        settings = {"EnableKinesisStreamingConfiguration": precision} if precision else {}
        request = {**table, "StreamArn": target, **settings}
        update.call("EnableKinesisStreamingDestination", request, region=region)
    if now:
        update.call("DisableKinesisStreamingDestination", {**table, "StreamArn": now}, region=region)


def give_insights(update: Update, wanted: Mapping[str, Any], region: str = "", index: str = "") -> None:
    """Enable or disable Contributor Insights for a table or index and wait for completion."""
    table = {"TableName": update.id} | ({"IndexName": index} if index else {})
    action = "ENABLE" if wanted.get("Enabled") else "DISABLE"
    mode = pick(ContributorInsightsMode="Mode")(wanted) if action == "ENABLE" else {}
    update.call(
        "UpdateContributorInsights", {**table, "ContributorInsightsAction": action, **mode}, region=region
    )

    def arrived() -> bool:
        answer = update.reading.call("DescribeContributorInsights", table, region=region)
        return answer.get("ContributorInsightsStatus") not in _SETTLING_INSIGHTS

    update.poll(arrived)
