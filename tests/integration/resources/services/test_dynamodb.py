"""Reverts of DynamoDB tables."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.requests import capture_failed_update, capture_writes
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox
from tests.support.scanners import make_record

Calls = list[tuple[str, dict[str, Any]]]

ARN = f"arn:aws:dynamodb:{REGION}:{ACCOUNT}:table/orders"
STREAM = f"arn:aws:kinesis:{REGION}:{ACCOUNT}:stream/changes"
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
MORE_UNITS = {"ReadCapacityUnits": 9, "WriteCapacityUnits": 9}
KEY = [{"AttributeName": "id", "KeyType": "HASH"}]
BY_SHOP = {
    "IndexName": "byShop",
    "KeySchema": [{"AttributeName": "shop", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
DEFINITIONS = [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "shop")]
TAGS = [{"Key": "team", "Value": "shop"}, {"Key": "cost", "Value": "7"}]
RESOURCE_POLICY = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "dynamodb:GetItem", "Resource": ARN}],
}


class Table:
    """The table under test, with stubs for the operations that moto lacks."""

    def __init__(self, sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
        self.sandbox = sandbox
        self.dynamodb = sandbox.client("dynamodb")
        self.insights = "DISABLED"
        self.destinations: list[dict[str, str]] = []
        stub_operations(
            sandbox,
            monkeypatch,
            {
                "DescribeContributorInsights": lambda p: {"ContributorInsightsStatus": self.insights},
                "UpdateContributorInsights": self._set_insights,
                "DescribeKinesisStreamingDestination": lambda p: {
                    "KinesisDataStreamDestinations": self.destinations
                },
                "EnableKinesisStreamingDestination": lambda p: self.destinations.append(
                    {"StreamArn": p["StreamArn"], "DestinationStatus": "ACTIVE"}
                ),
                "DisableKinesisStreamingDestination": lambda p: self.destinations.clear(),
            },
        )

    def _set_insights(self, params: dict[str, Any]) -> None:
        self.insights = f"{params['ContributorInsightsAction']}D"

    def create(self, **fields: Any) -> Table:
        basis = {"BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS}
        self.dynamodb.create_table(
            TableName="orders",
            **{
                "KeySchema": KEY,
                "AttributeDefinitions": DEFINITIONS[: 2 if "GlobalSecondaryIndexes" in fields else 1],
                "Tags": TAGS,
                **(fields if "BillingMode" in fields else {**basis, **fields}),
            },
        )
        return self

    def record(self, **template: Any) -> Table:
        self.sandbox.record("Orders", "AWS::DynamoDB::Table", "orders", {"TableName": "orders", **template})
        return self

    def update(self, **fields: Any) -> None:
        self.dynamodb.update_table(TableName="orders", **fields)

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> Calls:
        return self.sandbox.assert_round_trip("Orders", edit, expect=expect)


@pytest.fixture
def table(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> Table:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return Table(sandbox, monkeypatch)


def test_reverts_capacity(table: Table) -> None:
    table.create().record(ProvisionedThroughput=UNITS)
    calls = table.assert_round_trip(
        lambda: table.update(ProvisionedThroughput=MORE_UNITS),
        "ProvisionedThroughput.ReadCapacityUnits",
        "ProvisionedThroughput.WriteCapacityUnits",
    )
    assert calls == [("UpdateTable", {"TableName": "orders", "ProvisionedThroughput": UNITS})]


def test_disabling_deletion_protection_warns(table: Table) -> None:
    table.create().record()
    calls = table.assert_round_trip(
        lambda: table.update(DeletionProtectionEnabled=True), "DeletionProtectionEnabled"
    )
    assert calls == [("UpdateTable", {"TableName": "orders", "DeletionProtectionEnabled": False})]
    table.update(DeletionProtectionEnabled=True)
    assert any("deletion protection is disabled" in text for text in table.sandbox.list_warnings())


def test_disables_added_stream(table: Table) -> None:
    table.create().record()
    observed = {**table.sandbox.read("Orders"), "StreamSpecification": {}}
    table.sandbox.record("Orders", "AWS::DynamoDB::Table", "orders", observedProperties=observed)
    view = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    calls = table.assert_round_trip(lambda: table.update(StreamSpecification=view), "StreamSpecification")
    assert [params["StreamSpecification"] for _, params in calls] == [{"StreamEnabled": False}]
    assert table.sandbox.read("Orders").get("StreamSpecification") is None


def test_reverts_point_in_time_recovery(table: Table) -> None:
    table.create().record()

    def recover(enabled: bool) -> None:
        table.dynamodb.update_continuous_backups(
            TableName="orders", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": enabled}
        )

    path = "PointInTimeRecoverySpecification"
    ((operation, params),) = table.assert_round_trip(
        lambda: recover(True), f"{path}.PointInTimeRecoveryEnabled", f"{path}.RecoveryPeriodInDays"
    )
    assert (operation, params[path]) == ("UpdateContinuousBackups", {"PointInTimeRecoveryEnabled": False})


def set_ttl(table: Table, attribute: str, *, enabled: bool = True) -> None:
    table.dynamodb.update_time_to_live(
        TableName="orders", TimeToLiveSpecification={"Enabled": enabled, "AttributeName": attribute}
    )


def test_undeclared_ttl_that_a_deploy_captured_can_be_turned_off(table: Table) -> None:
    table.create()
    set_ttl(table, "until")
    table.record()
    assert table.sandbox.find_drift() == {"Orders": ["TimeToLiveSpecification"]}
    assert [result.status for result in table.sandbox.revert()] == ["reverted"]
    assert table.sandbox.find_drift() == {}


def test_enabling_ttl_warns(table: Table) -> None:
    table.create()
    set_ttl(table, "until")
    table.record(TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
    calls = table.assert_round_trip(lambda: set_ttl(table, "until", enabled=False), "TimeToLiveSpecification")
    assert [params["TimeToLiveSpecification"] for _, params in calls] == [
        {"Enabled": True, "AttributeName": "until"}
    ]
    set_ttl(table, "until", enabled=False)
    assert any("are deleted" in text for text in table.sandbox.list_warnings())


def test_refuses_ttl_attribute_change(table: Table) -> None:
    table.create()
    set_ttl(table, "until")
    table.record(TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
    set_ttl(table, "until", enabled=False)
    set_ttl(table, "created")
    assert [refusal.kind for refusal in table.sandbox.plan().refused] == [RefusalKind.REFUSED]
    table.sandbox.clear_calls()
    table.sandbox.revert()
    assert table.sandbox.calls == []


def test_reverts_contributor_insights(table: Table) -> None:
    table.create().record()

    def edit() -> None:
        table.insights = "ENABLED"

    ((operation, params),) = table.assert_round_trip(edit, "ContributorInsightsSpecification.Enabled")
    assert (operation, params["ContributorInsightsAction"]) == ("UpdateContributorInsights", "DISABLE")


def test_restores_kinesis_destination(table: Table) -> None:
    table.create()
    table.destinations.append({"StreamArn": STREAM, "DestinationStatus": "ACTIVE"})
    table.record()
    calls = table.assert_round_trip(table.destinations.clear, "KinesisStreamSpecification")
    assert calls == [("EnableKinesisStreamingDestination", {"TableName": "orders", "StreamArn": STREAM})]


def test_restores_resource_policy(table: Table) -> None:
    table.create()
    table.dynamodb.put_resource_policy(ResourceArn=ARN, Policy=json.dumps(RESOURCE_POLICY))
    table.record()
    ((operation, params),) = table.assert_round_trip(
        lambda: table.dynamodb.delete_resource_policy(ResourceArn=ARN), "ResourcePolicy"
    )
    assert (operation, json.loads(params["Policy"])) == ("PutResourcePolicy", RESOURCE_POLICY)
    assert set(params) == {"ResourceArn", "Policy"}


@pytest.mark.parametrize(
    ("edit", "written"),
    [
        (lambda d: d.tag_resource(ResourceArn=ARN, Tags=[{"Key": "x", "Value": "1"}]), ["UntagResource"]),
        (lambda d: d.untag_resource(ResourceArn=ARN, TagKeys=["cost", "team"]), ["TagResource"]),
        (lambda d: d.untag_resource(ResourceArn=ARN, TagKeys=["cost"]), ["TagResource"]),
    ],
    ids=["added", "both-removed", "removed"],
)
def test_sends_only_tag_difference(table: Table, edit: Callable[[Any], object], written: list[str]) -> None:
    table.create().record()
    assert [name for name, _ in table.assert_round_trip(lambda: edit(table.dynamodb), "Tags")] == written


def test_recreates_deleted_index(table: Table) -> None:
    index = {**BY_SHOP, "ProvisionedThroughput": UNITS}
    table.create(GlobalSecondaryIndexes=[index]).record(GlobalSecondaryIndexes=[index])
    calls = table.assert_round_trip(
        lambda: table.update(GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "byShop"}}]),
        "GlobalSecondaryIndexes",
    )
    assert calls == [
        (
            "UpdateTable",
            {
                "TableName": "orders",
                "AttributeDefinitions": DEFINITIONS,
                "GlobalSecondaryIndexUpdates": [{"Create": index}],
            },
        )
    ]


def test_reverts_index_capacity(table: Table) -> None:
    index = {**BY_SHOP, "ProvisionedThroughput": UNITS}
    table.create(GlobalSecondaryIndexes=[index]).record(GlobalSecondaryIndexes=[index])
    sized = {"IndexName": "byShop", "ProvisionedThroughput": MORE_UNITS}
    calls = table.assert_round_trip(
        lambda: table.update(GlobalSecondaryIndexUpdates=[{"Update": sized}]),
        "GlobalSecondaryIndexes",
    )
    assert [params["GlobalSecondaryIndexUpdates"] for _, params in calls] == [
        [{"Update": {"IndexName": "byShop", "ProvisionedThroughput": UNITS}}]
    ]


RECORD = make_record("DynamoDB::Table", {"ProvisionedThroughput": UNITS}, physical_id="orders")
LIMITS = {"MaxReadRequestUnits": 10, "MaxWriteRequestUnits": 20}


def build_table_responses(**fields: Any) -> dict[str, Any]:
    table = {
        "TableName": "orders",
        "TableArn": ARN,
        "TableStatus": "ACTIVE",
        "KeySchema": KEY,
        "AttributeDefinitions": DEFINITIONS,
        "ProvisionedThroughput": UNITS,
        **fields,
    }
    return {"DescribeTable": {"Table": table}}


ON_DEMAND = {
    "BillingModeSummary": {"BillingMode": "PAY_PER_REQUEST"},
    "ProvisionedThroughput": {"ReadCapacityUnits": 0, "WriteCapacityUnits": 0},
}


def capture_table_updates(responses: dict[str, Any], desired: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the UpdateTable requests without `TableName`."""
    requests = capture_writes(RECORD, responses, desired)
    assert {name for name, _ in requests} <= {"UpdateTable"}
    return [{k: v for k, v in params.items() if k != "TableName"} for _, params in requests]


