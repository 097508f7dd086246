"""Which properties a plan refuses or warns about, and which similar ones it reverts."""

from collections.abc import Sequence
from typing import Any
from unittest.mock import Mock, patch

import pytest

from driftwarden.compare.coverage import UNSUPPORTED_REASON
from driftwarden.core.findings import Gap
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.safeguards.declared_warnings import list_data_losses, list_warnings
from driftwarden.remediation.safeguards.preconditions import find_blockers
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.warnings import RevertWarning
from driftwarden.resources.spec.writes import CustomWrite
from tests.support.scanners import make_record, make_scanner
from tests.support.tables import table


def build_desired(live: dict[str, Any], reverted: dict[str, Any]) -> DesiredProperties:
    return DesiredProperties(values=live | reverted, drifted=frozenset(reverted))


def list_blockers(
    kind: str, live: dict[str, Any], reverted: dict[str, Any], siblings: Sequence[ResourceState] = ()
) -> dict[str, Blocker]:
    record = make_record(kind, {})
    records = {item.logical_id: item for item in (record, *siblings)}
    context = ComparisonContext(region="eu-west-1", account_id="111122223333", siblings=records)
    return find_blockers(record, build_desired(live, reverted), live, context)


def build_scaling_target(resource: str, kind: str) -> ResourceState:
    properties = {
        "ResourceId": resource,
        "ScalableDimension": f"dynamodb:{kind}:ReadCapacityUnits",
        "ServiceNamespace": "dynamodb",
        "MinCapacity": 1,
        "MaxCapacity": 10,
    }
    return make_record("ApplicationAutoScaling::ScalableTarget", properties, logical_id="Scaling")


def build_throughput(read: int, write: int = 1) -> dict[str, Any]:
    return {"ProvisionedThroughput": {"ReadCapacityUnits": read, "WriteCapacityUnits": write}}


def build_indexes(**read_units: int) -> dict[str, Any]:
    indexes = [{"IndexName": name, **build_throughput(units)} for name, units in read_units.items()]
    return {"GlobalSecondaryIndexes": indexes}


def test_scaled_capacity_of_a_table_is_refused() -> None:
    siblings = [build_scaling_target("table/it", "table")]
    reason = (
        "ProvisionedThroughput.ReadCapacityUnits is set by scaling, which a revert would undo. If "
        "ProvisionedThroughput must change, change it manually"
    )
    assert list_blockers("DynamoDB::Table", build_throughput(20), build_throughput(5), siblings) == {
        "ProvisionedThroughput": Blocker(RefusalKind.REFUSED, reason)
    }
    assert list_blockers("DynamoDB::Table", build_throughput(20, 2), build_throughput(20), siblings) == {}


@pytest.mark.parametrize(
    ("reverted", "is_refused"),
    [
        (build_indexes(scaled=5, fixed=7), True),
        (build_indexes(fixed=7, scaled=5), True),
        (build_indexes(scaled=20, fixed=5), False),
        (build_indexes(fixed=5, scaled=20), False),
        (build_indexes(fixed=7), False),
        ({"GlobalSecondaryIndexes": None}, False),
        ({"GlobalSecondaryIndexes": [{"IndexName": "scaled", "ProvisionedThroughput": {}}]}, False),
    ],
)
def test_only_the_capacity_of_a_scaled_index_is_refused(reverted: dict[str, Any], is_refused: bool) -> None:
    siblings = [build_scaling_target("table/it/index/scaled", "index")]
    blockers = list_blockers("DynamoDB::Table", build_indexes(scaled=20, fixed=7), reverted, siblings)
    assert ("is set by scaling" in str(blockers)) is is_refused


@pytest.mark.parametrize(("field", "is_refused"), [("Name", True), ("Description", False)])
def test_only_the_create_only_field_of_an_object_is_refused(field: str, is_refused: bool) -> None:
    live = {"Name": "orders", "Description": "edited"}
    blockers = list_blockers("Glue::Table", {"TableInput": live}, {"TableInput": live | {field: "declared"}})
    reason = "TableInput.Name can only be set when the resource is created"
    assert blockers == (
        {"TableInput": Blocker(RefusalKind.UPDATE_NOT_SUPPORTED, reason)} if is_refused else {}
    )


