"""A secret stays masked if only a stack event shows it, whichever scan is the first."""

import json
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.fake import FakeStack, History
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import MemoryAccount, build_policy, build_queue, build_role

pytestmark = pytest.mark.slow

__all__ = ["memory_environment"]

SOURCE = ("--source", "cloudformation")
SECRET = "maple-lantern-4417"
OWN = {"Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, "Action": "sts:AssumeRole"}


def build_trust(team: Any) -> dict[str, Any]:
    return build_policy(**OWN, Condition={"StringEquals": {"aws:PrincipalTag/team": team}})


WITH_SECRET = {"AssumeRolePolicyDocument": build_trust("****")}


def fail_before_role(stack: FakeStack) -> None:
    History(stack, "Worker").add("CREATE_COMPLETE", WITH_SECRET).add_status("CREATE_COMPLETE")
    History(stack, "Orders").add("UPDATE_FAILED")
    stack.set_status("UPDATE_FAILED")


def pause_before_role(stack: FakeStack) -> None:
    History(stack, "Worker").add("CREATE_COMPLETE", WITH_SECRET).add_status("CREATE_COMPLETE")
    stack.set_status("UPDATE_IN_PROGRESS")


def skip_role_in_rollback(stack: FakeStack) -> None:
    History(stack, "Worker").create().update(WITH_SECRET, "UPDATE_FAILED").roll_back(None)
    stack.set_status("UPDATE_ROLLBACK_COMPLETE")


def fail_twice(stack: FakeStack) -> None:
    history = History(stack, "Worker").create()
    history.add("UPDATE_FAILED", {"AssumeRolePolicyDocument": build_trust("sales")})
    history.add("UPDATE_FAILED", WITH_SECRET)
    stack.set_status("UPDATE_FAILED")


DEPLOYS = [fail_before_role, pause_before_role, skip_role_in_rollback, fail_twice]


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch) -> MemoryAccount:
    account = MemoryAccount(monkeypatch)
    account.deploy(
        "Shop",
        Worker=build_role("worker", build_policy(**OWN)),
        Other=build_role("other", build_policy(**OWN)),
        Orders=build_queue("orders"),
    )
    account.get("Shop", "Worker")["AssumeRolePolicyDocument"] = build_trust(SECRET)
    return account


def open_role(account: MemoryAccount, logical_id: str, **fields: Any) -> None:
    public = build_policy(Principal={"AWS": "*"}, Action="sts:AssumeRole", **fields)
    account.get("Shop", logical_id)["AssumeRolePolicyDocument"]["Statement"] += public["Statement"]


def scan_twice(account: MemoryAccount, **event: Any) -> str:
    """Return all that the scans stored, sent and answered."""
    outputs = []
    for _ in range(2):
        outputs += [json.dumps([account.scan("Shop", **event), account.response])]
        outputs += [body.decode(errors="replace") for body in account.objects.values()]
    return "\n".join(outputs)


@pytest.mark.parametrize("deploy", DEPLOYS)
@pytest.mark.parametrize("is_scanned_before_edit", [True, False])
def test_secret_of_an_event_is_masked_in_every_scan(
    account: MemoryAccount, deploy: Callable[[FakeStack], None], is_scanned_before_edit: bool
) -> None:
    deploy(account.api.stacks["Shop"])
    if is_scanned_before_edit:
        assert SECRET not in scan_twice(account)

    open_role(account, "Worker")
    outputs = scan_twice(account)

    assert "AssumeRolePolicyDocument" in outputs
    assert SECRET not in outputs


@pytest.mark.parametrize("deploy", DEPLOYS)
def test_copy_in_another_resource_is_masked(
    account: MemoryAccount, deploy: Callable[[FakeStack], None]
) -> None:
    deploy(account.api.stacks["Shop"])
    open_role(account, "Other", Condition={"StringLike": {"aws:PrincipalTag/copy": SECRET}})

    outputs = scan_twice(account)

    assert "aws:PrincipalTag/copy" in outputs
    assert SECRET not in outputs


