"""The `accept` command: accept one finding by its id, or withdraw that."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from driftwarden.cli.commands.scanner_data import add_snapshots, require_reports_bucket
from driftwarden.cli.commands.session import FAILED, CommandSession, load_ignore_rules
from driftwarden.cli.commands.stored_finding import StoredFinding, find_stored_stack, load_stored_finding
from driftwarden.cli.source_selection import locate_control_bucket, switch_source
from driftwarden.cli.stack_search import StackSearch
from driftwarden.core.advice import format_cli_command, format_stack_command
from driftwarden.core.errors import DeploymentNotFound, DriftwardenError, StackNotWatched, UsageError
from driftwarden.core.finding_ids import compute_finding_id, is_finding_id
from driftwarden.core.formatting.lines import format_change_lines
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import SourceKind, StackId
from driftwarden.core.property_paths import is_within
from driftwarden.core.unknown_values import has_masked
from driftwarden.findings.evidence import digest_live_value
from driftwarden.fleet.scanners import find_stack_scanner, invoke_scanner
from driftwarden.remediation.proposal import AcceptanceProposal, AcceptanceRequest, propose_acceptance
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.scan.stack import ScanSettings
from driftwarden.state.acceptances import AcceptanceDocument, AcceptanceEntry
from driftwarden.state.control import ControlStore, open_control_store


@dataclass(frozen=True, slots=True, kw_only=True)
class _AcceptCommand:
    """One run of the command. `options` locate the state that the stack's scanner reads."""

    session: CommandSession
    options: Mapping[str, Any]
    stored: StoredFinding
    reports: ReportBucket | None

    def accept(self, control: ControlStore) -> int:
        proposal, tracked = self._propose(), self.stored.tracked
        finding, out = proposal.finding, self.session.out
        if tracked and tracked.digest != digest_live_value(finding.live):
            raise UsageError(
                "The value has changed since the last scan, so nothing was accepted. Run "
                f"`{self._format_command('scan', self.stored.stack.name)}` and review the new value."
            )
        entry = proposal.entry.model_copy(update={"accepted_by": self.session.clients.caller_arn})
        self._print_entry(finding.logical_id, entry)
        out.print_line(f"        {finding.severity.level}: {finding.severity.reason}")
        if not self._confirm("Accept this value? It stops alerting, and no revert undoes it."):
            return FAILED
        control.update_acceptances(self.stored.stack.ref, proposal.stack_arn, finding.logical_id, [entry])
        out.print_line("✓ Accepted. The template is unchanged, so a deploy can overwrite the value.")
        out.print_line(f"To withdraw it: {self._format_command('accept', finding.id, '--withdraw')}")
        self._scan()
        return 0

    def withdraw(self, control: ControlStore) -> int:
        document = control.load_acceptances(self.stored.stack.ref)
        logical_id, entry = self._find_entry(document)
        if entry.target == "snapshot" and has_masked(entry.previous):
            raise UsageError(
                "This acceptance cannot be withdrawn, because the earlier value is secret and was not kept. "
                "Restore that value by hand, and accept the finding that the next scan reports."
            )
        self._print_entry(logical_id, entry)
        self.session.out.print_line(f"        accepted by {entry.accepted_by}: {entry.reason or 'no reason'}")
        if not self._confirm("Withdraw this acceptance? The finding alerts again, and can be reverted."):
            return FAILED
        now, caller = format_timestamp(datetime.now(UTC)), self.session.clients.caller_arn
        entry = entry.model_copy(update={"withdrawn_at": now, "withdrawn_by": caller})
        control.update_acceptances(self.stored.stack.ref, document.stack_arn, logical_id, [entry])
        self.session.out.print_line("✓ Withdrawn.")
        self._scan()
        return 0

    def open_store(self) -> ControlStore:
        """Return the store of the stack's acceptances. The control bucket has those of every account."""
        stack = self.stored.stack
        if stack.source is SourceKind.CDKD:
            return self._open_source().store.control
        name, owner = locate_control_bucket(self.session, self.options)
        return open_control_store(owner, name, stack.account)

    def _propose(self) -> AcceptanceProposal:
        """Ask the stack's scanner, because a responder cannot read resources. Without one, read them here."""
        request = AcceptanceRequest(
            finding_id=self.options["finding_id"],
            logical_id=self.stored.logical_id,
            reason=self.options["reason"],
        )
        if (response := self._invoke(acceptance=request.model_dump(by_alias=True))) is not None:
            if "refused" in response:
                raise UsageError(response["refused"])
            return AcceptanceProposal.model_validate(response)
        source = self._open_source()
        settings = ScanSettings(undeclared="drift", strict=True, ignore=load_ignore_rules(source, None))
        state = source.store.load(self.stored.stack.ref)
        settings = add_snapshots(source, settings, self.reports)
        return propose_acceptance(request, state, source.clients, settings, source.redactor)

    def _find_entry(self, document: AcceptanceDocument) -> tuple[str, AcceptanceEntry]:
        """Return the finding's acceptance. It can be at a shorter path, such as that of a JSON text."""
        stack, tracked = self.stored.stack, self.stored.tracked
        for logical_id, entries in document.resources.items():
            for entry in (entry for entry in entries if not entry.withdrawn_at):
                own_id = compute_finding_id(stack, logical_id, format_path(entry.path))
                if own_id == self.options["finding_id"] or (
                    tracked
                    and tracked.logical_id == logical_id
                    and is_within(parse_path(tracked.path), [entry.path])
                ):
                    return logical_id, entry
        status = self._format_command("status", stack.name, "--all")
        raise UsageError(f"This finding is not accepted. `{status}` lists the accepted ones.")

    def _open_source(self) -> CommandSession:
        stack = self.stored.stack
        if stack.account != self.session.clients.account_id:
            raise UsageError(f"The stack is in account {stack.account}. Add --role-arn with a role there.")
        return switch_source(self.session, stack.source, self.options)

    def _invoke(self, **fields: Any) -> dict[str, Any] | None:
        """Invoke the stack's scanner. Return None if it has none."""
        try:
            deployment = self.session.deployments.find(self.options["deployment"])
            scanner = find_stack_scanner(deployment, self.stored.stack)
        except (DeploymentNotFound, StackNotWatched):
            return None
        return invoke_scanner(deployment, scanner, **fields)

    def _scan(self) -> None:
        """Update the finding history now. A fleet might not scan the stack until the next day."""
        try:
            problem = (self._invoke() or {}).get("skipped")
        except DriftwardenError as error:
            problem = error
        if problem:
            command = format_stack_command(self.options["deployment"], "scan", self.stored.stack)
            self.session.out.warn(f"`status` shows this after the next scan, or after `{command}`. {problem}")

    def _print_entry(self, logical_id: str, entry: AcceptanceEntry) -> None:
        acceptance = entry.to_acceptance()
        self.session.out.print_line(f"{logical_id} in stack {self.stored.stack.description}")
        self.session.out.print_lines(
            format_change_lines(format_path(entry.path), acceptance.previous, acceptance.value)
        )

    def _confirm(self, question: str) -> bool:
        if not (is_confirmed := self.options["yes"] or self.session.out.confirm(question)):
            self.session.out.print_line("Nothing was changed.")
        return is_confirmed

    def _format_command(self, *arguments: str) -> str:
        return format_cli_command(self.options["deployment"], *arguments)


def run_accept(session: CommandSession, options: Mapping[str, Any]) -> int:
    """Accept the finding `options["finding_id"]`, or withdraw its acceptance.

    Returns:
        Exit code 0, or 1 if the user declined.

    Raises:
        UsageError: There is no such finding or acceptance, or the value cannot be accepted.
    """
    finding_id, reports = options["finding_id"], None
    if not is_finding_id(finding_id):
        raise UsageError(f"{finding_id} is not a finding id. `driftwarden status` lists the ids.")
    with suppress(DeploymentNotFound):
        reports = require_reports_bucket(session, options["reports_bucket"], options["deployment"])
    if reports and (stack := find_stored_stack(reports, finding_id)):
        stored = load_stored_finding(session, reports, stack, finding_id)
    else:
        ref = StackSearch(session, options, [finding_id]).find_owner([finding_id])
        stored = StoredFinding(StackId.from_ref(ref, session.clients.account_id))
    options = {**options, **stored.state_options, "accept": True}
    command = _AcceptCommand(session=session, options=options, stored=stored, reports=reports)
    control = command.open_store()
    _ = control.bucket  # Fail before the question, if there is no place for the acceptance.
    return (command.withdraw if options["withdraw"] else command.accept)(control)
