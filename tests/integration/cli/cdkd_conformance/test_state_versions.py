"""What versions 12 to 19 of cdkd's state add, and states that are newer still."""

from typing import Any

import boto3
import pytest

from tests.support.cli.cdkd_account import (
    MODES,
    REFERENCE,
    SECRET,
    STATE_KEY,
    Account,
    Row,
    create_queue,
    create_stage,
    get_attributes,
    get_stage,
    get_state,
    put_state,
)
from tests.support.cli.runner import invoke_cli

ABROAD = "eu-west-1"
IMPORTS = [{"sourceStack": "Db", "sourceRegion": ABROAD, "exportName": "password"}]


def create_edited_queue(*, observed: bool = True, **fields: Any) -> Row:
    recorded = {"DelaySeconds": 5, "VisibilityTimeout": 30}
    return (
        create_queue("orders", recorded, {"DelaySeconds": 9, "VisibilityTimeout": 60}, observed=observed)
        | fields
    )


def list_changes(account: Account) -> list[str]:
    (report,) = account.drift("--json").reports
    return [change["path"] for resource in report["drifted"] for change in resource["changes"]]


def test_version_12_reference_is_resolved_in_its_recorded_region(account: Account) -> None:
    boto3.client("secretsmanager", ABROAD).create_secret(Name="db", SecretString=SECRET)
    boto3.client("secretsmanager").create_secret(Name="db", SecretString="local-password-value")
    rows = {
        name: create_stage(
            {"db": REFERENCE}, {"db": live}, referenceProvenance={REFERENCE: {"region": region}}
        )
        for name, region, live in (("Far", ABROAD, SECRET), ("Near", "us-east-1", "local-password-value"))
    }
    put_state(rows, version=12, imports=IMPORTS)
    assert account.drift().status == 0
    assert f"db in {ABROAD}" in invoke_cli(account.capsys, "permissions", "Shop").err

    edit: Any = [{"op": "replace", "path": "/variables/db", "value": "edited"}]
    api = rows["Far"]["properties"]["RestApiId"]
    boto3.client("apigateway").update_stage(restApiId=api, stageName="prod", patchOperations=edit)
    assert account.drift("--revert", "-y").status == 0
    assert get_stage(rows["Far"])[1] == {"db": SECRET}


def test_version_12_copy_of_the_recorded_parameter_version_is_rated_as_rotated(account: Account) -> None:
    for value in (SECRET, "a-later-password"):
        boto3.client("ssm").put_parameter(Name="db", Value=value, Type="SecureString", Overwrite=True)
    token = "{{resolve:ssm:db}}"
    row = create_stage({"db": token}, {"db": SECRET})
    put_state({"Stage": row}, version=11)
    assert "S-ROTATED" not in account.drift("--verbose").out
    put_state({"Stage": row | {"referenceProvenance": {token: {"versions": ["1"]}}}}, version=12)
    assert "S-ROTATED" in account.drift("--verbose").out


def test_version_13_acceptances_end_when_the_stack_is_created_again(account: Account) -> None:
    rows = {"Queue": create_edited_queue()}
    put_state(rows, version=13, stackInstanceId="first")
    assert account.drift("--accept", "-y", "--expires", "2099-01-01").status == 0
    assert account.drift("--strict").status == 0
    put_state(rows, version=13, stackInstanceId="second")
    assert account.drift("--strict").status == 1


def test_version_14_difference_in_an_unsettled_property_is_a_gap(account: Account) -> None:
    row = create_edited_queue(unsettledProperties=["DelaySeconds"])
    put_state({"Queue": row}, version=14)
    assert list_changes(account) == ["VisibilityTimeout"]

    boto3.client("sqs").set_queue_attributes(
        QueueUrl=row["physicalId"], Attributes={"VisibilityTimeout": "30"}
    )
    result = account.drift()
    assert result.status == 2
    assert "DelaySeconds: a failed or unconfirmed stack update may have changed this value" in result.out

    boto3.client("sqs").set_queue_attributes(QueueUrl=row["physicalId"], Attributes={"DelaySeconds": "5"})
    assert account.drift().status == 0


