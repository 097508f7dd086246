"""How `status` and its page show failed and incomplete scans."""

import json
import re

import pytest

from tests.support.memory.commands import list_rows, run_status
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.listed_stacks import LOCK_OUT, NAMES, ListedStacks, deny

__all__ = ["memory_environment"]

DENIAL = "3 stacks not fully compared: ec2 is denied by a service control policy"
STACKS = "Billing, Search, Shop in "


@pytest.fixture
def stacks(monkeypatch: pytest.MonkeyPatch) -> ListedStacks:
    monkeypatch.setenv("DRIFTWARDEN_REPORTS_BUCKET", "reports")
    return ListedStacks(monkeypatch)


def read_text_and_page() -> list[str]:
    return [run_status(), run_status("--format", "html")]


def test_one_denial_is_one_problem_and_no_finding(stacks: ListedStacks) -> None:
    stacks.faults["ec2", ""] = deny()
    stacks.set_timeout("Shop", 90, "Admin")
    stacks.scan()
    for text in read_text_and_page():
        assert (text.count(DENIAL), text.count(STACKS)) == (1, 1)
        assert "1 open finding in 1 of 3 stacks." in text
        assert "HIGH" not in text


def test_stacks_come_newest_first_and_no_filter_hides_their_problems(stacks: ListedStacks) -> None:
    stacks.faults["ec2", ""] = deny()
    for name in ("Search", "Shop", "Billing"):
        stacks.set_timeout(name, 90, "Admin")
        stacks.scan()
    names = re.findall(r"(?m)^stack (\w+) .*\(not fully scanned\)$", run_status())
    assert names == ["Billing", "Shop", "Search"]
    assert DENIAL in run_status("--severity", "critical")
    assert "left out the other stacks, which may have findings." in run_status("Shop")
    elsewhere = run_status("--stack-region", "eu-west-1")
    assert "left out 3 open findings (3 medium) and 3 stacks (3 not fully scanned)." in elsewhere


def test_incomplete_stack_looks_clean_in_no_format(stacks: ListedStacks) -> None:
    stacks.faults["ec2", ""] = deny()
    stacks.scan()
    for text in read_text_and_page():
        assert "No open findings, but not everything could be checked." in text
        assert not [word for word in ("dot good", "No drift", "No open edits") if word in text]
    assert list_rows("--severity", "critical") == ["not fully compared"] * 3
    assert "clean" not in list_rows("--verbose")
    report = json.loads(run_status("--json"))
    assert (report["totals"]["byLevel"]["high"], report["totals"]["notScanned"]) == (3, 0)
    for row in report["stacks"]:
        assert (row["levels"], len(row["incomplete"]), row.get("findings")) == ({"high": 1}, 1, None)

    stacks.faults.clear()
    stacks.scan()
    assert "No open findings in 3 stacks." in run_status()


def test_shared_denial_does_not_hide_a_lock_out(stacks: ListedStacks) -> None:
    stacks.faults = {("ec2", ""): deny(), ("sqs", "Shop"): LOCK_OUT}
    stacks.scan()
    text = run_status()
    assert DENIAL in text
    assert "1 stack not fully compared\n" in text
    assert "resource-based policy" in text


def test_failed_scans_with_one_fault_are_one_problem(stacks: ListedStacks) -> None:
    stacks.fail(*NAMES)
    stacks.scan()
    for text in read_text_and_page():
        assert "3 stacks without a current scan: cloudformation is unavailable" in text
        assert (text.count(STACKS), text.count("Try later")) == (1, 1)
