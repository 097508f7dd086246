"""A fleet does not wait for each stack's daily scan to end an outage."""

import pytest

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.listed_stacks import ListedStacks, deny, list_kinds
from tests.support.memory.one_thread import one_thread

__all__ = ["memory_environment", "one_thread"]


@pytest.fixture
def stacks(monkeypatch: pytest.MonkeyPatch) -> ListedStacks:
    """A fleet's stacks in an outage, whose daily scans are never due."""
    monkeypatch.setattr("driftwarden.findings.schedule._get_day_number", lambda *_: 0)
    stacks = ListedStacks(monkeypatch)
    stacks.clock.run()
    stacks.faults = {("sqs", ""): deny()}
    assert list_kinds(stacks.clock.run() + stacks.clock.run()) == ["account new"]
    return stacks


def test_recovery_of_one_stack_makes_the_others_due(stacks: ListedStacks) -> None:
    stacks.faults = {}
    stacks.redeploy("Shop")
    runs = [list_kinds(stacks.clock.run(is_scheduled=True)) for _ in range(2)]
    assert runs == [[], ["account resolved"]]


def test_stack_that_still_fails_is_not_scanned_in_every_run(stacks: ListedStacks) -> None:
    stacks.faults = {("sqs", "Billing"): deny()}
    stacks.redeploy("Shop")
    for _ in range(3):
        assert stacks.clock.run(is_scheduled=True) == []
    before = set(stacks.account.objects)
    stacks.clock.run(is_scheduled=True)
    assert [key for key in stacks.account.objects.keys() - before if key.startswith("reports/")] == []
