"""`driftwarden status` over the results of real scans."""

import json
import re
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.status.collect import StoredResults
from driftwarden.status.document import build_fleet_report
from driftwarden.storage.s3 import ReportBucket
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.commands import list_rows, run_status
from tests.support.memory.watched_stack import HISTORY, LATEST, WatchedStack, add_other_stack
from tests.support.reports.page_rows import get_text


def store_summary(stack: WatchedStack) -> None:
    results, now = StoredResults(ReportBucket(get_default_clients(), "reports")), datetime.now(UTC)
    report = build_fleet_report(results.collect_rows(results.modified, (), now), now=now)
    stack.objects["fleets/all/latest.json"] = report.to_json_bytes()


def export_stack_page(folder: Path) -> str:
    run_status("--format", "html", "-o", f"{folder}/")
    (page,) = (folder / "stacks").iterdir()
    return page.read_text()


def test_lists_one_row_per_finding_and_filters(stack: WatchedStack) -> None:
    stack.live |= {"Queue": 90, "Ssh": 1}
    stack.scan(owner="team-shop")
    stack.wait(30)
    critical, medium = list_rows(column="id")
    lines = run_status().splitlines()
    assert lines[:6] == [
        "stack Shop  account 123456789012  region us-east-1",
        '  CRITICAL  Group: port 22 is open to the internet  [SecurityGroupIngress."tcp:22:0.0.0.0/0"]',
        f"    {critical}  author not known yet  found 1d ago",
        "  MEDIUM    Queue: VisibilityTimeout changed from 30 to 90",
        f"    {medium}  author not known yet  found 1d ago",
        "",
    ]
    assert f"      VisibilityTimeout: 30 -> 90\n      {medium}\n" in run_status("--verbose")
    assert "2 open findings in 1 stack." in lines
    assert list_rows("--severity", "high", column="id") == list_rows(critical, column="id") == [critical]
    assert [len(list_rows(*o)) for o in (("--owner", "team-*"), ("--owner", "other"), ("Sh*",))] == [2, 0, 2]
    assert invoke_cli_without_capsys("status", "Shpo").status == 1


@pytest.mark.sampled(2)
@pytest.mark.parametrize("columns", [60, 80, 120])
@pytest.mark.parametrize("command", ["status --all", "status --all --verbose", "history"])
def test_output_fits_the_terminal_and_keeps_ids_whole(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch, command: str, columns: int
) -> None:
    stack.live |= {"Queue": 90, "Ssh": 1}
    stack.accept("Ssh", "--reason", "the vendor needs access " * 8)
    stack.scan()
    ids = list_rows("--all", column="id")
    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("COLUMNS", str(columns))
    text = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", invoke_cli_without_capsys(*command.split()).out)
    assert max(map(len, text.splitlines())) <= columns
    assert [finding_id in text for finding_id in ids] == [True, True]
    headings = 2 if "--verbose" in command else 1  # What was not compared has its own.
    assert (text.count("region us-east-1"), text.count("vendor")) == (headings, 8)


def test_filtered_status_counts_what_it_left_out(stack: WatchedStack) -> None:
    stack.live["Queue"] = 90
    stack.scan()
    note = "The filters left out 1 open finding (1 medium)."
    option = ("--severity", "critical")
    assert run_status(*option).splitlines()[:2] == ["No finding matches the filters.", note]
    assert note in invoke_cli_without_capsys("status", *option, "--format", "csv").err
    report = json.loads(run_status(*option, "--json"))
    assert (report["filterNote"], report["stacks"][0]["filteredCount"]) == (note, 1)
    assert run_status("--owner", "other").startswith("No scanned stack matches the filters.")
    assert "left out" not in run_status("--severity", "medium")

    stack.accept("Queue", "--reason", "slow consumer")
    stack.scan()
    assert "The filters left out 1 hidden finding." in run_status(*option)


def test_history_quotes_the_live_value_only_in_its_text(stack: WatchedStack) -> None:
    stack.live["Queue"] = 90
    stack.scan()
    assert "VisibilityTimeout changed from 30 to 90" in invoke_cli_without_capsys("history").out
    (event,) = json.loads(invoke_cli_without_capsys("history", "--json").out)["events"]
    assert event["title"] == "VisibilityTimeout changed"


