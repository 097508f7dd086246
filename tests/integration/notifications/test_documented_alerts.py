"""The exceptions to the alert rule that `docs/explanation/alerts.md` names."""

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.leaks.webhooks import Webhooks
from tests.support.memory.listed_stacks import ListedStacks
from tests.support.memory.unmanaged import CreationFleet
from tests.support.notifications.digests import run_digest


@pytest.fixture
def stacks(monkeypatch: pytest.MonkeyPatch) -> ListedStacks:
    """Two stacks. The first edit of the role Tuner in Shop has alerted."""
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    listed = ListedStacks(monkeypatch, ["Billing", "Shop"])
    listed.set_timeout("Shop", 60, "Tuner")
    assert len(listed.scan()) == 1
    return listed


@pytest.mark.parametrize("seconds", [90, 30], ids=["repeat", "ordinary fix"])
@pytest.mark.parametrize("is_manual", [False, True])
def test_only_a_manual_scan_alerts_about_a_routine_change(
    stacks: ListedStacks, seconds: int, *, is_manual: bool
) -> None:
    stacks.set_timeout("Shop", seconds, "Tuner")
    alerts = stacks.scan("Shop", scheduledTime=None) if is_manual else stacks.scan("Shop")
    assert len(alerts) == int(is_manual)


def test_only_an_edit_below_high_is_a_repeat_in_another_stack(stacks: ListedStacks) -> None:
    stacks.set_timeout("Billing", 60, "Tuner")
    assert stacks.scan() == []
    for name in stacks.names:
        stacks.set_port(name, "Tuner")
        assert len(stacks.scan()) == 1


@pytest.mark.parametrize(("name", "count"), [("Shop", 1), ("Billing", 0)], ids=["alerted", "digest only"])
def test_drift_accept_alerts_only_if_its_finding_has(stacks: ListedStacks, name: str, count: int) -> None:
    stacks.set_timeout("Billing", 60, "Tuner")
    assert stacks.scan() == []
    options = ("--source", "cloudformation", "--control-bucket", "control")
    result = invoke_cli_without_capsys("drift", name, "--accept", "--yes", *options)
    assert result.status == 0, result.output
    assert len(stacks.scan()) == count
    digest = stacks.send_digest()
    assert digest
    assert ("accepted" in digest["text"]) == (count == 0)


def test_accept_command_alerts_even_if_its_finding_has_not(monkeypatch: pytest.MonkeyPatch) -> None:
    deployment = Webhooks(monkeypatch, "cloudformation")
    deployment.account.objects["ignore.toml"] = b'[alerts]\ndigest_below = "high"\n'
    deployment.scan_all()
    deployment.edit("Open")
    assert deployment.scan_all() + deployment.scan_all() == []
    assert deployment.run("accept", deployment.find_id("Open"), "--reason", "ok", "--yes").status == 0
    (alert,) = deployment.fleet.receive_alerts()
    assert alert["subject"].startswith("MEDIUM [accepted] Shop")


def test_unmanaged_resource_of_a_person_alerts_only_if_it_is_critical(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    fleet = CreationFleet(monkeypatch)
    fleet.create_queue("scratch")
    assert fleet.run_hours() == []
    (digest,) = run_digest(fleet.account)
    assert "scratch" in digest["text"]

    fleet.receive_alerts()
    fleet.create_admin_user("backup")
    assert [alert["severity"] for alert in fleet.run_hours()] == ["critical"]
