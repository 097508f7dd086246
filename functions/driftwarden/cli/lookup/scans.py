"""The settings and the scan that all commands use."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from driftwarden.cli.session import CommandSession
from driftwarden.core.model import StackState
from driftwarden.core.rules.ignore_rules import FileRule
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails, scan_stacks

if TYPE_CHECKING:
    from driftwarden.scan.snapshots.reader import SnapshotReader
    from driftwarden.storage.s3 import ReportBucket


def build_scan_settings(
    session: CommandSession,
    rules: tuple[FileRule, ...],
    bucket: ReportBucket | None,
    snapshots: SnapshotReader | None = None,
) -> ScanSettings:
    """Return the settings with which a command gives the same verdict as a scanner.

    Args:
        session: The session of the stacks' source.
        rules: The entries of the rule file.
        bucket: The deployment's reports bucket, with the snapshots, authors and organization's accounts.
        snapshots: The result of `open_snapshot_reader`, if the caller has it already.
    """
    settings = ScanSettings(undeclared="drift", strict=True, allows_partial_reads=True, ignore=rules)
    if not (bucket or rules):
        return settings

    # Imported here, because a plain scan starts faster without it.
    from driftwarden.cli.lookup.scanner_data import add_scanner_data

    return add_scanner_data(session, settings, bucket, snapshots)


def run_scan(
    session: CommandSession, states: Sequence[StackState], settings: ScanSettings
) -> list[StackScanDetails]:
    """Scan stacks of the session's source, and show the progress. Raises the errors of `scan_stacks`."""
    with session.out.show_progress("reading") as progress:
        return scan_stacks(
            states,
            session.store,
            session.clients,
            settings=settings,
            progress=progress,
            redactor=session.redactor,
        )
