"""Which stacks a scheduled run scans, in the in-memory account."""

import pytest

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.one_thread import one_thread
from tests.support.memory.shops import PUBLIC, Shops, summarize
from tests.support.memory.tool_estate import MemoryAccount

__all__ = ["memory_environment", "one_thread"]

PUBLIC_QUEUE = [("drift", "critical", 1)]


@pytest.fixture
def fleet(monkeypatch: pytest.MonkeyPatch) -> Shops:
    """A fleet with one stack, whose queue was edited after its scans, without a record in event history."""
    for name in ("STATE_BUCKET", "CDKD_STATE_BUCKET", "CHANGES_QUEUE"):
        monkeypatch.delenv(name)
    shops = Shops(MemoryAccount(monkeypatch), monkeypatch)
    shops.deploy("Shop")
    for _ in range(2):
        assert shops.run(is_scheduled=True) == []
    shops.edit("Shop", Policy=PUBLIC)
    return shops


def test_service_is_read_only_after_a_write_to_it(fleet: Shops) -> None:
    fleet.record_writes(logs="PutRetentionPolicy")
    assert fleet.run(is_scheduled=True) == []
    fleet.record_writes(sqs="SetQueueAttributes")
    assert summarize(fleet.run(is_scheduled=True)) == PUBLIC_QUEUE


def test_stack_is_scanned_after_a_day_without_any_write(fleet: Shops) -> None:
    assert summarize(fleet.run(25, is_scheduled=True)) == PUBLIC_QUEUE


def test_manual_run_scans_every_stack(fleet: Shops) -> None:
    assert summarize(fleet.run()) == PUBLIC_QUEUE
