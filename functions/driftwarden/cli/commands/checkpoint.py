"""Checkpoints for long runs: save reports as they finish, resume, and skip recently scanned stacks."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Final
from uuid import uuid4

from driftwarden.cli.commands.scan_many import AccountStacks, StackScanResult
from driftwarden.cli.commands.session import CommandSession
from driftwarden.core.errors import StateError, UsageError
from driftwarden.core.exit_codes import DRIFTED, INCOMPLETE, combine_exit_codes
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackId, StackRef

if TYPE_CHECKING:
    from driftwarden.reports.storage.local import ReportFolder

_JOURNAL: Final = "unfinished.jsonl"
"""Holds one line per completed stack. Deleted when the run finishes."""
_MAX_LISTED_STACKS: Final = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckpointOptions:
    """Options for saving reports and skipping stacks.

    Attributes:
        directory: Receives each report as soon as it is ready.
        resume: Continue the interrupted run that used `directory`.
        since: Skip stacks deployed or scanned since this time.
        reports_bucket: Bucket to check for recent scans, in addition to `directory`.
    """

    directory: Path | None = None
    resume: bool = False
    since: datetime | None = None
    reports_bucket: str | None = None


class CheckpointedRun:
    """Context manager that journals completed stacks so that an interrupted run can be resumed."""

    def __init__(self, session: CommandSession, options: CheckpointOptions) -> None:
        self._session = session
        self._options = options
        self._folder = _open_report_directory(options.directory) if options.directory else None
        self._journal = options.directory / _JOURNAL if options.directory else None
        self._id, self._started = uuid4().hex, datetime.now(UTC)
        self._exit_codes = _read_journal(self._journal) if options.resume else {}
        self._resumed_exit_codes = dict(self._exit_codes)

    def __enter__(self) -> CheckpointedRun:
        if self._journal is not None and not self._options.resume:
            self._journal.parent.mkdir(parents=True, exist_ok=True)
            self._journal.write_bytes(b"")
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._journal is None:
            return
        if error is None:
            self._journal.unlink(missing_ok=True)
            if self._resumed_exit_codes:
                self._print_summary()
        elif self._exit_codes:
            self._session.out.warn(
                f"{len(self._exit_codes):,} stacks are done; rerun with --resume to scan the rest."
            )

    def _print_summary(self) -> None:
        """Print totals that include the stacks scanned before the interruption."""
        counts = Counter(self._exit_codes.values())
        failed = [
            f"{format_untrusted(stack.name)} ({stack.region})"
            for stack, status in self._resumed_exit_codes.items()
            if status
        ]
        more = f" and {len(failed) - _MAX_LISTED_STACKS:,} more" if len(failed) > _MAX_LISTED_STACKS else ""
        before = (
            f"; before the interruption: {', '.join(failed[:_MAX_LISTED_STACKS])}{more}" if failed else ""
        )
        self._session.out.print_line(
            f"{len(self._exit_codes):,} stacks in total: {counts[DRIFTED]:,} drifted or failed, "
            f"{counts[INCOMPLETE]:,} not fully compared{before}. "
            f"All reports are in {self._options.directory}."
        )

    @property
    def exit_code(self) -> int:
        """Combined exit code of all stacks, including those scanned before an interruption."""
        return combine_exit_codes(*self._exit_codes.values())

    def select_remaining(self, accounts: Sequence[AccountStacks]) -> list[AccountStacks]:
        """Return the stacks that still need scanning, and print how many are skipped."""
        remaining = self._skip_stacks(
            accounts, self._exit_codes.keys(), "were scanned before the interruption"
        )
        if (since := self._options.since) is None:
            return remaining
        seen = {*self._list_scanned_since(since), *_list_deployed_since(remaining, since)}
        return self._skip_stacks(remaining, seen, f"were deployed or scanned since {format_timestamp(since)}")

    def _list_scanned_since(self, since: datetime) -> Iterator[StackId]:
        from driftwarden.reports.storage.latest import iter_scanned_since
        from driftwarden.reports.storage.s3 import ReportBucket

        if self._folder is not None:
            yield from iter_scanned_since(self._folder, since)
        if self._options.reports_bucket:
            yield from iter_scanned_since(
                ReportBucket(self._session.clients, self._options.reports_bucket), since
            )

    def _skip_stacks(
        self, accounts: Sequence[AccountStacks], done: Collection[StackId], reason: str
    ) -> list[AccountStacks]:
        remaining = [
            replace(account, refs=[ref for ref in account.refs if _get_stack_id(ref, account) not in done])
            if done
            else account
            for account in accounts
        ]
        skipped_count = sum(len(account.refs) for account in accounts) - sum(
            len(item.refs) for item in remaining
        )
        if skipped_count:
            self._session.out.print_line(f"{skipped_count:,} stacks {reason} and are skipped.")
        return remaining

    def record_result(self, result: StackScanResult, status: int) -> None:
        """Record a stack's exit code and save its report. Raise OSError if writing fails."""
        account = result.session.clients.account_id
        stack = StackId.from_ref(result.report.ref, account)
        self._exit_codes[stack] = status
        if self._folder is None or self._journal is None:
            return
        # Imported lazily because most runs save no reports.
        from driftwarden.reports.builder import build_failure_report, build_scan_report
        from driftwarden.reports.document import ScanMetadata

        scan = ScanMetadata(scan_id=self._id, account=account, started=self._started)
        build_report = partial(build_scan_report, replace(result.report, account=""))
        if not result.state_readable:
            build_report = partial(
                build_failure_report, result.report.ref, StateError(result.report.findings[0].reason)
            )
        self._folder.store_latest(
            build_report(scan=scan, finished=datetime.now(UTC), redactor=self._session.redactor)
        )
        with self._journal.open("a", encoding="utf-8") as journal:
            journal.write(json.dumps([stack.account, stack.region, stack.name, status]) + "\n")


def _open_report_directory(path: Path) -> ReportFolder:
    from driftwarden.reports.storage.local import ReportFolder

    return ReportFolder(path)


def _list_deployed_since(accounts: Sequence[AccountStacks], since: datetime) -> Iterator[StackId]:
    for account in accounts:
        last_modified = account.session.store.list_modified_times()
        yield from (
            _get_stack_id(ref, account) for ref, modified_at in last_modified.items() if modified_at >= since
        )


def _get_stack_id(ref: StackRef, stacks: AccountStacks) -> StackId:
    return StackId.from_ref(ref, stacks.session.clients.account_id)


def _read_journal(journal: Path | None) -> dict[StackId, int]:
    if journal is None or not journal.exists():
        raise UsageError(
            "There is no interrupted run to resume. "
            "Pass that run's reports directory with --reports-dir, or omit --resume."
        )
    done = {}
    for line in journal.read_text(encoding="utf-8").splitlines():
        try:
            account, region, name, status = json.loads(line)
        except ValueError:
            continue  # Truncated line: that stack is scanned again.
        done[StackId(account=account, region=region, name=name)] = status
    return done