def test_suppressed_finding_is_counted_and_listed_on_request(stack: WatchedStack) -> None:
    stack.live["Ssh"] = 1
    stack.accept("Ssh", "--reason", "vendor; =1+1")
    stack.scan()
    assert "Accepted or ignored: 1 finding" in run_status()
    assert "Accepted or ignored: 1 finding" in invoke_cli_without_capsys("status", "--format", "csv").err
    assert (list_rows(), list_rows("--all")) == ([], ["accepted"])
    assert "vendor;' =1+1" in list_rows("--all", column="detail")[0]
    assert "vendor; =1+1" in run_status("--format", "html")


def test_stack_page_offers_the_revert_through_the_gate(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack.live["Queue"] = 90
    for has_gate in (False, True):
        monkeypatch.setenv("HAS_GATE", json.dumps(has_gate))
        stack.scan()
        command = f"driftwarden revert request {list_rows(column='id')[0]}"
        pages = [body.decode() for key, body in stack.objects.items() if key.startswith("pages/")]
        assert (command in re.sub("</?span>", "", pages[-1])) == has_gate


@pytest.mark.release
def test_every_format_says_what_happened(stack: WatchedStack) -> None:
    stack.live |= {"Queue": 90, "Ssh": 1}
    stack.scan()
    for name in ("text", "csv", "json", "html"):
        assert "port 22 is open to the internet" in run_status("--format", name)
    assert run_status("--format", "html").count("open to the internet") == 1
    assert (list_rows(column="expected"), list_rows(column="live")[1]) == (["", "30"], "90")


def test_stack_page_marks_an_open_port_as_a_warning(stack: WatchedStack) -> None:
    stack.live["Ssh"] = 1
    stack.scan()
    page = [body.decode() for key, body in stack.objects.items() if key.startswith("pages/")][-1]
    assert (page.count("open to the internet"), "port 22 is open" in page) == (1, True)
    assert ('class="entry critical"' in page, 'class="good"' in page) == (True, False)


def test_finding_of_a_partial_scan_links_to_the_page_that_shows_it(stack: WatchedStack) -> None:
    stack.live["Queue"] = 90
    stack.scan(only="Queue")
    ((finding,),) = (row["findings"] for row in json.loads(run_status("--json"))["stacks"])
    assert finding["id"] in stack.objects[finding["reportKey"]].decode()
    assert finding["reportKey"].replace("/", "%2F") in run_status("--format", "html")


def test_summary_saves_the_reads_until_a_partial_scan_changes_the_stack(stack: WatchedStack) -> None:
    def count_reads() -> tuple[list[str], int, int]:
        stack.reads.clear()
        return list_rows(), stack.reads.count(HISTORY), stack.reads.count(LATEST)

    assert count_reads() == ([], 1, 0)
    store_summary(stack)
    assert count_reads() == ([], 0, 0)
    stack.live["Queue"] = 90
    stack.scan(only="Queue")
    assert count_reads() == (["open"], 1, 0)


@pytest.mark.parametrize("cause", ["overdue", "failed", "denied"])
def test_stack_without_a_current_result_is_never_clean(stack: WatchedStack, cause: str) -> None:
    assert list_rows() == []
    if cause == "overdue":
        stack.wait(49)
        store_summary(stack)
    elif cause == "failed":
        stack.deny_state()
        stack.scan()
    else:
        stack.denied |= {HISTORY, LATEST}
    assert list_rows("--severity", "critical") == ["not scanned"]
    assert json.loads(run_status("--json"))["totals"]["byLevel"]["good"] == 0


def test_report_is_used_if_its_scan_could_not_save_the_history(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    def age_history(operation: str, request: dict[str, Any]) -> Any:
        response = call(operation, request)
        for entry in response.get("Contents", ()):
            entry["LastModified"] = entry["LastModified"].replace(year=2020 + (entry["Key"] != HISTORY))
        return response

    stack.wait(1)
    stack.live["Queue"] = 90
    stack.scan(fault="PutObject findings/")
    call = stack.call
    monkeypatch.setattr(stack, "call", age_history)
    assert list_rows() == ["open"]


def test_status_lists_no_resources_of_any_stack(stack: WatchedStack) -> None:
    child = stack.api.deploy("Billing-Jobs-1A2B3C", {})
    stack.api.deploy("Billing", {"Jobs": ("AWS::CloudFormation::Stack", child.arn, {})})
    stack.api.errors["ListStackResources"] = "AccessDenied"
    text = run_status("--verbose")
    assert [word in text for word in ("Billing", "Jobs", "AccessDenied")] == [True, False, False]


def test_counts_unwatched_stacks_and_says_where_it_could_not_look(stack: WatchedStack) -> None:
    add_other_stack(stack, "Billing")
    assert "1 unwatched stack in account 123456789012 (us-east-1): Billing." in run_status()
    stack.api.errors |= dict.fromkeys(("DescribeStacks", "ListStacks"), "AccessDenied")
    assert "unwatched stack in part of account" in run_status()
    assert list_rows("--verbose") == ["not compared", "not readable", "not watched"]


def test_unwatched_stacks_are_mentioned_only_if_there_are_some(stack: WatchedStack) -> None:
    assert "unwatched" not in run_status()
    assert "No unwatched stack was found in account 123456789012" in run_status("--verbose")
    stack.api.deploy("CDKToolkit", {})
    assert "unwatched" not in run_status()
    assert "No unwatched stack was found" in run_status("--verbose")
    assert "1 unwatched stack" in run_status("CDKToolkit")


def test_exported_page_leaves_out_a_reverted_finding(stack: WatchedStack, tmp_path: Path) -> None:
    stack.live |= {"Queue": 90, "Ssh": 1}
    stack.scan()
    port, timeout = list_rows(column="id")
    latest = stack.objects[LATEST]
    stack.revert("Ssh", 0)
    page = export_stack_page(tmp_path)
    assert (port in page, timeout in page, " 0 critical" in get_text(page)) == (False, True, True)
    assert re.search(r"Closed after this scan.*tcp:22.*A revert restored", page, re.DOTALL)
    assert (list_rows(column="id"), stack.objects[LATEST]) == ([timeout], latest)


def test_exported_page_follows_partial_scans(stack: WatchedStack, tmp_path: Path) -> None:
    def scan_queue() -> str:
        stack.wait(1)
        stack.scan(only="Queue")
        return export_stack_page(tmp_path)

    stack.live["Queue"] = 90
    stack.scan()
    stack.live["Queue"] = 91
    page = scan_queue()
    assert ("is now 91, not 30" in page, "from 30 to 90" in page) == (True, False)
    stack.accept("Queue", "--reason", "slow consumer")
    page = scan_queue()
    assert ("no open findings, and 1 suppressed finding." in page, "slow consumer" in page) == (True, True)
    stack.scan()
    stack.live["Queue"] = 92
    assert "The stack has 1 open finding." in scan_queue()


def test_exported_page_shows_an_acceptance_until_its_value_is_gone(
    stack: WatchedStack, tmp_path: Path
) -> None:
    stack.live["Queue"] = 90
    stack.scan()
    stack.accept("Queue", "--reason", "slow consumer")
    stack.scan(only="Queue")
    page = export_stack_page(tmp_path)
    assert (" 0 medium" in get_text(page), "slow consumer" in page) == (True, True)
    stack.scan()
    stack.live["Queue"] = 30
    stack.scan(only="Queue")
    assert "slow consumer" not in export_stack_page(tmp_path)


def test_exported_page_counts_a_finding_of_a_partial_scan(stack: WatchedStack, tmp_path: Path) -> None:
    stack.wait(1)
    stack.live["Queue"] = 90
    stack.scan(only="Queue")
    page = export_stack_page(tmp_path)
    assert ("from 30 to 90" in page, 'class="good"' in page) == (True, False)
    assert " 1 medium" in get_text(page)


def test_destroyed_stack_is_counted_and_listed_on_request(stack: WatchedStack) -> None:
    stack.live["Ssh"] = 1
    stack.scan()
    stack.destroy()
    stack.scan()
    assert "Destroyed: 1 stack" in run_status()
    assert (list_rows(), list_rows("--verbose")) == ([], ["destroyed"])
