"""Which edited statements of a policy a revert undoes, and which it spares."""

import json
from datetime import UTC, datetime, timedelta

import boto3
import pytest
import time_machine

from driftwarden.core.formatting.timestamps import format_timestamp
from tests.support.cli.runner import invoke_cli
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.cloud import Cloud
from tests.support.gate.step_functions import ACCOUNT
from tests.support.scan.cloudtrail_records import build_lookup_response, build_record, build_role_session

SECRET = "planted-secret-7f3a"


def allow(sid, action, resource="arn:aws:s3:::exports/*", **fields):
    return {"Sid": sid, "Effect": "Allow", "Action": action, "Resource": resource, **fields}


READ = allow("Read", ["s3:GetObject", "s3:GetObjectTagging"])
JOBS = allow("Jobs", "sqs:ReceiveMessage", f"arn:aws:sqs:us-east-1:{ACCOUNT}:jobs")
EXPORT = allow("Export", "s3:PutObject")
LOGS = allow("Logs", "logs:PutLogEvents", f"arn:aws:logs:us-east-1:{ACCOUNT}:log-group:app")
ADMIN = allow("Admin", "iam:*", "*")
FREEZE = allow("Freeze", "s3:DeleteObject") | {"Effect": "Deny"}


def build_policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


class Policy:
    """The inline policy `main` of the stack's role, of which a scanner has taken its snapshot."""

    def __init__(self, cloud: Cloud, monkeypatch, *declared, kind="Role", traveller=None) -> None:
        self.cloud, self.logged, self.traveller = cloud, [], traveller
        properties = {"PolicyName": "main", "PolicyDocument": build_policy(*declared)}
        resources = {"Role": cloud.role}
        if declared:
            self._write(*declared)
        if kind == "Key":
            resources["Key"] = ("AWS::KMS::Key", self.key_id, {"KeyPolicy": build_policy(*declared)})
        elif kind == "Policy":
            resources["Policy"] = ("AWS::IAM::Policy", "main", properties | {"Roles": ["worker"]})
        elif declared:
            resources["Role"] = (*cloud.role[:2], cloud.role[2] | {"Policies": [properties]})
        cloud.cfn.deploy("Shop", resources)
        respond = cloud.gate.calls.before

        def look_up(operation, arguments):
            response = respond(operation, arguments)
            if operation == "LookupEvents" and "ReadOnly" in str(arguments):
                return build_lookup_response(reversed(self.logged))
            return response

        monkeypatch.setattr(cloud.gate.calls, "before", look_up)
        assert cloud.scan() == {}

    def _write(self, *statements):
        text = json.dumps(build_policy(*statements))
        self.cloud.iam.put_role_policy(RoleName="worker", PolicyName="main", PolicyDocument=text)
        return text

    def _build_record(self, text):
        request = {"roleName": "worker", "policyName": "main", "policyDocument": text}
        return build_record("iam", "PutRolePolicy", request)

    def edit(self, person, *statements, is_scanned=True):
        """Write the policy an hour after the last step. CloudTrail has no record if `person` is None."""
        self.traveller.shift(timedelta(hours=1))
        record = self._build_record(self._write(*statements))
        if person:
            caller = build_role_session("Admin", ACCOUNT, f"{person}@example.com")
            caller["sessionContext"]["attributes"] = {"mfaAuthenticated": "true"}
            details = {"userIdentity": caller, "eventTime": format_timestamp(datetime.now(UTC))}
            self.logged.append(record | details)
        self.traveller.shift(timedelta(hours=1))
        if is_scanned:
            self.ids = list(self.cloud.scan().values()) or self.ids

    def read(self):
        if not self.cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"]:
            return []
        document = self.cloud.iam.get_role_policy(RoleName="worker", PolicyName="main")["PolicyDocument"]
        return sorted(document["Statement"], key=lambda item: item["Sid"])

    def approve(self, plan):
        """Approve and execute a plan, and return how the request ended."""
        gate = self.cloud.gate
        gate.decide(plan, by=plan["name"])
        gate.execute(plan)
        gate.verify(plan)
        return gate.notify(plan)["ending"]

    def revert(self, **request):
        """Revert the finding, unless `request` selects the stack. Return the approvers' email on one line."""
        plan = open_request(self.cloud.gate, **(request or {"findings": self.ids}))
        text = get_last_email(self.cloud.gate)[1]
        assert self.approve(plan) == "reverted"
        return " ".join(text.split())

    def revert_directly(self, capsys):
        """Revert the finding with the CLI, and return what that prints."""
        done = invoke_cli(capsys, "drift", "Shop", "--revert", "--yes", "--only", *self.ids)
        assert done.status in (0, 2), done.err
        return done.out


