"""The harnesses that any integration test can request."""

from tests.support.cloudformation.account import account, run_scanner
from tests.support.handlers.scanner import deny_writes, event, harness, heartbeats, stub_scan
from tests.support.reverts.sandbox import sandbox, write_log

__all__ = [
    "account",
    "deny_writes",
    "event",
    "harness",
    "heartbeats",
    "run_scanner",
    "sandbox",
    "stub_scan",
    "write_log",
]
