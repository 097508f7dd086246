"""One request and one approval undo an intrusion, whatever else happens to the role meanwhile."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from tests.support.cli.printed_commands import extract_commands
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.edited_stack import APP, TRUST, Stack, build_policy, stack
from tests.support.notifications.alerts import format_email

__all__ = ["stack"]

ADMIN, DENY = build_policy("*"), build_policy("*", "Deny")
FOREIGN = {
    "Effect": "Allow",
    "Principal": {"AWS": "arn:aws:iam::222222222222:root"},
    "Action": "sts:AssumeRole",
}
BOTH_SOURCES = pytest.mark.parametrize("stack", ["gate cloudformation", "gate cdkd"], indirect=True)
BOTH_TOOLS = pytest.mark.parametrize("stack", ["gate cloudformation", "cli cdkd"], indirect=True)


class Role:
    """A role that has been scanned in its declared state."""

    def __init__(self, stack: Stack) -> None:
        self.stack = stack
        stack.add_role("Role", {"own": APP}, Policies=[{"PolicyName": "own", "PolicyDocument": APP}])
        stack.deploy()
        self.scan()

    def put(self, name: str, document: Any) -> None:
        self.stack.iam.put_role_policy(RoleName="Role", PolicyName=name, PolicyDocument=json.dumps(document))

    def delete(self, name: str) -> None:
        self.stack.iam.delete_role_policy(RoleName="Role", PolicyName=name)

    def trust(self, *statements: Any) -> None:
        document = TRUST | {"Statement": [*TRUST["Statement"], *statements]}
        self.stack.iam.update_assume_role_policy(RoleName="Role", PolicyDocument=json.dumps(document))

    def get_trust(self) -> Any:
        return self.stack.iam.get_role(RoleName="Role")["Role"]["AssumeRolePolicyDocument"]

    def scan(self) -> str:
        """Run the scanner, and return the text of its alerts."""
        harness = self.stack.gate.harness
        harness.invoke({"stack": "Shop", "region": "us-east-1", "source": self.stack.source})
        messages = (json.loads(envelope["Message"]) for envelope in harness.alerts())
        return "\n".join(format_email(message) for message in messages if "planId" not in message)

    def take_over(self) -> list[str]:
        """Make two critical edits, and return the first revert command of their alert."""
        self.trust(FOREIGN)
        self.put("admin", ADMIN)
        return list_reverts(self.scan())[0]


@pytest.fixture
def role(stack: Stack, monkeypatch: pytest.MonkeyPatch) -> Role:
    monkeypatch.setenv("HAS_GATE", json.dumps(stack.tool == "gate"))
    return Role(stack)


def list_reverts(text: str) -> list[list[str]]:
    return [words for words in extract_commands(text) if "request" in words or "--revert" in words]


def get_ids(command: list[str]) -> list[str]:
    return command[2 : command.index("--reason")]


def revert(stack: Stack, ids: list[str], meanwhile: Callable[[], Any] = lambda: None) -> tuple[str, str, str]:
    """Return the email of the request, how the run ended, and the email of its outcome."""
    gate = stack.gate
    plan = open_request(gate, findings=ids)
    _, request = get_last_email(gate)
    gate.decide(plan, by=f"d-{plan['planId'][:8]}")
    meanwhile()
    gate.execute(plan)
    gate.verify(plan)
    return request, gate.notify(plan)["ending"], get_last_email(gate)[1]


@BOTH_SOURCES
def test_approval_survives_revoked_sessions_a_tag_and_a_description(stack: Stack, role: Role) -> None:
    def respond() -> None:
        role.put("AWSRevokeOlderSessions", DENY)
        stack.iam.tag_role(RoleName="Role", Tags=[{"Key": "void", "Value": "it"}])
        stack.iam.update_role(RoleName="Role", Description="under review")

    _, ending, _ = revert(stack, get_ids(role.take_over()), respond)
    live = stack.iam.get_role(RoleName="Role")["Role"]
    assert ending == "reverted"
    assert (role.get_trust(), stack.list_policies()) == (TRUST, ["AWSRevokeOlderSessions", "own"])
    assert (live["Tags"], live["Description"]) == ([{"Key": "void", "Value": "it"}], "under review")


def test_revert_of_a_tag_keeps_a_tag_that_was_added_after_the_approval(stack: Stack) -> None:
    sqs, url = stack.gate.harness.sqs, stack.gate.queues["Orders"]
    stack.declare("Orders", "SQS::Queue", url, Tags=[{"Key": "team", "Value": "shop"}])
    sqs.tag_queue(QueueUrl=url, Tags={"team": "other"})
    _, ending, _ = revert(stack, stack.deploy(), lambda: sqs.tag_queue(QueueUrl=url, Tags={"new": "1"}))
    assert (ending, sqs.list_queue_tags(QueueUrl=url)["Tags"]) == ("reverted", {"team": "shop", "new": "1"})


def test_new_weakening_voids_the_detach_of_a_customer_managed_denial(stack: Stack, role: Role) -> None:
    arn = stack.iam.create_policy(PolicyName="p1", PolicyDocument=json.dumps(DENY))["Policy"]["Arn"]
    stack.iam.attach_role_policy(RoleName="Role", PolicyArn=arn)
    (command,) = list_reverts(role.scan())
    request, ending, _ = revert(stack, get_ids(command), lambda: role.put("admin", ADMIN))
    assert "REOPENS ACCESS" in request
    assert (ending != "reverted", stack.list_policies()) == (True, ["admin", "own", "p1"])


def test_first_command_leaves_a_customer_managed_policy_beside_a_replaced_trust(
    stack: Stack, role: Role
) -> None:
    document = json.dumps(TRUST | {"Statement": [FOREIGN]})
    stack.iam.update_assume_role_policy(RoleName="Role", PolicyDocument=document)
    stack.create_managed_policy("p1", attach_to="Role")
    revert(stack, get_ids(list_reverts(role.scan())[0]))
    assert (role.get_trust(), stack.list_policies()) == (TRUST, ["own", "p1"])


def test_edit_of_the_approved_policy_still_voids_the_approval(stack: Stack, role: Role) -> None:
    denial = FOREIGN | {"Effect": "Deny"}
    _, ending, _ = revert(stack, get_ids(role.take_over()), lambda: role.trust(FOREIGN, denial))
    assert ending != "reverted"
    assert denial in role.get_trust()["Statement"]


@pytest.mark.parametrize("is_scanned", [False, True])
def test_policy_that_was_deleted_by_hand_does_not_block_the_other(
    stack: Stack, role: Role, is_scanned: bool
) -> None:
    def respond() -> None:
        role.delete("admin")
        if is_scanned:
            role.scan()

    role.put("second", ADMIN)
    _, ending, _ = revert(stack, get_ids(role.take_over()), respond)
    (result,) = stack.gate.list_documents("results")
    assert (ending, stack.list_policies()) == ("reverted", ["own"])
    assert sorted(change["path"] for change in result["sent"]) == [
        "AssumeRolePolicyDocument.Statement",
        "Policies.second",
    ]


@pytest.mark.parametrize("stack", ["cli cloudformation"], indirect=True)
def test_policy_that_was_deleted_during_the_prompt_does_not_block_the_other(
    stack: Stack, role: Role, monkeypatch: pytest.MonkeyPatch
) -> None:
    def confirm(*_: Any, **__: Any) -> bool:
        role.delete("admin")
        role.put("AWSRevokeOlderSessions", DENY)
        return True

    role.put("second", ADMIN)
    command = role.take_over()
    monkeypatch.setattr("driftwarden.cli.commands.drift.revert.confirm_changes", confirm)
    result = invoke_cli_without_capsys(*command, "--yes", "--reports-bucket", "reports")
    assert (result.status, stack.list_policies()) == (0, ["AWSRevokeOlderSessions", "own"]), result.output


@BOTH_TOOLS
@pytest.mark.parametrize("is_scanned", [False, True])
def test_command_skips_a_policy_to_which_a_responder_added_a_denial(
    stack: Stack, role: Role, is_scanned: bool
) -> None:
    command = role.take_over()
    denial = FOREIGN | {"Effect": "Deny", "Principal": {"AWS": "*"}}
    role.trust(FOREIGN, denial)
    if is_scanned:
        role.scan()
    if stack.tool == "gate":
        text, _, outcome = revert(stack, get_ids(command))
        assert "Role: AssumeRolePolicyDocument.Statement" in outcome.partition("STILL DRIFTED")[2]
    else:
        result = invoke_cli_without_capsys(*command, "--yes", "--reports-bucket", "reports")
        text = result.output
        assert result.status == 2
    assert "(Role:AssumeRolePolicyDocument.Statement) is skipped, because its value was edited" in " ".join(
        text.split()
    )
    assert (denial in role.get_trust()["Statement"], stack.list_policies()) == (True, ["own"])


def test_command_is_refused_if_only_containment_is_left(stack: Stack, role: Role) -> None:
    ids = get_ids(role.take_over())
    role.delete("admin")
    role.trust(FOREIGN | {"Effect": "Deny", "Principal": {"AWS": "*"}})
    with pytest.raises(Exception, match=r"Nothing is left to revert\..* is closed.* request it alone"):
        stack.gate.plan(findings=ids)


def test_outcome_names_the_remaining_edits_and_their_alert_has_the_command(stack: Stack, role: Role) -> None:
    role.put("second", ADMIN)
    role.put("own", DENY)
    weakenings = get_ids(role.take_over())
    _, _, outcome = revert(stack, weakenings[:1])
    assert list_reverts(outcome) == []
    assert "CRITICAL  administrator access is granted (Role: Policies.admin, Policies.second)" in outcome
    revert(stack, weakenings)
    own = stack.iam.get_role_policy(RoleName="Role", PolicyName="own")["PolicyDocument"]
    assert (role.get_trust(), stack.list_policies(), own) == (TRUST, ["own"], DENY)