def test_sends_one_kind_of_change_per_call() -> None:
    desired = {
        "DeletionProtectionEnabled": True,
        "TableClass": "STANDARD_INFREQUENT_ACCESS",
        "SSESpecification": {"SSEEnabled": True, "SSEType": "KMS", "KMSMasterKeyId": "k1"},
        "StreamSpecification": {"StreamViewType": "KEYS_ONLY"},
        "ProvisionedThroughput": MORE_UNITS,
    }
    assert capture_table_updates(build_table_responses(), desired) == [
        {"DeletionProtectionEnabled": True},
        {"SSESpecification": {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "k1"}},
        {"TableClass": "STANDARD_INFREQUENT_ACCESS"},
        {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}},
        {"ProvisionedThroughput": MORE_UNITS},
    ]


@pytest.mark.parametrize(
    "unsettled",
    [
        {"TableStatus": "UPDATING"},
        {"SSEDescription": {"Status": "UPDATING"}},
        {"GlobalSecondaryIndexes": [{**BY_SHOP, "IndexStatus": "CREATING"}]},
    ],
)
def test_waits_for_active_table_between_changes(unsettled: dict[str, Any]) -> None:
    live_responses, busy = (
        build_table_responses()["DescribeTable"],
        build_table_responses(**unsettled)["DescribeTable"],
    )
    desired = {"DeletionProtectionEnabled": True, "TableClass": "STANDARD_INFREQUENT_ACCESS"}
    assert len(capture_table_updates({"DescribeTable": [live_responses, busy, live_responses]}, desired)) == 2
    with pytest.raises(UpdateFailed, match="still being updated"):
        capture_table_updates({"DescribeTable": [live_responses, busy, busy, busy]}, desired)


