"""An auditor who has only the bucket reads the two CSV files of a finished month."""

import csv
import io
import json
import re
import shlex
from collections.abc import Callable, Iterable
from datetime import UTC, date, datetime
from typing import Any
from unittest.mock import Mock
from urllib.parse import unquote

import pytest

import write_pages.handler
from driftwarden.core.errors import PublishError
from driftwarden.status.loader import StatusScope
from runtime.environment import FunctionEnvironment
from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.handlers.context import build_context
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.one_thread import one_thread
from tests.support.memory.shops import Shops, new_fleet
from tests.support.memory.watched_stack import HISTORY, STATE, TYPES, WatchedCloudFormationStack, WatchedStack
from tests.support.notifications.digests import run_page_function
from tests.support.reports.page_rows import get_text
from write_pages.month_edits import Month, render_edits
from write_pages.month_scans import render_scans

__all__ = ["new_fleet", "one_thread"]

MONTHS = "pages/months/"
REPORTS = f"reports/{ACCOUNT}/us-east-1/Shop/"


class Timeout(BaseException):
    """Ends the function as Lambda does, without letting it handle an error."""


class Shop(WatchedStack):
    """A stack whose bucket lists the time at which each object was written.

    Attributes:
        denies_reads: No resource can be read.
        times_out_at: The function times out when it writes a key that starts with this.
        writes: The keys of all PutObject requests.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.denies_reads = False
        self.times_out_at = ""
        self.writes: list[str] = []
        super().__init__(monkeypatch)

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        is_resource_read = operation.startswith(("GetQueueAttr", "DescribeSec", "GetRole", "GetFunction"))
        if self.denies_reads and is_resource_read:
            raise build_client_error("AccessDenied")
        if operation != "PutObject":
            return super().call(operation, request)
        self.writes.append(key := request["Key"])
        if self.times_out_at and key.startswith(self.times_out_at):
            raise Timeout
        response = super().call(operation, request)
        self.written_at[key] = datetime.now(UTC)
        return response

    def scan_at(self, *times: str, **live: int) -> None:
        self.live |= live
        for time in times:
            go_to(time)
            self.scan()

    def scan_daily(self, days: Iterable[int]) -> None:
        """Scan at noon on these days of February."""
        self.scan_at(*(f"02-{day:02} 12:00" for day in days))

    def read(self, name: str) -> list[dict[str, str]]:
        return list(csv.DictReader(io.StringIO(self.objects[f"{MONTHS}2027-{name}.csv"].decode("utf-8-sig"))))

    def list_files(self) -> list[str]:
        return sorted(key.removeprefix(MONTHS) for key in self.objects if key.startswith(MONTHS))

    def read_gaps(self) -> tuple[str, str]:
        """Write February's files, and return the count of scanned days and the days without a scan."""
        run_at("03-01 00:05")
        (row,) = self.read("02-scans")
        return row["scannedDayCount"], row["daysWithoutSuccessfulScan"]


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    go_to("01-01 00:00")
    return Shop(monkeypatch)


def go_to(time: str) -> None:
    clock.freeze(datetime.fromisoformat(f"2027-{time}Z"))


def run_at(*times: str, get_seconds: Callable[[], int] = lambda: 180, **settings: int) -> None:
    """Run the page function at each of these times of 2027."""
    with pytest.MonkeyPatch.context() as patch:
        scope = {"stacks": [f"{ACCOUNT}/us-east-1/Shop"], "fleets": []}
        patch.setenv("PAGE_SETTINGS", json.dumps(scope | settings))
        for time in times:
            go_to(time)
            write_pages.handler.handler({}, build_context("pages", "1", lambda: get_seconds() * 1000))


def remove(shop: Shop, prefix: str) -> dict[str, bytes]:
    return {key: shop.objects.pop(key) for key in list(shop.objects) if key.startswith(prefix)}


def join_days(first: int, last: int) -> str:
    return " ".join(map(str, range(first, last + 1)))


