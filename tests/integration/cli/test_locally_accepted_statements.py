"""A revert keeps the statements that `accept --ignore-file` has pinned in a rule."""

import json
from pathlib import Path

import pytest

from tests.support.cloudformation.account import TRUST, Account, account

__all__ = ["account"]

READ = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::assets/*"}
LIST = {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::assets"}
DENY = {"Sid": "Guard", "Effect": "Deny", "Action": "s3:DeleteBucket", "Resource": "*"}
ADMIN = {"Effect": "Allow", "Action": "*", "Resource": "*"}
WARNING = "another value of this property was accepted"


@pytest.fixture(autouse=True)
def _prepare(account: Account, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    account.create_role()


def put(account: Account, *statements):
    document = {"Version": "2012-10-17", "Statement": [*statements]}
    iam = account.client("iam")
    iam.put_role_policy(RoleName="worker", PolicyName="main", PolicyDocument=json.dumps(document))
    return document


def get(account: Account):
    iam = account.client("iam")
    if not iam.list_role_policies(RoleName="worker")["PolicyNames"]:
        return []
    return iam.get_role_policy(RoleName="worker", PolicyName="main")["PolicyDocument"]["Statement"]


def deploy(account: Account, *statements):
    resources = {"Role": ("AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST})}
    if statements:
        declared = {"PolicyName": "main", "Roles": ["worker"], "PolicyDocument": put(account, *statements)}
        resources["Policy"] = ("AWS::IAM::Policy", "main", declared)
    account.cfn.deploy("Shop", resources)


def accept(account: Account, *statements, file="ignore.toml"):
    put(account, *statements)
    (row,) = [
        row
        for row in map(json.loads, account.run("drift", "Shop", "--format", "jsonl").out.splitlines())
        if row.get("id")
    ]
    result = account.run("accept", row["id"], "--reason", "it must stay", "--yes", "--ignore-file", file)
    assert result.status == 0, result.output
    return row["id"]


def revert(account: Account, *options):
    return account.run("drift", "Shop", "--revert", "--remove-undeclared", "--yes", *options)


@pytest.mark.parametrize("declared", [[], [READ]], ids=["undeclared", "declared"])
@pytest.mark.parametrize("file", ["ignore.toml", "other.toml"])
def test_revert_removes_only_the_later_grant(account: Account, declared, file: str) -> None:
    deploy(account, *declared)
    accept(account, *declared, DENY, LIST, file=file)
    put(account, *declared, DENY, ADMIN, LIST)
    assert account.run("drift", "Shop", "--fail-on", "critical", "--ignore-file", file).status == 1

    result = revert(account, *["--ignore-file", file] * (file != "ignore.toml"))
    assert (result.status, get(account)) == (0, [*declared, DENY, LIST]), result.output
    assert account.run("drift", "Shop", "--ignore-file", file).status == 0


def test_accepted_removal_stays(account: Account) -> None:
    deploy(account, READ, LIST)
    accept(account, READ)
    put(account, READ, ADMIN)
    assert (revert(account).status, get(account)) == (0, [READ])


@pytest.mark.parametrize(
    ("first", "second", "kept"),
    [([LIST], [LIST, DENY], [LIST, DENY]), ([LIST, DENY], [LIST], [LIST, DENY]), ([LIST], [READ], [LIST])],
)
def test_closest_of_several_rules_decides(account: Account, first, second, kept) -> None:
    deploy(account)
    accept(account, *first)
    accept(account, *second)
    put(account, *kept, ADMIN)
    assert (revert(account).status, get(account)) == (0, kept)


@pytest.mark.parametrize("declared", [[], [READ]], ids=["undeclared", "declared"])
def test_edited_statements_are_reverted_only_if_named(account: Account, declared) -> None:
    deploy(account, *declared)
    finding = accept(account, *declared, LIST)
    edited = put(account, *declared, LIST | {"Resource": "*"})["Statement"]
    result = revert(account)
    assert (result.status, get(account)) == (2, edited)
    assert WARNING in " ".join(result.output.split())

    result = revert(account, "--only", finding)
    assert get(account) == declared
    assert "accepted earlier is undone too" in " ".join(result.output.split())


def test_rule_never_removes_a_statement_that_was_deployed_later(account: Account) -> None:
    deploy(account, READ)
    accept(account, READ, LIST)
    deploy(account, READ, DENY)
    put(account, READ, DENY, LIST, ADMIN)
    result = revert(account)
    assert (result.status, get(account)) == (2, [READ, DENY, LIST, ADMIN])
    assert WARNING in " ".join(result.output.split())


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("reason =", "expires = 2020-01-01\nreason ="),
        ("stack = 'Shop'", "stack = 'Other'"),
        ("logical_id = 'Policy'", "logical_id = 'Role'"),
    ],
)
def test_rule_that_does_not_apply_keeps_nothing(account: Account, old: str, new: str) -> None:
    deploy(account, READ)
    accept(account, READ, LIST)
    file = Path("ignore.toml")
    file.write_text(file.read_text().replace(old, new))
    put(account, READ, LIST, ADMIN)
    assert (revert(account).status, get(account)) == (0, [READ])


def test_added_bucket_policy_keeps_its_accepted_statements(account: Account) -> None:
    s3 = account.client("s3")
    s3.create_bucket(Bucket="assets")
    account.cfn.deploy("Shop", {"Bucket": ("AWS::S3::Bucket", "assets", {"BucketName": "assets"})})
    tls = READ | {"Effect": "Deny", "Principal": "*", "Condition": {"Bool": {"aws:SecureTransport": False}}}
    s3.put_bucket_policy(Bucket="assets", Policy=json.dumps({"Statement": [tls]}))
    assert (
        account.run("accept", "Shop", "--reason", "TLS", "--yes", "--ignore-file", "ignore.toml").status == 0
    )
    s3.put_bucket_policy(Bucket="assets", Policy=json.dumps({"Statement": [tls, READ | {"Principal": "*"}]}))
    result = revert(account)
    assert result.status == 0, result.output
    assert json.loads(s3.get_bucket_policy(Bucket="assets")["Policy"])["Statement"] == [tls]


def test_refusal_to_remove_an_accepted_deny_names_the_rule(account: Account) -> None:
    deploy(account)
    finding = accept(account, DENY)
    document = json.dumps({"Version": "2012-10-17", "Id": "edited", "Statement": [DENY]})
    account.client("iam").put_role_policy(RoleName="worker", PolicyName="main", PolicyDocument=document)
    result = revert(account, "--only", finding)
    assert "first remove ignore rule 1 (line" in " ".join(result.output.split())
    assert get(account) == [DENY]
