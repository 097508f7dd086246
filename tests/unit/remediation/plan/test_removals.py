"""Values that are never removed: sibling-owned, service-written, autoscaled, or storing data."""

from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ResourceState
from driftwarden.remediation.plan.correction_planner import CorrectionPlanner
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.resources.registry import list_types
from driftwarden.resources.spec.warnings import list_cases
from tests.support.compare.siblings import SIBLING_CASES, SiblingCase
from tests.support.reverts.planning import list_removals, plan_subject_removal


def make_sibling(owned: SiblingCase) -> ResourceState:
    return ResourceState(
        logical_id="Neighbour",
        resource_type=owned.owner,
        physical_id="neighbour",
        properties=owned.properties,
    )


@pytest.mark.parametrize("baseline", ["captured empty", "template only"])
@pytest.mark.parametrize("case", SIBLING_CASES)
def test_sibling_owned_value_is_not_removable(case: str, baseline: str) -> None:
    owned = SIBLING_CASES[case]
    observed = owned.build_observed() if baseline == "captured empty" else None
    owner = (make_sibling(owned),)
    assert list_removals(owned.subject, owned.wrap(owned.live), observed=observed, siblings=owner) == {}
    if owned.manual_element is not None and baseline == "captured empty":
        planned = list_removals(
            owned.subject, owned.wrap(owned.live_with_manual), observed=observed, siblings=owner
        )
        (item,) = planned.values()
        assert owned.reported_value in (item.from_, [item.from_])


def test_every_sibling_owned_property_has_a_case() -> None:
    declarations = {
        (spec.name, path) for spec in list_types() for path, prop in spec.properties.items() if prop.owned_by
    }
    by_aws = {
        ("AWS::WAFv2::WebACL", "Rules"),
        ("AWS::ECS::Service", "CapacityProviderStrategy"),
        *(
            ("AWS::AutoScaling::AutoScalingGroup", name)
            for name in ("LoadBalancerNames", "TargetGroupARNs", "TrafficSources")
        ),
    }
    assert declarations == by_aws | {(owned.subject, owned.path) for owned in SIBLING_CASES.values()}


def test_shield_rule_is_not_removable() -> None:
    group = {"Arn": "arn:aws:wafv2:eu-west-1:444455556666:regional/rulegroup/ShieldMitigationRuleGroup_1/a"}
    shield_rule = {"Priority": 10_000_000, "Statement": {"RuleGroupReferenceStatement": group}}
    user_rule = {"Name": "mine", "Priority": 1, "OverrideAction": {"Count": {}}}
    assert list_removals("AWS::WAFv2::WebACL", {"Rules": [shield_rule]}, observed={"Rules": []}) == {}
    (item,) = list_removals(
        "AWS::WAFv2::WebACL", {"Rules": [shield_rule, user_rule]}, observed={"Rules": []}
    ).values()
    assert item.from_ == [user_rule]


@pytest.mark.parametrize(
    "case", [w for w, owned in SIBLING_CASES.items() if owned.manual_element is not None]
)
def test_removal_keeps_sibling_owned_elements(case: str) -> None:
    owned = SIBLING_CASES[case]
    resolved = plan_subject_removal(
        owned.subject,
        owned.wrap(owned.live_with_manual),
        observed=owned.build_observed(),
        siblings=(make_sibling(owned),),
    )
    assert resolved is not None
    (item,) = resolved.removal.items
    remaining = resolved.apply(
        DesiredProperties(values=owned.wrap(owned.live_with_manual)), [item.path_segments]
    )
    assert remaining.values == owned.wrap(owned.live)


