"""The history's CSV file stays true when the log is old or damaged, and when CloudTrail is late."""

import csv
import io
import json
import random
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.tool_estate import build_queue
from tests.support.notifications.digests import run_page_function
from tests.support.scan.cloudtrail_records import build_record, build_role_session
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment

SECRET = "hunter2-Zq81-planted"
JANUARY = ("--since", "2027-01-10", "--until", "2027-01-20")


def parse_csv(text: str) -> list[dict[str, str]]:
    return list(csv.DictReader(io.StringIO(text.removeprefix("\ufeff")), strict=True))


def export(*arguments: str, status: int = 0) -> list[dict[str, str]]:
    result = invoke_cli_without_capsys("history", "--format", "csv", *arguments)
    assert result.status == status, result.output
    return parse_csv(result.out)


def edit(deployment: MemoryDeployment, session: str, timeout: int) -> None:
    deployment.edit_queue("Shop", "ops", session, VisibilityTimeout=timeout)
    deployment.scan()


def accept(finding: str, *options: str) -> None:
    result = invoke_cli_without_capsys("accept", finding, "--reason", "SEC-12", "--yes", *options)
    assert result.status == 0, result.output


def list_keys(deployment: MemoryDeployment, *prefixes: str) -> list[str]:
    return sorted(key for key in deployment.account.objects if key.startswith(prefixes))


def delete(deployment: MemoryDeployment, keys: list[str]) -> None:
    for key in keys:
        del deployment.account.objects[key]


def add_invalid_object(deployment: MemoryDeployment, day: str, stack: str) -> str:
    key = f"events/scan/{day}/{ACCOUNT}/us-east-1/cfn.{stack}/00000009-0a.jsonl"
    deployment.account.objects[key] = f'{{"schemaVersion": 1, "event": "{SECRET}"}}\n",{SECRET}\n'.encode()
    return key


def test_period_has_an_accepted_edit_that_was_edited_again_later(
    shop: MemoryDeployment, finding: str
) -> None:
    accept(finding)
    shop.scan()
    clock.advance(timedelta(days=60))
    edit(shop, "eve", 90)
    (line,) = export(*JANUARY)
    assert (line["foundAt"][:10], line["otherAuthors"]) == ("2026-12-31", "by job (role ops) (from a scan)")
    assert parse_csv(Browser().open("/history?since=2027-01-10&until=2027-01-20&format=csv").html) == [line]


def list_read_days(deployment: MemoryDeployment) -> set[str]:
    return {key.split("/")[2] for key in deployment.account.reads if key.startswith("events/")}


def test_period_reads_no_event_of_an_edit_that_ended_before_it(shop: MemoryDeployment, finding: str) -> None:
    edit(shop, "ann", 30)
    clock.advance(timedelta(days=9))
    edit(shop, "bob", 90)
    clock.advance(timedelta(days=3))
    edit(shop, "eve", 30)
    shop.account.reads.clear()
    (line,) = export(*JANUARY)
    assert (line["foundAt"][:10], line["endedAt"][:10]) == ("2027-01-09", "2027-01-12")
    assert list_read_days(shop) == {"2027-01-09", "2027-01-12"}

    browser = Browser()
    assert parse_csv(browser.open("/history?since=2027-01-10&format=csv").html) == [line]
    assert len(parse_csv(browser.open("/history?since=2026-12-01&format=csv").html)) == 2


@pytest.mark.parametrize("has_marks", [True, False], ids=["current events", "events of 0.17.0"])
@pytest.mark.parametrize("seed", range(3))
def test_period_has_the_same_rows_as_the_whole_log(
    shop: MemoryDeployment, seed: int, has_marks: bool
) -> None:
    generator = random.Random(seed)  # noqa: S311
    for step in range(12):
        clock.advance(timedelta(days=generator.choice((0, 1, 3))))
        shop.edit_queue("Shop", "ops", f"user{step}", VisibilityTimeout=generator.choice((30, 30, 60, 90)))
        shop.scan()
        if generator.random() < 0.4:
            accept("Shop")
    if not has_marks:
        for key in list_keys(shop, "events/"):
            shop.account.objects[key] = shop.account.objects[key].replace(b'"startsEdit":true,', b"")

    whole = export()
    for day in sorted({key.split("/")[2] for key in list_keys(shop, "events/")}):
        expected = [row for row in whole if row["foundAt"][:10] <= day <= (row["endedAt"] or "~")]
        assert export("--since", day, "--until", day) == expected, day