@pytest.mark.parametrize("mode", MODES)
def test_version_15_marks_are_cleared_only_for_what_was_accepted_or_reverted(
    account: Account, mode: str
) -> None:
    tags = [{"Key": "team", "Value": "a"}]
    live = {"DelaySeconds": 9, "Tags": {"team": "a", "new": "1", "newer": "2"}}
    row = create_queue("orders", {"DelaySeconds": 5, "Tags": tags}, live)
    marks = {"unsettledProperties": ["DelaySeconds", "Tags"], "unsettledItems": {"Tags": ["new", "newer"]}}
    put_state({"Queue": row | marks}, version=15)

    def get_marks() -> Row:
        return {name: value for name, value in get_state()["resources"]["Queue"].items() if name in marks}

    assert account.drift(mode, "-y", "--only", "Queue:DelaySeconds", "--only", "Queue:Tags.new").status == 0
    assert get_marks() == marks | {"unsettledProperties": ["Tags"]}
    assert account.drift().status == 2
    assert account.drift(mode, "-y").status == 0
    assert (get_marks(), get_state()["version"], account.drift().status) == ({}, 15, 0)


@pytest.mark.parametrize("mode", MODES)
def test_unsettled_property_without_a_difference_keeps_its_mark(account: Account, mode: str) -> None:
    put_state({"Queue": create_edited_queue(unsettledProperties=["RedrivePolicy"])}, version=14)
    assert account.drift(mode, "-y").status == 0
    assert get_state()["resources"]["Queue"]["unsettledProperties"] == ["RedrivePolicy"]


@pytest.mark.parametrize(
    ("version", "fields"),
    [
        (17, {"noEchoValueMacs": {"Name": {"Token": "kms-hmac-sha256:key:AAAA"}}}),
        (18, {"referenceProvenance": {REFERENCE: {"region": ABROAD, "versionsSent": ["v1"]}}}),
    ],
)
def test_accept_keeps_versions_17_and_18_and_all_other_fields(
    account: Account, version: int, fields: Row
) -> None:
    row = create_edited_queue(nameGeneration=2, **fields)
    put_state(
        {"Queue": row},
        version=version,
        stackInstanceId="first",
        stackIdFromInstance=True,
        supersededResources=[{"logicalId": "Queue", "supersededAt": 1, "state": row}],
        conditionVerdicts={"IsProd": {"verdict": True, "fingerprint": "sha256:00"}},
        terminationProtection=True,
    )
    expected = get_state()
    expected["resources"]["Queue"]["observedProperties"] = {"DelaySeconds": 9, "VisibilityTimeout": 60}
    assert account.drift("--accept", "-y").status == 0
    assert get_state() | {"lastModified": 0} == expected | {"lastModified": 0}


def test_accept_never_edits_the_template_properties_of_a_current_state(account: Account) -> None:
    put_state({"Queue": create_edited_queue(observed=False)}, version=16)
    assert account.drift("--accept", "-y").status == 0
    assert STATE_KEY not in account.writes
    assert account.drift().status == 0


def test_unfinished_refactor_is_scanned_with_a_warning(account: Account) -> None:
    move = {"from": "Queue", "toStack": "Other", "toRegion": ABROAD, "to": "Queue", "startedAt": 1}
    put_state({"Queue": create_edited_queue()}, version=16, pendingMovesOut=[move])
    result = account.drift()
    assert result.status == 1
    assert "`cdkd refactor` did not finish" in result.output


def test_newer_state_with_a_known_min_reader_version_is_scanned_but_never_written(account: Account) -> None:
    row = create_edited_queue(unsettledProperties=["DelaySeconds"])
    put_state({"Queue": row}, version=20, minReaderVersion=17)
    before = get_state()
    assert list_changes(account) == ["VisibilityTimeout"]

    refused = account.drift("--accept", "-y")
    assert (refused.status, account.writes) == (1, [])
    assert "newer than version 19, so it was not written" in refused.err

    expiring = ("--expires", "2099-01-01", "--only", "Queue:VisibilityTimeout")
    assert account.drift("--accept", "-y", *expiring).status == 0
    assert account.drift("--revert", "-y").status == 0
    assert (get_attributes(row)["DelaySeconds"], account.drift().status) == ("5", 0)
    assert get_state() == before
