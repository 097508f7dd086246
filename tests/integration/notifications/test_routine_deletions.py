"""The rule file sends a pipeline's deletions of a stack to the digest, and nobody else's."""

import json
import re
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pytest

from tests.support.cloudformation.fake import NESTED
from tests.support.memory.listed_stacks import UNAVAILABLE, ListedStacks, deny
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import Alert, MemoryFleet
from tests.support.memory.shops import SECRET, STACKS, Shops, fleet, new_fleet
from tests.support.memory.tool_estate import build_queue
from tests.support.memory.watched_stack import LOCK, STATE, WatchedStack
from tests.support.notifications.digests import read_digest_page, run_digest
from tests.support.scan.cloudtrail_records import build_record, build_role_session

__all__ = ["fleet", "new_fleet"]

Identity = dict[str, Any]
NIGHTLY = build_role_session("Nightly", ACCOUNT)
RELEASE = build_role_session("Release", ACCOUNT)
MALLORY = {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/mallory", "userName": "mallory"}
SUBJECT = "HIGH [destroyed] Shop us-east-1: was deleted and created again"
GUIDE = '"When a stack is deleted" in the guide "When you get an alert"'


@pytest.fixture(autouse=True)
def skip_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.cloudtrail.event_history.REQUEST_INTERVAL_SECONDS", 0)


def log(clock: MemoryFleet, identity: Identity, operation: str, stack: str, **request: str) -> None:
    record = build_record("cloudformation", operation, {"stackName": stack, **request})
    clock.cloudtrail.log(record | {"userIdentity": identity}, timedelta(minutes=15))
    clock.wait(0.01)


def delete(clock: MemoryFleet, identity: Identity, name: str = "Shop") -> None:
    log(clock, identity, "DeleteStack", clock.account.api.stacks.pop(name).arn)


def rebuild(stacks: ListedStacks, deleter: Identity = NIGHTLY) -> None:
    delete(stacks.clock, deleter)
    stacks.redeploy("Shop")


def use_cdk(user: str) -> Identity:
    return build_role_session("cdk-deploy", ACCOUNT, f"aws-cdk-{user}")


def build_rule_file(*lines: str) -> bytes:
    return "\n".join(("[alerts.routine_deletions]", *lines)).encode()


def store_lines(stacks: ListedStacks, *lines: str) -> None:
    stacks.account.objects["ignore.toml"] = build_rule_file(*lines)
    stacks.scan()


def list_offers(alert: Alert) -> list[str]:
    return re.findall(
        r"add `(.+)` to \[alerts.routine_deletions\] in the rule file", "\n".join(alert.get("notes", ()))
    )


def list_subjects(alerts: list[Alert]) -> list[str]:
    return [alert["subject"] for alert in alerts]


@pytest.fixture
def plain(monkeypatch: pytest.MonkeyPatch) -> ListedStacks:
    """A listed stack without a rule file."""
    return ListedStacks(monkeypatch, ["Shop"])


@pytest.fixture
def stacks(plain: ListedStacks) -> ListedStacks:
    """A listed stack that the role Nightly may delete."""
    store_lines(plain, 'Shop = "Nightly"')
    return plain


class TestOffer:
    @pytest.mark.parametrize(
        ("deleter", "role"), [(NIGHTLY, "Nightly"), (use_cdk("runner"), "cdk-deploy/aws-cdk-runner")]
    )
    def test_second_deletion_offers_a_line_that_works(
        self, plain: ListedStacks, deleter: Identity, role: str
    ) -> None:
        rebuild(plain, deleter)
        (first,) = plain.scan()
        assert "routine" not in first["text"]
        rebuild(plain, deleter)
        (second,) = plain.scan()
        assert list_offers(second) == [f'"{ACCOUNT}/Shop" = "{role}"']
        store_lines(plain, *list_offers(second))
        rebuild(plain, deleter)
        assert plain.scan() == []

    def test_offered_line_works_with_a_pattern_as_the_alert_says(self, plain: ListedStacks) -> None:
        for _ in range(2):
            rebuild(plain)
            (alert,) = plain.scan()
        assert "A pattern such as `pr-*` can replace the stack's name." in alert["text"]
        (line,) = list_offers(alert)
        store_lines(plain, line.replace("Shop", "Sh*"))
        rebuild(plain)
        assert plain.scan() == []

    @pytest.mark.parametrize(
        "deleters", [(NIGHTLY, RELEASE), (NIGHTLY, MALLORY), (MALLORY, MALLORY), (use_cdk("a"), use_cdk("b"))]
    )
    def test_other_repeats_name_the_guide(self, plain: ListedStacks, deleters: tuple[Identity, ...]) -> None:
        for deleter in deleters:
            rebuild(plain, deleter)
            (alert,) = plain.scan()
        assert list_offers(alert) == []
        assert GUIDE in alert["text"]

    def test_secret_in_a_cdk_session_name_is_masked(
        self, plain: ListedStacks, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setenv("AWS_SESSION_TOKEN", SECRET)
        for _ in range(2):
            rebuild(plain, use_cdk(SECRET))
            (alert,) = plain.scan()
        assert SECRET not in json.dumps(alert)
        assert not [key for key, body in plain.account.objects.items() if SECRET.encode() in body]


class TestLine:
    def test_deletions_are_only_in_the_digest(self, stacks: ListedStacks) -> None:
        rebuild(stacks)
        assert stacks.scan() == []
        delete(stacks.clock, build_role_session("Nightly", ACCOUNT, "another-session"))
        assert stacks.scan() + stacks.scan() == []
        stacks.redeploy("Shop")
        assert stacks.scan() == []
        digest = stacks.send_digest()
        assert digest
        assert digest["subject"] == "INFO [digest] Driftwarden: routine deletion (Shop)"
        (line,) = (line for line in digest["text"].splitlines() if "was deleted" in line)
        assert re.fullmatch(r"Stack Shop was deleted by role Nightly, found .+ \(a routine deletion\)", line)
        assert "short-lived" not in digest["text"]
        assert "by role Nightly" in read_digest_page(stacks.account, digest)

    @pytest.mark.parametrize(
        ("line", "deleter", "count"),
        [
            ('Shop = "Nightly"', MALLORY, 1),
            ('Shop = "Nightly"', RELEASE, 1),
            ('Shop = "Nightly"', build_role_session("Nightly", "444455556666"), 1),
            ('Shop = "Nightly"', build_role_session("Nightly", ACCOUNT, "ann@example.com"), 1),
            ('Shop = "444455556666/Nightly"', build_role_session("Nightly", "444455556666"), 0),
            (f'"Sh*" = "arn:aws:iam::{ACCOUNT}:role/ci/Nightly"', NIGHTLY, 0),
            (
                f'Shop = "arn:aws:iam::{ACCOUNT}:role/aws-cdk-ci"',
                build_role_session("aws-cdk-ci", ACCOUNT),
                0,
            ),
            ('"444455556666/Shop" = "*"', NIGHTLY, 1),
            ('Sho = "*"', NIGHTLY, 1),
            ('Shop = "*"', MALLORY, 0),
            ('Shop = "cdk-deploy"', use_cdk("ann"), 1),
            ('Shop = "cdk-deploy/aws-cdk-runner"', use_cdk("ann"), 1),
        ],
    )
    def test_only_the_named_author_is_quiet(
        self, plain: ListedStacks, line: str, deleter: Identity, count: int
    ) -> None:
        store_lines(plain, line)
        rebuild(plain, deleter)
        assert len(plain.scan()) == count

    def test_repeat_by_another_role_names_the_guide_and_no_second_line(self, stacks: ListedStacks) -> None:
        for is_repeat in (False, True):
            rebuild(stacks, RELEASE)
            (alert,) = stacks.scan()
            assert list_offers(alert) == []
            assert (GUIDE in alert["text"]) == is_repeat

    def test_edit_of_the_new_stack_still_alerts(self, stacks: ListedStacks) -> None:
        rebuild(stacks)
        stacks.set_port("Shop", "Intruder")
        assert [alert["kind"] for alert in stacks.scan()] == ["drift"]

    @pytest.mark.parametrize("is_missing", [False, True])
    @pytest.mark.parametrize(("level", "count"), [("medium", 0), ("high", 1)])
    def test_only_the_end_of_a_high_edit_alerts(
        self, stacks: ListedStacks, level: str, count: int, *, is_missing: bool
    ) -> None:
        """A high edit may be incident response, which the deletion has then undone."""
        if level == "high":
            stacks.set_port("Shop", "Responder")
        else:
            stacks.set_timeout("Shop", 5, "Tuner")
        assert len(stacks.scan()) == 1
        delete(stacks.clock, NIGHTLY)
        alerts = stacks.scan() if is_missing else []
        stacks.redeploy("Shop")
        assert len(alerts + stacks.scan() + stacks.scan()) == count

    @pytest.mark.parametrize("is_missing", [False, True])
    def test_daily_high_edit_of_a_nightly_stack_goes_quiet(
        self, stacks: ListedStacks, *, is_missing: bool
    ) -> None:
        counts = []
        for _ in range(3):
            stacks.set_port("Shop", "Pipeline")
            alerts = stacks.scan()
            delete(stacks.clock, NIGHTLY)
            alerts += stacks.scan() if is_missing else []
            stacks.redeploy("Shop")
            counts.append(len(alerts + stacks.scan() + stacks.scan()))
        assert counts == [2, 0, 0]


class TestLateCloudTrail:
    def test_deletion_waits_for_the_next_scan(self, stacks: ListedStacks) -> None:
        stacks.set_timeout("Shop", 5, "Tuner")
        stacks.scan()
        rebuild(stacks)
        assert stacks.scan(hours=0.01) == []
        rebuild(stacks)  # Even if that scan finds the next deletion.
        assert stacks.scan() + stacks.scan() == []

    @pytest.mark.parametrize("hours", [0.01, 1])
    def test_routine_deletion_does_not_hide_an_undecided_one(
        self, stacks: ListedStacks, hours: float
    ) -> None:
        rebuild(stacks, MALLORY)
        assert stacks.scan(hours=0.01) == []
        rebuild(stacks)
        (alert,) = stacks.scan(hours=hours) + stacks.scan()
        assert alert["subject"] == SUBJECT

    def test_stack_without_a_line_does_not_wait(self, plain: ListedStacks) -> None:
        rebuild(plain)
        assert list_subjects(plain.scan(hours=0.01)) == [SUBJECT]

    def test_alert_does_not_wait_for_a_daily_scan(self, stacks: ListedStacks) -> None:
        rebuild(stacks)
        assert list_subjects(stacks.scan(hours=0.01, scanIntervalMinutes=1440)) == [SUBJECT]

    def test_digest_names_the_late_author_of_anyones_deletion(self, plain: ListedStacks) -> None:
        store_lines(plain, 'Shop = "*"')
        rebuild(plain, MALLORY)
        assert plain.scan(hours=0.01, scanIntervalMinutes=1440) + plain.scan(hours=24) == []
        digest = plain.send_digest()
        assert digest
        assert "Stack Shop was deleted by mallory (IAM user), found" in digest["text"]

    def test_unknown_author_alerts_after_the_wait(self, stacks: ListedStacks) -> None:
        del stacks.account.api.stacks["Shop"]
        stacks.redeploy("Shop")
        assert stacks.scan() == []
        assert list_subjects(stacks.scan()) == [SUBJECT]

    @pytest.mark.parametrize(("error", "counts"), [(UNAVAILABLE, [0, 1]), (deny(), [1, 0])])
    def test_unreadable_author_alerts(self, stacks: ListedStacks, error: Any, counts: list[int]) -> None:
        stacks.faults["cloudtrail", "DeleteStack"] = error
        rebuild(stacks)
        assert [len(stacks.scan()), len(stacks.scan())] == counts

    def test_failing_scans_do_not_prolong_the_wait(self, stacks: ListedStacks) -> None:
        rebuild(stacks, MALLORY)
        assert stacks.scan(hours=0.01) == []
        stacks.fail("Shop")
        assert any("now exists again" in alert["text"] for alert in stacks.scan())

    def test_deletion_that_the_previous_release_delayed_is_judged_by_the_rule_file(
        self, stacks: ListedStacks
    ) -> None:
        rebuild(stacks, MALLORY)
        assert stacks.scan(hours=0.01) == []
        (key,) = (key for key in stacks.account.objects if key.startswith("findings/"))
        stored = json.loads(stacks.account.objects[key])
        found_at = stored["deletion"]["foundAt"]
        del stored["deletion"]["canWait"]
        stored["deletion"] |= {"announcement": "delayed", "deployedAt": found_at, "calls": []}
        stored["rebuilders"] = {f"DeleteStack {ACCOUNT}:role/Nightly": found_at}
        stacks.account.objects[key] = json.dumps(stored).encode()
        (alert,) = stacks.scan()
        assert "deleted by mallory" in alert["text"]


class TestNestedStacks:
    @staticmethod
    def deploy(stacks: ListedStacks, **settings: Any) -> None:
        stacks.account.api.stacks.pop("Shop-Data-1A2B", None)
        child = stacks.account.deploy("Shop-Data-1A2B", Queue=build_queue("data"))
        child.template["Resources"]["Queue"].update(settings)
        stacks.account.deploy("Shop", Queue=build_queue("Shop"), Data=(NESTED, child.arn, {}))

    def test_root_announces_its_nested_stacks(self, stacks: ListedStacks) -> None:
        self.deploy(stacks)
        stacks.scan()
        delete(stacks.clock, MALLORY)
        self.deploy(stacks)
        (alert,) = stacks.scan(hours=0.01) + stacks.scan()
        assert "Its nested stacks were deleted with it: Shop~Data." in alert["text"]
        assert stacks.send_digest() is None

    def test_roots_line_covers_the_findings_of_a_missing_nested_stack(self, stacks: ListedStacks) -> None:
        self.deploy(stacks)
        stacks.scan()
        stacks.account.get("Shop-Data-1A2B", "Queue")["VisibilityTimeout"] = 5
        assert len(stacks.scan() + stacks.scan()) == 1
        delete(stacks.clock, NIGHTLY)
        del stacks.account.api.stacks["Shop-Data-1A2B"]
        assert stacks.scan(hours=0.01) + stacks.scan() + stacks.scan() == []
        digest = stacks.send_digest()
        assert digest
        assert "Stack Shop was deleted by role Nightly" in digest["text"]

    @pytest.mark.parametrize(
        "hours", [0.01, 0.2, 1], ids=["both calls late", "root's call late", "none late"]
    )
    @pytest.mark.parametrize(
        "caller", [{}, {"invokedBy": "cloudformation.amazonaws.com"}], ids=["call", "update"]
    )
    def test_roots_routine_deletion_does_not_hide_an_earlier_one(
        self, stacks: ListedStacks, hours: float, caller: Identity
    ) -> None:
        self.deploy(stacks)
        stacks.scan()
        delete(stacks.clock, MALLORY | caller, "Shop-Data-1A2B")
        stacks.clock.wait(0.1)
        delete(stacks.clock, NIGHTLY)
        (alert,) = stacks.scan(hours=hours) + stacks.scan()
        assert (alert["stack"], "deleted by mallory" in alert["text"]) == ("Shop~Data", True)

    @pytest.mark.parametrize(("deleter", "alerted"), [(NIGHTLY, []), (MALLORY, ["Shop"])])
    def test_cloudformations_call_during_the_roots_deletion_adds_no_alert(
        self, stacks: ListedStacks, deleter: Identity, alerted: list[str]
    ) -> None:
        self.deploy(stacks)
        stacks.scan()
        delete(stacks.clock, deleter)
        delete(stacks.clock, deleter | {"invokedBy": "cloudformation.amazonaws.com"}, "Shop-Data-1A2B")
        assert [alert["stack"] for alert in stacks.scan(hours=0.01) + stacks.scan()] == alerted

    def start_deletion(
        self, stacks: ListedStacks, deleter: Identity, scan: Callable[[], list[Alert]]
    ) -> None:
        """Leave the root in DELETE_IN_PROGRESS, with its nested stack already gone."""
        self.deploy(stacks)
        assert scan() == []
        root = stacks.account.api.stacks["Shop"]
        log(stacks.clock, deleter, "DeleteStack", root.arn)
        root.set_status("DELETE_IN_PROGRESS")
        root.rows["Data"]["ResourceStatus"] = "DELETE_COMPLETE"
        del stacks.account.api.stacks["Shop-Data-1A2B"]

    @pytest.mark.parametrize("is_fleet", [False, True])
    @pytest.mark.parametrize(("deleter", "count"), [(NIGHTLY, 0), (MALLORY, 1)])
    def test_nested_stack_waits_for_the_end_of_its_roots_deletion(
        self, stacks: ListedStacks, deleter: Identity, count: int, *, is_fleet: bool
    ) -> None:
        def scan() -> list[Alert]:
            if is_fleet:
                return stacks.clock.run(1, is_scheduled=True)
            return stacks.scan()

        scan()
        self.start_deletion(stacks, deleter, scan)
        assert scan() == []
        del stacks.account.api.stacks["Shop"]
        assert ["Shop~Data" in alert["text"] for alert in scan() + scan()] == [True] * count

    def test_nested_stack_alerts_if_its_roots_deletion_fails(self, stacks: ListedStacks) -> None:
        self.start_deletion(stacks, MALLORY, stacks.scan)
        stacks.scan()
        stacks.account.api.stacks["Shop"].set_status("DELETE_FAILED")
        assert "HIGH [destroyed] Shop~Data us-east-1: no longer exists" in list_subjects(stacks.scan())

    def test_nested_stack_that_is_replaced_alone_alerts(self, stacks: ListedStacks) -> None:
        self.deploy(stacks)
        stacks.scan()
        self.deploy(stacks)
        assert [alert["stack"] for alert in stacks.scan() + stacks.scan()] == ["Shop~Data"]

    def test_roots_old_deletion_does_not_cover_a_later_one(self, stacks: ListedStacks) -> None:
        self.deploy(stacks)
        stacks.scan()
        delete(stacks.clock, NIGHTLY)
        self.deploy(stacks)
        assert stacks.scan() + stacks.scan() == []
        self.deploy(stacks)
        assert [alert["stack"] for alert in stacks.scan() + stacks.scan()] == ["Shop~Data"]

    def test_nested_stack_names_what_it_retained(self, stacks: ListedStacks) -> None:
        self.deploy(stacks, DeletionPolicy="Retain")
        stacks.scan()
        delete(stacks.clock, MALLORY)
        del stacks.account.api.stacks["Shop-Data-1A2B"]
        child = stacks.account.deploy("Shop-Data-3C4D", Queue=build_queue("other"))
        stacks.account.deploy("Shop", Data=(NESTED, child.arn, {}))
        assert "Its deletion retained Queue" in stacks.scan()[1]["text"]


class TestFleet:
    @staticmethod
    def delete_overnight(fleet: Shops, identity: Identity, *names: str) -> list[Alert]:
        for name in names:
            delete(fleet, identity, name)
        alerts = fleet.run(0.01, is_scheduled=True) + fleet.run(1, is_scheduled=True)
        for name in names:
            fleet.deploy(name)
        return alerts + fleet.run(10, is_scheduled=True)

    def test_only_the_pipelines_deletions_are_quiet(self, fleet: Shops) -> None:
        fleet.account.objects["ignore.toml"] = build_rule_file('"Shop*" = "Nightly"')
        fleet.run(1, is_scheduled=True)
        authors = (NIGHTLY, NIGHTLY, MALLORY)
        assert [len(self.delete_overnight(fleet, author, "Shop0")) for author in authors] == [0, 0, 1]
        (digest,) = run_digest(fleet.account)
        assert "Stack Shop0 was deleted by role Nightly" in digest["text"]

    def test_line_for_previews_makes_anyone_elses_deletion_alert(self, fleet: Shops) -> None:
        fleet.account.objects["ignore.toml"] = build_rule_file('"pr-*" = "Nightly"')
        fleet.deploy("pr-7")
        fleet.run(1, is_scheduled=True)
        assert len(self.delete_overnight(fleet, MALLORY, "pr-7")) == 1

    @pytest.mark.parametrize(("count", "offers"), [(2, 2), (4, 1)])
    def test_alert_about_several_stacks_offers_lines(self, fleet: Shops, count: int, offers: int) -> None:
        for _ in range(2):
            for name in STACKS[:count]:
                delete(fleet, NIGHTLY, name)
                fleet.deploy(name)
            (alert,) = fleet.run(1, is_scheduled=True)
        assert len(list_offers(alert)) == offers
        assert (GUIDE in alert["text"]) == (offers < count)


def test_cdkd_stack_needs_a_line_for_anyone(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    stack = WatchedStack(monkeypatch)

    def scan(instance_id: str) -> list[Alert]:
        state = json.loads(stack.objects[STATE]) | {"version": 13, "stackInstanceId": instance_id}
        stack.objects[STATE] = json.dumps(state).encode()
        return [alert for alert in stack.scan() if alert["kind"] == "destroyed"]

    assert [len(scan(instance_id)) for instance_id in ("first", "", "second", "second")] == [0, 0, 1, 0]
    (alert,) = scan(SECRET)
    assert not [key for key, body in stack.objects.items() if key != STATE and SECRET.encode() in body]
    assert list_offers(alert) == [f'"{ACCOUNT}/Shop" = "*"']

    stack.objects["ignore.toml"] = build_rule_file(*list_offers(alert))
    assert scan("fourth") == []
    queued = [body for key, body in stack.objects.items() if key.startswith("digest")]
    assert b"routine deletion" in b"".join(queued)


@pytest.mark.parametrize(("operation", "waits"), [("destroy", True), ("deploy", False)])
def test_missing_nested_cdkd_stack_waits_only_while_its_root_is_destroyed(
    monkeypatch: pytest.MonkeyPatch, operation: str, *, waits: bool
) -> None:
    stack = WatchedStack(monkeypatch)
    stack.lock()
    stack.objects[LOCK] = json.dumps(json.loads(stack.objects[LOCK]) | {"operation": operation}).encode()
    stack.scan(stack="Shop~Data")
    assert (stack.response.get("skipped") == "its root stack is being deleted") == waits
