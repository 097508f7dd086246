"""CLI commands with `--fleet`, across several accounts."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import boto3
import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.model import StackRef
from driftwarden.fleet.sources import read_sources
from tests.support.cloudformation import FakeCloudFormation
from tests.unit.cli.conftest import ACCOUNT, REGION, CliRunner, build_queue_state, create_queue, put_state

OTHER = "111122223333"
ROLE = f"arn:aws:iam::{OTHER}:role/driftwarden-reader"
EXAMPLES = Path(__file__).parents[3] / "infra"

FleetFile = Callable[..., str]


@pytest.fixture
def fleet_file(tmp_path: Path) -> FleetFile:
    def write(text: str, defaults: str = '[defaults]\nsource = "cdkd"\n') -> str:
        path = tmp_path / "fleets.toml"
        path.write_text(f"{text}\n{defaults}")
        return str(path)

    return write


def _assume_role() -> dict[str, str]:
    keys = boto3.client("sts").assume_role(RoleArn=ROLE, RoleSessionName="test")["Credentials"]
    return {
        "aws_access_key_id": keys["AccessKeyId"],
        "aws_secret_access_key": keys["SecretAccessKey"],
        "aws_session_token": keys["SessionToken"],
    }


@pytest.fixture
def two_accounts(aws: None) -> None:
    """The default account has `Shop` and `Billing`; the other has drifted `Shop` and `Shop-preview`."""
    put_state(
        "Shop",
        {"Queue": build_queue_state(create_queue("orders", VisibilityTimeout="60"), VisibilityTimeout=60)},
    )
    put_state("Billing", {"Queue": build_queue_state(create_queue("bills"))})
    other_account = boto3.Session(**_assume_role())
    other_account.client("s3").create_bucket(Bucket=f"cdkd-state-{OTHER}")
    response = other_account.client("sqs").create_queue(
        QueueName="orders", Attributes={"VisibilityTimeout": "77"}
    )
    for name in ("Shop", "Shop-preview"):
        resources = {"Queue": build_queue_state(response["QueueUrl"], VisibilityTimeout=60)}
        state = {"version": 8, "stackName": name, "region": REGION, "resources": resources}
        other_account.client("s3").put_object(
            Bucket=f"cdkd-state-{OTHER}",
            Key=f"cdkd/{name}/{REGION}/state.json",
            Body=json.dumps(state).encode(),
        )


BOTH = f"""
[[fleets]]
name = "mine"
owner = "team-platform"
[[fleets]]
name = "shops"
role_arns = ["{ROLE}"]
exclude = ["*-preview"]
owners = {{ "Sh*" = "team-shop" }}
"""


def _summarize(reports: Any) -> list[tuple[str, str, int]]:
    return [(report["account"], report["stack"], len(report["drifted"])) for report in reports]


def test_same_stack_name_in_two_accounts_is_distinct(
    run: CliRunner, two_accounts: None, fleet_file: FleetFile
) -> None:
    result = run("drift", "--all", "--fleet", fleet_file(BOTH), "--json")
    assert _summarize(result.reports) == [(ACCOUNT, "Billing", 0), (ACCOUNT, "Shop", 0), (OTHER, "Shop", 1)]
    assert (result.status, result.err) == (1, "Covered 3 stack(s) in 2 account(s) of the fleet file\n")
    text = run("drift", "Shop", "--fleet", fleet_file(BOTH)).out
    assert f"Shop ({REGION}, account {ACCOUNT}): no drift" in text
    assert f"Shop ({REGION}, account {OTHER}): 1 resource drifted" in text
    assert "Billing" not in text


def test_finding_keys_differ_by_account(run: CliRunner, two_accounts: None, fleet_file: FleetFile) -> None:
    put_state(
        "Shop",
        {"Queue": build_queue_state(create_queue("changed", VisibilityTimeout="77"), VisibilityTimeout=60)},
    )
    result = run("drift", "Shop", "--fleet", fleet_file(BOTH), "--format", "jsonl")
    actual = [json.loads(line) for line in result.out.splitlines()]
    assert [(item["account"], item["logicalId"]) for item in actual] == [(ACCOUNT, "Queue"), (OTHER, "Queue")]
    assert actual[0]["key"] != actual[1]["key"]


def test_deployment_config_works_as_fleet_file(
    run: CliRunner, two_accounts: None, fleet_file: FleetFile
) -> None:
    watched = f"""
    [defaults]
    schedule = "rate(1 hour)"
    [[stacks]]
    name = "Shop"
    region = "{REGION}"
    attribution = true
    [[stacks]]
    name = "Shop-preview"
    region = "{REGION}"
    role_arn = "{ROLE}"
    """
    result = run("drift", "--all", "--fleet", fleet_file(watched, defaults=""), "--json")
    assert _summarize(result.reports) == [(ACCOUNT, "Shop", 0), (OTHER, "Shop-preview", 1)]


def test_unreadable_bucket_warns_and_continues(
    run: CliRunner, two_accounts: None, fleet_file: FleetFile
) -> None:
    missing_fleet = '[[fleets]]\nname = "gone"\nstate_bucket = "no-such-bucket"\n'
    result = run("drift", "--all", "--fleet", fleet_file(missing_fleet + BOTH), "--json")
    assert len(result.reports) == 3
    assert result.status == 1
    line, _coverage = result.err.splitlines()
    assert "fleet gone, bucket no-such-bucket: none of its stacks was scanned. There is no state" in line


def test_unreadable_bucket_fails_clean_run(run: CliRunner, two_accounts: None, fleet_file: FleetFile) -> None:
    local_fleet = '[[fleets]]\nname = "mine"\n'
    assert run("drift", "--all", "--fleet", fleet_file(local_fleet)).status == 0
    missing_fleet = '[[fleets]]\nstate_bucket = "no-such-bucket"\n'
    assert run("drift", "--all", "--fleet", fleet_file(local_fleet + missing_fleet)).status == 1


def test_fleet_without_a_source_lists_both(
    run: CliRunner, two_accounts: None, fleet_file: FleetFile, monkeypatch: pytest.MonkeyPatch
) -> None:
    queue = boto3.client("sqs").create_queue(QueueName="ledger")["QueueUrl"]
    FakeCloudFormation(monkeypatch).deploy("Ledger", {"Queue": ("AWS::SQS::Queue", queue, {})})
    table = f'[[fleets]]\nregions = ["{REGION}"]\ninclude = ["Billing", "Ledger"]\nrevert = true\n'
    result = run("drift", "--all", "--fleet", fleet_file(table, defaults=""), "--json")
    assert ([report["stack"] for report in result.reports], result.status) == (["Billing", "Ledger"], 0)


def test_unknown_stack_gets_suggestion(run: CliRunner, two_accounts: None, fleet_file: FleetFile) -> None:
    result = run("drift", "--all", "--fleet", fleet_file('[[fleets]]\ninclude = ["Shop", "Biling"]\n'))
    assert result.status == 1
    assert "The fleet has no stack Biling. Did you mean: Billing?" in result.err
    assert "The fleet has no stack Zzz" in run("drift", "Zzz", "--fleet", fleet_file(BOTH)).err


def test_overlapping_fleets_list_stack_once(
    run: CliRunner, two_accounts: None, fleet_file: FleetFile
) -> None:
    overlapping = '[[fleets]]\ninclude = ["Shop"]\nowner = "first"\n[[fleets]]\nowner = "second"\n'
    rows = run("drift", "--all", "--fleet", fleet_file(overlapping), "--json").reports
    assert [row["stack"] for row in rows] == ["Shop", "Billing"]


def test_duplicate_state_warns_and_uses_first(
    run: CliRunner, two_accounts: None, fleet_file: FleetFile
) -> None:
    other = {"version": 8, "stackName": "Shop", "region": REGION, "resources": {}}
    boto3.client("s3").put_object(
        Bucket=f"cdkd-state-{ACCOUNT}", Key=f"old/Shop/{REGION}/state.json", Body=json.dumps(other).encode()
    )
    overlapping = '[[fleets]]\ninclude = ["Shop"]\n[[fleets]]\nstate_prefix = "old"\n'
    result = run("drift", "--all", "--fleet", fleet_file(overlapping), "--json")
    assert [(report["stack"], len(report["clean"])) for report in result.reports] == [("Shop", 1)]
    assert f"is recorded in s3://cdkd-state-{ACCOUNT}/cdkd and in s3://cdkd-state-{ACCOUNT}/old" in result.err
    assert result.status == 1


@pytest.mark.parametrize(
    "options",
    [(), ("--all", "Shop"), ("--all", "--only", "Queue"), ("--all", "--revert"), ("--all", "--accept")],
    ids=" ".join,
)
def test_rejects_invalid_fleet_options(
    run: CliRunner, two_accounts: None, fleet_file: FleetFile, options: tuple[str, ...]
) -> None:
    result = run("drift", "--fleet", fleet_file(BOTH), *options)
    assert result.status == 1
    assert "--fleet requires" in result.err


def test_the_examples_are_valid() -> None:
    shops = [
        source for source in read_sources(EXAMPLES / "examples" / "fleets.toml") if source.fleet == "shops"
    ]
    assert len(shops) == 4  # two accounts, two sources
    assert shops[0].get_owner("Billing") == "team-payments"
    assert shops[0].includes(StackRef("Shop-web", "eu-west-1"))
    assert not shops[0].includes(StackRef("Shop-web", "us-east-1"))
    assert not shops[0].includes(StackRef("Shop-web-preview", "eu-west-1"))
    assert len(read_sources(EXAMPLES / "examples/all-settings.toml")) == 2


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "fleets.toml:1: names no stacks"),
        ('[[fleets]]\nexlude = ["a"]\n', "fleets.toml:2: fleets.0.exlude: no such setting"),
        (
            '[[fleets]]\n\nrole_arns = ["reader"]\n',
            "fleets.toml:3: fleets.0.role_arns.0: invalid value",
        ),
        ("[[fleets]\n", "not valid TOML"),
    ],
)
def test_config_error_includes_line(fleet_file: FleetFile, text: str, message: str) -> None:
    with pytest.raises(ConfigurationError, match=r"fleets\.toml") as failure:
        read_sources(Path(fleet_file(text)))
    assert message in str(failure.value)