@pytest.mark.parametrize("deploy", DEPLOYS)
def test_copy_is_masked_if_a_partial_scan_is_the_first(
    account: MemoryAccount, deploy: Callable[[FakeStack], None]
) -> None:
    deploy(account.api.stacks["Shop"])
    open_role(account, "Other", Condition={"StringLike": {"aws:PrincipalTag/copy": SECRET}})

    outputs = scan_twice(account, touched=[{"logicalId": "Other", "at": datetime.now(UTC).isoformat()}])

    assert SECRET not in outputs


def test_value_that_the_template_shows_is_no_secret_after_a_rollback(account: MemoryAccount) -> None:
    team = "billing-platform-7731"
    stack = account.deploy("Shop", Worker=build_role("worker", build_trust(team)), Other=build_role("other"))
    skip_role_in_rollback(stack)
    open_role(account, "Other", Condition={"StringLike": {"aws:PrincipalTag/copy": team}})

    assert team in json.dumps(account.scan("Shop"))


def test_secret_from_before_the_last_successful_deploy_hides_no_edit(account: MemoryAccount) -> None:
    stack = account.api.stacks["Shop"]
    History(stack, "Worker").create().update(WITH_SECRET).update({}).roll_back(None)
    stack.set_status("UPDATE_ROLLBACK_COMPLETE")
    account.get("Shop", "Worker")["AssumeRolePolicyDocument"] = build_trust("intruders-team")

    assert "intruders-team" in scan_twice(account)


class TestUnreadEvents:
    @pytest.mark.parametrize("deploy", DEPLOYS)
    def test_changed_texts_are_masked(
        self, account: MemoryAccount, deploy: Callable[[FakeStack], None]
    ) -> None:
        deploy(account.api.stacks["Shop"])
        account.api.errors["DescribeStackEvents"] = "Throttling"
        open_role(account, "Worker")

        outputs = scan_twice(account)

        assert "a stack event could not be read" in outputs
        assert SECRET not in outputs

    def test_truncated_event_with_a_mask_counts_as_unread(self, account: MemoryAccount) -> None:
        stack = account.api.stacks["Shop"]
        fail_before_role(stack)
        for event in stack.events:
            event["ResourceProperties"] = event.get("ResourceProperties", "")[:-1]
        open_role(account, "Worker")

        assert SECRET not in scan_twice(account)

    def test_explain_prints_no_values(self, account: MemoryAccount) -> None:
        fail_before_role(account.api.stacks["Shop"])
        account.api.errors["DescribeStackEvents"] = "AccessDenied"

        result = invoke_cli_without_capsys("explain", "Shop", "Worker", *SOURCE, "--json")

        assert "cloudformation:DescribeStackEvents" in result.output
        assert SECRET not in result.output

    def test_successful_stack_needs_no_events(self, account: MemoryAccount) -> None:
        assert SECRET in scan_twice(account)
        assert "DescribeStackEvents" not in account.api.calls


@pytest.mark.parametrize("arguments", [("drift", "Shop"), ("explain", "Shop", "Worker", "--json")])
def test_commands_mask_even_a_short_secret(account: MemoryAccount, arguments: tuple[str, ...]) -> None:
    fail_before_role(account.api.stacks["Shop"])
    account.get("Shop", "Worker")["AssumeRolePolicyDocument"] = build_trust("q7z")
    open_role(account, "Worker")

    output = invoke_cli_without_capsys(*arguments, *SOURCE).output

    assert "AssumeRolePolicyDocument" in output
    assert "q7z" not in output


@pytest.mark.parametrize(
    "rules", [b"", b'[[ignore]]\nlogical_id = "Worker"\npath = "*"\nreason = "migration"\n']
)
def test_secret_of_a_deploy_that_starts_during_the_scan_is_masked(
    account: MemoryAccount, monkeypatch: pytest.MonkeyPatch, rules: bytes
) -> None:
    account.objects["ignore.toml"] = rules
    read = account._read

    def deploy_before_read(operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation == "GetRole" and "Team" not in account.api.stacks["Shop"].template["Parameters"]:
            role = build_role("worker", build_trust({"Ref": "Team"}))
            account.api.deploy("Shop", {"Worker": role}, parameters={"Team": "****"}).set_status(
                "UPDATE_IN_PROGRESS"
            )
        return read(operation, request)

    monkeypatch.setattr(account, "_read", deploy_before_read)

    assert SECRET not in scan_twice(account)