def test_month_has_each_edit_that_was_live_in_it(shop: Shop) -> None:
    shop.scan_at("01-10 12:00", Ssh=1, Admin=1)
    shop.scan_at("01-11 12:00", Admin=0)
    shop.scan_at("02-10 12:00", Queue=60)
    shop.scan_at("03-02 12:00", Queue=30, Extra=1)
    shop.scan_at("03-20 12:00", Ssh=0)
    run_at("03-21 00:00")

    note, *edits = shop.read("02-edits")
    assert note["title"] == (
        "This file has the edits that were live from 2027-02-01 to 2027-02-28 (UTC), in their state on "
        "2027-03-07."
    )
    assert [(row["logicalId"], row["state"], row["endedAt"], row["values"]) for row in edits] == [
        ("Queue", "ended", "2027-03-02T12:00:00Z", "VisibilityTimeout: 30 -> 60"),
        ("Group", "open", "", ""),
    ]
    assert b"0.0.0.0/0" in shop.objects[unquote(edits[1]["reports"].split("prefix=")[1].split("&")[0])]


def test_log_that_starts_on_the_last_day_of_an_earlier_month_is_read(shop: Shop) -> None:
    shop.scan_at("01-31 12:00", Ssh=1)
    shop.scan_at("03-20 12:00", Ssh=0)
    del shop.objects[HISTORY]  # It would show the edit too.
    run_at("03-21 00:00")
    assert shop.read("02-edits")[1]["foundAt"] == "2027-01-31T12:00:00Z"


def test_catches_up_one_month_in_each_run_back_to_the_first_scan(shop: Shop) -> None:
    shop.scan_at("01-31 12:00")
    run_at("04-20 00:00")
    assert shop.list_files() == ["2027-03-edits.csv", "2027-03-scans.csv"]
    run_at("04-20 00:05", "04-20 00:10", "04-20 00:15")
    assert {name[:7] for name in shop.list_files()} == {"2027-01", "2027-02", "2027-03"}


def test_new_deployment_claims_nothing_about_earlier_months(shop: Shop) -> None:
    run_at("02-10 11:00")
    shop.scan_at("02-10 12:00", Ssh=1)
    run_at("02-10 13:00")
    assert shop.list_files() == []


def test_event_that_is_seven_days_late_is_added_and_then_the_files_are_final(shop: Shop) -> None:
    shop.scan_at("02-27 12:00", Ssh=1)
    shop.scan_at("02-28 23:50", Ssh=0)
    late = remove(shop, "events/scan/2027-02-28/")
    run_at("03-01 00:00", "03-01 12:00", "03-07 00:00")
    assert shop.read("02-edits")[1]["state"] == "open"
    shop.objects |= late
    run_at("03-08 00:00", "03-09 00:00")
    assert shop.read("02-edits")[1]["state"] == "ended"
    assert shop.writes.count(f"{MONTHS}2027-02-edits.csv") == 3


@pytest.mark.parametrize("kind", ["edits", "scans"])
def test_deleted_file_is_written_again(shop: Shop, kind: str) -> None:
    shop.scan_daily([28])
    run_at("03-20 00:00")
    removed = remove(shop, f"{MONTHS}2027-02-{kind}")
    shop.writes.clear()
    run_at("03-20 00:05")
    assert removed.items() <= shop.objects.items()
    assert [key for key in shop.writes if key.startswith(MONTHS)] == list(removed)


@pytest.mark.parametrize(("is_timeout", "cause"), [(False, "InternalError"), (True, "out of time or memory")])
def test_failing_month_is_tried_hourly_and_fails_each_run_but_delays_nothing(
    shop: Shop, is_timeout: bool, cause: str
) -> None:
    shop.scan_at("01-31 12:00")
    key = f"{MONTHS}2027-02-edits.csv"
    if is_timeout:
        shop.times_out_at = key
    else:
        shop.fault = f"PutObject {key}"
    with pytest.raises((Timeout, PublishError)):
        run_at("03-20 00:00")
    for minute in range(5, 60, 5):
        with pytest.raises(PublishError, match=f"files of 2027-02 .* at 2027-03-20 00:00 UTC.*{cause}"):
            run_at(f"03-20 00:{minute:02}")
    assert [shop.writes.count(name) for name in (key, "pages/status.html")] == [1, 1]
    assert "2027-01-edits.csv" in shop.list_files()

    shop.times_out_at = shop.fault = ""
    run_at("03-20 01:00", "03-20 01:05")
    assert key in shop.objects


def test_failed_page_does_not_delay_a_month(shop: Shop) -> None:
    shop.scan_daily([28])
    shop.fault = "PutObject pages/history"
    with pytest.raises(PublishError, match="history"):
        run_at("03-01 00:00")
    assert len(shop.list_files()) == 2