class KeyPolicy(Policy):
    """The policy of the stack's KMS key."""

    def __init__(self, *arguments, **options) -> None:
        self.kms = boto3.client("kms", region_name="us-east-1")
        self.key_id = self.kms.create_key()["KeyMetadata"]["KeyId"]
        super().__init__(*arguments, kind="Key", **options)

    def _write(self, *statements):
        text = json.dumps(build_policy(*statements))
        self.kms.put_key_policy(KeyId=self.key_id, PolicyName="default", Policy=text)
        return text

    def _build_record(self, text):
        return build_record("kms", "PutKeyPolicy", {"keyId": self.key_id, "policy": text})

    def read(self):
        text = self.kms.get_key_policy(KeyId=self.key_id, PolicyName="default")["Policy"]
        return sort(*json.loads(text)["Statement"])


@pytest.fixture
def deploy(cloud: Cloud, monkeypatch):
    with time_machine.travel(datetime.now(UTC)) as traveller:
        yield lambda *declared, create=Policy, **options: create(
            cloud, monkeypatch, *declared, traveller=traveller, **options
        )


def sort(*statements):
    return sorted(statements, key=lambda item: item["Sid"])


@pytest.mark.parametrize(("kind", "declared"), [("Role", [READ]), ("Policy", [READ]), ("Role", [])])
def test_colleagues_statement_stays_until_a_second_request(deploy, kind, declared):
    policy = deploy(*declared, kind=kind)
    policy.edit("priya", *declared, EXPORT)
    policy.edit("eve", *declared, EXPORT, ADMIN, LOGS)
    text = policy.revert()
    assert policy.read() == sort(*declared, EXPORT)
    assert "Export (Allow s3:PutObject)" in text and "the finding stays open" in text
    assert "No open drift remains" not in get_last_email(policy.cloud.gate)[1]

    policy.cloud.gate.harness.alerts()
    policy.cloud.scan()
    assert "same edit was reverted" not in policy.cloud.alerts
    policy.revert()
    assert policy.read() == declared


NARROW = READ | {"Resource": "arn:aws:s3:::exports/daily/*"}
ROOT = allow("Root", "*", "*")
EDITS = {
    "unknown author of the lesser statement": ([(None, READ, EXPORT), ("eve", READ, EXPORT, ADMIN)], [READ]),
    "unknown author of the severe statement": (
        [("priya", READ, EXPORT), (None, READ, EXPORT, ADMIN)],
        [READ],
    ),
    "one author": ([("eve", READ, EXPORT), ("eve", READ, EXPORT, ADMIN)], [READ]),
    "two critical grants": ([("priya", READ, ROOT), ("eve", READ, ROOT, ADMIN)], [READ]),
    "the colleague came later": ([("eve", READ, ADMIN), ("priya", READ, ADMIN, EXPORT)], [READ, EXPORT]),
    "a responder's denial": ([("eve", READ, ADMIN), ("ann", READ, ADMIN, FREEZE)], [READ, FREEZE]),
    "a narrowed statement": ([("priya", NARROW), ("eve", NARROW, ADMIN)], [NARROW]),
    "the intruder dropped a statement": ([("priya", READ, EXPORT), ("eve", EXPORT, ADMIN)], [READ, EXPORT]),
}


@pytest.mark.parametrize("name", EDITS)
def test_request_spares_only_what_another_known_author_added(deploy, name):
    edits, left = EDITS[name]
    policy = deploy(READ)
    for edit in edits:
        policy.edit(*edit)
    policy.revert()
    assert policy.read() == sort(*left)