def test_stack_whose_results_were_removed_keeps_its_edits(shop: MemoryDeployment, finding: str) -> None:
    delete(shop, list_keys(shop, "findings/", "latest/"))
    for names in ((), ("Shop",), ("Sh*",), (ACCOUNT,), (finding,)):
        assert [line["findingIds"] for line in export(*names)] == [finding]
        assert "1 event" in invoke_cli_without_capsys("history", *names).out


def test_period_has_an_old_edit_that_no_scan_could_log(shop: MemoryDeployment) -> None:
    shop.account.fault = "PutObject events/"
    with pytest.raises(Exception, match="events/"):
        edit(shop, "ann", 60)
    shop.account.fault = ""
    assert [line["state"] for line in export(*JANUARY)] == ["open"]


def test_late_authors_do_not_change_the_times(shop: MemoryDeployment) -> None:
    def write_late(session: str, timeout: int) -> dict[str, Any]:
        shop.edit_queue(VisibilityTimeout=timeout)
        request = {"queueUrl": build_queue("Shop")[1], "attributes": {"VisibilityTimeout": str(timeout)}}
        record = build_record("sqs", "SetQueueAttributes", request)
        record["userIdentity"] = build_role_session("ops", ACCOUNT, session)
        shop.fleet.cloudtrail.log(record, timedelta(minutes=15))
        shop.scan()
        clock.advance(timedelta(hours=1))
        return record

    made = write_late("mal", 60)
    undone = write_late("sam", 30)
    shop.scan()
    (line,) = export()
    assert ("mal" in line["author"], "ended by sam" in line["timeline"]) == (True, True)
    assert (line["madeAt"], line["operation"]) == (made["eventTime"], "SetQueueAttributes")
    assert line["endedAt"][:16] == undone["eventTime"][:16]
    assert export("--search", "SetQueueAttributes") == [line]


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("timeout", "author"), [(60, "job"), (90, "eve")])
@pytest.mark.parametrize("last_day", ["2027-01-05", "2027-03-01"])
def test_repeated_acceptance_keeps_the_author_of_the_value(
    shop: MemoryDeployment, finding: str, timeout: int, author: str, last_day: str
) -> None:
    accept(finding, "--expires", "2027-01-05")
    shop.scan()
    if timeout != 60:
        edit(shop, "eve", timeout)
    else:
        assert invoke_cli_without_capsys("accept", finding, "--withdraw", "--yes").status == 0
        shop.scan()
    accept(finding, "--expires", last_day)
    shop.scan()
    (line,) = export()
    assert (line["state"], line["author"]) == ("accepted", f"by {author} (role ops) (from a scan)")
    assert (line["timeline"].count("accepted, by"), line["operation"]) == (2, "SetQueueAttributes")


def test_accepted_value_that_returns_does_not_get_the_last_author(
    shop: MemoryDeployment, finding: str
) -> None:
    accept(finding)
    shop.scan()
    edit(shop, "eve", 90)
    edit(shop, "sam", 60)
    (line,) = export()
    assert (line["state"], line["author"]) == ("accepted", "")


class TestReportOfAnEditWhoseStartHasExpired:
    """The edit was found on December 31, last reported on January 5, and seen undone on January 6."""

    @pytest.fixture(autouse=True)
    def _expire_start(self, shop: MemoryDeployment, finding: str) -> None:
        clock.advance(timedelta(days=5))
        shop.scan()
        shop.scan()
        clock.advance(timedelta(days=1))
        edit(shop, "sam", 30)
        delete(shop, [key for key in shop.account.objects if "2026-12-31/" in key or "2026/12/31/" in key])

    def list_last_reports(self, shop: MemoryDeployment) -> list[str]:
        return [key for key in list_keys(shop, "reports/") if "2027/01/05/" in key]

    def test_normal_expiry_blocks_no_export(self, shop: MemoryDeployment) -> None:
        delete(shop, self.list_last_reports(shop))
        result = invoke_cli_without_capsys("history", "--search", "receipts", "--format", "csv")
        assert (result.status, "Unreadable reports: 0" in result.err) == (0, True)
        assert "Resource names and values are not known for 1 edit" in result.err
        assert [line["physicalId"] for line in export()] == ["(no report)"]

    def test_deletion_is_noticed_by_an_older_report(self, shop: MemoryDeployment) -> None:
        delete(shop, self.list_last_reports(shop)[1:])
        export("--search", "receipts", status=1)

    def test_deletion_is_noticed_by_the_age_of_the_log(self, shop: MemoryDeployment) -> None:
        delete(shop, list_keys(shop, "reports/"))
        # This account lists every object with the present time.
        clock.freeze(datetime(2027, 1, 5, 23, tzinfo=UTC))
        export("--search", "receipts", status=1)

    def test_corrupt_report_has_not_expired(self, shop: MemoryDeployment) -> None:
        first, last = self.list_last_reports(shop)
        delete(shop, [first])
        shop.account.objects[last] = b"{"
        export("--search", "receipts", status=1)


