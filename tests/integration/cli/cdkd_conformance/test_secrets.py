"""Dynamic references, masks and NoEcho parameters. Every run also checks that `SECRET` is not printed."""

from typing import Any

import boto3
import pytest

from tests.support.cli.cdkd_account import (
    REFERENCE,
    SECRET,
    SSM_SECURE,
    Account,
    Row,
    build_row,
    create_queue,
    create_stage,
    get_stage,
    get_state,
    put_state,
)

NO_ECHO: Row = {"noEchoLeaves": [["Variables", "db"]]}
STALE = "fig-hazel-marten"


@pytest.fixture(autouse=True)
def create_secret(account: Account) -> None:
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)


def deploy_stage(recorded: str, live: str | None, **options: Any) -> Row:
    variables = {"mode": "a"} | ({"db": live} if live else {})
    row = create_stage({"mode": "a", "db": recorded}, variables, **options)
    put_state({"Stage": row})
    return row


@pytest.mark.parametrize("reference", [REFERENCE, "{{resolve:ssm:/db}}"])
def test_matching_secret_is_clean(account: Account, reference: str) -> None:
    boto3.client("ssm").put_parameter(Name="/db", Value=SECRET, Type="SecureString")
    deploy_stage(reference, SECRET)
    result = account.drift("--verbose")
    assert result.status == 0
    assert "✓" in result.out
    assert "Variables" not in result.output


def test_unidentified_value_is_masked_drift(account: Account) -> None:
    deploy_stage(REFERENCE, STALE)
    result = account.drift("--json")
    assert result.status == 1
    assert result.reports[0]["drifted"][0]["changes"] == [
        {"path": "Variables.db", "stateValue": REFERENCE, "awsValue": "***"}
    ]
    assert STALE not in result.output + account.drift().output


def test_accept_refuses_the_secret_and_accepts_the_rest(account: Account) -> None:
    row = deploy_stage(REFERENCE, STALE, drifted=True)
    for flag in ("--dry-run", "--yes"):
        result = account.drift("--accept", flag)
        assert result.status == 0
        assert "Variables.db: NOT accepted" in result.out
        assert STALE not in result.output
    assert get_state()["resources"]["Stage"]["observedProperties"] == row["properties"] | {
        "Description": "edited"
    }
    assert account.drift().status == 1


@pytest.mark.parametrize("live", [{"db": STALE}, {}], ids=["rotated", "block removed"])
def test_only_revert_resolves_secret_drift(account: Account, live: Row) -> None:
    row = create_stage({"db": REFERENCE}, live)
    put_state({"Stage": row})
    assert "NOT accepted" in account.drift("--accept", "-y").out
    assert account.drift("--revert", "-y").status == 0
    assert get_stage(row) == ("deployed", {"db": SECRET})
    assert get_state()["resources"] == {"Stage": row}


@pytest.mark.parametrize("recorded", [REFERENCE, "***"])
def test_write_only_secret_is_not_drift(account: Account, recorded: str) -> None:
    arn = boto3.client("secretsmanager").create_secret(Name="copy", SecretString=STALE)["ARN"]
    put_state(
        {"Copy": build_row("AWS::SecretsManager::Secret", arn, {"SecretString": recorded}, observed=False)}
    )
    assert account.drift().status == 0


@pytest.mark.parametrize(("recorded", "fields"), [(REFERENCE, {}), (SSM_SECURE, {}), ("***", NO_ECHO)])
def test_removed_readable_secret_is_drift_unlike_in_cdkd(
    account: Account, recorded: str, fields: Row
) -> None:
    deploy_stage(recorded, None, **fields)
    assert account.drift().status == 1


def test_reference_with_ambiguous_region_needs_an_arn(account: Account) -> None:
    arn = boto3.client("secretsmanager").describe_secret(SecretId="db")["ARN"]
    rows = {
        "ByName": create_stage({"db": REFERENCE}, {"db": SECRET}),
        "ByArn": create_stage({"db": REFERENCE.replace("db", arn)}, {"db": SECRET}),
    }
    put_state(rows, outputReads=[{"sourceStack": "Db", "sourceRegion": "eu-west-1", "outputName": "Url"}])
    result = account.drift("--json")
    assert result.status == 2
    assert [(e["logicalId"], e["cause"]) for e in result.reports[0]["notCompared"]] == [("ByName", "refused")]
    assert "full ARN" in result.err


def test_revert_counts_a_denied_secret_separately(account: Account) -> None:
    deploy_stage(REFERENCE, SECRET, drifted=True)
    account.errors |= dict.fromkeys(("GetSecretValue", "BatchGetSecretValue"), "AccessDeniedException")
    result = account.drift("--revert", "-y")
    assert (result.status, account.writes) == (2, [])
    assert "0 reverted, 1 unresolvable" in result.out
    assert "secretsmanager:GetSecretValue" in result.out


