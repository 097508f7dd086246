"""What current cdkd releases record beside a capture, and what they need in the state after a remediation."""

import json
from typing import Any

import pytest

from tests.support.cli.cdkd_account import (
    QUEUE,
    REFERENCE,
    REGION,
    SECRET,
    STATE_KEY,
    Account,
    Row,
    build_row,
    create_queue,
    create_stage,
    get_attributes,
    get_stage,
    get_state,
    put_state,
)
from tests.support.clients import get_client

CURRENT = {"ccUnsetKeysAtCapture": []}
TRUST = {
    "Statement": [
        {"Effect": "Allow", "Principal": {"Service": "ec2.amazonaws.com"}, "Action": "sts:AssumeRole"}
    ]
}
POLICY = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Action": "sqs:ListQueues", "Resource": "*"}],
}
OTHER_KEY = f"cdkd/Other/{REGION}/state.json"


def put_queue(declared: Row, captured: Row, live: Row, **fields: Any) -> Row:
    row = create_queue("orders", declared, live) | {"observedProperties": captured, **CURRENT, **fields}
    put_state({"Queue": row}, version=16)
    return row


def get_row(name: str = "Queue") -> Any:
    return get_state()["resources"][name]


def create_role(name: str = "web") -> Row:
    get_client("iam").create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST))
    row = build_row("AWS::IAM::Role", name, {"AssumeRolePolicyDocument": TRUST})
    row["observedProperties"] |= {"Policies": [], "ManagedPolicyArns": []}
    return row


def add_policy(name: str = "extra") -> None:
    get_client("iam").put_role_policy(RoleName="web", PolicyName=name, PolicyDocument=json.dumps(POLICY))


def list_policies() -> list[str]:
    return get_client("iam").list_role_policies(RoleName="web")["PolicyNames"]


@pytest.mark.parametrize(
    ("fields", "is_removed"),
    [
        ({"resources": {"Queue": build_row(QUEUE, "url", {})}}, True),
        ({"resources": {"Policy": build_row("AWS::IAM::Policy", "extra", {})}}, False),
        ({"resources": {"Odd": {}}}, False),
        (
            {"supersededResources": [{"logicalId": "P", "state": build_row("AWS::IAM::Policy", "p", {})}]},
            False,
        ),
        ({"supersededResources": "moved"}, False),
    ],
)
def test_newer_state_holds_a_removal_only_if_it_may_own_the_value(
    account: Account, fields: Row, is_removed: bool
) -> None:
    put_state({"Role": create_role()})
    put_state(**{"resources": {}} | fields, key=OTHER_KEY, version=99)
    add_policy()
    account.drift("Shop", "--revert", "--remove-undeclared", "-y")
    assert (list_policies() == []) is is_removed


@pytest.mark.parametrize("key", [STATE_KEY, OTHER_KEY])
def test_superseded_key_is_kept_and_an_added_one_is_not(account: Account, key: str) -> None:
    iam = get_client("iam")
    iam.create_user(UserName="app")
    old, added = (iam.create_access_key(UserName="app")["AccessKey"]["AccessKeyId"] for _ in range(2))
    entry = {"logicalId": "Key", "state": build_row("AWS::IAM::AccessKey", old, {"UserName": "app"})}
    user = {"User": build_row("AWS::IAM::User", "app", {"UserName": "app"})}
    put_state(user)
    put_state(user if key == STATE_KEY else {}, key, version=19, supersededResources=[entry])
    account.drift("Shop", "--strict", "--revert", "--remove-undeclared", "-y")
    keys = iam.list_access_keys(UserName="app")["AccessKeyMetadata"]
    assert {item["AccessKeyId"]: item["Status"] for item in keys} == {old: "Active", added: "Inactive"}


@pytest.mark.parametrize("field", ["sdkRemovalShownKeys", "ccRemovalShownKeys"])
@pytest.mark.parametrize(
    ("captured", "live", "status", "after"), [(30, 0, 0, 0), (30, 30, 0, 30), (30, 9, 1, 9), (0, 9, 1, 0)]
)
def test_value_that_the_last_deploy_removed_is_never_written_back(
    account: Account, field: str, captured: int, live: int, status: int, after: int
) -> None:
    row = put_queue({}, {"DelaySeconds": captured}, {"DelaySeconds": live}, **{field: ["DelaySeconds"]})
    assert account.drift().status == status
    account.drift("--revert", "-y")
    assert get_attributes(row)["DelaySeconds"] == str(after)


