"""A history that is read for each reverted resource."""

from driftwarden.findings.storage.store import load_history
from tests.support.memory.watched_stack import STACK
from tests.support.reports.memory_bucket import MemoryBucket


def test_history_is_parsed_again_only_after_it_has_changed() -> None:
    stored = load_history(MemoryBucket(), STACK).update(lambda old: old.model_copy(update={"owner": "shop"}))
    assert stored.refresh() is stored

    stored.update(lambda old: old.model_copy(update={"owner": "billing"}))

    assert stored.refresh().content.owner == "billing"