GET = READ | {"Action": "s3:GetObject"}
REMOVALS = {
    "removed first": ([("tom", READ), ("eve", READ, ADMIN)], [READ]),
    "removed later": ([("eve", READ, JOBS, ADMIN), ("tom", READ, ADMIN)], [READ]),
    "one action": ([("tom", GET, JOBS), ("eve", GET, JOBS, ADMIN)], [GET, JOBS]),
    "each removed one": ([("tom", READ), ("eve", ADMIN)], [READ]),
    "a third edit": (
        [("tom", READ), ("priya", READ, EXPORT), ("eve", READ, EXPORT, ADMIN)],
        [READ, EXPORT],
    ),
    "same author, first": ([("eve", READ), ("eve", READ, ADMIN)], [READ, JOBS]),
    "same author, later": ([("eve", READ, JOBS, ADMIN), ("eve", READ, ADMIN)], [READ, JOBS]),
    "unknown, first": ([(None, READ), ("eve", READ, ADMIN)], [READ, JOBS]),
    "unknown, later": ([("eve", READ, JOBS, ADMIN), (None, READ, ADMIN)], [READ, JOBS]),
    "a colleague only kept the intruder's removal": (
        [("eve", READ, ADMIN), ("priya", READ, ADMIN, EXPORT)],
        [READ, JOBS, EXPORT],
    ),
    "a colleague only kept an unknown removal": (
        [("eve", READ, JOBS, ADMIN), (None, READ, ADMIN), ("priya", READ, ADMIN, EXPORT)],
        [READ, JOBS, EXPORT],
    ),
    "put back, and removed by the intruder": (
        [("tom", READ), ("tom", READ, JOBS, EXPORT), ("eve", READ, EXPORT, ADMIN)],
        [READ, JOBS, EXPORT],
    ),
    "the intruder widened what was left": (
        [("tom", GET, JOBS), ("eve", GET | {"Action": ["s3:GetObject", "iam:*"]}, JOBS, ADMIN)],
        [READ, JOBS],
    ),
    "no statement would be left": ([("eve", READ, JOBS, ADMIN), ("tom", ADMIN)], [READ, JOBS]),
}


@pytest.mark.parametrize("name", REMOVALS)
def test_allow_stays_missing_only_if_another_known_author_removed_it(deploy, name):
    edits, left = REMOVALS[name]
    policy = deploy(READ, JOBS)
    for edit in edits:
        policy.edit(*edit)
    policy.revert()
    assert policy.read() == sort(*left)


@pytest.mark.parametrize("uses_gate", [True, False])
def test_second_request_restores_the_allow_that_a_colleague_removed(deploy, capsys, uses_gate):
    policy = deploy(READ, JOBS)
    policy.edit("tom", READ)
    policy.edit("eve", READ, ADMIN)

    def revert():
        if uses_gate:
            return policy.revert()
        return " ".join(policy.revert_directly(capsys).split())

    text = revert()
    assert policy.read() == [READ]
    assert "does not restore Jobs (Allow sqs:ReceiveMessage)" in text and "the finding stays open" in text
    policy.cloud.gate.harness.alerts()
    assert list(policy.cloud.scan().values()) == policy.ids
    revert()
    assert policy.read() == sort(READ, JOBS)


def test_allow_is_restored_if_the_record_of_its_removal_is_gone(deploy):
    policy = deploy(READ, JOBS)
    policy.edit("tom", READ)
    policy.edit("eve", READ, ADMIN)
    del policy.logged[0]
    policy.revert()
    assert policy.read() == sort(READ, JOBS)


