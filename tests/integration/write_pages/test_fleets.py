"""The status page of a deployment with a fleet, and the rows that `load_status` reuses."""

import json
from collections.abc import Iterable
from datetime import UTC, datetime
from unittest.mock import Mock

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.status.document import FleetReport, StackRow
from driftwarden.status.loader import StatusScope, load_status
from driftwarden.storage.keys import build_history_key
from driftwarden.storage.s3 import ReportBucket
from scan_stack.response import ScanFailed
from tests.support.clock import START
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import PUBLIC, STACKS, Shops, fleet, new_fleet
from tests.support.notifications.digests import CONTEXT, write_status_page
from write_pages.handler import handler
from write_pages.status import _LimitedResults, load_report

__all__ = ["fleet", "new_fleet"]

PAGE = "pages/status.html"
SUMMARY = "fleets/all/latest.json"
SCOPE = StatusScope(frozenset(), {"all": 60})
NOT_READ = "The stack has a newer result than this page shows. Run `driftwarden status`."


def create_bucket() -> ReportBucket:
    return ReportBucket(get_default_clients(), "reports")


def load_page_report() -> FleetReport:
    return load_report(create_bucket(), SCOPE, [], datetime.now(UTC))[0]


def load_rows(known: Iterable[StackRow] = ()) -> dict[str, StackRow]:
    return {row.stack: row for row in load_status(create_bucket(), SCOPE, datetime.now(UTC), known).rows}


def scan(fleet: Shops, *stacks: str) -> None:
    fleet.wait(0.1)
    for stack in stacks:
        fleet.scan(stack)


def test_page_follows_the_scans_between_runs(fleet: Shops) -> None:
    write_status_page(fleet.account)
    before = fleet.account.get("Shop0", "Queue")["VisibilityTimeout"]
    for seconds, is_shown in ((43117, True), (before, False)):
        fleet.edit("Shop0", VisibilityTimeout=seconds)
        fleet.send_event("Shop0", "Queue")
        assert ("43117" in write_status_page(fleet.account)) is is_shown


def test_run_without_events_causes_one_write_and_no_read_of_a_history(fleet: Shops) -> None:
    write_status_page(fleet.account)
    fleet.deploy("Billing")
    fleet.run(0.1)
    fleet.account.fault = "GetObject findings/"
    page = write_status_page(fleet.account)
    assert ("7 stacks" in page, "without a current scan" in page) == (True, False)
    fleet.wait(0.1)
    assert write_status_page(fleet.account) == page


def test_page_has_a_stack_that_the_last_report_lacks(fleet: Shops) -> None:
    summary = fleet.account.objects[SUMMARY]
    fleet.deploy("Billing")
    fleet.edit("Billing", VisibilityTimeout=43117)
    fleet.run()
    fleet.account.objects[SUMMARY] = summary
    assert "43117" in write_status_page(fleet.account)


def test_rows_name_the_fleet_whose_limits_the_page_applies(fleet: Shops) -> None:
    assert {row.fleet for row in load_page_report().stacks} == {"all"}


def test_alert_about_several_stacks_links_to_the_status_page(fleet: Shops) -> None:
    fleet.edit(*STACKS, Policy=PUBLIC)
    assert [alert["page"] for alert in fleet.run()] == ["s3://reports/pages/status.html"]


@pytest.mark.parametrize(("minutes", "is_stopped"), [(60, True), (1440, False)])
def test_fleet_has_stopped_after_two_of_its_intervals(
    fleet: Shops, monkeypatch: pytest.MonkeyPatch, minutes: int, is_stopped: bool
) -> None:
    settings = {"stacks": [], "fleets": ["all"], "intervalMinutes": {"all": minutes}}
    monkeypatch.setenv("PAGE_SETTINGS", json.dumps(settings))
    fleet.wait(3)
    handler({}, CONTEXT)
    assert (b"No run has finished since" in fleet.account.objects[PAGE]) is is_stopped


def test_page_names_unreadable_and_unwatched_accounts(fleet: Shops) -> None:
    gaps = {
        "unreadable": [{"source": "account 444455556666", "reason": "denied"}],
        "unwatched": [{"kind": "account", "account": "777788889999", "name": "sandbox"}],
    }
    fleet.account.objects[SUMMARY] = json.dumps(json.loads(fleet.account.objects[SUMMARY]) | gaps).encode()
    page = write_status_page(fleet.account)
    assert ("444455556666" in page, "777788889999" in page) == (True, True)


@pytest.mark.parametrize("body", [b'{"planted-secret', b'{"schemaVersion": 99}'])
def test_unreadable_report_is_named_and_hides_no_finding(fleet: Shops, body: bytes) -> None:
    fleet.edit("Shop0", VisibilityTimeout=43117)
    scan(fleet, "Shop0")
    fleet.account.objects[SUMMARY] = body
    with pytest.raises(PublishError, match=SUMMARY):
        write_status_page(fleet.account)
    page = fleet.account.objects[PAGE]
    assert (b"43117" in page, b"s report cannot be read" in page, b"planted" in page) == (True, True, False)