def test_invalid_line_is_named_in_the_file_without_its_content(
    shop: MemoryDeployment, finding: str, caplog: pytest.LogCaptureFixture
) -> None:
    clock.advance(timedelta(days=60))
    key = add_invalid_object(shop, "2027-02-15", "Shop")
    result = invoke_cli_without_capsys("history", "--format", "csv", *JANUARY)
    invalid, line = parse_csv(result.out)
    assert (result.status, line["findingIds"]) == (2, finding)
    assert (invalid["state"], invalid["stack"], invalid["foundAt"]) == ("invalid", "Shop", "2027-02-15")
    assert key in invalid["title"]

    page = Browser().open("/history?since=2027-01-10&until=2027-01-20")
    download = page.follow("Download CSV")
    assert parse_csv(download.html) == [invalid, line]
    assert download.headers["Content-Disposition"].endswith("-incomplete.csv")
    for text in (result.err, page.text):
        assert "The CSV file may lack an edit" in text
        assert key in text
    assert SECRET not in result.output + page.html + download.html + caplog.text


@pytest.mark.parametrize(("name", "body", "status"), [("", b"", 0), ("notes.txt", b"hello", 2)])
def test_stray_object_in_the_log_blocks_no_export(
    shop: MemoryDeployment, finding: str, name: str, body: bytes, status: int
) -> None:
    key = f"events/scan/2026-12-31/{ACCOUNT}/us-east-1/cfn.Shop/{name}"
    shop.account.objects[key] = body
    *invalid, line = export(status=status)
    assert (line["findingIds"], [f"{key} has" in row["title"] for row in invalid]) == (
        finding,
        [True] * bool(body),
    )
    run_page_function([])


@pytest.mark.parametrize("time", ["0001-01-01T00:00:00+05:00", "9999-12-31T23:00:00-05:00"])
def test_line_with_a_time_out_of_range_is_invalid(shop: MemoryDeployment, finding: str, time: str) -> None:
    (key,) = list_keys(shop, "events/")
    event = json.loads(shop.account.objects[key].splitlines()[0])
    shop.account.objects[key] += json.dumps(event | {"occurredAt": time}).encode()
    assert [line["state"] for line in export(status=2)] == ["invalid", "open"]
    assert Browser().open("/history").status == 200


def test_corrupt_finding_history_is_named_in_the_file(shop: MemoryDeployment, finding: str) -> None:
    (key,) = list_keys(shop, "findings/")
    shop.account.objects[key] = SECRET.encode()
    invalid, line = export(status=2)
    assert (invalid["stack"], key in invalid["title"], line["findingIds"]) == ("Shop", True, finding)
    assert SECRET not in str(invalid)


@pytest.mark.sampled(2)
@pytest.mark.usefixtures("finding")
@pytest.mark.parametrize("is_readable", [True, False])
@pytest.mark.parametrize(
    ("day", "stack", "matters"),
    [
        ("2027-01-01", "Blog", True),
        ("2027-01-20", "Blog", True),
        ("2027-01-21", "Blog", False),
        ("2027-01-21", "Shop", True),
    ],
)
def test_later_object_matters_only_if_its_stack_has_an_edit_in_the_period(
    shop: MemoryDeployment, day: str, stack: str, matters: bool, is_readable: bool
) -> None:
    clock.advance(timedelta(days=60))
    key = add_invalid_object(shop, day, stack)
    status, states = 2, ["invalid", "open"]
    if not is_readable:
        error = build_client_error("InternalError")
        shop.fail = lambda _, request: error if request.get("Key") == key else None
        status, states = 1, []
    if not matters:
        status, states = 0, ["open"]
    assert [line["state"] for line in export(*JANUARY, status=status)] == states
    assert (key in Browser().open("/history?since=2027-01-10&until=2027-01-20").text) == matters
    if stack != "Shop":
        assert len(export("Shop", *JANUARY)) == 1