def test_key_policy_regains_its_administrator_but_not_a_user_that_a_colleague_removed(deploy):
    def grant(sid, action, name):
        return allow(sid, action, "*", Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:{name}"})

    owner, user = grant("Owner", "kms:*", "root"), grant("User", "kms:Decrypt", "role/app")
    audit = grant("Audit", "kms:DescribeKey", "role/audit")
    public = allow("Public", "kms:*", "*", Principal="*")
    policy = deploy(owner, user, audit, create=KeyPolicy)
    policy.edit("eve", owner, user, audit, public)
    policy.edit("tom", audit, public)
    policy.revert()
    assert policy.read() == sort(owner, audit)


BETWEEN_SCANS = {
    "added first": (("priya", READ, JOBS, EXPORT), ("eve", READ, JOBS, EXPORT, ADMIN), [READ, JOBS, EXPORT]),
    "added later": (("eve", READ, JOBS, ADMIN), ("priya", READ, JOBS, ADMIN, EXPORT), [READ, JOBS, EXPORT]),
    "removed first": (("tom", READ), ("eve", READ, ADMIN), [READ]),
    "removed later": (("eve", READ, JOBS, ADMIN), ("tom", READ, ADMIN), [READ]),
    "removed by the intruder": (("eve", READ, ADMIN), ("priya", READ, ADMIN, EXPORT), [READ, JOBS, EXPORT]),
}


@pytest.mark.parametrize("name", BETWEEN_SCANS)
def test_successive_records_tell_two_authors_between_scans_apart(deploy, name):
    first, second, left = BETWEEN_SCANS[name]
    policy = deploy(READ, JOBS)
    policy.edit(*first, is_scanned=False)
    policy.edit(*second)
    policy.traveller.shift(timedelta(hours=1))
    policy.cloud.scan()  # It repeats the lookup.
    policy.revert()
    assert policy.read() == sort(*left)


@pytest.mark.parametrize(("person", "left"), [(None, []), ("ann", [FREEZE]), ("eve", [])])
def test_earlier_command_spares_a_new_denial_only_of_another_known_author(deploy, person, left):
    policy = deploy(READ)
    policy.edit("eve", READ, ADMIN)
    policy.edit(person, READ, ADMIN, LOGS, FREEZE, is_scanned=False)
    policy.revert()
    assert [item for item in policy.read() if item != LOGS] == sort(READ, *left)


def test_approval_writes_the_planned_policy_whatever_cloudtrail_shows_later(deploy):
    policy = deploy(READ)
    policy.edit("priya", READ, EXPORT)
    policy.edit("eve", READ, EXPORT, ADMIN, is_scanned=False)
    plan = open_request(policy.cloud.gate, findings=policy.ids)
    policy.logged.clear()
    assert (policy.approve(plan), policy.read()) == ("reverted", sort(READ, EXPORT))


def test_new_statement_voids_the_approval(deploy):
    policy = deploy(READ)
    policy.edit("priya", READ, EXPORT)
    policy.edit("eve", READ, EXPORT, ADMIN)
    plan = open_request(policy.cloud.gate, findings=policy.ids)
    policy.edit("eve", READ, ROOT, ADMIN, is_scanned=False)
    assert policy.approve(plan) != "reverted"
    assert policy.read() == sort(READ, ROOT, ADMIN)


def test_secret_in_a_spared_statement_is_written_but_not_shown(deploy):
    policy = deploy(READ)
    export = EXPORT | {"Condition": {"StringEquals": {"aws:Referer": f"password={SECRET}"}}}
    policy.edit("priya", READ, export)
    policy.edit("eve", READ, export, ADMIN)
    text = policy.revert()
    assert policy.read() == sort(READ, export)
    assert SECRET not in text + get_last_email(policy.cloud.gate)[1]


WIDE = READ | {"Action": "*", "Resource": "*"}
STACK_EDITS = {
    "only a wildcard is left": ([READ], [ADMIN], [READ]),
    "a statement was replaced": ([READ, JOBS], [READ, ADMIN], [READ]),
    "a statement was narrowed": ([READ], [NARROW, ADMIN], [NARROW]),
    "a denial was added": ([READ], [READ, ADMIN, FREEZE], [READ, FREEZE]),
    "a statement was widened": ([READ], [WIDE, FREEZE], [READ, FREEZE]),
    "no template declares it": ([], [ADMIN, FREEZE], [FREEZE]),
    "nothing holds the policy back": ([READ], [READ, EXPORT, ADMIN], [READ]),
}


@pytest.mark.parametrize("uses_gate", [True, False])
@pytest.mark.parametrize("name", STACK_EDITS)
def test_stacks_revert_removes_critical_grants_and_keeps_containment(deploy, capsys, name, uses_gate):
    declared, live, left = STACK_EDITS[name]
    policy = deploy(*declared)
    policy.edit("eve", *live)
    if uses_gate:
        text = policy.revert(source="cloudformation", removals=True)
    else:
        done = invoke_cli(capsys, "drift", "Shop", "--revert", "--remove-undeclared", "--yes")
        assert done.status == (0 if left == declared else 2), done.err
        text = done.out
    assert policy.read() == sort(*left)
    assert ("the finding stays open" in text) is (left != declared)


def test_policy_that_may_replace_a_missing_statement_still_waits_for_it(deploy):
    policy = deploy(READ, JOBS)
    iam = policy.cloud.iam
    iam.put_role_policy(RoleName="worker", PolicyName="fix", PolicyDocument=json.dumps(build_policy(JOBS)))
    policy.edit("eve", READ, ADMIN)
    policy.revert(source="cloudformation", removals=True)
    assert policy.read() == [READ]
    assert "fix" in iam.list_role_policies(RoleName="worker")["PolicyNames"]
