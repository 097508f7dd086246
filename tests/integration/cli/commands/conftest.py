"""These tests run the scanner against the in-memory account."""

from tests.support.memory.fixtures import memory_environment, stack

__all__ = ["memory_environment", "stack"]
