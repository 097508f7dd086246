"""Each write of these tests is checked against the gate's session policy."""

from tests.support.reverts.sandbox import record_writes

__all__ = ["record_writes"]
