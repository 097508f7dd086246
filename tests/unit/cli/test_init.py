"""The `init` command."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import boto3
import pytest

from infra.config.models import load_config
from tests.support.cli.stacks import ACCOUNT, BUCKET, REGION, SECRET, CliRunner, build_queue_state, put_state

CONFIG = Path("watched-stacks.toml")


@pytest.fixture(autouse=True)
def empty_directory(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.chdir(tmp_path)


def build_resources(reference: str) -> dict[str, Any]:
    return {"Queue": build_queue_state("url", QueueName=f"{{{{resolve:{reference}}}}}")}


def test_lists_secrets_and_keys_including_those_of_nested_stacks(run: CliRunner) -> None:
    key = boto3.client("kms").create_key()["KeyMetadata"]
    secret = boto3.client("secretsmanager").create_secret(
        Name="db", SecretString=SECRET, KmsKeyId=key["KeyId"]
    )
    boto3.client("ssm").put_parameter(Name="/shop/token", Value=SECRET, Type="SecureString")
    put_state("Shop", build_resources("secretsmanager:db"))
    put_state("Shop~Child", build_resources("ssm:/shop/token:1"))
    put_state("Shopping", {}, region="eu-west-1")
    result = run("init", "Shop", "Shopping", "--subscribe", "ops@example.com")
    assert result.status == 0
    shop, other = load_config(CONFIG).stacks
    assert shop.secrets == [secret["ARN"], f"arn:aws:ssm:{REGION}:{ACCOUNT}:parameter/shop/token"]
    assert shop.secret_kms_key_arns == [key["Arn"]]
    assert other.model_dump(exclude_unset=True) == {
        "name": "Shopping",
        "region": "eu-west-1",
        "source": "cdkd",
    }
    assert SECRET not in CONFIG.read_text() + result.output


@pytest.mark.parametrize(
    ("flags", "expected"),
    [
        ((), {"regions": [REGION]}),
        (("--state-bucket", BUCKET), {"source": "cdkd"}),
        (("--source", "cdkd", "--stack-region", REGION), {"source": "cdkd", "regions": [REGION]}),
    ],
)
def test_writes_one_fleet_unless_stacks_are_named(
    run: CliRunner, flags: tuple[str, ...], expected: dict[str, Any]
) -> None:
    secret = boto3.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)["ARN"]
    put_state("Shop", build_resources("secretsmanager:db"))
    put_state("Billing", {})
    run("init", *flags)
    config = load_config(CONFIG)
    assert config.model_dump(exclude_unset=True) == {
        "defaults": {},
        "fleets": [{"name": "all", "secrets": [secret], **expected}],
    }


def test_fleet_gets_the_secrets_of_every_region_that_it_watches(run: CliRunner) -> None:
    other = "eu-west-1"
    secret = boto3.client("secretsmanager", other).create_secret(Name="db", SecretString=SECRET)["ARN"]
    topic = {"Type": "AWS::SNS::Topic", "Properties": {"DisplayName": "{{resolve:secretsmanager:db}}"}}
    template = json.dumps({"Resources": {"Topic": topic}})
    boto3.client("cloudformation", other).create_stack(StackName="Billing", TemplateBody=template)
    put_state("Shop", {}, region=other)
    assert f"watch only {other}, {REGION}" in run("init").err
    (fleet,) = load_config(CONFIG).fleets
    assert (fleet.regions, fleet.secrets) == ([other, REGION], [secret])


def test_records_the_key_of_the_state_bucket(run: CliRunner) -> None:
    key = boto3.client("kms").create_key()["KeyMetadata"]["Arn"]
    rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": key}}
    boto3.client("s3").put_bucket_encryption(
        Bucket=BUCKET, ServerSideEncryptionConfiguration={"Rules": [rule]}
    )
    put_state("Shop", {})
    run("init")
    assert load_config(CONFIG).defaults.state_kms_key_arn == key


def test_warns_about_what_is_missing(run: CliRunner) -> None:
    put_state("Broken", {}, body=b"{")
    put_state("Shop", build_resources("secretsmanager:gone"))
    warnings = run("init").err
    for expected in ("secrets of Broken are not listed", "Could not describe gone", "no subscriber"):
        assert expected in warnings
    assert load_config(CONFIG).fleets


def test_never_overwrites_a_file(run: CliRunner) -> None:
    put_state("Shop", {})
    CONFIG.write_text("mine")
    result = run("init")
    assert (result.status, CONFIG.read_text()) == (1, "mine")
    assert "already exists" in result.err


def test_writes_nothing_without_stacks_or_with_an_invalid_subscriber(run: CliRunner) -> None:
    assert run("init").status == 1
    put_state("Shop", {})
    assert "expected an email address" in run("init", "--subscribe", "ops").err
    assert not CONFIG.exists()


@pytest.mark.parametrize("names", [(), ("Shop", "Billing")])
def test_allows_reverts_in_every_table(run: CliRunner, names: tuple[str, ...]) -> None:
    put_state("Shop", {})
    put_state("Billing", {})
    run("init", *names, "--allow-reverts")
    assert {table.revert for table in load_config(CONFIG).tables} == {True}


@pytest.mark.parametrize("pattern", ["Shop-*", f"{ACCOUNT}/Shop-*"])
def test_pattern_writes_a_fleet_with_the_secrets_of_its_stacks(run: CliRunner, pattern: str) -> None:
    secret = boto3.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)["ARN"]
    put_state("Shop-Api", build_resources("secretsmanager:db"))
    put_state("Billing", {})
    put_state("Other", build_resources("secretsmanager:gone"))
    result = run("init", pattern, "Billing")
    assert (result.status, "gone" in result.err, "for 2 stack(s)" in result.out) == (0, False, True)
    assert load_config(CONFIG).model_dump(exclude_unset=True) == {
        "defaults": {},
        "stacks": [{"name": "Billing", "region": REGION, "source": "cdkd"}],
        "fleets": [{"name": "shop", "include": ["Shop-*"], "regions": [REGION], "secrets": [secret]}],
    }


@pytest.mark.parametrize(
    ("first", "second", "names"),
    [
        ("Shop", "Webshop", ["Shop", "Webshop"]),
        ("Shop", "Web*", ["Shop", "web"]),
        ("Shop*", "Webshop", ["Webshop", "shop"]),
        ("Shop*", "*shop", ["shop", "shop-2"]),
    ],
)
def test_further_name_prints_what_to_append(
    run: CliRunner, first: str, second: str, names: list[str]
) -> None:
    put_state("Shop", {})
    put_state("Webshop", {})
    run("init", first)
    before = CONFIG.read_text()
    result = run("init", second)
    assert (result.status, CONFIG.read_text()) == (1, before)
    assert ("Append the lines" in result.err, "--output" in result.err) == (True, False)
    CONFIG.write_text(before + result.out)
    assert [table.name for table in load_config(CONFIG).tables] == names


@pytest.mark.parametrize(("first", "second"), [("Shop", "Shop"), ("*", "Shop"), ("*", "Sh*"), ("Sh*", "Sh*")])
def test_covered_stack_is_not_added_again(run: CliRunner, first: str, second: str) -> None:
    put_state("Shop", {})
    run("init", first)
    result = run("init", second)
    assert (result.out, f"already covers {second}" in result.err) == ("", True)


@pytest.mark.parametrize(
    "table",
    [
        '[[stacks]]\nname = "Shop"\nregion = "eu-west-1"\nsource = "cdkd"',
        f'[[stacks]]\nname = "Shop"\nregion = "{REGION}"\nsource = "cloudformation"',
        f'[[stacks]]\nname = "Shop"\nregion = "{REGION}"\nsource = "cdkd"\nrole_arn = "other"',
        '[[fleets]]\nname = "members"\nrole_arns = ["other"]',
        '[[fleets]]\nname = "members"\norganization_id = "o-0123456789"',
    ],
)
def test_stack_of_the_same_name_elsewhere_covers_nothing(run: CliRunner, table: str) -> None:
    put_state("Shop", {})
    CONFIG.write_text(table)
    assert 'name = "Shop"' in run("init", "Shop").out
