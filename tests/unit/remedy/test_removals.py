"""Values that are never removed: sibling-owned, service-written, autoscaled, or storing data."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest

from driftwarden.examine import Examination
from driftwarden.model import Finding, Outcome, Record
from driftwarden.remedy.desired import Desired
from driftwarden.remedy.removal import Removing, removing_of
from driftwarden.remedy.steps import PlannedRemoval
from driftwarden.resources.caution import Caution
from driftwarden.resources.registry import all_types
from driftwarden.secrets import bind
from tests.unit.remedy.test_plan import examiner_of
from tests.unit.siblings import OWNED, Owned


def removing_of_live(
    resource_type: str,
    live: dict[str, Any],
    *,
    observed: dict[str, Any] | None = None,
    template: dict[str, Any] | None = None,
    siblings: Sequence[Record] = (),
) -> Removing | None:
    record = Record(
        logical_id="Subject",
        resource_type=resource_type,
        physical_id="subject",
        properties=template or {},
        observed=observed,
    )
    examiner = examiner_of(record, siblings, "report")
    bound = bind(record, examiner.state, examiner.resolver)
    finding = Finding(logical_id="Subject", resource_type=resource_type, outcome=Outcome.CLEAN)
    examination = Examination(record=record, finding=finding, bound=bound, live=live)
    return removing_of(examination, examiner, finding)


def offered(resource_type: str, live: dict[str, Any], **state: Any) -> dict[str, PlannedRemoval]:
    """Return the planned removals by dotted path."""
    found = removing_of_live(resource_type, live, **state)
    return {item.path: item for item in found.removal.items} if found else {}


def sibling(owned: Owned) -> Record:
    return Record(
        logical_id="Neighbour",
        resource_type=owned.owner,
        physical_id="neighbour",
        properties=owned.properties,
    )


@pytest.mark.parametrize("baseline", ["captured empty", "template only"])
@pytest.mark.parametrize("what", OWNED)
def test_sibling_owned_value_is_not_removable(what: str, baseline: str) -> None:
    owned = OWNED[what]
    observed = owned.captured() if baseline == "captured empty" else None
    owner = (sibling(owned),)
    assert offered(owned.subject, owned.bag(owned.live), observed=observed, siblings=owner) == {}
    if owned.stranger is not None and baseline == "captured empty":
        found = offered(owned.subject, owned.bag(owned.both), observed=observed, siblings=owner)
        assert [item.from_ for item in found.values()] == [owned.strange]


def test_every_sibling_owned_property_has_a_case() -> None:
    declarations = {
        (spec.name, path) for spec in all_types() for path, prop in spec.properties.items() if prop.owned_by
    }
    by_aws = {("AWS::WAFv2::WebACL", "Rules")}
    assert declarations == by_aws | {(owned.subject, owned.path) for owned in OWNED.values()}


def test_shield_rule_is_not_removable() -> None:
    theirs = {"Name": "theirs", "Priority": 10_000_000, "OverrideAction": {"Count": {}}}
    mine = {"Name": "mine", "Priority": 1, "OverrideAction": {"Count": {}}}
    assert offered("AWS::WAFv2::WebACL", {"Rules": [theirs]}, observed={"Rules": []}) == {}
    (item,) = offered("AWS::WAFv2::WebACL", {"Rules": [theirs, mine]}, observed={"Rules": []}).values()
    assert item.from_ == [mine]


@pytest.mark.parametrize("what", [w for w, owned in OWNED.items() if owned.stranger is not None])
def test_removal_keeps_sibling_owned_elements(what: str) -> None:
    owned = OWNED[what]
    removing = removing_of_live(
        owned.subject, owned.bag(owned.both), observed=owned.captured(), siblings=(sibling(owned),)
    )
    assert removing is not None
    (item,) = removing.removal.items
    left = removing.applied(Desired(values=owned.bag(owned.both)), [item.at])
    assert left.values == owned.bag(owned.live)


# case: (type, observed baseline, live properties, refusal reason)
KEPT: dict[str, tuple[str, dict[str, Any] | None, dict[str, Any], str]] = {
    "an index": (
        "AWS::DynamoDB::Table",
        {"GlobalSecondaryIndexes": []},
        {"GlobalSecondaryIndexes": [{"IndexName": "by-day", "KeySchema": [], "Projection": {}}]},
        "indexes not in the baseline are deleted; queries on them fail",
    ),
    "restore points": (
        "AWS::DynamoDB::Table",
        {"PointInTimeRecoverySpecification": {}},
        {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}},
        "point-in-time recovery is disabled",
    ),
    "a replica of a secret": (
        "AWS::SecretsManager::Secret",
        {"ReplicaRegions": []},
        {"ReplicaRegions": [{"Region": "eu-west-2"}]},
        "replicas that are not in the baseline are deleted, even if they are in use",
    ),
    "backups": (
        "AWS::RDS::DBInstance",
        {},
        {"BackupRetentionPeriod": 35},
        "older automated backups are deleted",
    ),
    "snapshots": (
        "AWS::ElastiCache::CacheCluster",
        None,
        {"SnapshotRetentionLimit": 9},
        "older automatic snapshots are deleted",
    ),
    "records of a stream": (
        "AWS::Kinesis::Stream",
        {},
        {"RetentionPeriodHours": 168},
        "records older than the retention period are deleted",
    ),
    "messages": (
        "AWS::SQS::Queue",
        {},
        {"MessageRetentionPeriod": 1_209_600},
        "messages older than the retention period are deleted within 15 minutes",
    ),
}


@pytest.mark.parametrize("what", KEPT)
def test_removal_that_loses_data_is_refused(what: str) -> None:
    resource_type, captured, live, why = KEPT[what]
    (item,) = offered(resource_type, live, observed=captured).values()
    assert (item.cannot, item.how) == (f"it holds data: {why}", "")


def test_every_declared_data_loss_has_a_case() -> None:
    declarations = {
        prop.warn.text
        for spec in all_types()
        for prop in spec.properties.values()
        if isinstance(prop.warn, Caution) and prop.warn.loses
    }
    assert declarations - {"older restore points are lost"} == {why for *_, why in KEPT.values()}


def test_a_retention_below_the_default_is_removed_because_nothing_is_lost() -> None:
    (item,) = offered("AWS::SQS::Queue", {"MessageRetentionPeriod": 60}, observed={}).values()
    assert (item.cannot, item.how) == ("", "SetQueueAttributes with 345600 (the unset value)")


def test_service_tags_are_not_removable() -> None:
    aws = {"Key": "aws:autoscaling:groupName", "Value": "web"}
    assert offered("AWS::SQS::Queue", {"Tags": [aws]}, observed={"Tags": []}) == {}


def test_a_policy_that_log_delivery_wrote_is_never_removed() -> None:
    statement = {"Sid": "AWSLogDeliveryWrite1", "Effect": "Allow", "Action": "s3:PutObject", "Resource": "*"}
    live = {"RepositoryPolicyText": {"Version": "2012-10-17", "Statement": [statement]}}
    (item,) = offered("AWS::ECR::Repository", live, observed={}).values()
    assert item.cannot == "an AWS service wrote this policy"


def test_a_count_that_scaling_set_is_never_removed() -> None:
    target = Record(
        logical_id="Target",
        resource_type="AWS::ApplicationAutoScaling::ScalableTarget",
        physical_id="service/jobs/ledger|ecs:service:DesiredCount|ecs",
        properties={
            "ServiceNamespace": "ecs",
            "ScalableDimension": "ecs:service:DesiredCount",
            "ResourceId": "service/jobs/ledger",
            "MinCapacity": 2,
            "MaxCapacity": 8,
        },
    )
    service = {"ServiceName": "ledger", "Cluster": "jobs"}
    live = {**service, "DesiredCount": 5}
    assert offered("AWS::ECS::Service", live, observed=service, template=service, siblings=(target,)) == {}


@pytest.mark.parametrize(("targets", "usual"), [("instance", 30), ("lambda", 35)])
def test_removal_uses_the_resource_specific_default(targets: str, usual: int) -> None:
    group = {"TargetType": targets}
    live = group | {"HealthCheckIntervalSeconds": 77}
    found = offered("AWS::ElasticLoadBalancingV2::TargetGroup", live, template=group)
    assert found["HealthCheckIntervalSeconds"].how == f"set to the documented default, {usual}"
