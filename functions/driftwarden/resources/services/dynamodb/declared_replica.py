"""Complete a global table's replica with the settings that are read only if the template declares them.

An example is `ResourcePolicy`. A setting that AWS does not have is None, so that it is still compared.

The local replica's undeclared settings are watched fields instead, because cdkd's capture lacks them.
"""

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.dynamodb.declared import (
    INSIGHTS,
    READ_CAPACITY_READERS,
    Table,
    build_path_reader,
    extract_read_capacity,
    get_billing_mode,
    read_index_insights,
    read_resource_policy,
    read_stream_settings,
)
from driftwarden.resources.services.dynamodb.settings import (
    NOT_FOUND_CODES,
)
from driftwarden.resources.spec.converters import pick
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import InconsistentNotFoundError, get_path
from driftwarden.resources.spec.watched import WatchedField

_REPLICA_READERS: Final[Mapping[str, Callable[[Table], Any]]] = {
    "DeletionProtectionEnabled": build_path_reader("DeletionProtectionEnabled"),
    "DisassociationProtectionEnabled": build_path_reader("DisassociationProtectionEnabled"),
    "GlobalTableSettingsReplicationMode": build_path_reader("GlobalTableSettingsReplicationMode"),
    "SSESpecification": build_path_reader("SSEDescription", pick(KMSMasterKeyId="KMSMasterKeyArn")),
    "TableClass": lambda table: table.get("TableClassSummary", {}).get("TableClass", "STANDARD"),
}
_UNCAPTURED_FIELDS: Final = {INSIGHTS: "Mode", "PointInTimeRecoverySpecification": "RecoveryPeriodInDays"}
"""Fields of replica settings that cdkd does not capture."""
_DEFAULT_RECOVERY_DAYS: Final = 35
"""From the PointInTimeRecoverySpecification reference. It also stands for recovery that is off."""


def complete_replica(context: ResourceRead, table: Table, replica: Mapping[str, Any]) -> dict[str, Any]:
    """Return a replica with the declared settings that it still lacks, read from the replica's region.

    Args:
        context: The read of the global table.
        table: The DescribeTable result in the stack's region.
        replica: The element of `Replicas` as read so far.
    """
    region = replica["Region"]
    declared = _get_declared_replica(context, region)
    # The watched field `RecoveryPeriodInDays` reads these.
    context.responses.setdefault("replicas", []).append(replica)
    replica = _drop_uncaptured_fields(replica, declared)
    unread = declared.keys() - replica.keys()
    indexes = index_by("IndexName", declared.get("GlobalSecondaryIndexes"))
    readable = {*_REPLICA_READERS, *READ_CAPACITY_READERS, "ReplicaStreamSpecification", "ResourcePolicy"}
    if not indexes and unread.isdisjoint(readable):
        return dict(replica)

    regional_table = table
    if region != context.region:
        regional_table = _describe_table(context, region)

    result = {name: read(regional_table) for name, read in _REPLICA_READERS.items() if name in unread}
    result |= extract_read_capacity(regional_table, unread, get_billing_mode(regional_table))
    if "ResourcePolicy" in unread:
        result["ResourcePolicy"] = read_resource_policy(context, regional_table.get("TableArn", ""), region)
    if "ReplicaStreamSpecification" in unread:
        stream = declared["ReplicaStreamSpecification"]
        result["ReplicaStreamSpecification"] = read_stream_settings(context, regional_table, stream, region)

    if indexes:
        already_read = index_by("IndexName", replica.get("GlobalSecondaryIndexes"))
        result["GlobalSecondaryIndexes"] = (
            _read_replica_indexes(context, regional_table, region, indexes, already_read) or ABSENT
        )
    return {name: value for name, value in {**replica, **result}.items() if value is not ABSENT}


def _get_declared_replica(context: ResourceRead, region: str) -> Mapping[str, Any]:
    return index_by("Region", context.properties.get("Replicas")).get(region, {})


def watch_local_setting(name: str, path: str, **options: Any) -> WatchedField:
    """Declare a setting of the local replica that is watched unless it is compared as a property.

    Args:
        name: The setting's field in `Replicas`.
        path: Its path in the table's description.
        **options: Other attributes of the `WatchedField`.
    """

    def read_setting(context: ResourceRead) -> Any:
        is_declared = name in _get_declared_replica(context, context.region)
        # A capture has the deletion protection at its top level.
        is_captured = name == "DeletionProtectionEnabled" and context.record.cdkd_capture is not None
        if is_declared or is_captured:
            return ABSENT
        return context.get(path)

    return WatchedField(read_setting, derived_from=("Replicas", name), **options)


def read_undeclared_recovery_periods(context: ResourceRead) -> dict[str, int]:
    """Return the days of point-in-time recovery by region, for the replicas whose template omits them."""
    path = "PointInTimeRecoverySpecification.RecoveryPeriodInDays"
    periods = {}
    for replica in context.responses.get("replicas", ()):
        if get_path(_get_declared_replica(context, replica["Region"]), path) is ABSENT:
            recovery = replica.get("PointInTimeRecoverySpecification", {})
            periods[replica["Region"]] = recovery.get("RecoveryPeriodInDays", _DEFAULT_RECOVERY_DAYS)
    return periods


def _drop_uncaptured_fields(replica: Mapping[str, Any], declared: Mapping[str, Any]) -> dict[str, Any]:
    """Drop each of `_UNCAPTURED_FIELDS` that the template omits, since it has no expected value."""
    result = dict(replica)
    for name, field in _UNCAPTURED_FIELDS.items():
        if name in replica and field not in declared.get(name, {}):
            result[name] = {key: value for key, value in replica[name].items() if key != field}
    return result


def _describe_table(context: ResourceRead, region: str) -> Table:
    """Describe a replica that the table lists. If it is not found, the read fails."""
    response = context.call(
        "DescribeTable", {"TableName": context.id}, not_configured_codes=NOT_FOUND_CODES, region=region
    )
    if response is ABSENT:
        raise InconsistentNotFoundError("dynamodb:DescribeTable", NOT_FOUND_CODES[0])
    result: Table = response.get("Table", {})
    return result


def _read_replica_indexes(
    context: ResourceRead,
    regional_table: Table,
    region: str,
    declared: Mapping[str, Mapping[str, Any]],
    already_read: Mapping[str, Mapping[str, Any]],
) -> list[dict[str, Any]]:
    """Return a replica's indexes, each completed with its declared settings.

    The list must name the same indexes as the expected value, or the difference would look like drift. That
    value comes from the template, or from what cdkd captured from AWS after the deploy. A capture lists only
    the indexes with read capacity of their own, as `already_read` does.

    `declared` and `already_read` map index names to settings.
    """
    has_capture = context.record.cdkd_capture is not None
    live_indexes = index_by("IndexName", regional_table.get("GlobalSecondaryIndexes"))
    if has_capture and already_read:
        names = list(already_read)
    else:
        names = [name for name in declared if name in live_indexes]

    completed = []
    for name in names:
        unread = declared.get(name, {}).keys() - already_read.get(name, {}).keys()
        added_settings = {}
        # Read capacity in the stack's region has already been read.
        if region != context.region:
            added_settings = extract_read_capacity(
                live_indexes.get(name, {}), unread, get_billing_mode(regional_table)
            )
        if INSIGHTS in unread:
            added_settings |= read_index_insights(context, name, region)
        if added_settings or name in already_read or not has_capture:
            completed.append({"IndexName": name, **already_read.get(name, {}), **added_settings})
    return completed
