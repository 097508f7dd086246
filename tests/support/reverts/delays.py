"""Skips the waits of a revert whose timeouts the test cannot set, as in a command or a handler."""

import pytest


def skip_revert_delays(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let a revert retry, poll and verify its writes without waiting."""
    monkeypatch.setattr(
        "driftwarden.remediation.apply.revert._make_interruptible_sleep", lambda _: lambda _: None
    )
