"""The `respond` state machine, on a deployment in the in-memory account."""

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.one_thread import one_thread
from tests.support.ui.deployment import empty, finding, shop

__all__ = ["empty", "finding", "memory_environment", "one_thread", "shop"]