def test_value_that_a_late_update_replaced_is_counted_and_accepted_but_not_reverted(account: Account) -> None:
    marks = dict.fromkeys(
        ("unsettledProperties", "unsettledReplacedKeys", "sentUnshownKeys"), ("DelaySeconds",)
    )
    row = put_queue({"DelaySeconds": 5}, {"DelaySeconds": 5}, {"DelaySeconds": 9}, **marks)
    assert account.drift().status == 1
    result = account.drift("--revert", "-y")
    assert (result.status, get_attributes(row)["DelaySeconds"]) == (2, "9")
    assert "could undo that update" in " ".join(result.output.split())
    assert account.drift("--accept", "-y").status == 0
    assert marks.keys().isdisjoint(get_row())


def test_member_that_a_late_update_dropped_is_not_written_back(account: Account) -> None:
    row = create_stage({"a": "1"}, {"a": "1"}, sentUnshownKeys=["Variables"])
    row["observedProperties"]["Variables"] = {"a": "1", "dropped": "2"}
    put_state({"Stage": row}, version=16)
    account.drift("--revert", "-y")
    assert get_stage(row)[1] == {"a": "1"}


def test_secret_is_trimmed_only_where_cdkd_trimmed_it(account: Account) -> None:
    get_client("secretsmanager").create_secret(Name="db", SecretString=f"{SECRET}\n")
    provenance = {REFERENCE: {"region": REGION, "trimmedAt": {"/properties/Variables/cut": "both"}}}
    live = {"cut": "edited", "whole": "edited", "copy": f"x {SECRET} x"}
    row = create_stage({"cut": REFERENCE, "whole": REFERENCE}, live, referenceProvenance=provenance)
    put_state({"Stage": row}, version=16)
    account.drift("--revert", "-y", "--show-values")
    assert get_stage(row)[1] == {"cut": SECRET, "whole": f"{SECRET}\n"}
    assert account.drift().status == 0


@pytest.mark.parametrize(("live", "status"), [(5, 2), (9, 1)])
def test_resource_with_a_missed_capture_is_compared_with_its_template(
    account: Account, live: int, status: int
) -> None:
    row = create_queue("orders", {"DelaySeconds": 5}, {"DelaySeconds": live}, observed=False)
    put_state({"Queue": row | {"observedCaptureMissed": True}}, version=16)
    result = account.drift("--json")
    (report,) = result.reports
    assert (result.status, report["clean"]) == (status, [])
    assert [entry["cause"] for entry in report["notCompared"]] == ["captureMissed"]
    text = account.drift().out
    assert "cdkd state refresh-observed" in " ".join(text.split())
    assert "✓" not in text


@pytest.mark.parametrize(
    ("fields", "options", "status"),
    [
        (CURRENT, (), 1),
        ({}, (), 0),
        (CURRENT, ("--undeclared", "report"), 0),
        (CURRENT | {"undeclaredWrittenKeys": ["Policies"]}, (), 0),
    ],
)
def test_first_policy_of_a_role_counts_as_it_does_for_cdkd(
    account: Account, fields: Row, options: tuple[str, ...], status: int
) -> None:
    put_state({"Role": create_role() | fields}, version=16)
    add_policy()
    result = account.drift("--json", *options)
    (report,) = result.reports
    assert (result.status, len(report["drifted"]), "appeared" in report) == (status, status, not status)


def test_counted_policy_is_removed_only_on_request(account: Account) -> None:
    put_state({"Role": create_role() | CURRENT}, version=16)
    add_policy()
    assert "--remove-undeclared" in account.drift("--revert", "-y").output
    assert list_policies() == ["extra"]
    account.drift("--revert", "-y", "--remove-undeclared")
    assert (list_policies(), account.drift().status) == ([], 0)


def test_accepted_policy_is_stored_and_the_next_one_counts(account: Account) -> None:
    put_state({"Role": create_role() | CURRENT}, version=16)
    add_policy()
    account.drift("--accept", "-y")
    assert get_row("Role")["observedProperties"]["Policies"] == [
        {"PolicyName": "extra", "PolicyDocument": POLICY}
    ]
    assert account.drift().status == 0
    add_policy("second")
    assert account.drift().status == 1


def test_value_that_was_unset_counts_and_is_stored(account: Account) -> None:
    put_queue({}, {}, {"DelaySeconds": 9}, ccUnsetKeysAtCapture=["DelaySeconds"])
    assert account.drift().status == 1
    account.drift("--accept", "-y")
    assert get_row()["observedProperties"] == {"DelaySeconds": 9}


def test_accepted_removal_is_listed_until_a_value_is_accepted_again(account: Account) -> None:
    row = create_stage({}, {}, **CURRENT)
    for section in ("properties", "observedProperties"):
        row[section]["CacheClusterSize"] = "1.6"
    put_state({"Stage": row}, version=16)
    account.drift("--accept", "-y")
    stored = get_row("Stage")
    assert stored["acceptedRemovedKeys"] == stored["ccUnsetKeysAtCapture"] == ["CacheClusterSize"]

    put_queue({"DelaySeconds": 5}, {}, {"DelaySeconds": 9}, acceptedRemovedKeys=["DelaySeconds"])
    account.drift("--accept", "-y")
    assert get_row()["observedProperties"] == {"DelaySeconds": 9}
    assert "acceptedRemovedKeys" not in get_row()


