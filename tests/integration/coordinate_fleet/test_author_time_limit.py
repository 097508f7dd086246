"""The scans of a fleet share CloudTrail's pages, and postpone long lookups once the time for them is over."""

import json
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from driftwarden.cloudtrail import record_cache
from driftwarden.findings.model.history import FindingHistory
from tests.support import clock
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.one_thread import one_thread
from tests.support.memory.shops import PUBLIC, SECRET, STACKS, Shops, fleet, new_fleet
from tests.support.memory.tool_estate import build_queue
from tests.support.scan.cloudtrail_records import build_record, build_role_session

__all__ = ["fleet", "memory_environment", "new_fleet", "one_thread"]

RULE = b'[[ignore]]\ntype = "*"\npath = "VisibilityTimeout"\nby = "Tuner"\nreason = "tuning"\n'


class SlowFleet:
    """Each scan takes six minutes, so only the first two of a run start in time. Counts their `lookups`."""

    def __init__(self, shops: Shops, monkeypatch: pytest.MonkeyPatch) -> None:
        self.shops = shops
        self.is_cold = True
        self.lookups: list[int] = []
        shops.fields["connections"]["scanIntervalMinutes"] = 75
        self.run()
        shops.wait(0.1)
        requests = []
        scan, look_up = shops.account.handlers.scan, shops.cloudtrail.look_up_events

        def count(request: Any) -> Any:
            requests.append(request)
            return look_up(request)

        def scan_slowly(*arguments: Any) -> Any:
            if self.is_cold:
                record_cache._caches.clear()
            requests.clear()
            response = scan(*arguments)
            self.lookups.append(len(requests))
            clock.advance(timedelta(minutes=6))
            return response

        monkeypatch.setattr(shops.cloudtrail, "look_up_events", count)
        monkeypatch.setattr(shops.account.handlers, "scan", scan_slowly)

    def log(self, stack: str, role: str = "Tuner", delay: int = 0, **attributes: str) -> None:
        request = {"queueUrl": build_queue(f"{stack}-orders")[1], "attributes": attributes}
        record = build_record("sqs", "SetQueueAttributes", request)
        record["userIdentity"] = build_role_session(role, ACCOUNT)
        self.shops.cloudtrail.log(record, timedelta(minutes=delay))

    def tune(self, seconds: int = 90, other_writes: int = 120) -> None:
        """Edit all stacks, by default among three pages of writes."""
        self.shops.edit(*STACKS, VisibilityTimeout=seconds)
        for stack in STACKS:
            self.log(stack, VisibilityTimeout=str(seconds))
        for number in range(other_writes):
            self.log(f"Other{number}", Policy=SECRET)

    def run(self, hours: float = 0.5) -> list[Alert]:
        self.lookups = []
        return self.shops.run(hours, is_scheduled=True)

    def list_open_authors(self) -> list[list[str]]:
        objects = sorted(self.shops.account.objects.items())
        histories = [FindingHistory.parse(body) for key, body in objects if key.startswith("findings/")]
        authors = [finding.attribution.author for history in histories for finding in history.open_findings]
        return [sorted(writer.role for writer in author.identities) for author in authors if author]


@pytest.fixture
def slow(fleet: Shops, monkeypatch: pytest.MonkeyPatch) -> SlowFleet:
    return SlowFleet(fleet, monkeypatch)


@pytest.mark.parametrize("hours", [0.5, 0.05])
def test_warm_function_reads_each_page_once_and_stores_none(slow: SlowFleet, hours: float) -> None:
    slow.is_cold = False
    slow.tune()
    slow.run(hours)
    assert slow.lookups == [3, 0, 0, 0, 0, 0]
    assert slow.list_open_authors() == [["Tuner"]] * 6
    assert SECRET.encode() not in b"".join(slow.shops.account.objects.values())


def test_critical_edit_alerts_without_its_author_and_later_runs_find_all(slow: SlowFleet) -> None:
    slow.tune()
    slow.shops.edit(STACKS[-1], Policy=PUBLIC)
    slow.log(STACKS[-1], "Intruder", Policy=PUBLIC)

    (critical,) = [alert for alert in slow.run() if alert["severity"] == "critical"]

    assert "postponed" in critical["text"]
    assert slow.lookups == [3, 3, 1, 1, 1, 1]
    (named,) = slow.run() + slow.run()
    assert "revoke the access of job (role Intruder)" in named["text"]
    assert sorted(slow.list_open_authors()) == [["Intruder"]] + [["Tuner"]] * 6
    slow.run()
    assert slow.lookups == []


def test_late_scan_still_finds_authors_in_a_quiet_account(slow: SlowFleet) -> None:
    slow.tune(other_writes=0)
    slow.run()
    assert slow.list_open_authors() == [["Tuner"]] * 6


def test_rule_applies_after_postponed_lookups_although_all_stacks_stay_due(slow: SlowFleet) -> None:
    slow.shops.account.objects["ignore.toml"] = RULE
    slow.run()
    slow.tune()
    open_counts = []
    for _ in range(3):
        slow.log("Other", DelaySeconds="1")
        slow.run()
        open_counts.append(len(slow.list_open_authors()))
    assert open_counts == [4, 2, 0]


def test_postponed_search_for_a_late_writer_is_not_lost_with_the_value(slow: SlowFleet) -> None:
    slow.shops.account.objects["ignore.toml"] = RULE
    slow.run()
    slow.log(STACKS[2], "Intruder", delay=15, VisibilityTimeout="5")
    slow.shops.wait(0.01)
    slow.is_cold = False
    slow.tune()
    slow.run(0.02)
    assert slow.list_open_authors() == []

    slow.is_cold = True
    slow.tune(120)
    for _ in range(3):
        slow.run()

    assert slow.list_open_authors() == [["Intruder", "Tuner"]]


@pytest.mark.parametrize(("minutes", "authors"), [(9, ["Tuner"]), (11, [])])
def test_event_scan_postpones_its_lookup_after_a_long_wait(
    slow: SlowFleet, minutes: int, authors: list[str]
) -> None:
    slow.tune()
    now = datetime.now(UTC)
    request = {"fleet": "all", "stack": STACKS[0], "region": "us-east-1", "source": "cloudformation"}
    body = json.dumps({**request, "touched": [{"logicalId": "Queue", "at": now.isoformat()}]})
    message = {"body": body, "attributes": {"SentTimestamp": str(int(now.timestamp() * 1000))}}
    slow.shops.wait(minutes / 60)

    slow.shops.account.handlers.scan({"Records": [message]}, slow.shops.account._create_context())

    assert slow.list_open_authors() == [authors]
