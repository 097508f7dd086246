"""Revert planning: steps, refusals and live hashes."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.model import NotComparedCause, Properties, ResourceState
from driftwarden.remediation.model.hashes import compute_live_hash
from driftwarden.remediation.model.plan import RefusalKind, RefusedResource
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.step import ResourcePlan
from driftwarden.scan.settings import ScanSettings
from driftwarden.secrets.resolve.baseline import resolve_baseline
from tests.support.reverts.planning import expect_refusal, expect_resolved, expect_step, plan_subject
from tests.support.scanners import make_scanner, rescan_offline


def list_refusals(planned: ResourcePlan) -> list[RefusedResource]:
    """Refusals of the whole resource or of single properties."""
    return planned[1]


def test_clean_resource_has_no_step() -> None:
    assert plan_subject("AWS::SQS::Queue", {"DelaySeconds": 1}, observed={"DelaySeconds": 1}) == (None, [])


def test_a_step_goes_from_the_live_value_to_the_recorded_one() -> None:
    planned = expect_step(plan_subject("AWS::SQS::Queue", {"DelaySeconds": 9}, observed={"DelaySeconds": 1}))
    assert planned.properties == ("DelaySeconds",)
    assert [(c.path, c.live, c.target, c.severity) for c in planned.changes] == [
        ("DelaySeconds", 9, 1, "medium")
    ]


@pytest.mark.parametrize(
    ("kind", "observed", "live", "name"),
    [
        (
            "AWS::SQS::Queue",
            {"QueueName": "a", "DelaySeconds": 1},
            {"QueueName": "b", "DelaySeconds": 2},
            "QueueName",
        ),
        ("AWS::Athena::WorkGroup", {"Name": "a"}, {"Name": "b"}, "Name"),
    ],
)
def test_a_create_only_property_is_refused(
    kind: str, observed: Properties, live: Properties, name: str
) -> None:
    (planned,) = list_refusals(plan_subject(kind, live, observed=observed))
    assert planned.kind is RefusalKind.UPDATE_NOT_SUPPORTED
    assert planned.reason == f"{name} can only be set when the resource is created"
    assert [change.path for change in planned.changes] == [name]


def test_create_only_property_does_not_block_others() -> None:
    planned = plan_subject(
        "AWS::SQS::Queue",
        {"QueueName": "b", "DelaySeconds": 2},
        observed={"QueueName": "a", "DelaySeconds": 1},
    )
    assert expect_step(planned).properties == ("DelaySeconds",)
    assert expect_resolved(planned).desired.values == {"QueueName": "b", "DelaySeconds": 1}


def test_property_coupled_to_a_refused_one_is_refused() -> None:
    live = {"Type": "String", "Value": "b", "Tier": "Advanced"}
    planned = list_refusals(
        plan_subject(
            "AWS::SSM::Parameter", live, observed={"Type": "String", "Value": "a", "Tier": "Standard"}
        )
    )
    assert [item.kind for item in planned] == [RefusalKind.REFUSED]
    assert (
        "Value cannot be reverted, because PutParameter sends it together with Tier, whose revert is "
        "refused" in planned[0].reason
    ), planned


def test_a_property_that_no_write_covers_refuses_the_resource_before_any_request() -> None:
    planned = expect_refusal(
        plan_subject("AWS::SQS::QueuePolicy", {"Other": "b"}, observed={"Other": "a", "PolicyDocument": {}})
    )
    assert (planned.kind, planned.reason) == (
        RefusalKind.UPDATE_NOT_SUPPORTED,
        "Driftwarden does not support updating Other",
    )


def test_a_type_without_writes_is_not_updatable() -> None:
    planned = expect_refusal(
        plan_subject("AWS::Lambda::LayerVersion", {"Other": "b"}, observed={"Other": "a"})
    )
    assert planned.kind is RefusalKind.UPDATE_NOT_SUPPORTED


def test_cloud_control_only_type_is_planned() -> None:
    planned = expect_step(
        plan_subject("AWS::Athena::WorkGroup", {"State": "DISABLED"}, observed={"State": "ENABLED"})
    )
    assert planned.properties == ("State",)


def test_resource_provisioned_by_cloud_control_uses_cloud_control() -> None:
    planned = expect_step(
        plan_subject("AWS::SQS::Queue", {"Unheard": "b"}, observed={"Unheard": "a"}, provisioned_by="cc-api")
    )
    assert planned.properties == ("Unheard",)


def test_refused_property_does_not_block_others() -> None:
    planned = plan_subject(
        "AWS::SNS::Topic",
        {"Subscription": [], "DisplayName": "b"},
        observed={"Subscription": [{"Protocol": "sqs", "Endpoint": "e"}], "DisplayName": "a"},
    )
    assert expect_step(planned).properties == ("DisplayName",)
    (refused,) = list_refusals(planned)
    assert refused.kind is RefusalKind.REFUSED
    assert refused.reason.startswith("Subscription: ")
    assert [change.path for change in refused.changes] == ["Subscription"]


def make_scaled_service(count: int) -> tuple[dict[str, Any], list[ResourceState]]:
    target = ResourceState(
        logical_id="Target",
        resource_type="AWS::ApplicationAutoScaling::ScalableTarget",
        physical_id="t",
        properties={
            "ResourceId": "service/main/subject",
            "ScalableDimension": "ecs:service:DesiredCount",
            "MinCapacity": 2,
            "MaxCapacity": 10,
        },
    )
    return {"Cluster": "main", "ServiceName": "subject", "DesiredCount": count}, [target]


@pytest.mark.parametrize("count", [1, 11])
def test_running_count_outside_the_scaling_range_is_refused(count: int) -> None:
    live, siblings = make_scaled_service(count)
    planned = expect_refusal(
        plan_subject("AWS::ECS::Service", live, observed={**live, "DesiredCount": 4}, siblings=siblings)
    )
    assert planned.kind is RefusalKind.REFUSED
    assert "DesiredCount is set by scaling" in planned.reason


def test_count_within_the_scaling_range_is_not_written() -> None:
    live, siblings = make_scaled_service(7)
    observed = {**live, "DesiredCount": 4}
    assert plan_subject("AWS::ECS::Service", live, observed=observed, siblings=siblings) == (None, [])


def test_masked_path_without_a_live_value_is_refused() -> None:
    planned = expect_refusal(
        plan_subject(
            "AWS::Lambda::Function",
            {"Environment": {"Variables": {"MODE": "b"}}},
            observed={"Environment": {"Variables": {"KEY": "***", "MODE": "a"}}},
        )
    )
    assert planned.kind is RefusalKind.UNRESOLVABLE
    assert "Environment.Variables.KEY is recorded only as a mask" in planned.reason


def test_masked_path_alone_creates_no_step() -> None:
    step, refusals = plan_subject(
        "AWS::Lambda::Function",
        {"Environment": {"Variables": {"KEY": "real"}}},
        observed={"Environment": {"Variables": {"KEY": "***"}}},
    )
    assert (step, list(refusals)) == (None, []), "the value is not compared, so it is no drift"


@pytest.mark.usefixtures("skip_writers")
def test_no_revert_takes_an_iceberg_table_back_to_an_older_commit() -> None:
    def table(commit: str, **fields: str) -> dict[str, Any]:
        return {
            "TableInput": {**fields, "Parameters": {"table_type": "ICEBERG", "metadata_location": commit}}
        }

    captured, live = table("s3://b/1", Description="a"), table("s3://b/2", Description="b")
    planned = expect_refusal(plan_subject("AWS::Glue::Table", live, observed=captured))
    assert "lose every Iceberg commit" in planned.reason
    template = {"TableInput": {"Description": "a"}}
    with_template = plan_subject("AWS::Glue::Table", live, observed=captured, template=template)
    assert expect_resolved(with_template).desired.values == table("s3://b/2", Description="a")


def test_removed_unresolvable_reference_does_not_block_other_properties() -> None:
    token = "{{resolve:ssm-secure:/p}}"
    planned = plan_subject(
        "AWS::Lambda::Function",
        {"Environment": {"Variables": {"MODE": "b"}}, "MemorySize": 512},
        observed={"Environment": {"Variables": {"KEY": token, "MODE": "a"}}, "MemorySize": 128},
    )
    assert expect_resolved(planned).step.properties == ("MemorySize",)
    assert list_refusals(planned)
    assert list_refusals(planned)[0].kind is RefusalKind.UNRESOLVABLE
    assert {change.path_segments[0] for change in list_refusals(planned)[0].changes} == {"Environment"}


@pytest.mark.parametrize(
    "token", ["{{resolve:ssm-secure:/p}}", "{{resolve:ssm-secure:/p}} {{resolve:ssm:/q}}"]
)
def test_string_with_an_unresolved_token_is_kept(token: str) -> None:
    planned = expect_step(
        plan_subject(
            "AWS::Lambda::Function",
            {"Environment": {"Variables": {"URL": "x?p=live", "MODE": "b"}}},
            observed={"Environment": {"Variables": {"URL": f"x?p={token}", "MODE": "a"}}},
        )
    )
    assert planned.kept == ("Environment.Variables.URL",)


@pytest.mark.parametrize("first", [True, False], ids=["before the recorded", "after the recorded"])
def test_extra_tag_without_a_capture_creates_no_step(first: bool) -> None:
    team, manual = {"Key": "team", "Value": "shop"}, {"Key": "hand", "Value": "1"}
    live = {"Tags": [manual, team] if first else [team, manual]}
    assert plan_subject("AWS::SQS::Queue", live, template={"Tags": [team]}) == (None, [])


def test_step_keeps_values_added_to_an_empty_capture() -> None:
    planned = plan_subject(
        "AWS::SQS::Queue",
        {"Tags": [{"Key": "hand", "Value": "1"}], "DelaySeconds": 1},
        observed={"Tags": [], "DelaySeconds": 1},
        template={"DelaySeconds": 1},
        undeclared="drift",
    )
    assert planned == (None, [])


def test_step_keeps_properties_missing_from_the_baseline() -> None:
    planned = plan_subject(
        "AWS::SQS::Queue",
        {"Tags": [{"Key": "hand", "Value": "1"}], "DelaySeconds": 1},
        observed={"DelaySeconds": 1},
        undeclared="drift",
    )
    assert planned == (None, [])


def test_ignored_change_is_not_reverted() -> None:
    planned = expect_step(
        plan_subject(
            "AWS::SQS::Queue",
            {"DelaySeconds": 2, "VisibilityTimeout": 2},
            observed={"DelaySeconds": 1, "VisibilityTimeout": 1},
            ignored=["DelaySeconds"],
        )
    )
    assert planned.properties == ("VisibilityTimeout",)
    assert [change.path for change in planned.changes] == ["VisibilityTimeout"]


def hash_live(
    live: Properties, observed: Mapping[str, Any] | None = None, kind: str = "AWS::SQS::Queue"
) -> str:
    record = ResourceState(
        logical_id="Subject",
        resource_type=kind,
        physical_id="s",
        properties=observed or {},
        cdkd_capture=observed,
    )
    scanner = make_scanner(record, (), "report")
    baseline = resolve_baseline(record, scanner.state, scanner.resolver)
    return compute_live_hash(record, baseline, live, scanner.context)


def test_hash_changes_with_live_values() -> None:
    assert hash_live({"A": 1, "B": {"C": [1, 2]}}) != hash_live({"A": 1, "B": {"C": [1, 3]}})
    assert hash_live({"A": 1}) != hash_live({"A": 1, "B": 2})


def test_hash_ignores_order() -> None:
    assert hash_live({"A": [{"x": 1, "y": 2}, {"x": 3}]}) == hash_live({"A": [{"x": 3}, {"y": 2, "x": 1}]})


def test_hash_ignores_read_only_properties() -> None:
    kind = "AWS::Athena::WorkGroup"
    assert hash_live({"State": "a", "CreationTime": "1"}, kind=kind) == hash_live(
        {"State": "a", "CreationTime": "2"}, kind=kind
    )


def test_hash_is_independent_of_secret_values() -> None:
    observed = {"Environment": {"Variables": {"API_TOKEN": "x", "P": "{{resolve:ssm-secure:/p}}"}}}

    def hash_variables(token: str, other: str) -> str:
        live = {"Environment": {"Variables": {"API_TOKEN": token, "P": other}}}
        return hash_live(live, observed, "AWS::Lambda::Function")

    assert hash_variables("first-token", "first-value") == hash_variables("second-token", "second-value")


def test_a_refused_reference_makes_the_resource_unresolvable() -> None:
    record = ResourceState(
        logical_id="Subject", resource_type="AWS::SQS::Queue", physical_id="s", properties={"DelaySeconds": 1}
    )
    scanner = make_scanner(record, (), "report")
    baseline = resolve_baseline(record, scanner.state, scanner.resolver)
    baseline = replace(baseline, cause=NotComparedCause.REFUSED, reason="no permission")
    result = rescan_offline(scanner, record, {"DelaySeconds": 2}, ScanSettings(strict=False))
    result = replace(result, compared=replace(result.compared, resolved_baseline=baseline))
    planned = expect_refusal(plan_resource(result, scanner, ScanSettings(strict=False)))
    assert (planned.kind, planned.reason) == (RefusalKind.UNRESOLVABLE, "no permission")


def test_malformed_value_refuses_the_resource() -> None:
    refusal = plan_subject("AWS::Logs::LogGroup", {"RetentionInDays": 7}, observed={"RetentionInDays": ["x"]})
    assert expect_refusal(refusal).kind is RefusalKind.REFUSED
    assert "validation failed" in expect_refusal(refusal).reason
