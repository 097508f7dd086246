"""What commands say to someone who can read only what the scans have stored, and about hidden values."""

import json
from datetime import timedelta
from typing import Any

import pytest

from tests.support import clock
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.cli.terminal import invoke_on_terminal
from tests.support.memory import commands
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.single_resource import SingleResource
from tests.support.memory.tool_estate import build_role
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment, empty, shop

__all__ = ["empty", "memory_environment", "shop"]

WHY = "is hidden because it could be a password. Anyone with the responder, approver or auditor policy"
PUBLISHES = "a [[show]] entry in the rule file publishes it to all viewers and in emails"
TOKEN = f"ghp_{'Xq7Quartz91a' * 3}"


def flatten(result: CliResult) -> str:
    return " ".join(result.output.split())


def run(*arguments: str) -> str:
    return flatten(invoke_cli_without_capsys(*arguments))


def deny_stacks(deployment: MemoryDeployment) -> None:
    """Leave the person what the responder policy allows."""

    def fail(_operation: str, request: dict[str, Any]) -> Exception | None:
        if "Shop" in request.get("StackName", ""):
            return build_client_error("AccessDenied")
        return None

    deployment.fail = fail


@pytest.fixture
def reverted(empty: MemoryDeployment) -> str:
    """The id of an attached policy, after its approved revert."""
    empty.watch(Role=build_role("app"))
    empty.scan()
    empty.account.get("Shop", "Role")["ManagedPolicyArns"] = ["arn:aws:iam::aws:policy/AdministratorAccess"]
    finding = str(empty.scan()[-1]["findings"][0]["id"])
    run("revert", "request", finding, "--reason", "intruder")
    empty.caller = f"arn:aws:iam::{ACCOUNT}:user/bob"
    run("revert", "approve", empty.gate.last_plan["planId"])
    empty.finish_run()
    deny_stacks(empty)
    return finding


@pytest.mark.parametrize("options", [(), ("--verbose",), ("--show-values",)])
def test_explain_says_that_a_finding_was_reverted(reverted: str, options: tuple[str, ...]) -> None:
    output = run("explain", reverted, *options)
    assert f"the finding {reverted} closed at" in output
    assert "a revert restored the expected value" in output
    assert "driftwarden revert" not in output and "driftwarden accept" not in output
    assert "critical" not in output.lower()


def test_accept_says_that_a_finding_is_closed(reverted: str) -> None:
    output = run("accept", reverted, "--reason", "fine", "--yes")
    assert output.startswith("error: The finding closed at")
    assert "read access" not in output


@pytest.mark.parametrize("is_logged", [False, True])
def test_rule_waits_for_cloudtrail_only_if_that_can_name_its_role(
    shop: MemoryDeployment, is_logged: bool
) -> None:
    finding = shop.drift(role="ops" if is_logged else "", VisibilityTimeout=60)
    output = run("ignore", finding, "--by", "Release", "--reason", "releases", "--yes")
    assert ("applies to Queue:VisibilityTimeout once CloudTrail confirms" in output) != is_logged
    assert ("still open after a new scan" in output) == is_logged


def test_ui_says_that_a_rule_waits_for_cloudtrail(shop: MemoryDeployment) -> None:
    edit = Browser().open_edit(shop.drift(VisibilityTimeout=60))
    page = edit.press("Preview rule", reason="releases", forged={"by": "Release"}).press("Add rule")
    assert "The rule applies once CloudTrail has this edit" in page.text
    assert "does not cover" not in page.text


def function(**variables: str) -> dict[str, Any]:
    declared = {"TABLE": "Plum old", "DB_PASS_PROD": "Pear old", "NOTE": "Fig old"}
    return {"Environment": {"Variables": declared | variables}}