def test_unrelated_change_keeps_billing_mode() -> None:
    (request,) = capture_table_updates(
        build_table_responses(**ON_DEMAND), {"DeletionProtectionEnabled": True}
    )
    assert "BillingMode" not in request


@pytest.mark.parametrize("empty", [{}, {"ReadCapacityUnits": 0, "WriteCapacityUnits": 0}])
def test_missing_capacity_does_not_switch_billing_mode(empty: dict[str, Any]) -> None:
    requests = capture_failed_update(
        RECORD,
        build_table_responses(),
        {"ProvisionedThroughput": empty},
        because="no provisioned capacity for the table",
    )
    assert requests == []


def test_a_table_without_recorded_capacity_is_left_on_demand() -> None:
    responses = build_table_responses(**ON_DEMAND)
    requests = capture_failed_update(
        RECORD, responses, {"BillingMode": "PROVISIONED"}, because="no provisioned capacity for the table"
    )
    assert requests == []


def test_switch_to_provisioned_includes_indexes() -> None:
    index = {**BY_SHOP, "ProvisionedThroughput": UNITS}
    record = make_record("DynamoDB::Table", {"GlobalSecondaryIndexes": [index]}, physical_id="orders")
    responses = build_table_responses(**ON_DEMAND, GlobalSecondaryIndexes=[BY_SHOP])
    requests = capture_writes(
        record, responses, {"ProvisionedThroughput": UNITS, "GlobalSecondaryIndexes": [index]}
    )
    assert [params for _, params in requests] == [
        {
            "TableName": "orders",
            "BillingMode": "PROVISIONED",
            "ProvisionedThroughput": UNITS,
            "GlobalSecondaryIndexUpdates": [
                {"Update": {"IndexName": "byShop", "ProvisionedThroughput": UNITS}}
            ],
        }
    ]


