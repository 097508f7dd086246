"""Scans states that a test has built, and that no deploy can change."""

from collections.abc import Sequence
from dataclasses import replace

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import StackReport
from driftwarden.core.model import StackState
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import scan_stacks
from driftwarden.secrets.by_value.redact import Redactor


def scan_states(
    states: Sequence[StackState],
    clients: Clients,
    *,
    settings: ScanSettings | None = None,
    redactor: Redactor | None = None,
) -> list[StackReport]:
    """Return the report of each state. As in `drift`, a resource is compared even if it is read in part."""
    settings = replace(settings or ScanSettings(strict=False), allows_partial_reads=True)
    return [scan.report for scan in scan_stacks(states, None, clients, settings=settings, redactor=redactor)]
