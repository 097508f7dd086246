"""A changed rule file is announced once, however many stacks use it."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.watched_stack import (
    IGNORE_FILE,
    IGNORE_GROUP,
    STATE,
    WatchedCloudFormationStack,
    WatchedStack,
)
from tests.support.stored_objects import UNKNOWN_FIELD

RECORD = "rules/state/cdkd%2F_driftwarden%2Fignore.toml.json"
TAG_RULE = b'[[ignore]]\ntype = "*"\npath = "Tags.Cost"\nmax_severity = "low"\nreason = "billing"\n'
NEW_RULE = [("critical", ["New"])]


@pytest.fixture
def stacks(stack: WatchedStack) -> WatchedStack:
    """The scanned stacks Shop and Billing. Billing has only the queue."""
    state = json.loads(stack.objects[STATE])
    state |= {"stackName": "Billing", "resources": {"Queue": state["resources"]["Queue"]}}
    stack.objects[STATE.replace("Shop", "Billing")] = json.dumps(state).encode()
    assert stack.scan(stack="Billing") == []
    return stack


def summarize(alerts: list[dict[str, Any]]) -> list[tuple[str, list[str]]]:
    """Return each alert's severity and the first word of its notices."""
    return [(alert["severity"], [n["message"].split()[0] for n in alert["notices"]]) for alert in alerts]


def scan_all(stacks: WatchedStack) -> list[tuple[str, list[str]]]:
    return summarize([alert for name in ("Shop", "Billing") * 2 for alert in stacks.scan(stack=name)])


def limit_to(stack: str) -> bytes:
    return IGNORE_GROUP + f'stack = "{stack}"\n'.encode()