def test_unreadable_events_fail_the_month_instead_of_hiding_an_edit(shop: Shop) -> None:
    shop.scan_at("02-10 12:00", Ssh=1)
    shop.fault = "GetObject events/"
    with pytest.raises(PublishError, match="files of 2027-02"):
        run_at("03-20 00:00")
    assert shop.list_files() == []


def test_failed_read_of_a_report_does_not_replace_a_file_with_less(shop: Shop) -> None:
    shop.scan_at("02-10 12:00", Queue=60)
    run_at("03-07 00:05")
    shop.fault = "GetObject reports/"
    with pytest.raises(PublishError, match="files of 2027-02"):
        run_at("03-08 00:05")
    assert shop.read("02-edits")[1]["values"] == "VisibilityTimeout: 30 -> 60"


def test_report_of_a_newer_release_does_not_fail_the_month_without_end(shop: Shop) -> None:
    shop.scan_at("02-10 12:00", Queue=60)
    shop.objects |= dict.fromkeys(remove(shop, REPORTS), b'{"schemaVersion": 99}')
    run_at("03-20 00:00")
    assert "was not read for 1 edit" in shop.read("02-edits")[0]["title"]


def test_denied_reports_fail_the_month_instead_of_becoming_gaps(shop: Shop) -> None:
    shop.scan_daily([27, 28])
    shop.denied = {key for key in shop.objects if key.startswith(REPORTS)}
    with pytest.raises(PublishError, match="Allow s3:GetObject"):
        run_at("03-20 00:00")
    shop.denied.clear()
    run_at("03-20 01:00")
    assert shop.read("02-scans")[0]["daysWithoutSuccessfulScan"] == "none"


@pytest.mark.parametrize("is_denied", [False, True])
def test_unreadable_history_fails_the_month_instead_of_hiding_an_edit(shop: Shop, *, is_denied: bool) -> None:
    shop.scan_daily([28])
    if is_denied:
        shop.denied = {HISTORY}
    else:
        shop.fault = "GetObject findings/"
    with pytest.raises(PublishError, match="files of 2027-02"):
        run_at("03-20 00:00")
    assert shop.list_files() == []


def test_event_key_from_the_year_0_does_not_fail_the_month(shop: Shop) -> None:
    shop.scan_daily([28])
    run_at("02-28 13:00")
    shop.objects[f"events/scan/0000-00-00/{ACCOUNT}/us-east-1/Shop/a.jsonl"] = b""
    assert shop.read_gaps() == ("1", "none")


def test_month_has_the_events_that_could_not_be_logged_yet(shop: Shop) -> None:
    shop.scan_daily([1])
    for time, is_open in (("02-20 12:00", 1), ("03-09 12:00", 0)):
        go_to(time)
        shop.live["Ssh"] = is_open
        shop.scan(fault="PutObject events/")
    run_at("03-10 00:00")
    note, edit = shop.read("02-edits")
    assert "INCOMPLETE" not in note["title"]
    assert (edit["logicalId"], edit["state"]) == ("Group", "open")
    assert re.fullmatch(r"2027-02-20T12:00:00Z found by a scan[^|]*", edit["timeline"])


@pytest.mark.parametrize("state", ["open", "accepted"])
def test_live_edit_keeps_its_row_after_its_events_have_expired(shop: Shop, state: str) -> None:
    shop.scan_at("01-05 12:00", Queue=60)
    if state == "accepted":
        shop.accept("Queue")
    shop.scan_at("01-06 12:00")
    remove(shop, "events/")
    remove(shop, "reports/")
    shop.scan_at("05-31 12:00")
    shop.scan_at("06-09 12:00", Ssh=1)
    run_at("06-10 00:00", retentionDays=90)
    note, edit = shop.read("05-edits")
    assert "INCOMPLETE" not in note["title"]
    assert (edit["foundAt"], edit["state"]) == ("2027-01-05T12:00:00Z", state)
    assert edit["values"] == "VisibilityTimeout: 30 -> 60"


def test_request_that_outlives_an_edits_events_does_not_hide_the_edit(shop: Shop) -> None:
    shop.scan_at("01-05 12:00", Ssh=1)
    (opened,) = remove(shop, "events/").values()
    request = json.loads(opened) | {"event": "requested", "occurredAt": "2027-03-20T12:00:00Z"}
    shop.objects[f"events/gate/2027-03-20/{ACCOUNT}/us-east-1/Shop/a.jsonl"] = json.dumps(request).encode()
    shop.scan_at("05-31 12:00")
    run_at("06-10 00:00", retentionDays=90)
    _, edit = shop.read("05-edits")
    assert (edit["state"], "revert requested" in edit["timeline"]) == ("open", True)


