"""Updates of global table replicas."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.arns import find_arn
from driftwarden.core.errors import UpdateNotSupported
from driftwarden.core.keyed_lists import index_by
from driftwarden.resources.services.dynamodb import changes
from driftwarden.resources.spec.converters import tag_list, tag_map
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate


def build_replica_arn(table: Mapping[str, Any], region: str) -> str:
    """Return the table's ARN with its region replaced, or "" if it has no ARN."""
    if arn := find_arn(table.get("TableArn")):
        return str(arn._replace(region=region))
    return ""


_REPLICA_SETTINGS: Final = frozenset(
    {
        "Tags",
        "PointInTimeRecoverySpecification",
        "KinesisStreamSpecification",
        "ContributorInsightsSpecification",
    }
)


def check_replicas(update: CheckedUpdate) -> None:
    """Fail unless every replica can be reverted."""
    desired, live = (index_by("Region", side) for side in update.get_values("Replicas"))
    if desired.keys() != live.keys():
        raise UpdateNotSupported("Driftwarden does not create or delete replicas, so do that manually")

    differing = {name for region in desired for name in _find_changed_keys(desired[region], live[region])}
    immutable = sorted(differing - _REPLICA_SETTINGS)
    if immutable and update.record.provisioned_by != "cc-api":  # The handler can update them.
        raise UpdateNotSupported(f"{', '.join(immutable)} of a replica cannot be updated in place")


def update_replicas(update: ResourceUpdate) -> None:
    """Update each replica in its own region."""
    desired, live = (index_by("Region", side) for side in update.get_values("Replicas"))
    for region in desired:
        names = _find_changed_keys(desired[region], live[region])
        _update_replica(update, region, names, desired[region], live[region])


def _find_changed_keys(desired: Mapping[str, Any], live: Mapping[str, Any]) -> set[str]:
    return {name for name in {*desired, *live} if desired.get(name) != live.get(name)}


def _update_replica(
    update: ResourceUpdate, region: str, names: set[str], desired: Mapping[str, Any], live: Mapping[str, Any]
) -> None:
    if "Tags" in names:
        _tag_replica(update, region, tag_map(desired.get("Tags", [])), tag_map(live.get("Tags", [])))
    if "PointInTimeRecoverySpecification" in names:
        specification = changes.serialize_recovery(desired.get("PointInTimeRecoverySpecification", {}))
        request = {"TableName": update.id, "PointInTimeRecoverySpecification": specification}
        update.call("UpdateContinuousBackups", request, region=region)

    if "KinesisStreamSpecification" in names:
        target = desired.get("KinesisStreamSpecification", {})
        current = live.get("KinesisStreamSpecification", {})
        changes.update_kinesis_destination(update, target, current, region)
    if "ContributorInsightsSpecification" in names:
        changes.update_contributor_insights(
            update, desired.get("ContributorInsightsSpecification", {}), region
        )


def _tag_replica(
    update: ResourceUpdate, region: str, desired: Mapping[str, str], live: Mapping[str, str]
) -> None:
    table = update.call_read("DescribeTable", {"TableName": update.id})["Table"]
    arn = {"ResourceArn": build_replica_arn(table, region)}
    extra = sorted(live.keys() - desired.keys())
    to_set = {key: value for key, value in desired.items() if live.get(key) != value}
    if extra:
        update.call("UntagResource", {**arn, "TagKeys": extra}, region=region)
    if to_set:
        update.call("TagResource", {**arn, "Tags": tag_list(to_set)}, region=region)


def changes_regions(desired: Any, live: Any) -> bool:
    """Return whether the desired and live replicas are in different sets of regions."""
    return index_by("Region", desired).keys() != index_by("Region", live).keys()
