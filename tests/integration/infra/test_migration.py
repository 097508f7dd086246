"""Replacing the single template with a configuration file."""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import boto3
import pytest
from botocore.exceptions import ClientError
from click.testing import CliRunner
from moto import mock_aws

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import ConfigurationError, UsageError
from driftwarden.core.model import SourceKind, StackId
from driftwarden.fleet.deployment.lookup import describe_deployment
from driftwarden.reports.storage.keys import build_history_key, build_snapshot_backup_key, build_snapshot_key
from driftwarden.scan.snapshots.storage.document import StackSnapshot
from driftwarden.scan.snapshots.storage.secret_hashes import build_encryption_context
from infra.manage import deploy
from infra.migration import copy_retained_data, load_retained_data
from tests.support.cli.runner import invoke_cli_without_capsys, use_fake_credentials

REGION: Final = "us-east-1"
SHOP, OWN = (
    StackId("123456789012", REGION, name, SourceKind.CLOUDFORMATION) for name in ("Shop", "Driftwarden")
)
GUIDE: Final = "docs/guides/install.md#move-to-a-configuration-file"


def create_deployment(prefix: str, **sections: Any) -> None:
    buckets = {"ReportsBucket": f"{prefix}-reports", "ControlBucket": f"{prefix}-control"}
    for name in buckets.values():
        boto3.client("s3").create_bucket(Bucket=name)
    template = {
        "Description": "Driftwarden: drift scanner",
        "Resources": {"Key": {"Type": "AWS::KMS::Key", "Properties": {"KeyPolicy": {}}}},
        "Outputs": {key: {"Value": name} for key, name in buckets.items()},
    }
    body = json.dumps(template | sections)
    boto3.client("cloudformation").create_stack(StackName="Driftwarden", TemplateBody=body)


@pytest.fixture
def saved(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Path]:
    """The saved description of a deployed template."""
    use_fake_credentials(monkeypatch, REGION)
    with mock_aws():
        create_deployment("old", Parameters={"AllowReverts": {"Type": "String", "Default": "no"}})
        response = boto3.client("cloudformation").describe_stacks(StackName="Driftwarden")
        (tmp_path / "old.json").write_text(json.dumps(response, default=str))
        yield tmp_path / "old.json"


@pytest.fixture
def replaced(saved: Path) -> Path:
    """The same after a new main stack has replaced the template."""
    boto3.client("cloudformation").delete_stack(StackName="Driftwarden")
    create_deployment("new")
    return saved


def put(bucket: str, *keys: str, body: bytes = b"old") -> None:
    for key in keys:
        boto3.client("s3").put_object(Bucket=bucket, Key=key, Body=body)


def read_bucket(name: str) -> dict[str, bytes]:
    s3 = boto3.client("s3")
    keys = [entry["Key"] for entry in s3.list_objects_v2(Bucket=name).get("Contents", ())]
    return {key: s3.get_object(Bucket=name, Key=key)["Body"].read() for key in keys}


def copy(saved: Path) -> str:
    return copy_retained_data(load_retained_data(Clients(), saved), describe_deployment(Clients()))


@pytest.mark.parametrize("region", [REGION, "eu-west-1"])
def test_init_refuses_while_the_template_is_deployed(
    saved: Path, monkeypatch: pytest.MonkeyPatch, region: str
) -> None:
    use_fake_credentials(monkeypatch, region)
    result = invoke_cli_without_capsys("init", "-o", str(saved.with_suffix(".toml")))
    assert (result.status, GUIDE in result.err, saved.with_suffix(".toml").exists()) == (1, True, False)


def test_deploy_refuses_to_update_the_template(saved: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("infra.manage._run_cdk", lambda *_, **__: pytest.fail("the CDK was started"))
    saved.with_suffix(".toml").write_text('[[fleets]]\nname = "all"\n')
    with pytest.raises(UsageError, match=GUIDE):
        CliRunner().invoke(deploy, ["-c", f"config={saved.with_suffix('.toml')}"], catch_exceptions=False)


def test_data_of_a_running_deployment_is_not_copied(saved: Path) -> None:
    with pytest.raises(ConfigurationError, match="Delete the stack Driftwarden first"):
        load_retained_data(Clients(), saved)


def test_description_must_be_json_and_from_this_region(replaced: Path) -> None:
    with pytest.raises(ConfigurationError, match=f"a deployment in {REGION}"):
        load_retained_data(Clients(region="eu-west-1"), replaced)
    for text in ("", "[]", '{"Stacks": []}', '{"Stacks": [{"Outputs": []}]}'):
        replaced.write_text(text)
        with pytest.raises(ConfigurationError, match="is not the JSON output"):
            load_retained_data(Clients(), replaced)


def test_locks_reports_and_the_old_stack_are_left_behind(replaced: Path) -> None:
    control = {"ignore.toml", "acceptances/1/r/Shop.json"}
    reports = {build_history_key(SHOP), build_snapshot_key(SHOP), "events/scan/1", "fleets/all/alerts.json"}
    reports |= {"digest/queue/1", "digest/state.json"}
    put("old-control", *control, "locks/1/r/Shop.json")
    put("old-reports", *reports, build_history_key(OWN), build_snapshot_backup_key(OWN))
    put("old-reports", "reports/1", "running/1", "fleets/all/inventory.json")
    assert copy(replaced).startswith("Copied 8 objects")
    assert (set(read_bucket("new-control")), set(read_bucket("new-reports"))) == (control, reports)


def test_repeated_copy_overwrites_nothing(replaced: Path) -> None:
    put("old-control", "ignore.toml")
    put("new-control", "ignore.toml", body=b"new")
    assert "1 already existed" in copy(replaced)
    assert read_bucket("new-control") == {"ignore.toml": b"new"}


def test_snapshot_keeps_its_data_key_under_the_new_kms_key(replaced: Path) -> None:
    kms, context = boto3.client("kms"), build_encryption_context(SHOP)
    old_key = kms.create_key()["KeyMetadata"]["KeyId"]
    data_key = kms.generate_data_key(KeyId=old_key, NumberOfBytes=32, EncryptionContext=context)
    encrypted = b64encode(data_key["CiphertextBlob"]).decode()
    snapshot = StackSnapshot(id="ab" * 16, stack="Shop", region=REGION, encrypted_key=encrypted, resources={})
    put(
        "old-reports",
        build_snapshot_key(SHOP),
        build_snapshot_backup_key(SHOP),
        body=snapshot.to_json_bytes(),
    )
    copy(replaced)
    (new_key,) = describe_deployment(Clients()).list_resources()["AWS::KMS::Key"]
    primary, backup = map(StackSnapshot.parse, read_bucket("new-reports").values())
    for copied in (primary, backup):
        decrypted = kms.decrypt(CiphertextBlob=b64decode(copied.encrypted_key), EncryptionContext=context)
        assert (copied.id, decrypted["Plaintext"]) == (snapshot.id, data_key["Plaintext"])
        assert decrypted["KeyId"].endswith(new_key)


def test_denied_object_stops_the_copy(replaced: Path) -> None:
    def deny(**_: Any) -> None:
        raise ClientError({"Error": {"Code": "AccessDenied"}}, "GetObject")

    put("old-control", "ignore.toml")
    old = load_retained_data(Clients(), replaced)
    old.control.client.meta.events.register("before-call.s3.GetObject", deny)
    with pytest.raises(ConfigurationError, match=r"copy s3://old-control/ignore\.toml"):
        copy_retained_data(old, describe_deployment(Clients()))