@pytest.mark.parametrize("is_deleted", [True, False], ids=["deleted", "no longer watched"])
def test_expired_edit_of_a_former_stack_has_no_row(shop: Shop, *, is_deleted: bool) -> None:
    shop.scan_at("01-05 12:00", Ssh=1)
    if is_deleted:
        shop.destroy()
        shop.scan_at("01-06 12:00", "05-31 12:00")
    remove(shop, "events/")
    run_at("06-10 00:00", retentionDays=90)
    (note,) = shop.read("05-edits")
    assert "INCOMPLETE" not in note["title"]


def test_first_rows_name_a_corrupt_history(shop: Shop) -> None:
    shop.scan_daily([28])
    shop.objects[HISTORY] = b"planted-secret"
    run_at("03-20 00:00")
    note, invalid = shop.read("02-edits")
    assert (note["title"][:11], invalid["stack"], invalid["state"]) == ("INCOMPLETE.", "Shop", "invalid")
    assert "planted-secret" not in invalid["title"]


def test_edit_is_not_live_between_a_stacks_deletion_and_its_return(shop: Shop) -> None:
    shop.scan_at("01-05 12:00", Ssh=1)
    shop.destroy()
    shop.scan_at("01-10 12:00")
    shop.deploy()
    shop.scan_at("03-03 12:00")
    run_at("04-10 00:00", "04-10 00:05", "04-10 00:10")
    months = (shop.read(f"{month}-edits") for month in ("01", "02", "03"))
    found = [[row["foundAt"][:10] for row in rows if row["logicalId"]] for rows in months]
    assert found == [["2027-01-05"], [], ["2027-03-03"]]
    assert "INCOMPLETE" not in shop.read("02-edits")[0]["title"]


def test_first_row_says_that_the_histories_were_not_checked(shop: Shop) -> None:
    shop.scan_daily([28])
    month = Month(end=date(2027, 2, 28), today=date(2027, 3, 1), retained_from=date(2026, 1, 1))
    get_seconds = Mock(side_effect=[180, 50, 50])
    edits = render_edits(FunctionEnvironment.load().bucket, "Driftwarden", month, get_seconds).decode()
    assert re.search(r"INCOMPLETE\..* no time to check for edits that the log lacks\. For the rest", edits)


def test_run_with_little_time_leaves_the_month_to_the_next(shop: Shop) -> None:
    shop.scan_daily([28])
    with pytest.raises(PublishError, match="too little time"):
        run_at("03-20 00:00", get_seconds=lambda: 60)
    run_at("03-20 00:05")
    assert len(shop.list_files()) == 2


@pytest.mark.parametrize(
    ("objects", "sentence", "found"),
    [
        (1, "only the events from 2027-02-01 until some time on 2027-02-20 were read", ["Queue"]),
        (2, "the events until some time on 2027-01-10 were not read", ["Role", "Queue"]),
    ],
)
def test_long_log_gives_what_fits_and_the_command_for_the_rest(
    shop: Shop, monkeypatch: pytest.MonkeyPatch, objects: int, sentence: str, found: list[str]
) -> None:
    shop.scan_at("01-10 12:00", Ssh=1)
    shop.scan_at("02-10 12:00", Queue=60)
    shop.scan_at("02-20 12:00", Admin=1)
    sizes = [len(body) for key, body in shop.objects.items() if key.startswith("events/scan/2027-02")]
    monkeypatch.setattr("write_pages.month_edits.MAX_LOG_BYTES", sum(sizes[:objects]))
    run_at("03-20 00:00")

    note, *edits = shop.read("02-edits")
    assert note["title"].startswith("INCOMPLETE. ")
    assert sentence in note["title"]
    assert [row["logicalId"] for row in edits] == found
    (command,) = re.findall("`driftwarden (.*)`", note["title"])
    monkeypatch.setenv("DRIFTWARDEN_REPORTS_BUCKET", "reports")
    assert len(invoke_cli_without_capsys(*shlex.split(command)).out.splitlines()) == 1 + 3


