"""The default mode of `driftwarden drift`: scan stacks and print their reports."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import field, replace
from datetime import UTC, datetime
from pathlib import Path

from driftwarden.cli.commands.keeping import Keeping, Run
from driftwarden.cli.commands.session import (
    FAILED,
    Selection,
    Session,
    ignore_rules,
    selected,
    tell_missed,
)
from driftwarden.cli.commands.sweep import Stacks, Swept, sweep
from driftwarden.exit_status import detection_status
from driftwarden.frozen import dataclass
from driftwarden.ignore import RuleUse
from driftwarden.model import Level
from driftwarden.report.formats import FORMATS, Scan, pieces
from driftwarden.scan import ScanSettings


@dataclass(frozen=True, slots=True, kw_only=True)
class Presentation:
    """Output options for drift detection.

    Attributes:
        format: Output format name. Empty selects text, or JSON with `--json`.
        file: Output file, or None for stdout.
        fail_on: Minimum severity that fails the run.
        checkpoint: Where to save reports and which stacks to skip.
    """

    format: str = ""
    file: Path | None = None
    fail_on: Level | None = None
    keeping: Keeping = field(default_factory=Keeping)


def detect(
    session: Session,
    selection: Selection,
    settings: ScanSettings,
    presentation: Presentation | None = None,
    *,
    ignore_file: Path | None = None,
) -> int:
    """Scan the selected stacks of one account and return the exit code.

    Ignore rules come from `ignore_file` or the state bucket, and are loaded while the stacks are listed.
    """
    with ThreadPoolExecutor(1) as aside:
        rules = aside.submit(ignore_rules, session, ignore_file)
        refs = selected(session, selection)
    stacks = Stacks(session=session, refs=refs, settings=replace(settings, ignore=rules.result()))
    return tell(session, [stacks], presentation or Presentation())


def tell(session: Session, accounts: Sequence[Stacks], wanted: Presentation) -> int:
    """Scan stacks, stream their reports in order and return the exit code.

    A stack with unreadable state is reported as not compared and fails the run; the others are still scanned.
    """
    use = RuleUse()
    asked = sum(len(one.refs) for one in accounts)
    only = accounts[0].settings.only

    def counted(swept: Iterable[Swept]) -> Iterator[Swept]:
        for one in swept:
            tell_missed(session, only, [one.report])
            run.keep(one, detection_status([one.report], wanted.fail_on) if one.usable else FAILED)
            yield one

    with Run(session, wanted.keeping) as run:
        left = [
            replace(one, settings=replace(one.settings, rule_use=use))
            for one in run.left(accounts)
            if one.refs
        ]
        with session.out.progress("reading") as progress:
            _present(session, counted(sweep(left, progress, of=asked)), wanted)
    if sum(len(one.refs) for one in left) == asked:
        for idle in use.idle():
            session.out.warn(idle)
    return run.status


def _present(session: Session, swept: Iterable[Swept], wanted: Presentation) -> None:
    if wanted.format not in FORMATS:
        session.out.reports((one.report for one in swept), wanted.file)
        return
    scans = (
        Scan.of(session.redactor.redact_report(one.report), one.session.clients.account_id, datetime.now(UTC))
        for one in swept
    )
    session.out.document(pieces(wanted.format, scans), wanted.file)