# case: (type, observed baseline, live properties, refusal reason)
DATA_LOSS_CASES: dict[str, tuple[str, dict[str, Any] | None, dict[str, Any], str]] = {
    "an index": (
        "AWS::DynamoDB::Table",
        {"GlobalSecondaryIndexes": []},
        {"GlobalSecondaryIndexes": [{"IndexName": "by-day", "KeySchema": [], "Projection": {}}]},
        "each index that the revert removes is deleted, so queries on that index fail",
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
        "each replica that the revert removes is deleted, even if it is in use",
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
    "an archive": (
        "AWS::SNS::Topic",
        {"ArchivePolicy": {}},
        {"ArchivePolicy": {"MessageRetentionPeriod": "365"}},
        "all archived messages are deleted",
    ),
    "messages": (
        "AWS::SQS::Queue",
        {},
        {"MessageRetentionPeriod": 1_209_600},
        "messages older than the retention period are deleted within 15 minutes",
    ),
}


@pytest.mark.parametrize("case", DATA_LOSS_CASES)
def test_retention_is_shortened_only_if_selected_and_a_store_of_data_is_never_removed(case: str) -> None:
    resource_type, captured, live, reason = DATA_LOSS_CASES[case]
    (item,) = list_removals(resource_type, live, observed=captured).values()
    if all(isinstance(value, int) for value in live.values()):
        assert (item.cannot, item.safeguard) == ("", "the revert loses data")
    else:
        assert (item.cannot, item.how) == (f"the property holds data: {reason}", "")


def test_every_declared_data_loss_has_a_case() -> None:
    declarations = {
        case.text
        for spec in list_types()
        for prop in spec.properties.values()
        for case in list_cases(prop.warn)
        if case.loses_data
    }
    # A removal resets these periods to their maximum, and an option group is never undeclared.
    revert_only = {
        "any options that the expected option group lacks are removed with their data",
        "older restore points are lost",
        "log events older than the retention period are deleted",
    }
    assert declarations - revert_only == {reason for *_, reason in DATA_LOSS_CASES.values()}


def test_a_retention_below_the_default_is_removed_because_nothing_is_lost() -> None:
    (item,) = list_removals("AWS::SQS::Queue", {"MessageRetentionPeriod": 60}, observed={}).values()
    assert (item.cannot, item.how) == ("", "SetQueueAttributes")


def test_service_tags_are_not_removable() -> None:
    aws = {"Key": "aws:autoscaling:groupName", "Value": "web"}
    assert list_removals("AWS::SQS::Queue", {"Tags": [aws]}, observed={"Tags": []}) == {}


def test_a_policy_that_log_delivery_wrote_is_never_removed() -> None:
    statement = {"Sid": "AWSLogDeliveryWrite1", "Effect": "Allow", "Action": "s3:PutObject", "Resource": "*"}
    live = {"RepositoryPolicyText": {"Version": "2012-10-17", "Statement": [statement]}}
    (item,) = list_removals("AWS::ECR::Repository", live, observed={}).values()
    assert (
        item.cannot == "an AWS service wrote this policy and may need it. If it does not, remove it manually"
    )


def test_a_count_that_scaling_set_is_never_removed() -> None:
    target = ResourceState(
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
    assert (
        list_removals("AWS::ECS::Service", live, observed=service, template=service, siblings=(target,)) == {}
    )


@pytest.mark.parametrize(("targets", "default"), [("instance", 30), ("lambda", 35)])
def test_removal_uses_the_resource_specific_default(targets: str, default: int) -> None:
    group = {"TargetType": targets}
    live = group | {"HealthCheckIntervalSeconds": 77}
    planned = list_removals("AWS::ElasticLoadBalancingV2::TargetGroup", live, template=group)
    assert planned["HealthCheckIntervalSeconds"].how == f"set to the documented default, {default}"


def test_undeclared_attribute_is_reset_to_its_default() -> None:
    declared = {"Key": "deletion_protection.enabled", "Value": "true"}
    timeout = {"Key": "idle_timeout.timeout_seconds", "Value": "5"}
    live = {"Type": "application", "LoadBalancerAttributes": [declared, timeout]}
    resolved = plan_subject_removal(
        "AWS::ElasticLoadBalancingV2::LoadBalancer",
        live,
        template={**live, "LoadBalancerAttributes": [declared]},
    )
    assert resolved is not None
    (item,) = resolved.removal.removable
    desired = resolved.apply(DesiredProperties(values=live), [item.path_segments])
    assert desired.values["LoadBalancerAttributes"] == [declared, {**timeout, "Value": "60"}]


def test_attribute_without_a_known_default_is_refused() -> None:
    attributes = [{"Key": "next_year.mode", "Value": "on"}]
    record = Mock(resource_type="AWS::ElasticLoadBalancingV2::LoadBalancer")
    result = Mock(record=record, live={"Type": "application", "LoadBalancerAttributes": attributes})
    planner = CorrectionPlanner(result, Mock(), Mock(), Mock())
    attempt = planner.plan_unset(Difference(path=("LoadBalancerAttributes",), live=attributes))
    assert attempt.method.cannot.startswith("the attribute cannot be unset, and its default is unknown")