def test_files_say_that_the_time_ran_out(shop: Shop) -> None:
    shop.scan_at("02-10 12:00", Ssh=1)
    run_at("02-28 23:58")
    run_at("03-01 00:03", get_seconds=Mock(side_effect=[180, 180, 180, *[10] * 9]))
    assert shop.read("02-edits")[0]["title"].startswith("INCOMPLETE. ")
    run_at("03-01 00:08", get_seconds=Mock(side_effect=[180, 180, 180, *[10] * 9]))
    note, row = shop.read("02-scans")
    assert note["account"].startswith("INCOMPLETE. There was no time to check 1 stack.")
    assert f"`aws s3 ls s3://reports/{REPORTS}2027/02/`" in note["account"]
    assert row["daysWithoutSuccessfulScan"] == "(not checked)"


@pytest.mark.parametrize(
    ("days", "checks_in_time"), [([], 0), ([26, 27, 28], 2)], ids=["before a stack", "between its days"]
)
def test_stack_is_not_checked_once_the_time_has_run_out(
    shop: Shop, days: list[int], checks_in_time: int
) -> None:
    shop.scan_at("01-31 12:00")
    shop.scan_daily(days)
    month = Month(end=date(2027, 2, 28), today=date(2027, 3, 1), retained_from=date(2026, 1, 1))
    has_time = Mock(side_effect=[*[True] * checks_in_time, False, False])
    table = render_scans(FunctionEnvironment.load().bucket, StatusScope(frozenset(), {}), month, has_time)
    assert b"Shop,cdkd,,(not checked)" in table


def test_scanned_days_wait_for_the_next_run_if_the_edits_took_long(shop: Shop) -> None:
    shop.scan_daily([28])
    run_at("03-20 00:00", get_seconds=lambda: 60 if shop.list_files() else 180)
    assert shop.list_files() == ["2027-02-edits.csv"]
    run_at("03-20 00:05")
    assert shop.read("02-scans")[0]["daysWithoutSuccessfulScan"] == "none"
    assert shop.writes.count(f"{MONTHS}2027-02-edits.csv") == 1


def test_first_row_tells_of_a_missing_report_and_an_invalid_event(shop: Shop) -> None:
    shop.scan_at("02-10 12:00", Ssh=1)
    remove(shop, "reports/")
    shop.objects[f"events/scan/2027-02-11/{ACCOUNT}/us-east-1/Shop/a.jsonl"] = b"planted-secret"
    run_at("03-20 00:00")
    note, invalid, _ = shop.read("02-edits")
    assert re.match(r"INCOMPLETE\. .* was not read for 1 edit\..* Some events are not valid", note["title"])
    assert invalid["state"] == "invalid"
    assert "planted-secret" not in str(shop.read("02-edits"))


def test_short_retention_neither_invents_gaps_nor_replaces_a_file_with_less(shop: Shop) -> None:
    shop.scan_daily([1, *range(19, 29)])
    run_at("03-01 00:00", "03-02 00:00", retentionDays=10)
    note, row = shop.read("02-scans")
    assert "INCOMPLETE. The reports and events before 2027-02-19 had expired" in note["account"]
    assert (row["scannedDayCount"], row["daysWithoutSuccessfulScan"]) == ("10", "none")
    remove(shop, MONTHS)
    run_at("03-12 00:00", retentionDays=10)
    assert shop.list_files() == []


def test_stopped_schedule_is_a_gap_but_the_time_before_the_first_scan_is_not(shop: Shop) -> None:
    shop.scan_daily([20, 21, 24, 25, 26])
    assert shop.read_gaps() == ("5", "22 23 27 28")


@pytest.mark.parametrize(
    ("days", "expected"), [([], ("0", join_days(1, 28))), ([28], ("1", join_days(1, 27)))]
)
def test_schedule_that_stopped_in_an_earlier_month_is_a_gap(
    shop: Shop, days: list[int], expected: tuple[str, str]
) -> None:
    shop.scan_at("01-05 12:00")
    shop.scan_daily(days)
    assert shop.read_gaps() == expected


