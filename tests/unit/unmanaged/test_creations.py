"""Which CloudTrail records count as creations, and how their resources are named."""

import pytest

from driftwarden.unmanaged.creations import join_windows, list_creations
from driftwarden.unmanaged.watchlist import build_logical_id
from tests.support.scan.cloudtrail_records import Record, build_record

TIME = {"eventTime": "2026-03-01T10:00:00Z"}
INSTANCES = {"instancesSet": {"items": [{"instanceId": "i-1"}, {"instanceId": "i-2"}]}}
LAUNCH = build_record("ec2", "RunInstances", {}, INSTANCES) | TIME


@pytest.mark.parametrize(
    ("record", "ids"),
    [
        (LAUNCH, ["i-1", "i-2"]),
        (LAUNCH | {"errorCode": "Client.DryRunOperation"}, []),
        (LAUNCH | {"responseElements": "HIDDEN"}, []),
        (LAUNCH | {"userIdentity": {"invokedBy": "autoscaling.amazonaws.com"}}, []),
        (LAUNCH | {"userAgent": "autoscaling.amazonaws.com"}, ["i-1", "i-2"]),
        *(
            (LAUNCH | {"userIdentity": {"invokedBy": f"{service}.amazonaws.com"}}, ["i-1", "i-2"])
            for service in ("cloudformation", "ssm", "states")
        ),
        (build_record("iam", "CreateSAMLProvider", {}, {"sAMLProviderArn": "arn"}), ["arn"]),
        (build_record("iam", "UpdateUser", {"userName": "old", "newUserName": "new"}), ["new"]),
        (build_record("iam", "UpdateUser", {"userName": "old", "newPath": "/a/"}), []),
        (build_record("transfer", "CreateUser", {"userName": "ann"}), []),
        (build_record("kms", "CreateKey", {}, {"keyMetadata": {"keyId": "k", "keyManager": "AWS"}}), []),
    ],
)
def test_created_ids(record: Record, ids: list[str]) -> None:
    assert [creation.physical_id for creation in list_creations(record | TIME)] == ids


def test_region_that_the_fleet_does_not_select_has_only_iam_resources() -> None:
    user = build_record("iam", "CreateUser", {"userName": "ann"}) | TIME
    assert [len(list_creations(record, is_global_only=True)) for record in (user, LAUNCH)] == [1, 0]


def test_close_windows_are_joined() -> None:
    times = [f"2026-03-01T10:{minute:02}:00Z" for minute in (0, 1, 3, 4, 30, 31)]
    windows = zip(times[::2], times[1::2], strict=True)
    assert join_windows(windows) == [(times[0], times[3]), (times[4], times[5])]


@pytest.mark.parametrize(
    ("first", "second", "is_same"),
    [
        ("SQS::Queue https://queue.amazonaws.com/1/a", "SQS::Queue https://sqs.amazonaws.com/1/a", True),
        (
            "SecretsManager::Secret a/b",
            "SecretsManager::Secret arn:aws:secretsmanager:r:1:secret:a/b-Ab12Cd",
            True,
        ),
        ("DynamoDB::Table orders", "DynamoDB::GlobalTable orders", True),
        ("KMS::Key mrk-1", "KMS::ReplicaKey mrk-1", True),
        ("RDS::DBCluster Graph", "Neptune::DBCluster graph", True),
        ("IAM::Role admin", "IAM::User admin", False),
        ("IAM::User a.b", "IAM::User a-b", False),
        (
            "IAM::OIDCProvider arn:oidc-provider/a.com/id",
            "IAM::OIDCProvider arn:oidc-provider/b.com/id",
            False,
        ),
    ],
)
def test_logical_id_identifies_one_resource(first: str, second: str, is_same: bool) -> None:
    ids = {build_logical_id(*f"AWS::{resource}".split()) for resource in (first, second)}
    assert (len(ids) == 1) is is_same


def test_overlapping_windows_are_joined() -> None:
    one, two, three, four = (f"2026-03-01T0{hour}:00:00Z" for hour in (1, 2, 3, 4))
    assert join_windows([(one, three), (two, four)]) == [(one, four)]