@pytest.mark.parametrize(
    ("recorded", "fields"), [("***", {}), ("***", NO_ECHO), (SSM_SECURE, {}), (f"db-{SSM_SECURE}", {})]
)
def test_revert_keeps_a_live_value_that_it_cannot_know(account: Account, recorded: str, fields: Row) -> None:
    row = create_stage({"db": recorded, "mode": "a"}, {"db": SECRET, "mode": "b"}, **fields)
    put_state({"Stage": row})
    result = account.drift("--revert", stdin="y\n")
    assert result.status == 0
    assert "keeps the live value" in result.out.partition("[y/N]")[0]
    assert get_stage(row) == ("deployed", {"db": SECRET, "mode": "a"})


@pytest.mark.parametrize("arguments", [(), ("--strict",)])
def test_revert_explains_a_mask_without_advising_removal(
    account: Account, arguments: tuple[str, ...]
) -> None:
    deploy_stage("***", SECRET)
    result = account.drift("--revert", "-y", *arguments)
    assert (result.status, account.writes) == (0, [])
    assert "cannot be compared" in result.out
    assert "--remove-undeclared" not in result.output


@pytest.mark.parametrize("live", [{"mode": "a"}, {}], ids=["value removed", "block removed"])
def test_mask_without_live_value_refuses_the_whole_resource(account: Account, live: Row) -> None:
    put_state({"Stage": create_stage({"mode": "a", "db": "***"}, live, drifted=True)})
    result = account.drift("--revert", "-y")
    assert (result.status, account.writes) == (2, [])
    assert "0 reverted, 1 unresolvable" in result.out
    assert "custom resource" in result.out


@pytest.mark.parametrize("observed", [True, False])
def test_missing_tag_with_a_mask_refuses_the_whole_resource(account: Account, observed: bool) -> None:
    declared = {"DelaySeconds": 5, "Tags": [{"Key": "db", "Value": "***"}]}
    put_state({"Queue": create_queue("orders", declared, {}, observed=observed)})
    assert (account.drift("--revert", "-y").status, account.writes) == (2, [])


def test_recorded_mask_is_named_as_not_compared(account: Account) -> None:
    deploy_stage("***", STALE)
    result = account.drift("--json")
    assert (result.status, result.reports[0]["masked"][0]["paths"]) == (0, ["Variables.db"])
    assert STALE not in result.output + account.drift("--verbose").output


def test_revert_of_another_value_keeps_the_masked_one(account: Account) -> None:
    row = create_stage({"mode": "a", "db": "***"}, {"mode": "b", "db": STALE})
    put_state({"Stage": row})
    assert account.drift("--revert", "-y").status == 0
    assert get_stage(row) == ("deployed", {"db": STALE, "mode": "a"})


def mask_capture(row: Row) -> None:
    captured = row["properties"] | {"Variables": {"mode": "a", "db": "***"}}
    put_state({"Stage": row | {"observedProperties": captured}})


def test_mask_only_in_the_capture_is_compared_and_reverted_by_the_template(account: Account) -> None:
    mask_capture(deploy_stage(REFERENCE, SECRET))
    assert account.drift("--strict").status == 0

    mask_capture(row := deploy_stage(REFERENCE, STALE))
    assert account.drift().status == 1
    assert "NOT accepted" in account.drift("--accept", "-y").out
    assert account.drift("--revert", "-y").status == 0
    assert get_stage(row)[1]["db"] == SECRET


def test_value_that_cdkd_masked_stays_secret_if_the_template_has_a_plain_one(account: Account) -> None:
    mask_capture(deploy_stage("plain", STALE))
    result = account.drift()
    assert (result.status, STALE in result.output) == (1, False)


def test_no_echo_position_has_its_own_group(account: Account) -> None:
    row = deploy_stage("***", SECRET, **NO_ECHO)
    (report,) = account.drift("--json").reports
    assert report["masked"] == [
        {"logicalId": "Stage", "type": row["resourceType"], "paths": ["Variables.db"]}
    ]
    assert report["clean"] == report["drifted"] == report["notCompared"] == []
    for arguments in ((), ("--accept",), ("--revert",)):
        result = account.drift(*arguments)
        assert (result.status, account.writes) == (0, [])
        assert ("NoEcho" if arguments else "not compared") in result.out
        assert "Variables.db" in result.out
        assert "✓" not in result.out


def test_accept_keeps_a_no_echo_position(account: Account) -> None:
    put_state({"Stage": create_stage({"db": "***", "mode": "a"}, {"db": SECRET, "mode": "b"}, **NO_ECHO)})
    assert account.drift("--accept", "-y").status == 0
    assert get_state()["resources"]["Stage"]["observedProperties"]["Variables"] == {"db": "***", "mode": "b"}
    assert account.drift().status == 0
