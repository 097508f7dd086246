"""Reverts of discovered stacks, in several accounts that each have a stack `Shop`."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import boto3
import pytest

from driftwarden.core.errors import DriftwardenError, GateError, PlanMismatch, UsageError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.storage.keys import build_history_key, build_latest_key, build_resource_index_key
from tests.support.gate.actions import approve_and_execute, open_request
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import ACCOUNT

MEMBER, OTHER = "222233334444", "555566667777"
REGION = "us-east-1"
Configure = Callable[..., None]


def get_role(account: str, name: str = "driftwarden-reader") -> str:
    return f"arn:aws:iam::{account}:role/{name}"


def make_fleet(*accounts: str, revert: bool = True, **settings: Any) -> dict[str, Any]:
    fleet = {"role_arns": list(map(get_role, accounts)), "revert_sources": ["cdkd", "cloudformation"]}
    return {"fleet": fleet | settings, "revert": revert}


@dataclass(frozen=True)
class Member:
    """A member account with a stack whose queue has drifted."""

    account: str
    session: Any

    @classmethod
    def create(cls, account: str, *, has_revert_role: bool = True) -> Member:
        keys = boto3.client("sts").assume_role(RoleArn=get_role(account), RoleSessionName="test")[
            "Credentials"
        ]
        member = cls(
            account, boto3.Session(keys["AccessKeyId"], keys["SecretAccessKey"], keys["SessionToken"])
        )
        if has_revert_role:
            iam = member.session.client("iam")
            iam.create_role(RoleName="driftwarden-reverter", AssumeRolePolicyDocument="{}")
        member.deploy(f"cdkd-state-{account}", "Shop")
        return member

    def deploy(self, bucket: str, stack: str) -> None:
        sqs, s3 = self.session.client("sqs"), self.session.client("s3")
        url = sqs.create_queue(QueueName=stack, Attributes={"VisibilityTimeout": "120"})["QueueUrl"]
        properties = {"QueueName": stack, "VisibilityTimeout": 30}
        queue = {"physicalId": url, "resourceType": "AWS::SQS::Queue", "properties": properties}
        state = {"version": 8, "stackName": stack, "region": REGION, "resources": {"Orders": queue}}
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key=f"cdkd/{stack}/{REGION}/state.json", Body=json.dumps(state))

    @property
    def stack(self) -> StackId:
        return StackId(self.account, REGION, "Shop", SourceKind.CDKD)

    @property
    def finding(self) -> str:
        return compute_finding_id(self.stack, "Orders", "VisibilityTimeout")

    @property
    def is_reverted(self) -> bool:
        sqs = self.session.client("sqs")
        url = sqs.get_queue_url(QueueName="Shop")["QueueUrl"]
        attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["VisibilityTimeout"])
        return bool(attributes["Attributes"]["VisibilityTimeout"] == "30")


@pytest.fixture
def configure(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> Configure:
    """Deploy other tables. The default is one fleet of both members that allows reverts."""

    def apply(tables: dict[str, Any]) -> None:
        monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps(tables))

    apply({"all": make_fleet(MEMBER, OTHER)})
    return apply


@pytest.fixture
def member(configure: Configure) -> Member:
    return Member.create(MEMBER)


def mark_scanned(gate: GateHarness, *stacks: StackId) -> None:
    for stack in stacks:
        gate.harness.s3.put_object(Bucket="reports", Key=build_latest_key(stack), Body=b"{}")


def list_assumed_roles(gate: GateHarness) -> set[str]:
    return {arguments["RoleArn"] for name, arguments in gate.calls.recorded if name == "AssumeRole"}


def test_finding_id_reverts_the_stack_in_its_own_account_only(gate: GateHarness, member: Member) -> None:
    other = Member.create(OTHER)
    mark_scanned(gate, member.stack, other.stack)
    assert approve_and_execute(gate, findings=[member.finding])["ending"] == "reverted"
    assert (member.is_reverted, other.is_reverted) == (True, False)
    for kind in ("approvals", "decisions", "results", "verifications", "outcomes"):
        assert [document["account"] for document in gate.list_documents(kind)] == [MEMBER]
    notifications = gate.harness.alerts()
    assert [item["MessageAttributes"]["account"]["Value"] for item in notifications] == [MEMBER, MEMBER]
    assert all(MEMBER in item["Subject"] for item in notifications)


@pytest.mark.parametrize("fields", [{}, {"account": MEMBER}, {"account": MEMBER, "source": "cloudformation"}])
def test_misspelt_stack_gets_a_suggestion_and_no_advice_about_cdkd(
    gate: GateHarness, member: Member, configure: Configure, fields: dict[str, str]
) -> None:
    configure({"all": make_fleet(MEMBER, revert_sources=["cloudformation"])})
    mark_scanned(gate, member.stack)
    with pytest.raises(DriftwardenError, match=r"Did you mean: Shop\?") as caught:
        gate.plan(stack="Shpo", **fields)
    assert "cdkd" not in str(caught.value)


def test_same_stack_in_two_accounts_has_two_open_requests(gate: GateHarness, member: Member) -> None:
    mark_scanned(gate, member.stack, Member.create(OTHER).stack)
    with pytest.raises(UsageError, match=f"2 stacks are named Shop.*{MEMBER}.*{OTHER}"):
        gate.plan()
    first, second = gate.plan(account=MEMBER), gate.plan(account=OTHER)
    assert (first["outcome"], second["outcome"], second["account"]) == ("planned", "planned", OTHER)
    assert first["name"] != second["name"]


def test_planner_only_reads_and_executor_locks_with_the_revert_role(
    gate: GateHarness, member: Member
) -> None:
    gate.calls.recorded.clear()
    plan = gate.plan(account=MEMBER, source="cdkd")
    assert list_assumed_roles(gate) == {get_role(MEMBER)}
    gate.request_approval(plan)
    gate.decide(plan)
    gate.execute(plan)
    sessions = {(a["RoleArn"], "Policy" in a) for name, a in gate.calls.recorded if name == "AssumeRole"}
    reverter = get_role(MEMBER, "driftwarden-reverter")
    assert sessions == {(get_role(MEMBER), False), (reverter, False), (reverter, True)}


def test_fleet_in_the_own_account_uses_the_gates_roles(
    gate: GateHarness, configure: Configure, monkeypatch: pytest.MonkeyPatch
) -> None:
    roles = {"FLEET_READER_ARN": get_role(ACCOUNT, "reader"), "FLEET_WRITER_ARN": get_role(ACCOUNT, "writer")}
    for name, arn in roles.items():
        monkeypatch.setenv(name, arn)
    boto3.client("iam").create_role(RoleName="writer", AssumeRolePolicyDocument="{}")
    configure({"own": make_fleet() | {"stateBucket": "state"}})
    mark_scanned(gate, StackId(ACCOUNT, REGION, "Shop", SourceKind.CDKD))
    gate.drift()
    assert approve_and_execute(gate, findings=[get_id("Orders")])["ending"] == "reverted"
    assert list_assumed_roles(gate) == {*roles.values()}
    with pytest.raises(GateError, match="does not allow reverts"):
        gate.plan(account=MEMBER)


def test_stack_is_found_in_the_state_bucket_of_a_later_fleet(
    gate: GateHarness, member: Member, configure: Configure
) -> None:
    member.deploy("team-state", "Cart")
    configure({"all": make_fleet(MEMBER), "team": make_fleet(MEMBER) | {"stateBucket": "team-state"}})
    assert [gate.plan(account=MEMBER, stack=name)["resources"] for name in ("Shop", "Cart")] == [1, 1]


def test_account_without_the_role_is_refused_before_approvers_are_asked(
    gate: GateHarness, configure: Configure
) -> None:
    Member.create(MEMBER, has_revert_role=False)
    with pytest.raises(GateError, match=f"has no role {get_role(MEMBER, 'driftwarden-reverter')}"):
        gate.plan(account=MEMBER)
    assert (gate.harness.stored(), gate.harness.alerts()) == ([], [])


@pytest.mark.parametrize(
    ("has_revert_role", "has_gate", "is_offered"),
    [(True, True, True), (False, True, False), (True, False, False)],
)
def test_scanner_offers_the_gate_only_where_it_can_revert(
    gate: GateHarness,
    monkeypatch: pytest.MonkeyPatch,
    has_revert_role: bool,
    has_gate: bool,
    is_offered: bool,
) -> None:
    monkeypatch.delenv("STATE_BUCKET")
    member = Member.create(MEMBER, has_revert_role=has_revert_role)
    event = {"stack": "Shop", "region": REGION, "account": MEMBER}
    members = [event | {"roleArn": get_role(MEMBER), "statePrefix": "cdkd", "source": "cdkd"}]
    inventory = json.dumps({"schemaVersion": 1, "fleet": "all", "members": members})
    gate.harness.s3.put_object(Bucket="reports", Key="fleets/all/inventory.json", Body=inventory)
    gate.harness.handlers.fleets["all"] = {"hasGate": has_gate}
    gate.harness.invoke({**event, "fleet": "all"})
    report = gate.harness.report(build_latest_key(member.stack))
    assert (len(report["findings"]), report["scanner"]["hasGate"]) == (1, is_offered)


def test_fleet_reverts_cdkd_stacks_only_if_it_names_the_source(
    gate: GateHarness, member: Member, configure: Configure
) -> None:
    configure({"all": make_fleet(MEMBER, revert_sources=[])})
    with pytest.raises(GateError, match='add "cdkd" to revert_sources'):
        gate.plan(account=MEMBER, source="cdkd")
    configure({"all": make_fleet(MEMBER, revert_sources=[], source="cdkd")})
    assert gate.plan(account=MEMBER, source="cdkd")["resources"] == 1


def test_excluded_stack_is_not_reverted_even_if_the_file_is_broken_later(
    gate: GateHarness, member: Member, configure: Configure, monkeypatch: pytest.MonkeyPatch
) -> None:
    s3 = gate.harness.s3
    s3.create_bucket(Bucket="control")
    s3.put_bucket_versioning(Bucket="control", VersioningConfiguration={"Status": "Enabled"})
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    for body, message in [
        ("[[exclude", "reverts are refused"),
        (f'[[exclude]]\nstack = "Sh*"\naccount = "{MEMBER}"\nreason = "migration"', "excludes Sh"),
        ('[[exclude]]\nstack = "Sh*"\nreason = "migration"\nexpires = 2999-01-31', "until 2999-01-31"),
        ("[[exclude", "excludes Sh"),
    ]:
        s3.put_object(Bucket="control", Key="ignore.toml", Body=body)
        with pytest.raises(DriftwardenError, match=message):
            gate.plan(account=MEMBER)
    rule = '[[exclude]]\nstack = "*"\nreason = "all"\n'
    s3.put_object(Bucket="control", Key="ignore.toml", Body=f"{rule}expires = 2020-01-31")
    assert gate.plan(account=MEMBER)["resources"] == 1, "the exclusion has expired"
    s3.put_object(Bucket="control", Key="ignore.toml", Body=rule)
    configure({f"{MEMBER}/{REGION}/Shop": {"roleArn": get_role(MEMBER)}, "all": make_fleet(MEMBER)})
    assert gate.plan(account=MEMBER)["resources"] == 1, "a listed stack cannot be excluded"


INELIGIBLE = {
    "not included": {"all": make_fleet(MEMBER, include=["Web*"])},
    "other region": {"all": make_fleet(MEMBER, regions=["eu-*"])},
    "other source": {"all": make_fleet(MEMBER, source="cloudformation")},
    "unnamed source": {"all": make_fleet(MEMBER, revert_sources=[])},
    "earlier fleet without the source": {
        "first": make_fleet(MEMBER, revert_sources=["cloudformation"]),
        "all": make_fleet(MEMBER),
    },
    "other account": {"all": make_fleet(OTHER)},
    "earlier fleet": {"first": make_fleet(MEMBER, revert=False), "all": make_fleet(MEMBER)},
    "listed": {f"{MEMBER}/{REGION}/Shop": {"revert": False}, "all": make_fleet(MEMBER)},
}


class TestCompromisedScanner:
    """The attacker writes the inventory, the reports, the histories and the indexes."""

    @staticmethod
    def forge(gate: GateHarness, stack: StackId, role: str) -> None:
        member = {"account": stack.account, "region": stack.region, "stack": stack.name, "roleArn": role}
        claims = {"stateBucket": "forged", "statePrefix": "cdkd", "revert": True, "revertRoleArn": role}
        body = {"schemaVersion": 1, "fleet": "all", "members": [member | claims], **member, **claims}
        keys = (build(stack) for build in (build_latest_key, build_history_key, build_resource_index_key))
        for key in ("fleets/all/inventory.json", *keys):
            gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(body))
        gate.calls.recorded.clear()

    def test_forged_objects_make_no_stack_eligible(
        self, gate: GateHarness, member: Member, configure: Configure
    ) -> None:
        self.forge(gate, member.stack, get_role(MEMBER))
        for tables in INELIGIBLE.values():
            configure(tables)
            for request in ({"findings": [member.finding]}, {}, {"account": MEMBER, "source": "cdkd"}):
                with pytest.raises(GateError, match=f"Shop in {REGION} of account {MEMBER} does not allow"):
                    gate.plan(**request)
        assert list_assumed_roles(gate) == set()

    def test_executor_checks_the_configuration_itself(
        self, gate: GateHarness, member: Member, configure: Configure
    ) -> None:
        plan = open_request(gate, account=MEMBER)
        gate.decide(plan)
        self.forge(gate, member.stack, get_role(MEMBER))
        for tables in INELIGIBLE.values():
            configure(tables)
            with pytest.raises(GateError, match="does not allow reverts"):
                gate.execute(plan)
        assert (list_assumed_roles(gate), member.is_reverted) == (set(), False)

    def test_forged_role_and_bucket_are_not_used(self, gate: GateHarness, member: Member) -> None:
        self.forge(gate, member.stack, get_role(OTHER, "Admin"))
        plan = gate.plan(findings=[member.finding])
        read = {
            arguments["Key"].partition("/")[0]
            for name, arguments in gate.calls.recorded
            if name == "GetObject"
        }
        assert read.isdisjoint({"fleets", "latest", "names"}), "the history is read only to show the editor"
        gate.request_approval(plan)
        gate.decide(plan)
        gate.execute(plan)
        assert list_assumed_roles(gate) == {get_role(MEMBER), get_role(MEMBER, "driftwarden-reverter")}
        assert member.is_reverted

    def test_forged_key_cannot_name_another_role_or_stack(
        self, gate: GateHarness, configure: Configure
    ) -> None:
        configure(
            {
                "first": make_fleet(MEMBER, include=["Shop"], revert=False),
                "all": make_fleet(MEMBER, organization_id="o-abcdefghij"),
            }
        )
        for stack in (
            StackId(f"{MEMBER}:role", REGION, "Cart", SourceKind.CDKD),
            StackId(MEMBER, "example.test", "Cart", SourceKind.CDKD),
            StackId(
                MEMBER, REGION, f"arn:aws:cloudformation:{REGION}:{MEMBER}:stack/Shop/1", SourceKind.CDKD
            ),
            StackId(MEMBER, REGION, "Cart/../Shop", SourceKind.CDKD),
            StackId(MEMBER, REGION, "Shop~Child", SourceKind.CDKD),
        ):
            self.forge(gate, stack, get_role(MEMBER))
            with pytest.raises(GateError, match="does not allow reverts"):
                gate.plan(findings=[compute_finding_id(stack, "Orders", "")])


def test_run_cannot_show_another_account_than_its_plan(gate: GateHarness, member: Member) -> None:
    plan = gate.open_next_run({**gate.plan(account=MEMBER), "account": OTHER}, 2)
    with pytest.raises(PlanMismatch, match=f"is for account {MEMBER}"):
        gate.request_approval(plan)


def test_fleet_never_reverts_protected_stacks(gate: GateHarness, configure: Configure) -> None:
    own = ("Driftwarden", "Driftwarden-fleets", "Driftwarden-scanners-3", "driftwarden-member")
    for name in (*own, "StackSet-driftwarden-member-1", "StackSet-a-1", "CDKToolkit~Child", "SC-1-pp-a"):
        with pytest.raises(GateError, match="is protected"):
            gate.plan(account=MEMBER, stack=name, source="cloudformation")


def test_gate_refuses_a_listed_stack_that_a_tool_manages(gate: GateHarness, configure: Configure) -> None:
    configure({f"{REGION}/cfn.eksctl-shop-cluster": {}})
    with pytest.raises(GateError, match=r"managed by eksctl\. Restore the value"):
        gate.plan(stack="eksctl-shop-cluster", source="cloudformation")


def test_listed_stack_allows_reverts_in_a_fleet_that_does_not(
    gate: GateHarness, member: Member, configure: Configure
) -> None:
    roles = {"roleArn": get_role(MEMBER), "revertRoleArn": get_role(MEMBER, "driftwarden-reverter")}
    configure({f"{MEMBER}/{REGION}/Shop": roles, "all": make_fleet(MEMBER, revert=False)})
    assert gate.plan()["account"] == MEMBER
    configure({f"{MEMBER}/{REGION}/Shop": roles, f"{REGION}/Shop": {}})
    with pytest.raises(UsageError, match="2 stacks are named Shop"):
        gate.plan()


def test_organization_allows_reverts_only_below_the_units_that_opted_in(
    gate: GateHarness, configure: Configure
) -> None:
    client = boto3.client("organizations")
    organization = client.create_organization(FeatureSet="ALL")["Organization"]["Id"]
    root = client.list_roots()["Roots"][0]["Id"]

    def create_unit(parent: str, name: str) -> str:
        return str(client.create_organizational_unit(ParentId=parent, Name=name)["OrganizationalUnit"]["Id"])

    def create_member(unit: str) -> str:
        status = client.create_account(Email=f"{unit}@example.com", AccountName=unit)["CreateAccountStatus"]
        client.move_account(AccountId=status["AccountId"], SourceParentId=root, DestinationParentId=unit)
        return Member.create(status["AccountId"]).account

    dev, prod = create_unit(root, "dev"), create_unit(root, "prod")
    in_dev, in_prod = create_member(create_unit(dev, "team")), create_member(prod)
    whole = make_fleet(organization_id=organization, revert_units=[dev])
    by_unit = {
        "dev": make_fleet(organization_id=organization, units=[dev], revert_units=[root]),
        "prod": make_fleet(organization_id=organization, units=[prod], revert_units=[prod], include=["Web*"]),
    }
    for tables in ({"all": whole}, by_unit):
        configure(tables)
        assert gate.plan(account=in_dev)["resources"] == 1
        with pytest.raises(GateError, match="does not allow reverts"):
            gate.plan(account=in_prod)
    assert get_role(ACCOUNT, "driftwarden-organization-reader") in list_assumed_roles(gate)
    gate.calls.fail("ListParents", "ChildNotFoundException", times=2)
    with pytest.raises(GateError, match="does not allow reverts"):
        gate.plan(account=OTHER)
    gate.calls.recover()
    gate.calls.fail("ListParents", "AccessDeniedException")
    with pytest.raises(DriftwardenError, match="driftwarden-organization is deployed"):
        gate.plan(account=in_dev)
