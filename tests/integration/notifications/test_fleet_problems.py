"""A fleet's alerts about lost watch, deleted stacks and tags, and the routes that alerts take."""

from typing import Any

import pytest

from driftwarden.core.errors import PublishError
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.shops import (
    PUBLIC,
    SECRET,
    STACKS,
    Shops,
    fleet,
    new_fleet,
    reject_topic,
    summarize,
)
from tests.support.memory.tool_estate import build_queue
from tests.support.notifications.digests import run_digest
from tests.support.scan.cloudtrail_records import build_record, build_role_session

__all__ = ["fleet", "new_fleet"]

ALL_TOPICS = ["urgent", "chat", "alerts"]
TOPICS_OF_END = ["chat", "alerts", "urgent"]


def list_topics(alerts: list[Alert]) -> list[str]:
    return [alert["topic"] for alert in alerts]


def select(alerts: list[Alert], topic: str = "alerts") -> list[Alert]:
    return [alert for alert in alerts if alert["topic"] == topic]


def deny_listing(fleet: Shops) -> None:
    fleet.account.api.errors |= dict.fromkeys(("DescribeStacks", "ListStacks"), "AccessDenied")


class TestLostWatch:
    def test_is_high_pages_in_its_second_run_is_in_each_digest_and_is_cleared(self, fleet: Shops) -> None:
        fleet.connect_topics()
        deny_listing(fleet)
        chat, alert = fleet.run()
        assert (
            alert["subject"]
            == chat["content"]["title"]
            == "HIGH [fleet] all: watched stacks can no longer be listed"
        )
        assert all(text in alert["text"] for text in ("AccessDenied", "no longer scanned: 6", "doctor"))
        assert [list_topics(fleet.run()) for _ in range(2)] == [["urgent"], []]
        for _ in range(2):
            assert fleet.run(24.1) == []
            (digest,) = run_digest(fleet.account)
            assert digest["subject"] == "HIGH [digest] Driftwarden: watched stacks can no longer be listed"
            assert "AccessDenied" in digest["text"]
            fleet.receive_alerts()
        fleet.account.api.errors.clear()
        alerts = fleet.run()
        assert (list_topics(alerts), fleet.run(200)) == (TOPICS_OF_END, [])
        assert fleet.account.pager.counts == (1, 0)
        assert alerts[1]["subject"] == "INFO [fleet] all: resolved: watched stacks can no longer be listed"

    def test_loss_for_one_run_does_not_page(self, fleet: Shops) -> None:
        fleet.connect_topics()
        deny_listing(fleet)
        alerts = fleet.run()
        fleet.account.api.errors.clear()
        assert list_topics(alerts + fleet.run()) == ["chat", "alerts"] * 2

    def test_region_that_was_never_readable_is_in_the_weekly_digest_and_never_pages(
        self, new_fleet: Shops
    ) -> None:
        new_fleet.connect_topics()
        deny_listing(new_fleet)
        alerts = []
        for day in range(9):
            messages = new_fleet.run(24.01) + run_digest(new_fleet.account)
            alerts += [(day, alert) for alert in messages if alert["topic"] != "chat"]
            new_fleet.receive_alerts()
        assert [(day, alert["kind"], alert["severity"], alert["exitStatus"]) for day, alert in alerts] == [
            (0, "fleet", "medium", 2),
            (6, "digest", "medium", 2),
        ]

    def test_failed_scans_page_in_their_second_run_and_when_they_end(self, fleet: Shops) -> None:
        fleet.connect_topics()
        fleet.account.api.errors["GetTemplate"] = "AccessDenied"
        first, second, third = (fleet.run(is_scheduled=number > 0) for number in range(3))
        assert (summarize(select(first)), "AccessDenied" in first[-1]["text"]) == (
            [("failed", "high", 6)],
            True,
        )
        assert (list_topics(first), list_topics(second), third) == (["chat", "alerts"], ["urgent"], [])
        fleet.account.api.errors.clear()
        assert list_topics(fleet.run(is_scheduled=True)) == TOPICS_OF_END
        assert fleet.account.pager.counts == (1, 0)

    def test_failed_event_scan_is_no_run(self, fleet: Shops) -> None:
        fleet.connect_topics()
        fleet.account.api.errors["GetTemplate"] = "AccessDenied"
        alerts = fleet.send_event("Shop0", "Queue") + fleet.run()
        assert (select(alerts, "urgent"), list_topics(fleet.run())) == ([], ["urgent"])

    def test_stack_without_a_readable_resource_pages_and_is_in_the_digest(self, fleet: Shops) -> None:
        fleet.connect_topics()
        read = fleet.account._read

        def deny(operation: str, request: dict[str, Any]) -> dict[str, Any]:
            if operation in ("GetQueueAttributes", "DescribeLogGroups", "GetResource"):
                raise build_client_error("AccessDenied", operation)
            return read(operation, request)

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(fleet.account, "_read", deny)
            first, second = fleet.run(), fleet.run(is_scheduled=True)
            assert fleet.run(24.1) == []
            (digest,) = run_digest(fleet.account)
            fleet.receive_alerts()
        assert (summarize(select(first)), select(first, "urgent")) == ([("incomplete", "high", 6)], [])
        assert (list_topics(second), "AccessDenied" in second[0]["text"]) == (ALL_TOPICS, True)
        assert digest["subject"] == "HIGH [digest] Driftwarden: no resource can be read (6 stacks)"
        (end,) = select(fleet.run(), "urgent")
        assert end["subject"] == f"OK: {second[0]['AlarmName']}"

    def test_failure_to_publish_stops_no_scan(self, fleet: Shops) -> None:
        fleet.table["include"], fleet.account.fault = ["Shop[!5]"], "Publish"
        fleet.edit("Shop0", Policy=PUBLIC)
        with pytest.raises(PublishError, match="not sent"):
            fleet.run()
        del fleet.account.get("Shop0", "Queue")["Policy"]
        fleet.account.fault = ""
        # The scan's own request sends the critical edit before the next run finds that it has ended.
        assert {("drift", "critical"), ("notice", "high")} <= {kind[:2] for kind in summarize(fleet.run())}

    def test_problem_that_cannot_be_stored_is_published_by_discovery(self, fleet: Shops) -> None:
        fleet.table["include"], fleet.account.fault = ["Shop[!5]"], "PutObject fleets/all/alerts"
        (alert,) = fleet.run()
        assert alert["subject"].startswith("HIGH [notice] all: Shop5 in us-east-1")

    def test_secret_in_an_error_is_neither_sent_nor_stored(
        self, fleet: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setenv("AWS_SESSION_TOKEN", SECRET)
        fleet.connect_topics()
        fleet.account.api.errors |= dict.fromkeys(("DescribeStacks", "ListStacks"), f"Denied {SECRET}")
        alerts = fleet.run() + fleet.run(25)
        assert ("Denied" in str(alerts), "battery" in f"{alerts}{fleet.account.objects}") == (True, False)


class TestDeletedStacks:
    def delete(self, fleet: Shops, *names: str) -> list[Alert]:
        for name in names:
            del fleet.account.api.stacks[name]
        return fleet.run() + fleet.run()

    def test_one_message_names_the_stack_and_ends_its_findings(self, fleet: Shops) -> None:
        fleet.edit("Shop0", Policy=PUBLIC)
        fleet.run()
        (alert,) = self.delete(fleet, "Shop0")
        assert (alert["subject"], len(alert["closed"])) == (
            "CRITICAL [destroyed] Shop0 us-east-1: no longer exists, with a critical finding",
            1,
        )
        assert "public" in alert["text"]

    def test_unsent_deletion_is_sent_after_the_stack_returns(self, fleet: Shops) -> None:
        with reject_topic(fleet, "alerts"), pytest.raises(PublishError):
            self.delete(fleet, "Shop0")
        fleet.deploy("Shop0")
        (alert,) = fleet.run()
        assert "deleted, and now exists again" in alert["text"]

    def test_stack_that_no_summary_has_seen_is_announced(self, fleet: Shops) -> None:
        coordinate = fleet.account.handlers.coordinate

        def discover_only(event: dict[str, Any], context: Any) -> Any:
            return coordinate(event, context) if event["step"] == "discover" else {}

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(fleet.account.handlers, "coordinate", discover_only)
            fleet.deploy("Preview")
            fleet.edit("Preview", Policy=PUBLIC)
            assert fleet.run() + self.delete(fleet, "Preview") == []
        assert [(alert["severity"], alert["stack"]) for alert in fleet.run()] == [("critical", "Preview")]

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(("hours", "messages"), [(1, 0), (7 * 24, 1)])
    def test_stack_that_appears_in_an_outage_counts_as_that_old(
        self, fleet: Shops, hours: int, messages: int
    ) -> None:
        deny_listing(fleet)
        fleet.run()
        fleet.account.api.errors.clear()
        fleet.deploy("Preview")
        fleet.run(hours)
        assert len(self.delete(fleet, "Preview")) == messages

    def test_one_message_names_each_of_many_stacks(self, fleet: Shops) -> None:
        (alert,) = self.delete(fleet, *STACKS)
        assert alert["subject"].startswith("HIGH [destroyed] all: 6 stacks were deleted: Shop0, Shop1")
        assert [name for name in STACKS if name not in alert["text"]] == []

    def test_short_lived_stack_is_only_in_the_digest(self, fleet: Shops) -> None:
        fleet.deploy("Preview1", "Preview2")
        fleet.edit("Preview1", VisibilityTimeout=5)
        fleet.run()
        assert self.delete(fleet, "Preview1", "Preview2") + fleet.run(8 * 24) == []
        (digest,) = run_digest(fleet.account)
        assert "2 short-lived stacks deleted" in digest["text"]

    def test_stack_is_short_lived_on_its_seventh_day(self, fleet: Shops) -> None:
        fleet.deploy("Preview")
        fleet.run()
        fleet.wait(6.5 * 24)
        assert self.delete(fleet, "Preview") == []

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(("hours", "edit"), [(7 * 24, {}), (1, {"Policy": PUBLIC})])
    def test_later_stack_is_named_if_it_lived_a_week_or_had_a_severe_finding(
        self, fleet: Shops, hours: int, edit: dict[str, Any]
    ) -> None:
        fleet.deploy("Preview")
        fleet.edit("Preview", **edit)
        fleet.run()
        fleet.wait(hours)
        assert [(alert["kind"], alert["stack"]) for alert in self.delete(fleet, "Preview")] == [
            ("destroyed", "Preview")
        ]

    def test_old_stack_that_a_new_selection_adds_is_named(self, new_fleet: Shops) -> None:
        for pattern in ("Shop0", "Shop*"):
            new_fleet.table["include"] = [pattern]
            new_fleet.run()
        assert [alert["stack"] for alert in self.delete(new_fleet, "Shop1")] == ["Shop1"]


class TestTags:
    def tag(self, fleet: Shops, *stacks: str, value: str = "41", key: str = "Cost") -> list[Alert]:
        """Let a tool's role set a tag, or remove it if the value is empty, and run the fleet."""
        fleet.wait(0.5)
        fleet.edit(*stacks, tags={key: value} if value else {})
        for stack in stacks:
            url = build_queue(f"{stack}-orders")[1]
            record = build_record("sqs", "UntagQueue", {"queueUrl": url, "tagKeys": [key]})
            if value:
                record = build_record("sqs", "TagQueue", {"queueUrl": url, "tags": {key: value}})
            fleet.log_write(record | {"userIdentity": build_role_session("Tagger", ACCOUNT)})
        fleet.fields["connections"]["scanIntervalMinutes"] = 24 * 60  # A daily run skips no stack.
        return fleet.run(0.5, is_scheduled=True)

    @pytest.mark.release
    def test_spread_and_its_end_wait_for_the_digest(self, fleet: Shops) -> None:
        assert summarize(self.tag(fleet, "Shop0")) == [("drift", "low", 1)]
        assert self.tag(fleet, "Shop1", "Shop2") + self.tag(fleet, "Shop1", value="") == []
        assert fleet.run(is_scheduled=True) == [], "this run confirms who removed the tag"
        (digest,) = run_digest(fleet.account)
        assert (digest["stackCount"], digest["updates"]) == (2, {"set": 2, "undone": 1})

    def test_other_tag_alerts(self, fleet: Shops) -> None:
        self.tag(fleet, "Shop0")
        assert len(self.tag(fleet, "Shop1", key="Team")) == 1

    @pytest.mark.release
    def test_each_later_value_of_a_tool_is_in_the_digest(self, fleet: Shops) -> None:
        counts = [len(self.tag(fleet, "Shop0", value=f"hour {hour}", key="LastBackup")) for hour in range(12)]
        (digest,) = run_digest(fleet.account)
        assert (counts, digest["updates"]) == ([1] + [0] * 11, {"set": 11})

    def test_subject_counts_an_open_finding_that_is_more_severe(self, fleet: Shops) -> None:
        fleet.edit("Shop0", Policy=PUBLIC)
        fleet.run()
        (alert,) = self.tag(fleet, "Shop0")
        assert alert["subject"] == "LOW [drift] Shop0 us-east-1: tag Cost was added (Queue); 1 critical open"

    def test_end_in_all_stacks_and_a_return_are_in_the_digest(self, fleet: Shops) -> None:
        self.tag(fleet, "Shop0", "Shop1")
        alerts = self.tag(fleet, "Shop0", "Shop1", value="") + self.tag(fleet, "Shop2")
        assert alerts == []
        assert [digest["updates"] for digest in run_digest(fleet.account)] == [{"set": 1, "undone": 2}]

    def test_author_stays_known_when_its_only_stack_is_deleted(self, fleet: Shops) -> None:
        counts = []
        for name in ("Preview1", "Preview2"):
            fleet.account.deploy(name, Queue=build_queue(f"{name}-orders"))
            alerts = self.tag(fleet, name)
            del fleet.account.api.stacks[name]
            counts.append(len(alerts + fleet.run()))
        assert counts == [1, 0]


class TestRoutes:
    def test_urgent_topic_gets_only_critical_findings_and_their_ends_for_all_owners(
        self, fleet: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setenv("OWNER_TOPICS", "alerts-")
        fleet.connect_topics()
        fleet.table["owners"] = {"Shop0": "till"}
        fleet.edit("Shop0", "Shop1", Policy=PUBLIC, VisibilityTimeout=5)
        urgent, *others = fleet.run()
        assert (summarize([urgent]), urgent["updateCount"]) == ([("drift", "critical", 2)], 2)
        assert sorted(list_topics(others)) == ["alerts", "alerts-till", "chat"]
        fleet.edit("Shop0", "Shop1", VisibilityTimeout=30)
        assert select(fleet.run(25), "urgent") == []
        fleet.deploy("Shop0", "Shop1")
        assert [end["NewStateValue"] for end in select(fleet.run(), "urgent")] == ["OK"]

    def test_failed_page_is_retried_alone(self, fleet: Shops) -> None:
        fleet.connect_topics()
        fleet.edit("Shop0", Policy=PUBLIC)
        with reject_topic(fleet, "urgent"), pytest.raises(PublishError):
            fleet.run()
        assert (list_topics(fleet.receive_alerts()), list_topics(fleet.run())) == (
            ["chat", "alerts"],
            ["urgent"],
        )

    def test_failed_email_repeats_neither_the_page_nor_the_chat_message(self, fleet: Shops) -> None:
        fleet.connect_topics()
        fleet.edit("Shop0", Policy=PUBLIC)
        with reject_topic(fleet, "alerts"), pytest.raises(PublishError):
            fleet.run()
        assert list_topics(fleet.run()) == ALL_TOPICS

    def test_chat_gets_the_end_of_a_problem_that_email_missed(self, fleet: Shops) -> None:
        fleet.connect_topics()
        deny_listing(fleet)
        with reject_topic(fleet, "alerts"), pytest.raises(PublishError):
            fleet.run()
        fleet.account.api.errors.clear()
        titles = [alert["content"]["title"] for alert in select(fleet.run(), "chat")]
        assert ["resolved" in title for title in titles] == [False, True]

    @pytest.mark.release
    def test_failed_chat_message_is_reported_and_retried(self, fleet: Shops) -> None:
        fleet.connect_topics()
        fleet.edit("Shop0", VisibilityTimeout=5)
        with reject_topic(fleet, "chat"):
            drift, problem = fleet.run() + fleet.run() + fleet.run()
        assert problem["subject"] == "MEDIUM [undelivered] all: delivery to chat failed"
        posted = fleet.run() + fleet.run()
        assert sorted(alert["content"]["title"] for alert in posted) == [drift["subject"], problem["subject"]]


def test_failed_stacks_share_one_message_never_page_and_stay_watched(fleet: Shops) -> None:
    fleet.connect_topics()
    for name in STACKS:
        stack = fleet.account.api.stacks[name]
        stack.set_status("DELETE_FAILED")
        for row in stack.rows.values():
            row["ResourceStatus"] = "DELETE_FAILED"
    alerts = fleet.run(is_scheduled=True) + fleet.run(8 * 24, is_scheduled=True)
    assert sorted(list_topics(alerts)) == ["alerts", "chat"]
    assert summarize(select(alerts)) == [("notice", "medium", len(STACKS))]

    fleet.edit(*STACKS, Policy=PUBLIC)
    alerts = fleet.send_event(STACKS[0], "Queue") + fleet.run()
    assert select(alerts, "urgent")
    assert "revert request" not in str(alerts) and "driftwarden accept" not in str(alerts)
