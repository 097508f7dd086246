"""Selects the findings that `accept` and `ignore` are given, also if no scanner reports them.

Such a finding's stack is scanned with the caller's credentials. With `--ignore-file` each stack is, because a
scanner applies other rules.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from driftwarden.aws.error_codes import is_denied
from driftwarden.cli.lookup.findings import find_finding_stack
from driftwarden.cli.lookup.rule_file import load_ignore_rules
from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.lookup.scans import build_scan_settings, run_scan
from driftwarden.cli.lookup.selectors import select_open_findings
from driftwarden.cli.lookup.sources import switch_source
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import CommandSession, warn_about_stack
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import ConfigurationError, DeploymentNotFound, StateError, UsageError
from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.names import find_similar, format_count
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.grouping import group_by
from driftwarden.core.model import StackState
from driftwarden.core.rules.ignore_rules import FileRule
from driftwarden.core.stack_query import StackQuery
from driftwarden.core.stacks import StackId
from driftwarden.responses.selection import FindingSelector, SelectedFinding, Target
from driftwarden.storage.keys import HISTORIES
from driftwarden.storage.s3 import ReportBucket


class ScanningSelector(FindingSelector):
    """Searches the deployment's stacks, and then those of the caller's account."""

    def __init__(self, session: CommandSession) -> None:
        self._session = session
        self._snapshots = _find_reports_bucket(session)
        reports = None if session.ignore_file else self._snapshots
        super().__init__(session.out, reports)

    @cached_property
    def _known_stacks(self) -> list[StackId]:
        if self.reports is None:
            return []
        return list(self.reports.list_stacks(HISTORIES))

    def _find_owner(self, finding_id: str) -> StackId:
        return find_finding_stack(self._session, self._known_stacks, finding_id)

    def _find_stacks(self, name: str) -> list[StackId]:
        """Search the stacks that scanners have reported, in any account, and then those of this account."""
        session = self._session
        if self.reports:
            known = self._known_stacks
            query = StackQuery.parse(name, regions=session.regions or (), source=session.options.source)
            if found := set(query.select(known)):
                return [stack for stack in known if not found.isdisjoint(stack.with_ancestors)]
        search = StackSearch(session, [name])
        refs = search.select([name])
        search.coverage.require_one_source(refs, "`accept`")
        return [StackId.from_ref(ref, session.clients.account_id) for ref in refs]

    def _scan(self, targets: Sequence[Target]) -> Iterator[SelectedFinding]:
        """Scan the stacks of one source together, so that a secret of one is masked in all."""
        by_stack = group_by(targets, lambda target: target.stored.stack)
        first = targets[0].stored
        source = switch_source(self._session.with_state_location(first.state_location), first.stack.source)
        states = map_concurrently(lambda group: _load_state(source, group[0]), by_stack.values())

        rules: tuple[FileRule, ...] = ()
        is_new_file = source.ignore_file and not source.ignore_file.exists()
        if not is_new_file:
            rules = load_ignore_rules(source)
        scans = run_scan(source, states, build_scan_settings(source, rules, self._snapshots))
        for group, scan in zip(by_stack.values(), scans, strict=True):
            report = scan.report
            found = SelectedFinding.list_from_scan(group[0].stored, scan.state, report)
            self.scanned += found
            ids = [target.id for target in group if target.id]
            named, _ = select_open_findings(source, ids, report)
            by_id = {item.id: item for item in reversed(found)}
            for finding in named:
                yield replace(by_id[finding.id], is_named=True)
            if len(ids) < len(group):
                _warn_if_incomplete(source, report)
                yield from (item for item in found if not item.suppression)


def _find_reports_bucket(session: CommandSession) -> ReportBucket | None:
    try:
        return require_reports_bucket(session)
    except DeploymentNotFound:
        return None
    except ConfigurationError:
        if not session.ignore_file:
            raise
        return None  # A local file needs no deployment, and `switch_source` warns of the failed lookup.


def require_own_account(session: CommandSession, stack: StackId) -> None:
    """Raise UsageError if a stack is in another account than the caller's credentials."""
    if stack.account != session.clients.account_id:
        raise UsageError(
            f"The stack is in account {stack.account}. Add --role-arn with a role in that account."
        )


def _load_state(source: CommandSession, target: Target) -> StackState:
    """Load the target's stack. If that fails for an id, say also that no scanner reports it."""
    stored = target.stored
    try:
        require_own_account(source, stored.stack)
        return source.store.load(stored.stack.ref)
    except (StateError, UsageError) as error:
        if not (target.id and stored.history):
            raise
        if stored.tracked and stored.tracked.end_reason:
            time = format_time(stored.tracked.timeline.since)
            raise UsageError(
                f"The finding closed at {time}: {stored.tracked.end_reason}. Nothing was changed."
            ) from None  # With a denial as its cause, the error would start by asking for more access.
        message = f"No scheduled scan reports {target.id} as open."
        if similar := find_similar(target.id, stored.history.findings_by_id.keys() - {target.id}):
            message += f" Did you mean: {similar[0]}?"
        if is_denied(error):  # The responder policy reads no stack.
            raise UsageError(
                f"{message} Your credentials cannot scan the stack to look for that finding."
            ) from None
        raise UsageError(f"{message} {error}") from error


def _warn_if_incomplete(session: CommandSession, report: StackReport) -> None:
    if report.is_unsettled:
        warn_about_stack(session, report.ref, report.warnings)
    if count := sum(map(is_incomplete, report.resources)):
        resources = format_count(count, "resource")
        warn_about_stack(
            session, report.ref, [f"{resources} could not be fully compared. `driftwarden drift` says why."]
        )