@pytest.mark.parametrize(
    ("listed", "fleets", "note"),
    [
        ([], ["all"], " (the stack is now excluded)"),
        ([f"{ACCOUNT}/us-east-1/cfn.Shop0"], ["all"], ""),
        ([], [], ""),
    ],
    ids=["excluded", "an exclusion skips no listed stack", "the fleet was removed"],
)
def test_gap_of_an_excluded_stack_says_so(
    new_fleet: Shops, listed: list[str], fleets: list[str], note: str
) -> None:
    fleet = new_fleet
    go_to("01-30 12:00")
    fleet.run(is_scheduled=True)
    fleet.account.objects["ignore.toml"] = b'[[exclude]]\nstack = "Shop0"\nreason = "edited all day"\n'
    fleet.run(is_scheduled=True)
    go_to("03-20 00:00")
    for _ in ("January", "February"):
        run_page_function(listed, fleets)

    table = fleet.account.objects[f"{MONTHS}2027-02-scans.csv"].decode("utf-8-sig")
    gaps = {row["stack"]: row["daysWithoutSuccessfulScan"] for row in csv.DictReader(io.StringIO(table))}
    assert (gaps["Shop0"], gaps["Shop1"]) == (join_days(1, 28) + note, join_days(1, 28))


def test_stopped_schedule_is_a_gap_after_all_reports_have_expired(shop: Shop) -> None:
    shop.scan_at("01-05 12:00", Ssh=1)
    remove(shop, "reports/")
    assert shop.read_gaps() == ("0", join_days(1, 28))


@pytest.mark.parametrize("cause", ["state", "resources"])
def test_day_on_which_every_scan_failed_is_a_gap(shop: Shop, cause: str) -> None:
    def scan(is_failing: bool, *times: str) -> None:
        shop.denied = {STATE} if is_failing and cause == "state" else set()
        shop.denies_reads = is_failing and cause == "resources"
        shop.scan_at(*(f"02-{time}:00" for time in times))

    scan(False, "20 12", "21 06")
    scan(True, "21 12", "22 12", "23 06", "23 08")
    scan(False, "23 10")
    scan(True, "23 12", "23 14", "24 12")
    scan(False, "25 12", "26 12")
    scan(True, "27 12", "28 12")
    assert shop.read_gaps() == ("5", "22 24 27 28")


@pytest.mark.parametrize(
    "other",
    [
        (
            "AWS::IAM::Policy",
            "own",
            {"PolicyName": "own", "Roles": [{"Ref": "Hidden"}], "PolicyDocument": {}},
        ),
        ("AWS::CloudFormation::WaitConditionHandle", "handle", {}),
    ],
    ids=["unknown id", "nothing to read"],
)
def test_resource_that_needs_no_request_does_not_hide_that_nothing_was_read(
    monkeypatch: pytest.MonkeyPatch, other: tuple[str, str, dict[str, Any]]
) -> None:
    class Stack(Shop, WatchedCloudFormationStack):
        pass

    go_to("02-01 00:00")
    shop = Stack(monkeypatch)
    resources = {
        name: (TYPES[name], shop.physical_ids[name], values) for name, values in shop.build_template().items()
    }
    shop.api.deploy("Shop", resources | {"Other": other}, parameters={"Hidden": "****"})
    shop.scan_daily([26])
    shop.denies_reads = True
    shop.scan_daily([27])
    go_to("02-28 12:00")
    assert any("no resource can be read" in alert["subject"] for alert in shop.scan())
    assert shop.read_gaps() == ("1", "27 28")


def test_failure_is_a_gap_even_if_its_event_is_too_old_to_read(shop: Shop) -> None:
    shop.deny_state()
    shop.scan_at("01-05 12:00")
    remove(shop, "events/")
    shop.scan_daily([1, 2])
    assert shop.read_gaps() == ("0", join_days(1, 28))


def test_partial_scans_do_not_hide_a_stopped_schedule(shop: Shop) -> None:
    shop.scan_daily([24, 25])
    for day in (25, 26, 27):
        go_to(f"02-{day} 13:00")
        shop.scan(only="Queue")
        assert any(key.startswith(f"{REPORTS}2027/02/{day}/202702{day}T13") for key in shop.objects)
    shop.scan_daily([28])
    assert shop.read_gaps() == ("3", "26 27")


def test_partial_scan_does_not_hide_failed_full_scans(shop: Shop) -> None:
    shop.scan_daily([26])
    shop.deny_state()
    shop.scan_daily([27])
    shop.denied.clear()
    go_to("02-27 13:00")
    shop.scan(only="Queue")
    shop.deny_state()
    shop.scan_daily([28])
    assert shop.read_gaps() == ("1", "27 28")