def run_before(
    stacks: WatchedStack, monkeypatch: pytest.MonkeyPatch, request: str, action: Callable[[], object]
) -> None:
    """Run `action` once, before the next request that starts with `Operation key`."""
    call, actions = stacks.call, [action]

    def interleave(operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        if actions and f"{operation} {parameters.get('Key', '')}".startswith(request):
            actions.pop()()
        return call(operation, parameters)

    monkeypatch.setattr(stacks, "call", interleave)


def test_each_change_is_one_message_for_all_stacks(stacks: WatchedStack) -> None:
    for body, expected in [
        (TAG_RULE, [("low", ["New"])]),
        (b"# moved\n\n" + TAG_RULE, []),
        (TAG_RULE.replace(b"low", b"medium"), [("medium", ["New", "Removed"])]),
        (limit_to("Later"), [("critical", ["New", "Removed"])]),
        (limit_to("*"), [("critical", ["New", "Removed"])]),
    ]:
        stacks.objects[IGNORE_FILE] = body
        assert scan_all(stacks) == expected
    del stacks.objects[IGNORE_FILE]
    assert scan_all(stacks) == [("low", ["Removed"])]


def test_lowering_a_raised_severity_is_announced_at_that_severity(stack: WatchedStack) -> None:
    low, high, critical = (
        f'[[severity]]\nrule = "C-TEXT"\nlevel = "{level}"\nreason = "tags"\n'.encode()
        for level in ("low", "high", "critical")
    )
    for body, expected in [
        (low, ["low"]),
        (low + critical, ["low"]),
        (low + critical + low, ["critical"]),
        (critical + low, []),
        (low + critical, ["critical"]),
        (high, ["critical"]),
        (b"", ["high"]),
    ]:
        stack.objects[IGNORE_FILE] = body
        assert [alert["severity"] for alert in stack.scan() + stack.scan()] == expected


def test_control_bucket_has_its_own_record(monkeypatch: pytest.MonkeyPatch) -> None:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.scan()
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    (alert,) = stack.scan(only="Queue") + stack.scan()
    assert (alert["ignoreFile"], alert["source"]) == ("s3://control/ignore.toml", "cloudformation")


def test_message_goes_to_the_default_topic_and_chat(
    stacks: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("OWNER_TOPICS", "owner-")
    monkeypatch.setenv("CHAT_TOPIC_ARN", "arn:aws:sns:us-east-1:123456789012:chat")
    call, published = stacks.call, list[dict[str, Any]]()
    monkeypatch.setattr(
        stacks,
        "call",
        lambda name, request: published.append(request) if name == "Publish" else call(name, request),
    )
    stacks.objects[IGNORE_FILE] = IGNORE_GROUP
    stacks.scan(owner="shop")
    chat, email = published
    assert [request["TopicArn"].rpartition(":")[2] for request in published] == ["chat", "alerts"]
    assert email["Subject"] == "CRITICAL [notice] rule file: rules changed"
    attributes = {name: item["StringValue"] for name, item in email["MessageAttributes"].items()}
    assert attributes.items() >= {"kind": "notice", "severity": "critical", "repeat": "false"}.items()
    assert "being migrated" in json.loads(chat["Message"])["content"]["description"]


def test_message_stays_due_while_neither_topic_has_a_subscriber(
    stacks: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHAT_TOPIC_ARN", "arn:aws:sns:us-east-1:123456789012:chat")
    stacks.objects[IGNORE_FILE] = IGNORE_GROUP
    stacks.empty_topics = {"alerts", "chat"}
    assert stacks.scan() == []
    stacks.empty_topics = {"chat"}
    assert len(stacks.scan() + stacks.scan()) == 1


@pytest.mark.parametrize("request_", ["GetObject rules/", "PutObject rules/", "Publish"])
def test_concurrent_scans_send_one_message(
    stacks: WatchedStack, monkeypatch: pytest.MonkeyPatch, request_: str
) -> None:
    stacks.objects[IGNORE_FILE] = IGNORE_GROUP
    run_before(stacks, monkeypatch, request_, lambda: stacks.scan(stack="Billing"))
    assert (summarize(stacks.scan()), scan_all(stacks)) == (NEW_RULE, [])


@pytest.mark.parametrize(("before", "after"), [(b"", IGNORE_GROUP), (IGNORE_GROUP, b"")])
def test_scan_with_outdated_rules_does_not_announce_a_change_back(
    stacks: WatchedStack, monkeypatch: pytest.MonkeyPatch, before: bytes, after: bytes
) -> None:
    def change() -> None:
        stacks.objects[IGNORE_FILE] = after
        stacks.scan(stack="Billing")

    stacks.objects[IGNORE_FILE] = before
    scan_all(stacks)
    run_before(stacks, monkeypatch, "GetObject rules/", change)
    assert (len(stacks.scan()), scan_all(stacks)) == (1, [])


@pytest.mark.sampled(2)
@pytest.mark.parametrize("fault", ["Publish", "PutObject rules/", "GetObject rules/"])
@pytest.mark.parametrize("is_lost", [False, True])
def test_failure_is_an_error_and_leaves_the_change_due(
    stacks: WatchedStack, fault: str, is_lost: bool
) -> None:
    if is_lost:
        del stacks.objects[RECORD]
    stacks.objects[IGNORE_FILE] = limit_to("Shop")
    assert stacks.scan(fault=fault) == []
    assert fault.split(maxsplit=1)[0] in stacks.error
    assert scan_all(stacks) == NEW_RULE


def test_rule_that_is_removed_before_anyone_subscribes_is_announced(
    stacks: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    call = stacks.call
    stacks.objects[IGNORE_FILE] = IGNORE_GROUP
    with monkeypatch.context() as patch:
        patch.setattr(
            stacks, "call", lambda name, request: {} if "Subscriptions" in name else call(name, request)
        )
        assert scan_all(stacks) == []
    del stacks.objects[IGNORE_FILE]
    assert scan_all(stacks) == [("critical", ["New", "Removed"])]


def test_change_is_sent_again_if_its_sender_did_not_finish(stacks: WatchedStack) -> None:
    stacks.objects[IGNORE_FILE] = IGNORE_GROUP
    assert (summarize(stacks.scan(fault="late PutObject rules/")), scan_all(stacks)) == (NEW_RULE, [])
    record = json.loads(stacks.objects[RECORD]) | {"sent": {"claimedAt": "2020-01-01T00:00:00Z"}}
    stacks.objects[RECORD] = json.dumps(record).encode()
    assert scan_all(stacks) == NEW_RULE


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        (IGNORE_GROUP + limit_to("Later"), IGNORE_GROUP + limit_to("Later"), []),
        (b"", IGNORE_GROUP, NEW_RULE),
        (b"", limit_to("Billing"), NEW_RULE),
        (limit_to("Shop"), limit_to("*"), NEW_RULE),
        (IGNORE_GROUP, b"", [("low", ["Removed"])]),
        (limit_to("Billing"), b"", [("low", ["Removed"])]),
    ],
)
def test_histories_replace_a_missing_record(
    stacks: WatchedStack, before: bytes, after: bytes, expected: Any
) -> None:
    stacks.objects[IGNORE_FILE] = before
    scan_all(stacks)
    del stacks.objects[RECORD]
    stacks.objects[IGNORE_FILE] = after
    assert scan_all(stacks) == expected


def test_corrupt_record_is_reported_with_the_change(stacks: WatchedStack) -> None:
    stacks.objects |= {RECORD: b"{", IGNORE_FILE: TAG_RULE}
    (alert,) = stacks.scan() + stacks.scan(stack="Billing")
    assert [notice["kind"] for notice in alert["notices"]] == ["corruptObject", "rulesChanged"]


def test_record_of_a_later_release_is_used_unless_its_version_is_newer(stacks: WatchedStack) -> None:
    extended = json.dumps(json.loads(stacks.objects[RECORD]) | {UNKNOWN_FIELD: 1}).encode()
    stacks.objects |= {RECORD: b'{"schemaVersion": 99}', IGNORE_FILE: IGNORE_GROUP}
    assert (stacks.scan(), stacks.objects[RECORD]) == ([], b'{"schemaVersion": 99}')
    assert "newer version" in stacks.error
    stacks.objects[RECORD] = extended
    assert scan_all(stacks) == NEW_RULE


def test_value_of_a_rule_is_masked_but_its_change_is_announced(stacks: WatchedStack) -> None:
    for secret in ("correct horse", "battery staple"):
        stacks.objects[IGNORE_FILE] = IGNORE_GROUP + f'value = "{secret}"'.encode()
        (alert,) = stacks.scan(stack="Billing")
        assert alert["notices"][0]["message"].startswith(
            "New rule in line 1, by an unknown author: ignore changes with value '***'"
        )
        stored = [body for key, body in stacks.objects.items() if key != IGNORE_FILE]
        assert secret not in repr((stacks.messages, stored))


def test_repaired_file_has_no_new_rules(stacks: WatchedStack) -> None:
    stacks.objects[IGNORE_FILE] = IGNORE_GROUP
    scan_all(stacks)
    stacks.objects[IGNORE_FILE] = b"[[ignore"
    assert scan_all(stacks) == [("high", ["The"])]
    stacks.objects[IGNORE_FILE] = IGNORE_GROUP
    assert summarize(stacks.scan()) == []


def test_status_names_a_rule_that_no_stack_uses(stacks: WatchedStack) -> None:
    def list_unused(*names: str) -> list[str]:
        lines = invoke_cli_without_capsys("status", *names).output.splitlines()
        return [line.rpartition("): ")[2] for line in lines if "matches nothing" in line]

    stacks.live["Cost"] = 1
    stacks.objects[IGNORE_FILE] = TAG_RULE + b'[[ignore]]\ntype = "*"\npath = "Tags.Old"\nreason = "unused"\n'
    stacks.wait(1)
    stacks.scan(stack="Billing")
    assert list_unused() == [], "Shop has not been scanned with these rules"
    stacks.scan()
    stacks.scan(only="Queue")
    stacks.scan(fault="DescribeSecurityGroups")
    assert list_unused() == ["unused"]
    assert list_unused("Billing") == [], "only Shop uses the first rule"
    assert not any(b"matches nothing" in body for body in stacks.objects.values())
    stacks.live["Cost"] = 0
    stacks.scan()
    assert list_unused() == ["billing", "unused"]


def test_status_keeps_quiet_about_a_rule_that_waits_for_a_roles_next_edit(stacks: WatchedStack) -> None:
    rule = '[[ignore]]\ntype = "{}"\npath = "Tags"\nby = "Release"\nreason = "{}"\n'
    text = rule.format("AWS::SQS::Queue", "releases") + rule.format("AWS::Lambda::Alias", "no alias")
    stacks.objects[IGNORE_FILE] = text.encode()
    stacks.wait(1)
    scan_all(stacks)
    lines = invoke_cli_without_capsys("status").output.splitlines()
    assert [line.rpartition("): ")[2] for line in lines if "matches nothing" in line] == ["no alias"]
