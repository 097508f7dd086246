"""The `accept` command: accept one finding by its id, or withdraw that."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from driftwarden.cli.commands.accept import AcceptOptions
from driftwarden.cli.commands.accept.review import load_for_review, open_stack_source
from driftwarden.cli.exit_codes import FAILED, SUCCESS
from driftwarden.cli.lookup.findings import StoredFinding, find_finding
from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.lookup.sources import locate_control_bucket
from driftwarden.cli.options import DriftAction
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.advice import format_cli_command, format_stack_command
from driftwarden.core.errors import DeploymentNotFound, DriftwardenError, StackNotWatched, UsageError
from driftwarden.core.finding_ids import compute_finding_id, require_full_id
from driftwarden.core.formatting.lines import format_change_lines
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import SourceKind
from driftwarden.core.property_paths import is_within
from driftwarden.findings.storage.store import load_history
from driftwarden.fleet.deployment.scanners import find_stack_scanner, invoke_scanner
from driftwarden.fleet.deployment.watched import WatchedStacks
from driftwarden.remediation.accept import build_entry, find_refusal
from driftwarden.reports.display import format_location
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.state.acceptances import AcceptanceDocument, AcceptanceEntry
from driftwarden.state.control import ControlStore, open_control_store

_SUPPRESSED: Final = "it is already accepted, ignored or declared by another stack"


def run_accept(options: AcceptOptions) -> int:
    """Accept a finding, or withdraw its acceptance.

    Returns:
        Exit code 0, or 1 if the user declined.

    Raises:
        UsageError: There is no such finding or acceptance, or the value cannot be accepted.
    """
    session = create_session(options, action=DriftAction.ACCEPT)
    require_full_id(options.finding_id)
    reports = None
    with suppress(DeploymentNotFound):
        reports = require_reports_bucket(session)
    stored = find_finding(session, reports, options.finding_id)

    session = session.with_state_location(stored.state_location)
    command = _AcceptCommand(session=session, options=options, stored=stored, reports=reports)
    control = command.open_store()
    _ = control.bucket  # Fail before the question, if there is no place for the acceptance.
    if options.withdraw:
        return command.withdraw(control)
    return command.accept(control)


@dataclass(frozen=True, slots=True, kw_only=True)
class _AcceptCommand:
    """One run of the command. The session's options locate the state that the stack's scanner reads."""

    session: CommandSession
    options: AcceptOptions
    stored: StoredFinding
    reports: ReportBucket | None

    def accept(self, control: ControlStore) -> int:
        finding, value_hash, declaration_hash, stack_arn = load_for_review(
            self.session, self.reports, self.stored, self.options.finding_id
        )
        if finding.suppression:
            reason = _SUPPRESSED
        else:
            reason = find_refusal(finding, value_hash)
        if reason:
            raise UsageError(f"{format_location(finding)} cannot be accepted: {reason}.")

        out = self.session.out
        stack = self.stored.stack
        out.print_line(f"{finding.logical_id} in stack {stack.description}")
        out.print_lines(format_change_lines(format_path(finding.path), finding.expected, finding.live))
        out.print_line(f"        {finding.severity.level}: {finding.severity.reason}")
        out.print_line(f"        Author: {self._describe_author()}")
        if finding.is_masked and self.stored.tracked:
            out.print_line(
                f"        This is the masked value that a scan found at {self.stored.tracked.timeline.since}."
            )
        if not self.session.confirm(
            "Accept this value? It stops alerting, and no revert undoes it.", assume_yes=self.options.yes
        ):
            return FAILED

        text = self.session.redactor.sanitize_text(self.options.reason)
        entry = build_entry(
            finding, value_hash, declaration_hash, accepted_by=self.session.clients.caller_arn, reason=text
        )
        control.add_acceptances(stack.ref, stack_arn, {finding.logical_id: [entry]})
        if stack.ref.is_placeholder:
            out.print_line("✓ Accepted. A new critical value of this resource still alerts.")
        else:
            out.print_line("✓ Accepted. The template is unchanged, so a deploy can overwrite the value.")
        out.print_line(f"To withdraw it: {self._format_command('accept', finding.id, '--withdraw')}")
        if self._run_scanner() and self._is_still_open():
            out.warn("The value has changed since, so the finding is still open. Review its new alert.")
        return SUCCESS

    def withdraw(self, control: ControlStore) -> int:
        out = self.session.out
        stack = self.stored.stack
        document = control.load_acceptances(stack.ref)
        logical_id, entry = self._find_entry(document)
        out.print_line(f"{logical_id}:{format_path(entry.path)} in stack {stack.description}")
        out.print_line(f"        accepted by {entry.accepted_by}: {entry.reason or 'no reason'}")
        question = "Withdraw this acceptance? The finding alerts again, and can be reverted."
        if not self.session.confirm(question, assume_yes=self.options.yes):
            return FAILED
        control.remove_acceptance(stack.ref, document.stack_arn, logical_id, entry.path)
        out.print_line("✓ Withdrawn.")
        self._run_scanner()
        return SUCCESS

    def open_store(self) -> ControlStore:
        """Return the store of the stack's acceptances. The control bucket has those of every account."""
        stack = self.stored.stack
        if stack.source is SourceKind.CDKD:
            return open_stack_source(self.session, stack).store.control
        name, owner = locate_control_bucket(self.session)
        return open_control_store(owner, name, stack.account)

    def _describe_author(self) -> str:
        tracked = self.stored.tracked
        if tracked and tracked.is_open:
            return escape_controls(tracked.author_description)
        return f"not looked up yet; run `{self._format_command('explain', self.options.finding_id)}`"

    def _is_still_open(self) -> bool:
        if self.reports is None:
            return False
        history = load_history(self.reports, self.stored.stack).record
        return any(history.get_id(finding) == self.options.finding_id for finding in history.open_findings)

    def _find_entry(self, document: AcceptanceDocument) -> tuple[str, AcceptanceEntry]:
        """Return the finding's acceptance. It can be at a shorter path, such as that of a whole list."""
        stack = self.stored.stack
        tracked = self.stored.tracked
        for logical_id, entries in document.resources.items():
            for entry in entries:
                own_id = compute_finding_id(stack, logical_id, format_path(entry.path))
                if own_id == self.options.finding_id:
                    return logical_id, entry
                if tracked is None or tracked.logical_id != logical_id:
                    continue
                if is_within(parse_path(tracked.path), [entry.path]):
                    return logical_id, entry
        # A stage's acceptance stays under the logical id that its deployment had at that time.
        if tracked and tracked.suppression:
            accepted = tracked.path, tracked.suppression.at
            for logical_id, entries in document.resources.items():
                for entry in entries:
                    if (format_path(entry.path), entry.accepted_at) == accepted:
                        return logical_id, entry
        status = self._format_command("status", stack.name, "--all")
        raise UsageError(f"This finding is not accepted. `{status}` lists the accepted ones.")

    def _run_scanner(self) -> bool:
        """Update the finding history now, and return whether that worked. A fleet might wait a day."""
        try:
            deployment = self.session.deployment.find()
            scanner = find_stack_scanner(WatchedStacks(deployment.reports, deployment), self.stored.stack)
            problem = invoke_scanner(deployment, scanner).get("skipped")
        except (DeploymentNotFound, StackNotWatched):
            return False
        except DriftwardenError as error:
            problem = error
        if problem:
            command = format_stack_command(self.session.deployment.name, "scan", self.stored.stack)
            self.session.out.warn(f"`status` shows this after the next scan, or after `{command}`. {problem}")
        return not problem

    def _format_command(self, *arguments: str) -> str:
        return format_cli_command(self.session.deployment.name, *arguments)
