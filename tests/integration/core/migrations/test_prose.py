"""0.18.0 stored descriptions and payloads as text. An upgrade hides them, and changes no finding."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.commands import run_status
from tests.support.memory.tool_estate import MemoryAccount
from tests.support.notifications.digests import run_digest
from tests.support.release_recordings import list_releases, load_scenario, restore_account


class Upgraded:
    """The stack that `test_prose` in `recorder/scenarios.py` left. Each of its texts starts with Plum."""

    def __init__(self, monkeypatch, shape, release="added/0.18.0-prose"):
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        scenario = load_scenario(release, f"prose-{shape}")
        self.account = account = MemoryAccount(monkeypatch)
        restore_account(account, scenario)
        account.resources |= scenario["resources"]
        account._types |= scenario["types"]
        account._requests = 1000
        self.recorded = dict(account.objects)
        self._shape = shape
        self._read_others = account._read
        monkeypatch.setattr(account, "_read", self._read)

    def _read(self, operation, request):
        if operation == "DescribeStateMachine":
            return {"definition": self.account.resources[request["stateMachineArn"]]["DefinitionString"]}
        return self._read_others(operation, request)

    def scan(self):
        clock.advance(timedelta(days=1))
        schedule = {"scheduledTime": datetime.now(UTC).isoformat()}
        if self._shape == "fleet":
            return [json.loads(message["sqs"]) for message in self.account.run_fleet(executionInput=schedule)]
        return self.account.scan("Shop", **schedule)

    def edit(self, kind, age):
        for name in (kind, f"{kind}Machine"):
            live = self.account.get("Shop", name)
            live |= {key: text.replace("Plum new", f"Plum {age}") for key, text in live.items()}

    def list_open(self):
        (stack,) = json.loads(run_status("--format", "json"))["stacks"]
        return {item["logicalId"]: item["id"] for item in stack["findings"]}

    def list_leaks(self):
        """Name each message and each new object that has a text, and that a viewer can read."""
        objects = self.account.objects.items() - self.recorded.items()
        keys = [key for key, body in objects if b"Plum" in body and not key.startswith("values/")]
        return keys + [message["email"] for message in self.account.messages if "Plum" in str(message)]


@pytest.fixture(params=["listed", "fleet"])
def stack(request, monkeypatch):
    return Upgraded(monkeypatch, request.param)


def list_queued(objects):
    batches = (json.loads(body) for key, body in objects.items() if key.startswith("digest/queue/"))
    return {change["id"] for batch in batches for change in batch["changes"]}


def test_nothing_alerts_again_and_no_output_repeats_a_text(stack):
    before = stack.list_open()
    assert before.keys() == {"Open", "OpenMachine", "Queued", "UndoneLater", "UndoneLaterMachine"}
    assert any(b"Plum" in body for key, body in stack.recorded.items() if key.startswith("digest/queue/"))
    commands = [("status", "--all"), ("history",), ("explain", before["Open"])]
    for command in commands:
        result = invoke_cli_without_capsys(*command)
        assert (result.status, "Plum" in result.output) == (0, False), result.output
    assert run_digest(stack.account)

    assert stack.scan() + stack.scan() == []
    assert stack.list_open() == before
    added = dict(stack.account.objects.items() - stack.recorded.items())
    assert [key for key in added if key.startswith("events/")] == []
    assert list_queued(added).isdisjoint(list_queued(stack.recorded))
    assert stack.list_leaks() == []


def test_finding_that_the_first_scan_closes_is_not_quoted(stack):
    stack.edit("UndoneLater", "old")
    stack.scan()
    assert run_digest(stack.account)
    assert stack.list_open().keys() == {"Open", "OpenMachine", "Queued"}
    assert stack.list_leaks() == []


def test_unsent_notice_is_sent_without_its_values(stack):
    objects = stack.account.objects
    (key,) = (key for key in objects if key.startswith("findings/"))
    history = json.loads(objects[key])
    assert "Plum" in str(history["activeNotices"])
    objects[key] = json.dumps(history | {"pendingNotices": history["activeNotices"]}).encode()
    assert "AcceptedMachine:DefinitionString is accepted by" in str(stack.scan())
    assert stack.list_leaks() == []


@pytest.mark.parametrize("release", ["added/0.18.0-prose", *list_releases(since="0.19.0")])
@pytest.mark.parametrize("shape", ["listed", "fleet"])
def test_acceptances_and_rules_match_only_their_values(monkeypatch, shape, release):
    stack = Upgraded(monkeypatch, shape, release)
    assert stack.scan() == []
    for kind in ("Accepted", "Pinned", "Ignored"):
        stack.edit(kind, "third")
    before = stack.list_open()
    stack.scan()
    run_digest(stack.account)
    assert stack.list_open().keys() - before.keys() == {
        "Accepted",
        "AcceptedMachine",
        "Pinned",
        "PinnedMachine",
        "IgnoredMachine",  # `ignore` pins the value of a high finding.
    }
    assert stack.list_leaks() == []
