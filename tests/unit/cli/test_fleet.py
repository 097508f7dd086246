"""CLI commands with `--fleet`, across several accounts."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import boto3
import pytest

from driftwarden.errors import ConfigurationError
from driftwarden.fleet.places import read_places
from driftwarden.model import StackRef
from tests.unit.cli.conftest import ACCOUNT, REGION, Run, put_state, queue, record

OTHER = "111122223333"
ROLE = f"arn:aws:iam::{OTHER}:role/driftwarden-reader"
EXAMPLES = Path(__file__).parents[3] / "infra"

FleetFile = Callable[[str], str]


@pytest.fixture
def fleet_file(tmp_path: Path) -> FleetFile:
    def write(text: str) -> str:
        path = tmp_path / "fleets.toml"
        path.write_text(text)
        return str(path)

    return write


def _as_role() -> dict[str, str]:
    keys = boto3.client("sts").assume_role(RoleArn=ROLE, RoleSessionName="test")["Credentials"]
    return {
        "aws_access_key_id": keys["AccessKeyId"],
        "aws_secret_access_key": keys["SecretAccessKey"],
        "aws_session_token": keys["SessionToken"],
    }


@pytest.fixture
def two_accounts(aws: None) -> None:
    """The default account has `Shop` and `Billing`; the other has drifted `Shop` and `Shop-preview`."""
    put_state("Shop", {"Queue": record(queue("orders", VisibilityTimeout="60"), VisibilityTimeout=60)})
    put_state("Billing", {"Queue": record(queue("bills"))})
    there = boto3.Session(**_as_role())
    there.client("s3").create_bucket(Bucket=f"cdkd-state-{OTHER}")
    made = there.client("sqs").create_queue(QueueName="orders", Attributes={"VisibilityTimeout": "77"})
    for name in ("Shop", "Shop-preview"):
        resources = {"Queue": record(made["QueueUrl"], VisibilityTimeout=60)}
        state = {"version": 8, "stackName": name, "region": REGION, "resources": resources}
        there.client("s3").put_object(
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


def _told(reports: Any) -> list[tuple[str, str, int]]:
    return [(one["account"], one["stack"], len(one["drifted"])) for one in reports]


def test_same_stack_name_in_two_accounts_is_distinct(
    run: Run, two_accounts: None, fleet_file: FleetFile
) -> None:
    done = run("drift", "--all", "--fleet", fleet_file(BOTH), "--json")
    assert _told(done.reports) == [(ACCOUNT, "Billing", 0), (ACCOUNT, "Shop", 0), (OTHER, "Shop", 1)]
    assert (done.status, done.err) == (1, "")
    text = run("drift", "Shop", "--fleet", fleet_file(BOTH)).out
    assert f"Shop ({REGION}, account {ACCOUNT}): no drift" in text
    assert f"Shop ({REGION}, account {OTHER}): 1 resource drifted" in text
    assert "Billing" not in text


def test_finding_keys_differ_by_account(run: Run, two_accounts: None, fleet_file: FleetFile) -> None:
    put_state("Shop", {"Queue": record(queue("changed", VisibilityTimeout="77"), VisibilityTimeout=60)})
    done = run("drift", "Shop", "--fleet", fleet_file(BOTH), "--format", "jsonl")
    found = [json.loads(line) for line in done.out.splitlines()]
    assert [(one["account"], one["logicalId"]) for one in found] == [(ACCOUNT, "Queue"), (OTHER, "Queue")]
    assert found[0]["key"] != found[1]["key"]


def test_stacks_are_listed_with_account_and_owner(
    run: Run, two_accounts: None, fleet_file: FleetFile
) -> None:
    done = run("stacks", "--fleet", fleet_file(BOTH))
    assert done.out.splitlines() == [
        f"Billing ({REGION}, account {ACCOUNT}, team-platform)",
        f"Shop ({REGION}, account {ACCOUNT}, team-platform)",
        f"Shop ({REGION}, account {OTHER}, team-shop)",
    ]
    rows = run("stacks", "Shop", "--fleet", fleet_file(BOTH), "--json").reports
    assert rows[1] == {"stack": "Shop", "region": REGION, "account": OTHER, "owner": "team-shop"}


def test_deployment_config_works_as_fleet_file(run: Run, two_accounts: None, fleet_file: FleetFile) -> None:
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
    done = run("drift", "--all", "--fleet", fleet_file(watched), "--json")
    assert _told(done.reports) == [(ACCOUNT, "Shop", 0), (OTHER, "Shop-preview", 1)]


def test_unreadable_bucket_warns_and_continues(run: Run, two_accounts: None, fleet_file: FleetFile) -> None:
    gone = '[[fleets]]\nname = "gone"\nstate_bucket = "no-such-bucket"\n'
    done = run("drift", "--all", "--fleet", fleet_file(gone + BOTH), "--json")
    assert len(done.reports) == 3
    assert done.status == 1
    (line,) = done.err.splitlines()
    assert "fleet gone, bucket no-such-bucket: none of its stacks was scanned. There is no state" in line


def test_unreadable_bucket_fails_clean_run(run: Run, two_accounts: None, fleet_file: FleetFile) -> None:
    mine = '[[fleets]]\nname = "mine"\n'
    assert run("drift", "--all", "--fleet", fleet_file(mine)).status == 0
    gone = '[[fleets]]\nstate_bucket = "no-such-bucket"\n'
    assert run("drift", "--all", "--fleet", fleet_file(mine + gone)).status == 1


def test_unknown_stack_gets_suggestion(run: Run, two_accounts: None, fleet_file: FleetFile) -> None:
    done = run("drift", "--all", "--fleet", fleet_file('[[fleets]]\ninclude = ["Shop", "Biling"]\n'))
    assert done.status == 1
    assert "The fleet has no stack Biling. Did you mean: Billing?" in done.err
    assert "The fleet has no stack Zzz" in run("drift", "Zzz", "--fleet", fleet_file(BOTH)).err


def test_overlapping_fleets_list_stack_once(run: Run, two_accounts: None, fleet_file: FleetFile) -> None:
    twice = '[[fleets]]\ninclude = ["Shop"]\nowner = "first"\n[[fleets]]\nowner = "second"\n'
    rows = run("stacks", "--fleet", fleet_file(twice), "--json").reports
    assert [(row["stack"], row["owner"]) for row in rows] == [("Shop", "first"), ("Billing", "second")]


def test_duplicate_state_warns_and_uses_first(run: Run, two_accounts: None, fleet_file: FleetFile) -> None:
    other = {"version": 8, "stackName": "Shop", "region": REGION, "resources": {}}
    boto3.client("s3").put_object(
        Bucket=f"cdkd-state-{ACCOUNT}", Key=f"old/Shop/{REGION}/state.json", Body=json.dumps(other).encode()
    )
    twice = '[[fleets]]\ninclude = ["Shop"]\n[[fleets]]\nstate_prefix = "old"\n'
    done = run("drift", "--all", "--fleet", fleet_file(twice), "--json")
    assert [(one["stack"], len(one["clean"])) for one in done.reports] == [("Shop", 1)]
    assert f"is recorded in s3://cdkd-state-{ACCOUNT}/cdkd and in s3://cdkd-state-{ACCOUNT}/old" in done.err
    assert done.status == 1


@pytest.mark.parametrize(
    "options",
    [(), ("--all", "Shop"), ("--all", "--only", "Queue"), ("--all", "--revert"), ("--all", "--accept")],
    ids=" ".join,
)
def test_rejects_invalid_fleet_options(
    run: Run, two_accounts: None, fleet_file: FleetFile, options: tuple[str, ...]
) -> None:
    done = run("drift", "--fleet", fleet_file(BOTH), *options)
    assert done.status == 1
    assert "--fleet requires" in done.err


def test_the_examples_are_valid() -> None:
    shops = [place for place in read_places(EXAMPLES / "examples" / "fleets.toml") if place.fleet == "shops"]
    assert len(shops) == 2
    assert shops[0].owner_of("Billing") == "team-payments"
    assert shops[0].takes(StackRef("Shop-web", "eu-west-1"))
    assert not shops[0].takes(StackRef("Shop-web", "us-east-1"))
    assert not shops[0].takes(StackRef("Shop-web-preview", "eu-west-1"))
    assert len(read_places(EXAMPLES / "watched-stacks.example.toml")) == 2


@pytest.mark.parametrize(
    ("text", "says"),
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
def test_config_error_includes_line(fleet_file: FleetFile, text: str, says: str) -> None:
    with pytest.raises(ConfigurationError, match=r"fleets\.toml") as failure:
        read_places(Path(fleet_file(text)))
    assert says in str(failure.value)


class TestTheReportOnAllOfThem:
    @pytest.fixture
    def kept(self, run: Run, two_accounts: None, fleet_file: FleetFile, tmp_path: Path) -> str:
        """The reports of a run over both accounts."""
        run("drift", "--all", "--fleet", fleet_file(BOTH), "--keep", str(tmp_path / "reports"))
        return str(tmp_path / "reports")

    def test_lists_unwatched_stacks_buckets_and_accounts(
        self, run: Run, kept: str, fleet_file: FleetFile
    ) -> None:
        put_state("Forgotten", {"Queue": record("q")})
        boto3.client("s3").create_bucket(Bucket="cdkd-state-of-somebody")
        boto3.client("organizations").create_organization(FeatureSet="ALL")
        made = boto3.client("organizations").create_account(AccountName="sandbox", Email="a@example.com")
        report = run("index", "--kept", kept, "--fleet", fleet_file(BOTH), "--json").reports
        rows = [(row["account"], row["stack"], row["owner"], row.get("level")) for row in report["stacks"]]
        assert rows == [
            (OTHER, "Shop", "team-shop", "medium"),
            (ACCOUNT, "Billing", "team-platform", None),
            (ACCOUNT, "Shop", "team-platform", None),
        ]
        assert [(one["kind"], one["name"]) for one in report["unwatched"]] == [
            ("stack", "Forgotten"),
            ("bucket", "cdkd-state-of-somebody"),
            ("account", "sandbox"),
        ]
        assert report["unwatched"][2]["account"] == made["CreateAccountStatus"]["AccountId"]
        assert report["unread"] == []

    def test_lists_unreadable_source(self, run: Run, kept: str, fleet_file: FleetFile) -> None:
        gone = '[[fleets]]\nname = "gone"\nstate_bucket = "no-such-bucket"\n'
        done = run("index", "--kept", kept, "--fleet", fleet_file(gone + BOTH))
        assert "<b>fleet gone, bucket no-such-bucket</b>: There is no state bucket" in done.out

    def test_requires_reports_location(self, run: Run) -> None:
        assert "Specify --reports-bucket" in run("index").err