class TestHiddenValues:
    @pytest.fixture
    def stack(self, monkeypatch: pytest.MonkeyPatch) -> SingleResource:
        resource = SingleResource(monkeypatch, "AWS::Lambda::Function", function())
        resource.scan(function())
        return resource

    @pytest.mark.parametrize(("name", "is_showable"), [("TABLE", True), ("DB_PASS_PROD", False)])
    def test_each_output_explains_them_once(
        self, stack: SingleResource, name: str, is_showable: bool
    ) -> None:
        (finding,) = stack.scan(function(**{name: "Plum new"}))
        for result, advice in (
            (stack.run("drift"), "add --show-values"),
            (commands.run("explain", finding["id"]), "add --show-values"),
            (commands.run("status", "--verbose"), "explain ID --show-values"),
            (commands.run("accept", finding["id"], "--reason", "agreed", "--yes"), "add --show-values"),
            (commands.run("explain", finding["id"]), "add --show-values"),
        ):
            output = flatten(result)
            assert (output.count(WHY), output.count(advice), PUBLISHES in output) == (1, 1, is_showable)
            assert "Plum" not in output and "did not find the difference" not in output

    @pytest.mark.parametrize("options", [(), ("--show-values",)])
    def test_walk_through_shows_or_explains_them_before_it_asks(
        self, stack: SingleResource, options: tuple[str, ...]
    ) -> None:
        stack.scan(function(TABLE="Plum new"))
        command = [
            "drift",
            "Shop",
            "--source",
            "cloudformation",
            "--interactive",
            *commands.BUCKETS,
            *options,
        ]
        result = invoke_on_terminal(command, ["a", "agreed", "n", "q"])
        before, _, after = flatten(result).partition("[a]ccept")
        assert ("Plum new" in after, "(hidden" in after) == (bool(options), not options)
        assert (WHY in before, WHY in after) == (not options, False)

    def test_note_stays_out_of_a_document(self, stack: SingleResource) -> None:
        stack.scan(function(TABLE="Plum new"))
        for result in (stack.run("drift", "--json"), commands.run("status", "--json")):
            assert "(hidden" in str(json.loads(result.out))
            assert (WHY in result.out, WHY in " ".join(result.err.split())) == (False, True)

    @pytest.mark.parametrize("command", ["accept", "ignore"])
    def test_option_shows_them_in_a_preview_and_afterwards(self, stack: SingleResource, command: str) -> None:
        clock.advance(timedelta(minutes=1))  # A report is found by its second.
        (finding,) = stack.scan(function(TABLE="Plum new"))
        outputs = [commands.run(command, finding["id"], "--reason", "agreed", "--yes", "--show-values")]
        clock.advance(timedelta(minutes=1))
        stack.scan(stack.live)
        outputs.append(commands.run("explain", finding["id"], "--show-values"))
        outputs.append(commands.run(command, finding["id"], "--withdraw", "--yes", "--show-values"))
        for output in map(flatten, outputs):
            assert ("Plum new" in output, WHY in output) == (True, False)

    @pytest.mark.parametrize("ending", ["none", "deploy"])
    def test_option_shows_overwritten_values(self, stack: SingleResource, ending: str) -> None:
        for value in ("Plum first", TOKEN, "Plum third"):
            clock.advance(timedelta(minutes=1))
            (finding,) = stack.scan(function(TABLE=value))
        if ending == "deploy":
            clock.advance(timedelta(minutes=1))
            stack.account.deploy("Shop", It=("AWS::Lambda::Function", "it", function(NOTE="Fig new")))
            stack.scan(function(NOTE="Fig new"))

        requests = (("explain", finding["id"]), ("history",), ("history", "--json"))
        for request in requests:
            output = flatten(commands.run(*request, "--show-values"))
            assert ("Plum first" in output, "Plum third" in output) == (True, True)
            assert (TOKEN in output, WHY in output) == (False, False)
            assert "Plum" not in commands.run(*request).output
        assert WHY not in flatten(commands.run("explain", "Shop", "--show-values"))

        objects = stack.account.objects
        for key in [key for key in objects if key.startswith("values/reports/")]:
            del objects[key]  # As for a viewer.
        for request in requests:
            output = flatten(commands.run(*request, "--show-values"))
            assert "Your credentials could not read the stored text" in output
            assert "--show-values" not in output and "Plum first" not in output


def test_history_keeps_its_titles_with_the_values(shop: MemoryDeployment) -> None:
    shop.drift(DelaySeconds=5)
    assert "DelaySeconds is set to 5" in invoke_cli_without_capsys("history", "--show-values").out