def test_missed_scan_and_owner_outlast_a_write_of_the_history(fleet: Shops) -> None:
    summary = json.loads(fleet.account.objects[SUMMARY])
    summary["stacks"][0] |= {"problem": "missed", "owner": "team"}
    fleet.account.objects[SUMMARY] = json.dumps(summary).encode()
    fleet.account.objects[f"findings/{ACCOUNT}/us-east-1/cfn.Shop0.json"] += b"\n"
    assert load_rows()["Shop0"].problem == "missed"
    scan(fleet, "Shop0")
    row = load_rows()["Shop0"]
    assert (row.problem, row.owner) == ("", "team")


class TestMoreChangesThanOnePageReads:
    @pytest.fixture(autouse=True)
    def _read_one_history(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr("write_pages.status.MAX_READS", 1)

    def test_stack_with_a_new_event_is_read(self, fleet: Shops) -> None:
        fleet.edit("Shop3", Policy=PUBLIC)
        scan(fleet, *STACKS)
        report = load_page_report()
        assert [row.stack for row, _ in report.list_findings()] == ["Shop3"]
        assert (report.totals.stacks, report.totals.not_scanned) == (6, 0)

    def test_failed_scan_is_shown(self, fleet: Shops) -> None:
        scan(fleet, *STACKS)
        fleet.account.api.errors["DescribeStacks"] = "AccessDenied"
        with pytest.raises(ScanFailed):
            scan(fleet, "Shop3")
        assert [row.stack for row in load_page_report().stacks if "AccessDenied" in row.problem] == ["Shop3"]

    def test_unread_stack_with_a_new_event_is_not_clean(self, fleet: Shops) -> None:
        fleet.edit("Shop3", "Shop4", Policy=PUBLIC)
        scan(fleet, *STACKS)
        assert [row.problem for row in load_page_report().stacks if row.level] == ["", NOT_READ]

    def test_scanned_stack_is_not_called_overdue(self, fleet: Shops) -> None:
        fleet.wait(24 * 3)
        scan(fleet, *STACKS)
        assert [row.problem for row in load_page_report().stacks] == [NOT_READ] * 5 + [""]

    def test_without_the_log_no_unread_stack_is_clean(
        self, fleet: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        scan(fleet, *STACKS)
        monkeypatch.setattr("write_pages.status.list_log", Mock(side_effect=PublishError("denied")))
        with pytest.raises(PublishError, match="denied"):
            write_status_page(fleet.account)
        assert load_page_report().totals.not_scanned == 5

    def test_first_run_counts_the_unread_stacks(self, fleet: Shops) -> None:
        del fleet.account.objects[SUMMARY]
        assert [item.location for item in load_page_report().unreadable] == ["fleet all", "5 more stacks"]


class TestKnownRows:
    def test_only_a_changed_history_is_read(self, fleet: Shops) -> None:
        scan(fleet, "Shop0", "Shop1")
        known = load_rows()
        scan(fleet, "Shop1")
        fleet.account.fault = "GetObject findings/"
        assert [name for name, row in load_rows(known.values()).items() if row.problem] == ["Shop1"]

    def test_row_does_not_stay_excluded_or_keep_its_stack_watched(self, fleet: Shops) -> None:
        scan(fleet, "Shop0")
        rows = load_rows()
        known = [
            rows["Shop0"].model_copy(update=update) for update in ({"is_excluded": True}, {"stack": "Old"})
        ]
        assert load_rows(known) == rows


def list_histories(count: int, size: int) -> tuple[Mock, list[StackId]]:
    """Return a bucket that lists `count` histories of `size` bytes in one account, and their stacks."""
    stacks = [
        StackId.from_ref(StackRef(f"Shop{number}", "us-east-1", SourceKind.CDKD), ACCOUNT)
        for number in range(count)
    ]
    entries = [{"Key": build_history_key(stack), "Size": size, "LastModified": START} for stack in stacks]
    return Mock(list_objects=lambda _: entries), stacks


def test_page_reads_at_most_400_histories() -> None:
    bucket, stacks = list_histories(401, size=1_000)
    assert _LimitedResults(bucket, SCOPE, [])._find_excess(stacks) == {stacks[400]}


def test_page_lists_about_16000_findings_of_an_account() -> None:
    bytes_per_finding = 3_000
    bucket, stacks = list_histories(17, size=1_000 * bytes_per_finding)
    assert _LimitedResults(bucket, SCOPE, []).list_oversized(stacks) == [stacks[16]]
