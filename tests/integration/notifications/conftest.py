"""These tests run the scanner against the in-memory account."""

from tests.support.memory.fixtures import memory_environment, stack
from tests.support.memory.one_thread import one_thread

__all__ = ["memory_environment", "one_thread", "stack"]
