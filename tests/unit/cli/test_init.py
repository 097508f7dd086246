"""The `init` command."""

import io
import json
from pathlib import Path
from typing import Any

import boto3
import pytest

from driftwarden_cdk.config.models import load_config
from tests.support.cli.stacks import ACCOUNT, BUCKET, REGION, SECRET, CliRunner, build_queue_state, put_state

pytestmark = pytest.mark.slow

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


def test_suggests_the_resource_types_of_each_listed_stack(run: CliRunner) -> None:
    topic = {"resourceType": "AWS::SNS::Topic", "physicalId": "arn", "properties": {}}
    put_state("Billing", {"Queue": build_queue_state("url")})
    put_state("Empty", {})
    put_state("Shop", {"Queue": build_queue_state("url")})
    put_state("Shop~Child", {"Topic": topic})
    run("init", "Billing", "Empty")
    run("init", "Shop", "--yes")
    CONFIG.write_text(CONFIG.read_text().replace("# resource_types", "resource_types"))
    assert [stack.resource_types for stack in load_config(CONFIG).stacks] == [
        ["AWS::SQS::Queue"],
        None,
        ["AWS::SNS::Topic", "AWS::SQS::Queue"],
    ]


@pytest.mark.parametrize("body", [b"{", b""], ids=["state", "record"])
def test_suggests_no_types_if_a_part_is_unreadable(run: CliRunner, body: bytes) -> None:
    put_state("Shop", {"Queue": build_queue_state("url")})
    put_state("Shop~Child", {"Topic": {"physicalId": 1}}, body=body)
    run("init", "Shop")
    assert "resource_types =" not in CONFIG.read_text()
    assert "a part of this stack could not be read" in CONFIG.read_text()


def test_fleet_gets_no_resource_types_to_uncomment(run: CliRunner) -> None:
    put_state("Shop", {"Queue": build_queue_state("url")})
    run("init")
    assert "resource_types" not in CONFIG.read_text()
    assert "list each stack by name, with its resource types" in CONFIG.read_text()


def test_never_overwrites_a_file(run: CliRunner) -> None:
    put_state("Shop", {})
    CONFIG.write_text("mine")
    result = run("init")
    assert (result.status, CONFIG.read_text()) == (1, "mine")
    assert "already exists" in result.err


def test_writes_nothing_for_an_unknown_stack_or_an_invalid_subscriber(run: CliRunner) -> None:
    assert run("init", "Shop").status == 1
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
    assert (result.status, "gone" in result.err, "for 2 stacks" in result.out) == (0, False, True)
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
def test_further_name_is_appended(run: CliRunner, first: str, second: str, names: list[str]) -> None:
    put_state("Shop", {})
    put_state("Webshop", {})
    run("init", first)
    before = CONFIG.read_text()
    assert run("init", second, "--yes").status == 0
    assert CONFIG.read_text().startswith(before)
    assert [table.name for table in load_config(CONFIG).tables] == names


@pytest.mark.parametrize(("answer", "status"), [("y\n", 0), ("n\n", 1), ("", 1)])
def test_table_is_appended_only_after_its_preview_is_confirmed(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, answer: str, status: int
) -> None:
    put_state("Shop", {})
    before = b"# Ours\r\n[defaults] # no line end"
    CONFIG.write_bytes(before)
    monkeypatch.setattr("sys.stdin", io.StringIO(answer))
    result = run("init", "Shop")
    table = f'[[stacks]]\nname = "Shop"\nregion = "{REGION}"\nsource = "cdkd"\n'
    assert (result.status, table in result.out) == (status, True)
    appended = before + f"\n\n{table}".replace("\n", "\r\n").encode()
    assert CONFIG.read_bytes() == (before if status else appended)


def test_file_with_an_inline_array_is_not_corrupted(run: CliRunner) -> None:
    put_state("Shop", {})
    CONFIG.write_text("stacks = []\n")
    assert "Add the settings above" in run("init", "Shop", "--yes").err
    assert CONFIG.read_text() == "stacks = []\n"


@pytest.mark.parametrize(("names", "pattern"), [(["staging-*"], "staging-*"), ([], "*")])
def test_fleet_of_future_stacks_is_a_warning(run: CliRunner, names: list[str], pattern: str) -> None:
    assert "stacks that you create later" in run("init", *names).err
    assert [fleet.include for fleet in load_config(CONFIG).fleets] == [[pattern]]


@pytest.mark.parametrize("setting", ['regions = ["ap-*"]', 'organization_id = "o-0123456789"'])
def test_fleet_elsewhere_does_not_cover_future_stacks(run: CliRunner, setting: str) -> None:
    CONFIG.write_text(f'[[fleets]]\nname = "other"\n{setting}\n')
    run("init", "staging-*", "--yes")
    assert [fleet.name for fleet in load_config(CONFIG).fleets] == ["other", "staging"]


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
    assert 'name = "Shop"' in run("init", "Shop", "--yes").out
