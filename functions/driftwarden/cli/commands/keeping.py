"""Checkpoints for long runs: save reports as they finish, resume, and skip recently scanned stacks."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Final
from uuid import uuid4

from driftwarden.cli.commands.session import Session
from driftwarden.cli.commands.sweep import Stacks, Swept
from driftwarden.errors import StateError, UsageError
from driftwarden.exit_status import DRIFTED, INCOMPLETE, joint_status
from driftwarden.frozen import dataclass
from driftwarden.model import StackId, StackRef
from driftwarden.wording.moments import timestamp
from driftwarden.wording.names import shown

if TYPE_CHECKING:
    from driftwarden.reports_bucket.folder import ReportFolder

_JOURNAL: Final = "unfinished.jsonl"
"""Holds one line per completed stack. Deleted when the run finishes."""
_NAMED: Final = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class Keeping:
    """Options for saving reports and skipping stacks.

    Attributes:
        directory: Receives each report as soon as it is ready.
        resume: Continue the interrupted run that used `directory`.
        since: Skip stacks deployed or scanned since this time.
        reports_bucket: Bucket to check for recent scans, in addition to `directory`.
    """

    folder: Path | None = None
    resume: bool = False
    since: datetime | None = None
    reports: str | None = None


class Run:
    """Context manager that journals completed stacks so that an interrupted run can be resumed."""

    def __init__(self, session: Session, keeping: Keeping) -> None:
        self._session = session
        self._keeping = keeping
        self._folder = _folder(keeping.folder) if keeping.folder else None
        self._journal = keeping.folder / _JOURNAL if keeping.folder else None
        self._id, self._started = uuid4().hex, datetime.now(UTC)
        self._done = _read(self._journal) if keeping.resume else {}
        self._before = dict(self._done)

    def __enter__(self) -> Run:
        if self._journal is not None and not self._keeping.resume:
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
            if self._before:
                self._sum_up()
        elif self._done:
            self._session.out.warn(
                f"{len(self._done):,} stacks are done; rerun with --resume to scan the rest."
            )

    def _sum_up(self) -> None:
        """Print totals that include the stacks scanned before the interruption."""
        found = Counter(self._done.values())
        wrong = [f"{shown(one.name)} ({one.region})" for one, status in self._before.items() if status]
        more = f" and {len(wrong) - _NAMED:,} more" if len(wrong) > _NAMED else ""
        before = f"; before the interruption: {', '.join(wrong[:_NAMED])}{more}" if wrong else ""
        self._session.out.say(
            f"{len(self._done):,} stacks in total: {found[DRIFTED]:,} drifted or failed, "
            f"{found[INCOMPLETE]:,} not fully compared{before}. "
            f"All reports are in {self._keeping.folder}."
        )

    @property
    def status(self) -> int:
        """Combined exit code of all stacks, including those scanned before an interruption."""
        return joint_status(*self._done.values())

    def left(self, accounts: Sequence[Stacks]) -> list[Stacks]:
        """Return the stacks that still need scanning, and print how many are skipped."""
        rest = self._without(accounts, self._done.keys(), "were scanned before the interruption")
        if (since := self._keeping.since) is None:
            return rest
        seen = {*self._scanned(since), *_deployed(rest, since)}
        return self._without(rest, seen, f"were deployed or scanned since {timestamp(since)}")

    def _scanned(self, since: datetime) -> Iterator[StackId]:
        from driftwarden.reports_bucket.bucket import ReportBucket
        from driftwarden.reports_bucket.latest import scanned_since

        if self._folder is not None:
            yield from scanned_since(self._folder, since)
        if self._keeping.reports:
            yield from scanned_since(ReportBucket(self._session.clients, self._keeping.reports), since)

    def _without(self, accounts: Sequence[Stacks], done: Collection[StackId], why: str) -> list[Stacks]:
        left = [
            replace(one, refs=[ref for ref in one.refs if _id_of(ref, one) not in done]) if done else one
            for one in accounts
        ]
        fewer = sum(len(one.refs) for one in accounts) - sum(len(one.refs) for one in left)
        if fewer:
            self._session.out.say(f"{fewer:,} stacks {why} and are skipped.")
        return left

    def keep(self, one: Swept, status: int) -> None:
        """Record a stack's exit code and save its report. Raise OSError if writing fails."""
        account = one.session.clients.account_id
        stack = StackId.of(one.report.ref, account)
        self._done[stack] = status
        if self._folder is None or self._journal is None:
            return
        # Imported lazily because most runs save no reports.
        from driftwarden.report.document import ScanId, completed, crashed

        scan = ScanId(scan_id=self._id, account=account, started=self._started)
        told = partial(completed, replace(one.report, account=""))
        if not one.usable:
            told = partial(crashed, one.report.ref, StateError(one.report.findings[0].reason))
        self._folder.store_latest(
            told(scan=scan, finished=datetime.now(UTC), redactor=self._session.redactor)
        )
        with self._journal.open("a", encoding="utf-8") as journal:
            journal.write(json.dumps([stack.account, stack.region, stack.name, status]) + "\n")


def _folder(path: Path) -> ReportFolder:
    from driftwarden.reports_bucket.folder import ReportFolder

    return ReportFolder(path)


def _deployed(accounts: Sequence[Stacks], since: datetime) -> Iterator[StackId]:
    for one in accounts:
        written = one.session.store.written()
        yield from (_id_of(ref, one) for ref, moment in written.items() if moment >= since)


def _id_of(ref: StackRef, stacks: Stacks) -> StackId:
    return StackId.of(ref, stacks.session.clients.account_id)


def _read(journal: Path | None) -> dict[StackId, int]:
    if journal is None or not journal.exists():
        raise UsageError(
            "There is no interrupted run to resume. "
            "Pass that run's reports directory with --keep, or omit --resume."
        )
    done = {}
    for line in journal.read_text(encoding="utf-8").splitlines():
        try:
            account, region, name, status = json.loads(line)
        except ValueError:
            continue  # Truncated line: that stack is scanned again.
        done[StackId(account=account, region=region, name=name)] = status
    return done
