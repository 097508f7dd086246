"""These tests reach the emulator through a proxy that injects faults."""

from tests.support.faults.harness import harness, run, shared_harness

__all__ = ["harness", "run", "shared_harness"]