def test_reverts_only_index_insights() -> None:
    index = {**BY_SHOP, "ContributorInsightsSpecification": {"Enabled": True, "Mode": "THROTTLED_KEYS"}}
    record = make_record("DynamoDB::Table", {"GlobalSecondaryIndexes": [index]}, physical_id="orders")
    disabled = {"DescribeContributorInsights": {"ContributorInsightsStatus": "DISABLED"}}
    responses = {**build_table_responses(GlobalSecondaryIndexes=[BY_SHOP]), **disabled}
    assert capture_writes(record, responses, {"GlobalSecondaryIndexes": [index]}) == [
        (
            "UpdateContributorInsights",
            {
                "TableName": "orders",
                "IndexName": "byShop",
                "ContributorInsightsAction": "ENABLE",
                "ContributorInsightsMode": "THROTTLED_KEYS",
            },
        )
    ]


def test_an_index_without_recorded_capacity_keeps_the_table_on_demand() -> None:
    responses = build_table_responses(**ON_DEMAND, GlobalSecondaryIndexes=[BY_SHOP])
    requests = capture_failed_update(
        RECORD, responses, {"ProvisionedThroughput": UNITS}, because="no provisioned capacity for an index"
    )
    assert requests == []


def test_switch_to_on_demand_sends_only_mode() -> None:
    assert capture_table_updates(build_table_responses(), {"BillingMode": "PAY_PER_REQUEST"}) == [
        {"BillingMode": "PAY_PER_REQUEST"}
    ]


def test_keeps_scaled_capacity_and_reverts_the_rest() -> None:
    targets = {"DescribeScalableTargets": {"ScalableTargets": [{"ResourceId": "table/orders"}]}}
    desired = {"ProvisionedThroughput": MORE_UNITS, "DeletionProtectionEnabled": True}
    requests = capture_failed_update(
        RECORD, {**build_table_responses(), **targets}, desired, because="Application Auto Scaling manages"
    )
    assert [params for _, params in requests] == [{"TableName": "orders", "DeletionProtectionEnabled": True}]


def test_keeps_scaled_index_capacity() -> None:
    index = {**BY_SHOP, "ProvisionedThroughput": UNITS}
    record = make_record("DynamoDB::Table", {"GlobalSecondaryIndexes": [index]}, physical_id="orders")
    targets = {"DescribeScalableTargets": {"ScalableTargets": [{"ResourceId": "table/orders/index/byShop"}]}}
    live_responses = build_table_responses(
        GlobalSecondaryIndexes=[{**index, "ProvisionedThroughput": MORE_UNITS}]
    )
    requests = capture_failed_update(
        record,
        {**live_responses, **targets},
        {"GlobalSecondaryIndexes": [index]},
        because="manages the capacity of table/orders/index/byShop",
    )
    assert requests == []


def test_view_type_change_recreates_stream() -> None:
    live_responses = build_table_responses(
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    )
    desired = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    assert capture_table_updates(live_responses, desired) == [
        {"StreamSpecification": {"StreamEnabled": False}},
        {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}},
    ]


def test_creates_index_before_deleting_another() -> None:
    other = {**BY_SHOP, "IndexName": "byHand"}
    live_responses = build_table_responses(**ON_DEMAND, GlobalSecondaryIndexes=[other])
    assert capture_table_updates(live_responses, {"GlobalSecondaryIndexes": [BY_SHOP]}) == [
        {"AttributeDefinitions": DEFINITIONS, "GlobalSecondaryIndexUpdates": [{"Create": BY_SHOP}]},
        {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "byHand"}}]},
    ]


