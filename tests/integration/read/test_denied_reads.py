"""A denied secondary call hides only the properties that it returns."""

import json
from typing import Any

import pytest
from botocore.client import BaseClient

from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.handlers.scanner import ACCOUNT, ScannerHarness
from tests.support.handlers.shop_stack import CANARY, REFERENCE, STATE_KEY, get_changes
from tests.support.memory.memory_aws import build_client_error

BLOCK = dict.fromkeys(
    ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets"), True
)
BLOCK_PATH = "Data.PublicAccessBlockConfiguration.BlockPublicPolicy"
ENCRYPTION = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}
TEMPLATE = {
    "BucketName": "data",
    "PublicAccessBlockConfiguration": {"BlockPublicPolicy": True},
    "Tags": [{"Key": "password", "Value": REFERENCE}],
}


class Bucket:
    """A stack with one bucket. Requests for it whose operation is in `denied` fail."""

    def __init__(self, harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch, source: str) -> None:
        self.harness, self.source, self.s3 = harness, source, harness.s3
        self.denied: set[str] = set()
        self.deploys = self.scans = 0
        self.cloudformation = FakeCloudFormation(monkeypatch)
        self.key = f"{ACCOUNT}/us-east-1/{'' if source == 'cdkd' else 'cfn.'}Shop.json"
        original = BaseClient._make_api_call

        def call(client: Any, operation: str, params: Any) -> Any:
            if operation in self.denied and params.get("Bucket") == "data":
                raise build_client_error("AccessDenied", operation, message=CANARY)
            try:
                return original(client, operation, params)
            except NotImplementedError as missing:
                raise build_client_error("UnknownOperation", operation) from missing

        monkeypatch.setattr(BaseClient, "_make_api_call", call)
        get_client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": CANARY}))
        self.s3.create_bucket(Bucket="data")
        self.set_block()
        self.set_tags()
        if source == "cdkd":
            self.s3.create_bucket(Bucket="state")
            monkeypatch.setenv("STATE_BUCKET", "state")
            monkeypatch.setenv("CDKD_STATE_BUCKET", "state")
        self.deploy()

    def deploy(self) -> None:
        self.deploys += 1
        if self.source != "cdkd":
            self.cloudformation.deploy("Shop", {"Data": ("AWS::S3::Bucket", "data", TEMPLATE)})
            return
        observed = TEMPLATE | {"PublicAccessBlockConfiguration": BLOCK}
        row = {"physicalId": "data", "resourceType": "AWS::S3::Bucket", "properties": TEMPLATE}
        resources = {"Data": row | {"observedProperties": observed}}
        state = {"version": 8, "lastModified": self.deploys, "resources": resources}
        self.s3.put_object(Bucket="state", Key=STATE_KEY, Body=json.dumps(state))

    def set_block(self, **changes: bool) -> None:
        self.s3.put_public_access_block(Bucket="data", PublicAccessBlockConfiguration=BLOCK | changes)

    def set_tags(self, **tags: str) -> None:
        pairs = [{"Key": key, "Value": value} for key, value in ({"password": CANARY} | tags).items()]
        self.s3.put_bucket_tagging(Bucket="data", Tagging={"TagSet": pairs})

    def scan(self, *denied: str) -> dict[str, Any]:
        self.denied, self.scans = set(denied), self.scans + 1
        event = {"stack": "Shop", "region": "us-east-1", "source": self.source, "undeclared": "drift"}
        response = self.harness.invoke(event, request_id=f"request-{self.scans}")
        self.denied = set()
        report: dict[str, Any] = self.harness.report(response["report"])
        assert CANARY not in json.dumps([report, self.harness.alerts()])
        return report

    def run(self, *options: str) -> CliResult:
        return invoke_cli_without_capsys("drift", "Shop", "--source", self.source, *options)

    def list_states(self) -> list[str]:
        findings = self.harness.report(f"findings/{self.key}")["findings"]
        return [finding["state"] for finding in findings if finding.get("type") and finding.get("path")]


@pytest.fixture(params=["cdkd", "cloudformation"])
def bucket(
    harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> Bucket:
    return Bucket(harness, monkeypatch, request.param)


def test_other_properties_are_compared(bucket: Bucket) -> None:
    bucket.set_block(BlockPublicPolicy=False)
    report = bucket.scan("ListBucketAnalyticsConfigurations")
    assert get_changes(report) == {BLOCK_PATH: (True, False)}
    (gap,) = report["resources"][0]["gaps"]
    assert "s3:GetAnalyticsConfiguration" in gap["reason"]


def test_unread_property_is_incomplete_and_not_removed(bucket: Bucket) -> None:
    assert bucket.scan()["exitStatus"] == 0
    report = bucket.scan("GetPublicAccessBlock", "GetBucketTagging")
    assert (report["exitStatus"], report["findings"]) == (2, [])


@pytest.mark.sampled(1)
def test_unread_property_does_not_enter_the_first_snapshot(bucket: Bucket) -> None:
    bucket.s3.put_bucket_versioning(Bucket="data", VersioningConfiguration={"Status": "Suspended"})
    bucket.scan("GetPublicAccessBlock", "GetBucketVersioning")
    assert bucket.scan()["findings"] == []
    bucket.set_block(BlockPublicAcls=False)
    assert list(get_changes(bucket.scan())) == ["Data.PublicAccessBlockConfiguration.BlockPublicAcls"]


@pytest.mark.sampled(1)
def test_snapshot_keeps_an_unread_property_across_a_deploy(bucket: Bucket) -> None:
    bucket.s3.put_bucket_encryption(Bucket="data", ServerSideEncryptionConfiguration=ENCRYPTION)
    bucket.scan()
    bucket.deploy()
    bucket.scan("GetBucketEncryption")
    bucket.s3.delete_bucket_encryption(Bucket="data")
    assert [path.split(".")[1] for path in get_changes(bucket.scan())] == ["BucketEncryption"]


def test_finding_on_an_unread_property_does_not_end(bucket: Bucket) -> None:
    bucket.scan()
    bucket.set_block(BlockPublicPolicy=False)
    bucket.set_tags(**{CANARY: "a secret key"})
    bucket.scan()
    bucket.scan("GetPublicAccessBlock", "GetBucketTagging")
    assert bucket.list_states() == ["unknown", "unknown"]
    bucket.set_block()
    bucket.scan("GetBucketTagging")
    assert sorted(bucket.list_states()) == ["resolved", "unknown"]


def test_revert_needs_a_complete_read(bucket: Bucket) -> None:
    bucket.set_block(BlockPublicPolicy=False)
    bucket.denied = {"ListBucketAnalyticsConfigurations"}
    result = bucket.run("--revert", "--yes")
    assert "s3:GetAnalyticsConfiguration" in result.out
    assert bucket.run().status == 1
    bucket.denied = set()
    bucket.run("--revert", "--yes")
    assert bucket.run().status == 0


@pytest.mark.sampled(1)
def test_finding_can_be_accepted_during_a_denial(bucket: Bucket) -> None:
    bucket.s3.create_bucket(Bucket="control")
    bucket.set_block(BlockPublicPolicy=False)
    bucket.denied = {"GetBucketTagging"}
    control = () if bucket.source == "cdkd" else ("--control-bucket", "control")
    assert bucket.run("--accept", "--yes", *control).status == 0
    bucket.denied = set()
    assert bucket.run(*control).status == 0
