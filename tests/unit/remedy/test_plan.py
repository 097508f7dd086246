"""Revert planning: steps, refusals and live digests."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.clients import Clients
from driftwarden.compare import Context
from driftwarden.examine import Examination, Examiner, Undeclared
from driftwarden.model import (
    Cause,
    Change,
    Finding,
    IgnoredChange,
    Outcome,
    Path,
    Properties,
    Record,
    StackRef,
    StackState,
    StateOrigin,
)
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from driftwarden.remedy.digest import live_digest
from driftwarden.remedy.plan import Wanted, plan_resource
from driftwarden.remedy.steps import ChangeEntry, PlannedResource, Refusal, RefusedResource
from driftwarden.secrets import Offline, bind, conceal

REF = StackRef("Shop", "eu-west-1")


def examiner_of(record: Record, siblings: Sequence[Record], undeclared: Undeclared) -> Examiner:
    records = {one.logical_id: one for one in (record, *siblings)}
    origin = StateOrigin(bucket="b", key="k", etag="e")
    return Examiner(
        state=StackState(ref=REF, version=8, records=records, origin=origin),
        access=Access(region=REF.region, clients=Clients(region=REF.region), limits=Limits()),
        resolver=Offline(),
        context=Context(region=REF.region, account_id="111122223333", stack=REF.name, siblings=records),
        undeclared=undeclared,
    )


def decided(
    resource_type: str,
    live: Properties,
    *,
    observed: Properties | None = None,
    template: Properties | None = None,
    siblings: Sequence[Record] = (),
    leaves: tuple[Path, ...] = (),
    undeclared: Undeclared = "report",
    hidden: Sequence[Path] = (),
    **fields: Any,
) -> Wanted | RefusedResource | None:
    record = Record(
        logical_id="Subject",
        resource_type=resource_type,
        physical_id="subject",
        properties=template if template is not None else observed or {},
        observed=observed,
        no_echo_leaves=leaves,
        **fields,
    )
    examiner = examiner_of(record, siblings, undeclared)
    bound = bind(record, examiner.state, examiner.resolver)
    changes = conceal(examiner.compare(record, bound.values, live).changes, bound, record)
    quiet = Outcome.CLEAN if bound.cause is None else Outcome.NOT_COMPARED
    finding = Finding(
        logical_id="Subject",
        resource_type=resource_type,
        outcome=Outcome.DRIFTED if changes else quiet,
        changes=changes,
        cause=bound.cause,
        ignored=tuple(IgnoredChange(change=Change(path=path), reason="known") for path in hidden),
    )
    return plan_resource(
        Examination(record=record, finding=finding, bound=bound, live=live), examiner, finding
    )


def step(made: Wanted | RefusedResource | None) -> PlannedResource:
    assert isinstance(made, Wanted), made
    return made.step


def refusal(made: Wanted | RefusedResource | None) -> RefusedResource:
    assert isinstance(made, RefusedResource), made
    return made


def refusals(made: Wanted | RefusedResource | None) -> tuple[RefusedResource, ...]:
    """Refusals of the whole resource or of single properties."""
    return made.refusals if isinstance(made, Wanted) else (refusal(made),)


def test_clean_resource_has_no_step() -> None:
    assert decided("AWS::SQS::Queue", {"DelaySeconds": 1}, observed={"DelaySeconds": 1}) is None


def test_a_step_goes_from_the_live_value_to_the_recorded_one() -> None:
    made = step(decided("AWS::SQS::Queue", {"DelaySeconds": 9}, observed={"DelaySeconds": 1}))
    assert made.properties == ("DelaySeconds",)
    assert made.changes == (ChangeEntry.of(Change(path=("DelaySeconds",), state=1, aws=9)),)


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
    (made,) = refusals(decided(kind, live, observed=observed))
    assert made.kind is Refusal.UPDATE_NOT_SUPPORTED
    assert made.reason == f"{name} can only be set when the resource is created"
    assert [change.path for change in made.changes] == [name]


def test_create_only_property_does_not_block_others() -> None:
    made = decided(
        "AWS::SQS::Queue",
        {"QueueName": "b", "DelaySeconds": 2},
        observed={"QueueName": "a", "DelaySeconds": 1},
    )
    assert step(made).properties == ("DelaySeconds",)
    assert isinstance(made, Wanted)
    assert made.desired.values == {"QueueName": "b", "DelaySeconds": 1}


def test_property_coupled_to_a_refused_one_is_refused() -> None:
    live = {"Type": "String", "Value": "b", "Tier": "Advanced"}
    made = refusals(
        decided("AWS::SSM::Parameter", live, observed={"Type": "String", "Value": "a", "Tier": "Standard"})
    )
    assert [one.kind for one in made] == [Refusal.REFUSED]
    assert "Value: PutParameter sends it together with Tier, which is refused" in made[0].reason, made


def test_a_property_that_no_write_covers_refuses_the_resource_before_any_request() -> None:
    made = refusal(
        decided("AWS::SQS::QueuePolicy", {"Other": "b"}, observed={"Other": "a", "PolicyDocument": {}})
    )
    assert (made.kind, made.reason) == (
        Refusal.UPDATE_NOT_SUPPORTED,
        "AWS offers no update of Other in place",
    )


def test_a_type_without_writes_is_not_updatable() -> None:
    made = refusal(decided("AWS::Lambda::LayerVersion", {"Other": "b"}, observed={"Other": "a"}))
    assert made.kind is Refusal.UPDATE_NOT_SUPPORTED


def test_cloud_control_only_type_is_planned() -> None:
    made = step(decided("AWS::Athena::WorkGroup", {"State": "DISABLED"}, observed={"State": "ENABLED"}))
    assert made.properties == ("State",)


def test_resource_provisioned_by_cloud_control_uses_cloud_control() -> None:
    made = step(
        decided("AWS::SQS::Queue", {"Unheard": "b"}, observed={"Unheard": "a"}, provisioned_by="cc-api")
    )
    assert made.properties == ("Unheard",)


def test_refused_property_does_not_block_others() -> None:
    made = decided(
        "AWS::SNS::Topic",
        {"Subscription": [], "DisplayName": "b"},
        observed={"Subscription": [{"Protocol": "sqs", "Endpoint": "e"}], "DisplayName": "a"},
    )
    assert step(made).properties == ("DisplayName",)
    (left,) = refusals(made)
    assert left.kind is Refusal.REFUSED
    assert left.reason.startswith("Subscription: ")
    assert [change.path for change in left.changes] == ["Subscription"]


def scaled_service(count: int) -> tuple[dict[str, Any], list[Record]]:
    target = Record(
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


def test_count_outside_the_scaling_range_is_refused() -> None:
    live, siblings = scaled_service(0)
    made = refusal(
        decided("AWS::ECS::Service", live, observed={**live, "DesiredCount": 4}, siblings=siblings)
    )
    assert made.kind is Refusal.REFUSED
    assert "DesiredCount is set by scaling" in made.reason


def test_count_within_the_scaling_range_is_not_written() -> None:
    live, siblings = scaled_service(7)
    observed = {**live, "DesiredCount": 4}
    assert decided("AWS::ECS::Service", live, observed=observed, siblings=siblings) is None


def test_masked_path_without_a_live_value_is_refused() -> None:
    made = refusal(
        decided(
            "AWS::Lambda::Function",
            {"Environment": {"Variables": {"MODE": "b"}}},
            observed={"Environment": {"Variables": {"KEY": "***", "MODE": "a"}}},
        )
    )
    assert made.kind is Refusal.UNRESOLVABLE
    assert "Environment.Variables.KEY is recorded only as a mask" in made.reason


def test_masked_path_alone_creates_no_step() -> None:
    made = refusal(
        decided(
            "AWS::Lambda::Function",
            {"Environment": {"Variables": {"KEY": "real"}}},
            observed={"Environment": {"Variables": {"KEY": "***"}}},
        )
    )
    assert made.kind is Refusal.LEFT_ALONE
    assert "real" not in repr(made)


def test_no_revert_takes_an_iceberg_table_back_to_an_older_commit() -> None:
    def table(commit: str, **said: str) -> dict[str, Any]:
        return {"TableInput": {**said, "Parameters": {"table_type": "ICEBERG", "metadata_location": commit}}}

    captured, live = table("s3://b/1", Description="a"), table("s3://b/2", Description="b")
    made = refusal(decided("AWS::Glue::Table", live, observed=captured))
    assert "lose every commit since the deploy" in made.reason
    template = {"TableInput": {"Description": "a"}}
    beside = decided("AWS::Glue::Table", live, observed=captured, template=template)
    assert isinstance(beside, Wanted)
    assert beside.desired.values == table("s3://b/2", Description="a")


def test_unrecoverable_secret_does_not_block_other_properties() -> None:
    made = decided(
        "AWS::Lambda::Function",
        {"Environment": {"Variables": {"MODE": "b"}}, "MemorySize": 512},
        observed={"Environment": {"Variables": {"KEY": "***", "MODE": "a"}}, "MemorySize": 128},
    )
    assert isinstance(made, Wanted)
    assert made.step.properties == ("MemorySize",)
    assert made.refusals
    assert made.refusals[0].kind is Refusal.UNRESOLVABLE
    assert {change.at[0] for change in made.refusals[0].changes} == {"Environment"}


@pytest.mark.parametrize(
    "token", ["{{resolve:ssm-secure:/p}}", "{{resolve:ssm-secure:/p}} {{resolve:ssm:/q}}"]
)
def test_string_with_an_unresolved_token_is_kept(token: str) -> None:
    made = step(
        decided(
            "AWS::Lambda::Function",
            {"Environment": {"Variables": {"URL": "x?p=live", "MODE": "b"}}},
            observed={"Environment": {"Variables": {"URL": f"x?p={token}", "MODE": "a"}}},
        )
    )
    assert made.kept == ("Environment.Variables.URL",)


def test_live_only_values_create_no_step() -> None:
    tags = [{"Key": "team", "Value": "shop"}]
    made = refusal(
        decided("AWS::SQS::Queue", {"Tags": [*tags, {"Key": "hand", "Value": "1"}]}, template={"Tags": tags})
    )
    assert made.kind is Refusal.LEFT_ALONE
    assert made.left_alone == ("Tags[hand]",)


@pytest.mark.parametrize("first", [True, False], ids=["before the recorded", "after the recorded"])
def test_order_of_live_only_elements_creates_no_step(first: bool) -> None:
    team, hand = {"Key": "team", "Value": "shop"}, {"Key": "hand", "Value": "1"}
    live = {"Tags": [hand, team] if first else [team, hand]}
    made = refusal(decided("AWS::SQS::Queue", live, template={"Tags": [team]}))
    assert (made.kind, made.left_alone) == (Refusal.LEFT_ALONE, ("Tags[hand]",))


def test_step_keeps_values_added_to_an_empty_capture() -> None:
    made = decided(
        "AWS::SQS::Queue",
        {"Tags": [{"Key": "hand", "Value": "1"}], "DelaySeconds": 1},
        observed={"Tags": [], "DelaySeconds": 1},
        template={"DelaySeconds": 1},
        undeclared="drift",
    )
    assert made is None


def test_step_keeps_properties_missing_from_the_baseline() -> None:
    made = decided(
        "AWS::SQS::Queue",
        {"Tags": [{"Key": "hand", "Value": "1"}], "DelaySeconds": 1},
        observed={"DelaySeconds": 1},
        undeclared="drift",
    )
    assert made is None


def test_ignored_change_is_not_reverted() -> None:
    made = step(
        decided(
            "AWS::SQS::Queue",
            {"DelaySeconds": 2, "VisibilityTimeout": 2},
            observed={"DelaySeconds": 1, "VisibilityTimeout": 1},
            hidden=[("DelaySeconds",)],
        )
    )
    assert made.properties == ("VisibilityTimeout",)
    assert [change.path for change in made.changes] == ["VisibilityTimeout"]


def digest(live: Properties, observed: Mapping[str, Any] | None = None, kind: str = "AWS::SQS::Queue") -> str:
    record = Record(
        logical_id="Subject",
        resource_type=kind,
        physical_id="s",
        properties=observed or {},
        observed=observed,
    )
    examiner = examiner_of(record, (), "report")
    bound = bind(record, examiner.state, examiner.resolver)
    return live_digest(record, bound, live, examiner.context)


def test_digest_changes_with_live_values() -> None:
    assert digest({"A": 1, "B": {"C": [1, 2]}}) != digest({"A": 1, "B": {"C": [1, 3]}})
    assert digest({"A": 1}) != digest({"A": 1, "B": 2})


def test_digest_ignores_order() -> None:
    assert digest({"A": [{"x": 1, "y": 2}, {"x": 3}]}) == digest({"A": [{"x": 3}, {"y": 2, "x": 1}]})


def test_digest_ignores_read_only_properties() -> None:
    kind = "AWS::Athena::WorkGroup"
    assert digest({"State": "a", "CreationTime": "1"}, kind=kind) == digest(
        {"State": "a", "CreationTime": "2"}, kind=kind
    )


def test_digest_is_independent_of_secret_values() -> None:
    observed = {"Environment": {"Variables": {"API_TOKEN": "x", "P": "{{resolve:ssm-secure:/p}}"}}}

    def one(token: str, other: str) -> str:
        live = {"Environment": {"Variables": {"API_TOKEN": token, "P": other}}}
        return digest(live, observed, "AWS::Lambda::Function")

    assert one("first-token", "first-value") == one("second-token", "second-value")


def test_a_refused_reference_makes_the_resource_unresolvable() -> None:
    record = Record(
        logical_id="Subject", resource_type="AWS::SQS::Queue", physical_id="s", properties={"DelaySeconds": 1}
    )
    examiner = examiner_of(record, (), "report")
    bound = bind(record, examiner.state, examiner.resolver)
    bound = replace(bound, cause=Cause.REFUSED, reason="no permission")
    finding = Finding(logical_id="Subject", resource_type=record.resource_type, outcome=Outcome.DRIFTED)
    examination = Examination(record=record, finding=finding, bound=bound, live={"DelaySeconds": 2})
    made = refusal(plan_resource(examination, examiner, finding))
    assert (made.kind, made.reason) == (Refusal.UNRESOLVABLE, "no permission")


def test_malformed_value_refuses_the_resource() -> None:
    refusal = decided("AWS::Logs::LogGroup", {"RetentionInDays": 7}, observed={"RetentionInDays": ["x"]})
    assert isinstance(refusal, RefusedResource)
    assert refusal.kind is Refusal.REFUSED
    assert "shape" in refusal.reason