@pytest.mark.parametrize(
    "desired",
    [
        {"GlobalSecondaryIndexes": [{**BY_SHOP, "Projection": {"ProjectionType": "KEYS_ONLY"}}]},
        {"AttributeDefinitions": DEFINITIONS[:1]},
    ],
)
def test_immutable_index_change_sends_nothing(desired: dict[str, Any]) -> None:
    responses = build_table_responses(**ON_DEMAND, GlobalSecondaryIndexes=[BY_SHOP])
    requests = capture_failed_update(RECORD, responses, desired, because="index")
    assert requests == []


@pytest.mark.parametrize(
    ("desired", "expected"),
    [
        ({"OnDemandThroughput": {}}, {"MaxReadRequestUnits": -1, "MaxWriteRequestUnits": -1}),
        (
            {"OnDemandThroughput": {"MaxReadRequestUnits": 7}},
            {"MaxReadRequestUnits": 7, "MaxWriteRequestUnits": -1},
        ),
    ],
)
def test_removes_undeclared_limits(desired: dict[str, Any], expected: dict[str, int]) -> None:
    live_responses = build_table_responses(**ON_DEMAND, OnDemandThroughput=LIMITS)
    assert capture_table_updates(live_responses, desired) == [{"OnDemandThroughput": expected}]


@pytest.mark.parametrize(
    ("desired", "expected"),
    [
        ({"SSESpecification": {}}, {"SSESpecification": {"Enabled": False}}),
        ({"TableClass": ""}, {"TableClass": "STANDARD"}),
        ({"StreamSpecification": {}}, {"StreamSpecification": {"StreamEnabled": False}}),
    ],
)
def test_unset_properties_send_reset_values(desired: dict[str, Any], expected: dict[str, Any]) -> None:
    live_responses = build_table_responses(
        SSEDescription={"Status": "ENABLED", "SSEType": "KMS", "KMSMasterKeyArn": "k1"},
        TableClassSummary={"TableClass": "STANDARD_INFREQUENT_ACCESS"},
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    )
    assert capture_table_updates(live_responses, desired) == [expected]


def test_disables_ttl_using_live_attribute() -> None:
    expiry = {"TimeToLiveDescription": {"TimeToLiveStatus": "ENABLED", "AttributeName": "until"}}
    requests = capture_writes(
        RECORD, {**build_table_responses(), "DescribeTimeToLive": expiry}, {"TimeToLiveSpecification": {}}
    )
    specification = {"Enabled": False, "AttributeName": "until"}
    assert requests == [
        ("UpdateTimeToLive", {"TableName": "orders", "TimeToLiveSpecification": specification})
    ]


def test_new_kinesis_destination_is_enabled_only_after_the_old_one_is_disabled() -> None:
    def describe(*statuses: str) -> dict[str, Any]:
        old = [{"StreamArn": f"{STREAM}-old", "DestinationStatus": status} for status in statuses]
        streams = [{"KinesisDataStreamDestinations": [destination]} for destination in old]
        return {**build_table_responses(), "DescribeKinesisStreamingDestination": streams}

    desired = {"KinesisStreamSpecification": {"StreamArn": STREAM}}
    requests = capture_writes(RECORD, describe("ACTIVE", "DISABLING", "DISABLED"), desired)
    assert [(name, params["StreamArn"]) for name, params in requests] == [
        ("DisableKinesisStreamingDestination", f"{STREAM}-old"),
        ("EnableKinesisStreamingDestination", STREAM),
    ]
    stuck = capture_failed_update(RECORD, describe("ACTIVE", "DISABLING"), desired, because="timed out")
    assert stuck == requests[:1]


def test_a_changed_precision_keeps_the_kinesis_destination() -> None:
    streams = {"KinesisDataStreamDestinations": [{"StreamArn": STREAM, "DestinationStatus": "ACTIVE"}]}
    live_responses = {**build_table_responses(), "DescribeKinesisStreamingDestination": streams}
    precise = {"ApproximateCreationDateTimePrecision": "MICROSECOND"}
    requests = capture_writes(
        RECORD, live_responses, {"KinesisStreamSpecification": {"StreamArn": STREAM, **precise}}
    )
    assert requests == [
        (
            "UpdateKinesisStreamingDestination",
            {"TableName": "orders", "StreamArn": STREAM, "UpdateKinesisStreamingConfiguration": precise},
        )
    ]


def test_empty_baseline_deletes_resource_policy() -> None:
    live_responses = {**build_table_responses(), "GetResourcePolicy": {"Policy": json.dumps(RESOURCE_POLICY)}}
    assert capture_writes(RECORD, live_responses, {"ResourcePolicy": {}}) == [
        ("DeleteResourcePolicy", {"ResourceArn": ARN})
    ]
