"""The main paths on moto. These are the only integration tests that `make test` runs."""

from tests.support.gate.harness import calls, gate

__all__ = ["calls", "gate"]
