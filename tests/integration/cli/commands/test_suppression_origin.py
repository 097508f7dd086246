"""Output names the bucket whose rules or acceptances suppress a finding."""

import pytest

from driftwarden.cli.output.formats import FORMATS
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.watched_stack import IGNORE_GROUP, WatchedCloudFormationStack

LOWER_GROUP = b'[[severity]]\nlogical_id = "Group"\nlevel = "low"\nreason = "a sandbox"\n'


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch) -> WatchedCloudFormationStack:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.live["Ssh"] = 1
    return stack


def run(stack: WatchedCloudFormationStack, *options: str) -> str:
    return invoke_cli_without_capsys("drift", "Shop", *stack.options, *options).output


@pytest.mark.parametrize(
    "options",
    [(), ("--json",), ("--revert", "-y"), *(("--format", name) for name in FORMATS)],
)
def test_every_output_names_the_ignore_file(
    stack: WatchedCloudFormationStack, options: tuple[str, ...]
) -> None:
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    assert "s3://control/ignore.toml" in run(stack, *options)


def test_rules_are_named_only_if_they_have_an_effect(stack: WatchedCloudFormationStack) -> None:
    stack.objects[stack.ignore_file] = LOWER_GROUP
    assert "s3://control/ignore.toml" in run(stack)
    stack.live["Ssh"] = 0
    assert "s3://control/ignore.toml" not in run(stack)


def test_accepted_values_are_named_in_the_stored_report(stack: WatchedCloudFormationStack) -> None:
    stack.accept("Ssh")
    assert "accepted values in s3://control/" in run(stack)
    explanation = invoke_cli_without_capsys("explain", "Shop", "Group", "--verbose", *stack.options)
    assert "accepted values in s3://control/" in explanation.output
    stack.scan()
    assert b"accepted values in s3://control/" in stack.objects[stack.response["report"]]


def test_alert_names_the_ignore_file(stack: WatchedCloudFormationStack) -> None:
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    stack.scan()
    (message,) = stack.messages
    assert "s3://control/ignore.toml" in message["sqs"] and "s3://control/ignore.toml" in message["default"]


def test_rule_that_acknowledges_a_gap_is_named(stack: WatchedCloudFormationStack) -> None:
    stack.objects[stack.ignore_file] = b'[[ignore]]\nlogical_id = "Queue"\npath = "*"\nreason = "denied"\n'
    stack.scan(fault="GetQueueAttributes")
    assert b"by the rules in s3://control/ignore.toml" in stack.objects[stack.response["report"]]