def test_days_on_which_the_stack_was_deleted_are_omitted(shop: Shop) -> None:
    shop.scan_daily([10, 11])
    shop.destroy()
    shop.scan_daily([12, 13])
    shop.deploy()
    shop.scan_daily([25, 26, 28])
    assert shop.read_gaps() == ("5", "27")


@pytest.mark.parametrize("later_scans", [[], ["02-01 12:00", "02-02 12:00"], ["03-01 00:00"]])
def test_stack_that_was_deleted_before_the_month_has_no_row(shop: Shop, later_scans: list[str]) -> None:
    shop.scan_at("01-05 12:00")
    shop.destroy()
    shop.scan_at("01-06 12:00", *later_scans)
    run_at("03-01 00:05")
    assert shop.read("02-scans") == []


def test_stack_that_was_first_scanned_after_the_month_has_no_row(shop: Shop) -> None:
    go_to("02-10 12:00")
    shop.scan(stack="Other")
    shop.scan_at("03-01 00:00")
    run_at("03-01 00:05")
    assert [row["stack"] for row in shop.read("02-scans")] == ["Other"]


def test_placeholder_for_unmanaged_resources_has_no_row(shop: Shop) -> None:
    shop.scan_daily([27, 28])
    for key in [key for key in shop.objects if re.match("findings/|reports/.*/27/", key)]:
        shop.objects[key.replace("Shop", "cfn.no_stack")] = shop.objects[key]
    assert shop.read_gaps() == ("2", "none")


def test_stray_folders_and_a_corrupt_report_do_not_count_as_scans(shop: Shop) -> None:
    shop.scan_daily([27, 28])
    for folder in ("replaced", "2027/02/31", "2027/00/01", "2027/02/26"):
        shop.objects[f"{REPORTS}{folder}/a.json"] = b"{"
    assert shop.read_gaps() == ("2", "26")


def test_empty_history_page_leads_to_the_months(shop: Shop) -> None:
    shop.scan_at("01-10 12:00", Ssh=1)
    run_at("04-02 00:00")
    page = shop.objects["pages/history.html"].decode()
    assert "Older events are in the CSV file of each finished month" in get_text(page)
    assert re.search(r's3/buckets/[\w-]+\?[^"]*prefix=pages%2Fmonths%2F[^"]*">the CSV file', page)


def test_report_links_the_status_and_history_pages(shop: Shop) -> None:
    shop.scan_at("01-10 12:00", Ssh=1)
    (page,) = (body.decode() for key, body in shop.objects.items() if key.startswith(f"pages/{ACCOUNT}/"))
    links = re.findall(r'href="https://[^"]*prefix=pages%2F(\w+\.html)', page)
    assert links == ["status.html", "history.html"]


@pytest.mark.parametrize(
    ("declared", "live", "values"),
    [
        ({"MemorySize": 256}, {"MemorySize": 1024}, "MemorySize: 256 -> 1024"),
        ({"MemorySize": "256"}, {"MemorySize": 1024}, "MemorySize: 256 -> 1024"),
        ({"MemorySize": 256}, {}, "MemorySize: 256 -> (not set)"),
        ({"Description": "1"}, {"Description": "73910482"}, ""),
        ({"Description": 1}, {"Description": "73910482"}, ""),
        ({"Environment": {"Variables": {"A": 1}}}, {"Environment": {"Variables": {"A": "73910482"}}}, ""),
        (
            {"Environment": {"Variables": {"A": "a", "B": 73910482}}},
            {"Environment": {"Variables": {"A": "a"}}},
            "",
        ),
    ],
)
def test_numbers_are_shown_but_text_with_only_digits_is_not(
    shop: Shop, declared: dict[str, Any], live: dict[str, Any], values: str
) -> None:
    shop.overrides["Function"] = declared
    shop.save_state(capture=False)
    shop.function_settings = live
    shop.scan_at("02-28 12:00")
    # The page takes the title of an open edit from the status, which has its values.
    shop.function_settings = declared
    shop.scan_at("02-28 13:00")
    run_at("03-01 00:00")
    _, edit = shop.read("02-edits")
    page = get_text(shop.objects["pages/history.html"].decode())
    assert (edit["values"], values in page) == (values, True)
    assert "73910482" not in f"{edit} {page}"
    reports = remove(shop, "reports/") | remove(shop, "values/reports/")
    assert values or "73910482" in "".join(map(bytes.decode, reports.values()))
