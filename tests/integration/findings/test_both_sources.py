"""Acceptances with an expiry, rollbacks, and output that fits the stack's source."""

import pytest

from driftwarden.cli.output.formats import FORMATS
from driftwarden.reports.document import ScanReport
from driftwarden.wording.display import format_suppressed
from tests.support.memory.watched_stack import LATEST, WatchedCloudFormationStack, WatchedStack


@pytest.mark.sampled(2)
@pytest.mark.parametrize("create", [WatchedStack, WatchedCloudFormationStack])
@pytest.mark.parametrize("name", ["Queue", "Ssh", "Team"])
def test_finding_returns_when_its_acceptance_expires(
    create: type[WatchedStack], name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = create(monkeypatch)
    stack.scan()
    stack.live[name] = 2
    printed = stack.accept(name, "--reason", "incident 42", "--expires", "2999-01-31").out
    for _ in range(2):
        stack.scan()
        (finding,) = ScanReport.parse(stack.objects[stack.get_key(LATEST)]).findings
        assert 'until 2999-01-31: "incident 42"' in format_suppressed(finding)
        stack.deploy()
    assert f"{finding.severity.level.upper()}  " in printed
    (key,) = (key for key in stack.objects if "acceptances/" in key)
    stack.objects[key] = stack.objects[key].replace(b"2999", b"2001")
    stack.wait(48)
    (alert,) = stack.scan()
    assert (alert["kind"], "no longer accepted" in stack.messages[0]["email"]) == ("drift", True)
    assert alert["findings"][0]["status"]["since"][:10] < alert["scan"]["finishedAt"][:10]


def test_value_that_only_the_snapshot_knows_alerts_when_its_acceptance_expires(stack: WatchedStack) -> None:
    stack.live["Function"] = 2
    stack.accept("Function", "--expires", "2999-01-31")
    assert [alert["kind"] for alert in stack.scan() + stack.scan()] == ["accepted"]
    (key,) = (key for key in stack.objects if "acceptances/" in key)
    stack.objects[key] = stack.objects[key].replace(b"2999", b"2020")
    assert [alert["kind"] for alert in stack.scan()] == ["drift"]


def test_rollback_is_quiet_and_keeps_open_findings(monkeypatch: pytest.MonkeyPatch) -> None:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.scan()
    stack.live["Ssh"] = 1
    stack.scan()
    stack.lock()
    stack.deploy(Queue=90, Ssh=1, Function=2)
    assert stack.scan() == []
    stack.set_status("UPDATE_ROLLBACK_IN_PROGRESS")
    stack.template |= {"Queue": 30, "Ssh": 0, "Function": 1}
    stack.save_state()
    assert stack.scan() == []
    stack.live |= {"Queue": 30, "Function": 1}
    stack.set_status("UPDATE_ROLLBACK_COMPLETE")
    assert (stack.scan(), stack.response["exitStatus"]) == ([], 1)


def test_every_output_shows_the_source_and_the_construct_path(monkeypatch: pytest.MonkeyPatch) -> None:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.live["Queue"] = 5
    stack.scan()
    email, report = stack.messages[0]["email"], ScanReport.parse(stack.objects[stack.get_key(LATEST)])
    assert ("Queue (AWS::SQS::Queue orders)" in email, "cdkd" in email) == (True, False)
    for name, render in FORMATS.items():
        text = render([report]).decode()
        construct = "Queue" if name == "html" else "Shop/Queue/Resource"  # The page has the short name.
        assert ("cloudformation" in text, construct in text, "cdkd" in text) == (
            True,
            True,
            False,
        )