def test_routes_of_a_definition_are_refused_and_other_properties_are_not() -> None:
    live = {"Description": "edited", "DefinedRoutes": {"GET /": {}}}
    assert list_blockers("ApiGatewayV2::Api", live, {"Description": "declared"}) == {}
    assert list_blockers("ApiGatewayV2::Api", live, {"DefinedRoutes": {}}).keys() == {"DefinedRoutes"}


@pytest.mark.parametrize(
    ("kind", "live", "reverted", "operation"),
    [
        (
            "RDS::DBSubnetGroup",
            {"SubnetIds": ["a"]},
            {"SubnetIds": [], "DBSubnetGroupDescription": "d"},
            "ModifyDBSubnetGroup",
        ),
        (
            "RDS::DBInstance",
            {"AllocatedStorage": "40"},
            {"AllocatedStorage": "20", "BackupRetentionPeriod": 7},
            "ModifyDBInstance",
        ),
        (
            "FSx::FileSystem",
            {"StorageCapacity": 2400, "FileSystemTypeVersion": "2.12"},
            {"StorageCapacity": 1200, "FileSystemTypeVersion": "2.15"},
            "",
        ),
    ],
)
def test_refusal_extends_to_a_property_that_cannot_be_sent_alone(
    kind: str, live: dict[str, Any], reverted: dict[str, Any], operation: str
) -> None:
    refused, other = reverted
    blockers = list_blockers(kind, live, reverted)
    reason = (
        f"{other} cannot be reverted, because {operation} sends it together with {refused}, whose revert is "
        "refused"
    )
    assert refused in blockers
    assert blockers.get(other) == (Blocker(RefusalKind.REFUSED, reason) if operation else None)


@pytest.mark.parametrize(
    ("kind", "name", "unreadable", "is_refused"),
    [
        ("SQS::Queue", "RedrivePolicy", ("RedrivePolicy", "New"), True),
        ("SQS::Queue", "DelaySeconds", ("New",), False),
        ("Athena::WorkGroup", "Description", ("New",), True),
        ("Scheduler::Schedule", "Description", ("New",), True),
        ("Scheduler::Schedule", "Description", ("Target", "New"), True),
        ("Scheduler::Schedule", "Description", ("Other", "New"), False),
        ("SSM::Parameter", "Description", ("New",), True),
        ("SSM::Parameter", "Tags", ("New",), False),
    ],
)
def test_write_that_may_reset_an_unreadable_value_is_refused(
    monkeypatch: pytest.MonkeyPatch, kind: str, name: str, unreadable: tuple[str, ...], is_refused: bool
) -> None:
    gaps = [
        Gap(path=unreadable, reason=UNSUPPORTED_REASON, is_unsupported=True),
        Gap(path=(name,), reason="it is write-only"),
    ]
    monkeypatch.setattr("driftwarden.remediation.safeguards.preconditions.find_gaps", lambda *_: gaps)
    reason = list_blockers(kind, {name: "edited"}, {name: "declared"}).get(name, (None, ""))[1]
    assert reason.startswith(f"the update would also replace {'.'.join(unreadable)},") is is_refused
    assert is_refused or "would also replace" not in reason


