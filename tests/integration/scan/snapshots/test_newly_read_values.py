"""What version 0.18.0 stored leads to the right alerts, although its successors read and compare more."""

import json
import lzma
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from tests.support import clock
from tests.support.memory import commands
from tests.support.memory.answered_account import AnsweredAccount
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.tool_estate import REGION
from tests.support.paths import ROOT

__all__ = ["memory_environment"]

RECORDING = ROOT / "tests/support/releases/upgrades/newly_read_values_0.18.0.json.xz"
"""The stored objects after that version had run `prepare`, a scan, `edit`, a scan and `accept`."""
KEY = "1234abcd-12ab-34cd-56ef-1234567890ab"
RETENTION = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}
LOCKED = {"ObjectLockEnabled": True, "VersioningConfiguration": {"Status": "Enabled"}}
LOCK = {"ObjectLockEnabled": "Enabled"}
INDEX = {"IndexName": "by-user", "Projection": {"ProjectionType": "ALL"}}
LIMITED = INDEX | {"OnDemandThroughput": {"MaxReadRequestUnits": 10}}


def encrypt(key: str, name: str) -> list[dict[str, Any]]:
    return [{name: {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": key}}]


def prepare(monkeypatch: pytest.MonkeyPatch) -> AnsweredAccount:
    """Deploy a stack whose `Old` resources had undeclared settings before the first scan."""
    monkeypatch.setattr("tests.support.cloudformation.fake.uuid4", lambda: KEY)  # The stack's id.
    account = AnsweredAccount(monkeypatch, "s3", "dynamodb", "cognito-idp", "firehose")
    encryption = {
        "ServerSideEncryptionConfiguration": encrypt("alias/aws/s3", "ServerSideEncryptionByDefault")
    }
    targets = [{"LaunchTemplateConfigurations": [{"LaunchTemplateId": "lt-1"}]}]
    account.deploy(
        "Shop",
        OldBucket=("AWS::S3::Bucket", "old", LOCKED),
        EditedBucket=("AWS::S3::Bucket", "edited", LOCKED),
        Rekeyed=("AWS::S3::Bucket", "rekeyed", {"BucketEncryption": encryption}),
        OldTable=("AWS::DynamoDB::Table", "old-table", {"GlobalSecondaryIndexes": [INDEX]}),
        EditedTable=("AWS::DynamoDB::Table", "edited-table", {"GlobalSecondaryIndexes": [INDEX]}),
        EditedStream=(
            "AWS::KinesisFirehose::DeliveryStream",
            "clicks",
            {"ExtendedS3DestinationConfiguration": {"FileExtension": ".json"}},
        ),
        OldClient=("AWS::Cognito::UserPoolClient", "client", {"UserPoolId": "pool", "GenerateSecret": True}),
        Hosts=("AWS::EC2::LaunchTemplate", "lt-1", {"LaunchTemplateData": {"ImageId": "ami-1"}}),
        Images=("AWS::ImageBuilder::DistributionConfiguration", "images", {"Distributions": targets}),
    )
    account.resources["pool|client"] = account.resources["client"] | {"ClientId": "client"}
    answers = account.answers
    answers["GetBucketVersioning"] = {name: {"Status": "Enabled"} for name in ("old", "edited")}
    answers["GetObjectLockConfiguration"] = {
        "old": {"ObjectLockConfiguration": LOCK | {"Rule": RETENTION}},
        "edited": {"ObjectLockConfiguration": LOCK},
    }
    storage_class = {"DefaultStorageClassConfiguration": {"DefaultStorageClass": "INTELLIGENT_TIERING"}}
    answers["GetBucketDefaultStorageClass"] = {"old": storage_class}
    answers["GetBucketNotificationConfiguration"] = {"old": {"EventBridgeConfiguration": {}}}
    rules = encrypt(KEY, "ApplyServerSideEncryptionByDefault")
    answers["GetBucketEncryption"] = {"rekeyed": {"ServerSideEncryptionConfiguration": {"Rules": rules}}}
    answers["DescribeTable"] = {
        "old-table": {"Table": {"GlobalSecondaryIndexes": [LIMITED]}},
        "edited-table": {"Table": {"GlobalSecondaryIndexes": [INDEX]}},
    }
    secret = {"ClientSecretId": "added", "ClientSecretCreateDate": datetime(2025, 1, 1, tzinfo=UTC)}
    answers["ListUserPoolClientSecrets"] = {"client": {"ClientSecrets": [secret]}}
    set_extension(account, ".json")
    release(account, 1)
    return account


def set_extension(account: AnsweredAccount, extension: str) -> None:
    destinations = [{"ExtendedS3DestinationDescription": {"FileExtension": extension}}]
    account.answers["DescribeDeliveryStream"] = {
        "clicks": {"DeliveryStreamDescription": {"Destinations": destinations}}
    }


def release(account: AnsweredAccount, version: int) -> None:
    account.resources["lt-1"] = {"DefaultVersionNumber": str(version), "LatestVersionNumber": str(version)}
    versions = [{"LaunchTemplateData": {"ImageId": f"ami-{version}"}}]
    account.answers["DescribeLaunchTemplateVersions"] = {"lt-1": {"LaunchTemplateVersions": versions}}


def edit(account: AnsweredAccount) -> None:
    account.answers["GetObjectLockConfiguration"]["edited"] = {
        "ObjectLockConfiguration": LOCK | {"Rule": RETENTION}
    }
    account.answers["DescribeTable"]["edited-table"] = {"Table": {"GlobalSecondaryIndexes": [LIMITED]}}
    set_extension(account, ".gz")
    release(account, 2)


def accept(alert: dict[str, Any]) -> None:
    ids = [item["id"] for item in alert["findings"] if item["logicalId"].startswith("Edited")]
    options = ("--source", "cloudformation", "--stack-region", REGION, "--reason", "wanted", "--yes")
    result = commands.run("accept", *ids, *options)
    assert result.status == 0, result.output


def scan(account: AnsweredAccount) -> list[dict[str, Any]]:
    clock.advance(timedelta(hours=1))
    return account.scan("Shop", undeclared="drift")


def test_upgrade_alerts_only_about_a_declared_value_that_differs(monkeypatch: pytest.MonkeyPatch) -> None:
    account = prepare(monkeypatch)
    edit(account)
    for key, text in json.loads(lzma.decompress(RECORDING.read_bytes())).items():
        account.replace_object(key, text.encode())
    clock.advance(timedelta(hours=4))

    (alert,) = scan(account)
    assert [item["logicalId"] for item in alert["findings"]] == ["Rekeyed"]
    assert alert["notCompared"] == []
    assert "The value is no longer considered drift" in account.messages[-1]["email"]
    assert scan(account) == []

    (history,) = (json.loads(body) for key, body in account.objects.items() if key.startswith("findings/"))
    assert {(item["logicalId"], item["path"]): item["state"] for item in history["findings"]} == {
        ("EditedBucket", "ObjectLockConfiguration.Rule"): "accepted",
        ("EditedStream", "FileExtension"): "accepted",
        ("EditedTable", "IndexRequestLimits"): "accepted",
        ("Hosts", "DefaultVersion"): "resolved",
        ("Hosts", "LaunchTemplateData.ImageId"): "resolved",
        ("Rekeyed", "BucketEncryption.ServerSideEncryptionConfiguration"): "persisting",
    }

    account.answers["GetBucketNotificationConfiguration"] = {}
    (alert,) = scan(account)
    assert [item["path"] for item in alert["findings"] if item["logicalId"] == "OldBucket"] == [
        "EventBridgeDelivery"
    ]


def test_limit_that_is_added_to_an_index_is_one_finding(monkeypatch: pytest.MonkeyPatch) -> None:
    account = prepare(monkeypatch)
    (first,) = scan(account)
    assert "OldTable" in [item["logicalId"] for item in first["findings"]]
    edit(account)
    (alert,) = scan(account)
    paths = [item["path"] for item in alert["findings"] if item["logicalId"] == "EditedTable"]
    assert paths == ["GlobalSecondaryIndexes"]
