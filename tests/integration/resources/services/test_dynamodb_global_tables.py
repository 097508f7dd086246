"""Reverts of DynamoDB global tables."""

from typing import Any
from unittest import mock

import pytest

from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.requests import capture_failed_update, capture_writes
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox
from tests.support.scanners import make_record

ARN = f"arn:aws:dynamodb:{REGION}:{ACCOUNT}:table/orders"
REMOTE_REGION = "eu-west-1"
KEY = [{"AttributeName": "id", "KeyType": "HASH"}]
RECORD = make_record("DynamoDB::GlobalTable", physical_id="orders")


def build_table_responses(*regions: str, **fields: Any) -> dict[str, Any]:
    table = {
        "TableName": "orders",
        "TableArn": ARN,
        "TableStatus": "ACTIVE",
        "KeySchema": KEY,
        "BillingModeSummary": {"BillingMode": "PAY_PER_REQUEST"},
        "Replicas": [{"RegionName": region, "ReplicaStatus": "ACTIVE"} for region in regions],
        **fields,
    }
    off = {
        "ContinuousBackupsDescription": {
            "PointInTimeRecoveryDescription": {"PointInTimeRecoveryStatus": "DISABLED"}
        }
    }
    return {
        "DescribeTable": {"Table": table},
        "ListTagsOfResource": {"Tags": [{"Key": "team", "Value": "shop"}]},
        "DescribeContinuousBackups": off,
        "DescribeContributorInsights": {"ContributorInsightsStatus": "DISABLED"},
    }


def build_replica(region: str, **settings: Any) -> dict[str, Any]:
    return {
        "Region": region,
        "ContributorInsightsSpecification": {"Enabled": False},
        "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": False},
        "Tags": [{"Key": "team", "Value": "shop"}],
        **settings,
    }


@pytest.mark.parametrize(
    "recorded",
    [
        [build_replica(REGION)],
        [],
        [build_replica(REGION), build_replica(REMOTE_REGION), build_replica("eu-west-2")],
    ],
)
def test_never_creates_or_deletes_replicas(recorded: list[Any]) -> None:
    requests = capture_failed_update(
        RECORD,
        build_table_responses(REGION, REMOTE_REGION),
        {"Replicas": recorded},
        because="does not create or delete replicas",
    )
    assert requests == []


def capture_regional_writes(
    responses: dict[str, Any], desired: dict[str, Any]
) -> list[tuple[str, str, dict[str, Any]]]:
    """Return (operation, region, parameters) for every write."""
    writes: list[tuple[str, str, dict[str, Any]]] = []
    original_call = UpdateContext.call

    def call(update: UpdateContext, operation: str, params: Any, *, region: str = "", **options: Any) -> Any:
        writes.append((operation, region or update.region, params))
        return original_call(update, operation, params, region=region, **options)

    with mock.patch.object(UpdateContext, "call", call):
        capture_writes(RECORD, responses, desired)
    return writes


def test_each_replica_is_changed_in_its_own_region() -> None:
    remote = build_replica(
        REMOTE_REGION,
        Tags=[{"Key": "cost", "Value": "7"}],
        PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True},
        ContributorInsightsSpecification={"Enabled": True},
    )
    requests = capture_regional_writes(
        build_table_responses(REGION, REMOTE_REGION), {"Replicas": [build_replica(REGION), remote]}
    )
    remote_arn = ARN.replace(REGION, REMOTE_REGION)
    assert requests == [
        ("UntagResource", REMOTE_REGION, {"ResourceArn": remote_arn, "TagKeys": ["team"]}),
        ("TagResource", REMOTE_REGION, {"ResourceArn": remote_arn, "Tags": [{"Key": "cost", "Value": "7"}]}),
        (
            "UpdateContinuousBackups",
            REMOTE_REGION,
            {
                "TableName": "orders",
                "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True},
            },
        ),
        (
            "UpdateContributorInsights",
            REMOTE_REGION,
            {"TableName": "orders", "ContributorInsightsAction": "ENABLE"},
        ),
    ]


def test_immutable_replica_change_blocks_all_replicas() -> None:
    desired = [build_replica(REGION, Tags=[]), build_replica(REMOTE_REGION, KMSMasterKeyId="k1")]
    requests = capture_failed_update(
        RECORD, build_table_responses(REGION, REMOTE_REGION), {"Replicas": desired}, because="KMSMasterKeyId"
    )
    assert requests == []


@pytest.mark.parametrize(
    ("desired", "expected"),
    [
        ({"DeletionProtectionEnabled": False}, {"DeletionProtectionEnabled": False}),
        ({"TableClass": ""}, {"TableClass": "STANDARD"}),
        ({"BillingMode": "PAY_PER_REQUEST"}, {"BillingMode": "PAY_PER_REQUEST"}),
        (
            {"WriteOnDemandThroughputSettings": {}},
            {"OnDemandThroughput": {"MaxWriteRequestUnits": -1}},
        ),
        (
            {"StreamSpecification": {"StreamViewType": "KEYS_ONLY"}},
            {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}},
        ),
    ],
)
def test_reverts_table_level_setting(desired: dict[str, Any], expected: dict[str, Any]) -> None:
    assert capture_writes(RECORD, build_table_responses(REGION), desired) == [
        ("UpdateTable", {"TableName": "orders", **expected})
    ]


@pytest.fixture
def recorded(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> Sandbox:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    stub_operations(
        sandbox,
        monkeypatch,
        {
            "DescribeContributorInsights": lambda p: {"ContributorInsightsStatus": "DISABLED"},
            "DescribeKinesisStreamingDestination": lambda p: {},
        },
    )
    sandbox.client("dynamodb").create_table(
        TableName="orders",
        KeySchema=KEY,
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
        Tags=[{"Key": "team", "Value": "shop"}],
    )
    sandbox.record("Orders", "AWS::DynamoDB::GlobalTable", "orders", {"TableName": "orders"})
    return sandbox


def test_reverts_deletion_protection_and_local_tags(recorded: Sandbox) -> None:
    dynamodb = recorded.client("dynamodb")
    calls = recorded.assert_round_trip(
        "Orders",
        lambda: dynamodb.update_table(TableName="orders", DeletionProtectionEnabled=True),
        expect=["DeletionProtectionEnabled"],
    )
    assert [name for name, _ in calls] == ["UpdateTable"]
    calls = recorded.assert_round_trip(
        "Orders",
        lambda: dynamodb.tag_resource(ResourceArn=ARN, Tags=[{"Key": "x", "Value": "1"}]),
        expect=["Replicas"],
    )
    assert calls == [("UntagResource", {"ResourceArn": ARN, "TagKeys": ["x"]})]


@pytest.mark.parametrize(
    ("field", "value"),
    [("BillingMode", "PROVISIONED"), ("Replicas", [build_replica(REGION), build_replica(REMOTE_REGION)])],
)
def test_plan_refuses_harmful_changes(recorded: Sandbox, field: str, value: Any) -> None:
    observed = {**recorded.read("Orders"), field: value}
    recorded.record(
        "Orders", "AWS::DynamoDB::GlobalTable", "orders", {"TableName": "orders"}, observedProperties=observed
    )
    assert [refusal.kind for refusal in recorded.plan().refused] == [RefusalKind.REFUSED]
    recorded.clear_calls()
    recorded.revert()
    assert recorded.calls == []