def test_rule_that_the_live_value_already_meets_refuses_but_does_not_warn(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    rule = RevertWarning("it is short", lambda desired, _: desired < 60)
    declared = {"DelaySeconds": Prop(warn=rule, refuse=rule)}
    monkeypatch.setattr("driftwarden.resources.property_changes.get_declared_properties", lambda _: declared)
    monkeypatch.setattr("driftwarden.resources.writability.get_declared_properties", lambda _: declared)
    live, reverted = {"DelaySeconds": 20}, {"DelaySeconds": 10}
    assert list_warnings(make_record("SQS::Queue", {}), build_desired(live, reverted), live) == []
    assert list_blockers("SQS::Queue", live, reverted).keys() == {"DelaySeconds"}


@table(
    "kind, live, values",
    {
        "create-only": ("DynamoDB::Table", {"TableName": "a"}, {"TableName": "b"}),
        "scaled": ("DynamoDB::Table", build_throughput(20), build_throughput(5)),
        "may need a replacement": ("ECS::Service", {"LaunchType": "FARGATE"}, {"LaunchType": "EC2"}),
    },
)
def test_property_that_is_not_written_is_not_checked(
    kind: str, live: dict[str, Any], values: dict[str, Any]
) -> None:
    record = make_record(kind, {})
    context = make_scanner(record, [build_scaling_target("table/it", "table")], "drift").context
    desired = DesiredProperties(values=values)
    assert find_blockers(record, desired, live, context) == {}
    assert list_warnings(record, desired, live) == []


def test_malformed_capacity_is_not_taken_for_a_scaled_one() -> None:
    siblings = [build_scaling_target("table/it", "table")]
    assert (
        list_blockers("DynamoDB::Table", {"ProvisionedThroughput": None}, build_throughput(5), siblings) == {}
    )


def test_type_without_writes_is_refused() -> None:
    with patch("driftwarden.resources.writability.select_writer", return_value=Mock(writes=())):
        reason = list_blockers("SQS::Queue", {}, {"DelaySeconds": 1})["DelaySeconds"].reason
    assert "cannot update this resource type" in reason


@pytest.mark.parametrize(("writes_all_properties", "is_refused"), [(False, True), (True, False)])
def test_refusal_extends_to_the_properties_of_a_custom_write(
    writes_all_properties: bool, is_refused: bool
) -> None:
    write = CustomWrite(Mock(), ("SetQueueAttributes",), writes_all_properties=writes_all_properties)
    reverted = {"QueueName": "declared", "DelaySeconds": 1}
    with (
        patch(
            "driftwarden.remediation.safeguards.preconditions.select_reader",
            return_value=Mock(writes=(write,)),
        ),
        patch(
            "driftwarden.remediation.safeguards.preconditions.get_written_properties",
            return_value=list(reverted),
        ),
    ):
        assert ("DelaySeconds" in list_blockers("SQS::Queue", {}, reverted)) is is_refused


@pytest.mark.parametrize(("live", "is_warned"), [(0, False), (9, True)])
def test_removal_is_judged_by_the_value_that_it_resets_to(live: int, is_warned: bool) -> None:
    declared = {"DelaySeconds": Prop(warn="it is slow", unset=0)}
    desired = DesiredProperties(values={}, drifted=frozenset(declared))
    with patch("driftwarden.resources.property_changes.get_declared_properties", return_value=declared):
        assert (
            bool(list_warnings(make_record("SQS::Queue", {}), desired, {"DelaySeconds": live})) is is_warned
        )


@pytest.mark.parametrize("loses_data", [True, False])
def test_only_a_marked_warning_is_a_data_loss(loses_data: bool) -> None:
    declared = {"DelaySeconds": Prop(warn=RevertWarning("it is short", loses_data=loses_data))}
    with patch("driftwarden.resources.property_changes.get_declared_properties", return_value=declared):
        losses = list_data_losses(make_record("SQS::Queue", {}), build_desired({}, {"DelaySeconds": 1}), {})
    assert bool(losses) is loses_data


def test_type_without_a_schema_has_no_warnings() -> None:
    assert list_warnings(make_record("Unknown::Thing", {}), build_desired({}, {"Size": 1}), {}) == []


def test_children_from_a_definition_are_refused_with_advice() -> None:
    name, children = next(iter(get_type_rules("AWS::ApiGateway::RestApi").defined_children.items()))
    blockers = list_blockers("ApiGateway::RestApi", {}, {name: {"GET /": {}}})
    assert blockers[name] == Blocker(RefusalKind.UPDATE_NOT_SUPPORTED, f"{name}: {children.advice}")
