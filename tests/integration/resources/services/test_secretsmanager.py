"""Reverts of Secrets Manager metadata, which never change the secret value."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record

VALUE = "correct-horse-battery"
TAGS = [{"Key": "team", "Value": "shop"}, {"Key": "cost", "Value": "7"}]


class SecretFixture:
    """The secret under test."""

    def __init__(self, sandbox: Sandbox, **fields: Any) -> None:
        self.sandbox = sandbox
        self.manager = sandbox.client("secretsmanager")
        created = self.manager.create_secret(
            Name="shop/db", SecretString=VALUE, Tags=TAGS, **{"Description": "the database", **fields}
        )
        self.arn = str(created["ARN"])
        template = {"Name": "shop/db", "GenerateSecretString": {"PasswordLength": 30}, "Tags": TAGS}
        sandbox.record("Secret", "AWS::SecretsManager::Secret", self.arn, template)

    def list_versions(self) -> dict[str, list[str]]:
        listed = self.manager.list_secret_version_ids(SecretId=self.arn)["Versions"]
        return {version["VersionId"]: version["VersionStages"] for version in listed}

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        versions = self.list_versions()
        sent = self.sandbox.assert_round_trip("Secret", edit, expect=expect)
        assert self.manager.get_secret_value(SecretId=self.arn)["SecretString"] == VALUE
        assert self.list_versions() == versions
        for _, params in sent:
            assert not {"SecretString", "SecretBinary", "GenerateSecretString"} & params.keys()
        return sent


@pytest.fixture
def secret(sandbox: Sandbox) -> SecretFixture:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return SecretFixture(sandbox)


def test_changed_description_is_reverted_alone(secret: SecretFixture) -> None:
    sent = secret.assert_round_trip(
        lambda: secret.manager.update_secret(SecretId=secret.arn, Description="x"), "Description"
    )
    assert [(name, params["Description"]) for name, params in sent] == [("UpdateSecret", "the database")]
    assert set(sent[0][1]) <= {"SecretId", "Description", "ClientRequestToken"}


def test_kms_key_is_reverted(sandbox: Sandbox) -> None:
    secret = SecretFixture(sandbox, KmsKeyId="alias/shop")
    sent = secret.assert_round_trip(
        lambda: secret.manager.update_secret(SecretId=secret.arn, KmsKeyId="alias/other"), "KmsKeyId"
    )
    assert [(name, params["KmsKeyId"]) for name, params in sent] == [("UpdateSecret", "alias/shop")]


@pytest.mark.parametrize(
    ("edit", "written"),
    [
        (
            lambda s: s.manager.tag_resource(SecretId=s.arn, Tags=[{"Key": "x", "Value": "1"}]),
            ["UntagResource"],
        ),
        (
            lambda s: s.manager.tag_resource(SecretId=s.arn, Tags=[{"Key": "team", "Value": "x"}]),
            ["TagResource"],
        ),
        (lambda s: s.manager.untag_resource(SecretId=s.arn, TagKeys=["cost"]), ["TagResource"]),
    ],
    ids=["added", "changed", "removed"],
)
def test_only_changed_tags_are_sent(
    secret: SecretFixture, edit: Callable[[SecretFixture], object], written: list[str]
) -> None:
    assert [name for name, _ in secret.assert_round_trip(lambda: edit(secret), "Tags")] == written


ARN = "arn:aws:secretsmanager:us-east-1:123456789012:secret:shop/db-AbCdEf"
RECORD = make_record("SecretsManager::Secret", physical_id=ARN)


def build_responses(*regions: str, **fields: Any) -> dict[str, Any]:
    replicas = [{"Region": region, "Status": "InSync"} for region in regions]
    return {"DescribeSecret": {"ARN": ARN, "Name": "shop/db", "ReplicationStatus": replicas, **fields}}


def test_added_settings_are_cleared() -> None:
    live_responses = build_responses(Description="by hand", KmsKeyId="alias/x")
    ((operation, params),) = capture_writes(RECORD, live_responses, {"Description": "", "KmsKeyId": ""})
    assert operation == "UpdateSecret"
    assert (params["Description"], params["KmsKeyId"]) == ("", "")


def test_replica_is_added_before_another_is_removed() -> None:
    live_responses = build_responses("eu-west-1", "eu-west-2")
    requests = capture_writes(
        RECORD, live_responses, {"ReplicaRegions": [{"Region": "eu-west-1"}, {"Region": "eu-central-1"}]}
    )
    assert requests == [
        ("ReplicateSecretToRegions", {"SecretId": ARN, "AddReplicaRegions": [{"Region": "eu-central-1"}]}),
        ("RemoveRegionsFromReplication", {"SecretId": ARN, "RemoveReplicaRegions": ["eu-west-2"]}),
    ]


def test_undeclared_replica_is_never_deleted(sandbox: Sandbox) -> None:
    secret = SecretFixture(sandbox)
    secret.manager.replicate_secret_to_regions(
        SecretId=secret.arn, AddReplicaRegions=[{"Region": "eu-west-1"}]
    )
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    (reason,) = sandbox.list_refusal_reasons()
    assert "each replica that the revert removes is deleted" in reason
    sandbox.clear_calls()
    sandbox.revert()
    assert sandbox.calls == []


def test_replica_key_change_is_refused() -> None:
    live_responses = build_responses("eu-west-1")
    with pytest.raises(UpdateFailed, match="recreating the replica"):
        capture_writes(
            RECORD, live_responses, {"ReplicaRegions": [{"Region": "eu-west-1", "KmsKeyId": "alias/x"}]}
        )