@pytest.mark.parametrize(
    ("reader", "exports", "expected"),
    [
        ({"KmsMasterKeyId": "blue"}, [], "green"),
        ({"QueueName": "blue-jobs"}, [], "blue"),
        ({}, ["Color"], "blue"),
    ],
)
def test_attribute_follows_an_accepted_value_unless_that_could_do_harm(
    account: Account, reader: Row, exports: list[str], expected: str
) -> None:
    get_client("ssm").put_parameter(Name="color", Value="green", Type="String")
    row = build_row("AWS::SSM::Parameter", "color", {"Type": "String", "Value": "blue"})
    rows = {
        "Color": row | {"attributes": {"Type": "String", "Value": "blue"}},
        "Queue": build_row(QUEUE, "url", reader) | {"dependencies": ["Color"]},
    }
    put_state(rows, version=16, outputs={"Color": "blue"}, exportNames=exports)
    assert account.drift("--accept", "-y", "--only", "Color").status == 0
    assert get_row("Color")["observedProperties"]["Value"] == "green"
    assert get_row("Color")["attributes"] == {"Type": "String", "Value": expected}


@pytest.mark.parametrize("live", [9, 20])
def test_revert_replaces_an_edit_that_cdkd_captured(account: Account, live: int) -> None:
    put_queue({"DelaySeconds": 5}, {"DelaySeconds": 9, "VisibilityTimeout": 30}, {"DelaySeconds": live})
    assert account.drift("--strict", "--revert", "-y").status == 0
    assert get_row()["observedProperties"] == {"DelaySeconds": 5, "VisibilityTimeout": 30}


def test_nested_stack_is_skipped_unless_its_state_is_missing(account: Account) -> None:
    put_state({"Jobs": build_row("AWS::CloudFormation::Stack", "arn", {}, observed=False)}, version=16)
    result = account.drift("Shop", "--json")
    entry = {"logicalId": "Jobs", "type": "AWS::CloudFormation::Stack"}
    assert (result.status, result.reports[0]["deleted"]) == (1, [entry | {"nestedStackRecordMissing": True}])
    text = " ".join(account.drift("Shop").out.split())
    assert "state record is missing, but its resources may still be live" in text
    assert "recreate" not in text

    put_state({}, f"cdkd/Shop~Jobs/{REGION}/state.json")
    result = account.drift("Shop", "--json")
    assert (result.status, result.reports[0]["skipped"], result.reports[0]["notSupported"]) == (
        0,
        [entry],
        [],
    )


@pytest.mark.parametrize("mode", ["--accept", "--revert"])
def test_advice_for_a_deleted_resource_has_its_construct_path(account: Account, mode: str) -> None:
    row = build_row(QUEUE, f"https://sqs.{REGION}.amazonaws.com/123456789012/gone", {})
    put_state({"Queue": row | {"constructPath": "Prod/Shop/My Jobs/Resource"}}, version=16)
    text = " ".join(account.drift(mode, "--dry-run").output.split())
    assert "`cdkd orphan 'Prod/Shop/My Jobs/Resource'`" in text


@pytest.mark.parametrize(("is_deleted", "status"), [(True, 0), (False, 1)])
def test_captured_role_that_lost_a_policy_is_reported_unless_it_was_deleted(
    account: Account, is_deleted: bool, status: int
) -> None:
    iam = get_client("iam")
    arn = iam.create_policy(PolicyName="read", PolicyDocument=json.dumps(POLICY))["Policy"]["Arn"]
    create_role()
    iam.attach_role_policy(RoleName="web", PolicyArn=arn)
    if not is_deleted:
        create_role("other")
    row = build_row("AWS::IAM::ManagedPolicy", arn, {"PolicyDocument": POLICY, "Roles": ["web"]})
    row["observedProperties"]["Roles"] = ["web", "other"]
    put_state({"Policy": row}, version=16)
    assert account.drift().status == status


def test_revert_restores_an_accepted_value_that_is_hidden(account: Account) -> None:
    row = create_role()
    row["properties"] = row["properties"] | {"Description": "First text"}
    row["observedProperties"] |= {"Description": "First text"}
    put_state({"Role": row | CURRENT}, version=16)
    iam = get_client("iam")

    iam.update_role(RoleName="web", Description="Second text")
    assert account.drift("--accept", "--yes").status == 0
    iam.update_role(RoleName="web", Description="Third text")
    assert account.drift("--revert", "--yes").status == 0

    assert iam.get_role(RoleName="web")["Role"]["Description"] == "Second text"
