"""The `accept` command: accept the live values of findings, or withdraw that.

An acceptance is stored beside the rule file. With `--ignore-file`, it is a rule that pins the value instead.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from driftwarden.cli.commands.accept import AcceptOptions
from driftwarden.cli.commands.accept.review import NotAcceptableError, review_finding
from driftwarden.cli.exit_codes import FAILED, PARTIAL, SUCCESS
from driftwarden.cli.invocation import get_invocation
from driftwarden.cli.lookup.rescan import confirm_hidden, rescan_stacks
from driftwarden.cli.lookup.rule_draft import (
    RuleFileDraft,
    could_be_credential,
    format_credential_caution,
    open_local_rules,
    open_stack_control,
)
from driftwarden.cli.lookup.selection import FindingSelector, SelectedFinding, Target
from driftwarden.cli.options import DriftAction
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.advice import format_cli_command
from driftwarden.core.errors import StateError, UsageError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.grouping import group_by
from driftwarden.core.model import StackId
from driftwarden.core.property_paths import is_within
from driftwarden.remediation.accept import AcceptedValue, store_acceptances
from driftwarden.reports.description import FindingDetails, describe_edits
from driftwarden.reports.rule_text import format_ignore_rule
from driftwarden.reports.text import format_entry
from driftwarden.scan.evaluate.skipped_ids import SkippedId
from driftwarden.state.acceptances import AcceptanceDocument, AcceptanceEntry
from driftwarden.state.control import ControlStore


class _Reviewed(NamedTuple):
    """A finding that can be accepted, and what its acceptance records."""

    item: SelectedFinding
    value: AcceptedValue


def run_accept(options: AcceptOptions) -> int:
    """Accept findings, or withdraw their acceptances.

    Returns:
        Exit code 0, 1 if the user declined, or 2 if a named stack has a finding that cannot be accepted.

    Raises:
        UsageError: There is no such finding or acceptance, or a finding that an id names cannot be accepted.
    """
    # A local rule must match what `drift` reports, and needs no bucket.
    action = DriftAction.REPORT if options.ignore_file else DriftAction.ACCEPT
    session = create_session(
        options,
        regions=options.regions,
        ignore_file=options.ignore_file,
        action=action,
        trusts_absence=bool(options.ignore_file),
    )
    selector = FindingSelector(session)
    targets = selector.locate(options.names)

    store: _LocalStore | _BucketStore
    if options.ignore_file:
        store = _LocalStore(session, options, open_local_rules(session, options.ignore_file), selector)
    else:
        controls = {target.stored.stack: open_stack_control(session, target.stored) for target in targets}
        store = _BucketStore(session, options, controls)
    if options.withdraw:
        return store.withdraw(targets)

    findings = _skip_hidden(session, selector.load(targets, allows_ended=False))
    if not findings:
        session.out.print_line("There is no open finding to accept.")
        return SUCCESS
    reviewed = _review_findings(session, findings)
    if reviewed and not store.accept(reviewed):
        return FAILED
    get_invocation().handled_ids.update(entry.item.id for entry in reviewed)
    if left := len(findings) - len(reviewed):
        session.out.warn(f"{left:,} of {format_count(len(findings), 'finding')} could not be accepted.")
        return PARTIAL
    return SUCCESS


def _skip_hidden(session: CommandSession, findings: Sequence[SelectedFinding]) -> Sequence[SelectedFinding]:
    """Leave out the findings that are already accepted or ignored, unless that leaves none."""
    skipped = {
        item.id: SkippedId.from_suppression(item.id, item.location, item.suppression)
        for item in findings
        if item.suppression and item.suppression.is_exception
    }
    remaining = [item for item in findings if item.id not in skipped]
    if not remaining:
        return findings
    for note in skipped.values():
        session.out.warn(str(note))
    return remaining


def _review_findings(session: CommandSession, findings: Sequence[SelectedFinding]) -> list[_Reviewed]:
    """Print the findings, and return those that can be accepted. Raises UsageError for a named one."""
    reviewed = []
    refusals = []
    for item in findings:
        try:
            value = review_finding(session, item)
        except NotAcceptableError as error:
            if item.is_named:
                raise UsageError(
                    f"{item.location} cannot be accepted: {error}. Nothing was changed."
                ) from None
            text = f"! {item.location} in stack {item.stack.description} is NOT accepted: {error}."
            refusals.append(StyledLine(escape_controls(text), "warn"))
        else:
            reviewed.append(_Reviewed(item, value))
    session.out.print_lines([*_format_preview(session, reviewed), *refusals])
    return reviewed


def _format_preview(session: CommandSession, reviewed: Sequence[_Reviewed]) -> Iterator[StyledLine]:
    by_resource = group_by(reviewed, lambda entry: (entry.item.stack, entry.item.details.resource))
    for (stack, resource), group in by_resource.items():
        yield StyledLine(f"{resource} in stack {stack.description}")
        for entry in describe_edits(map(_describe_value, group)):
            yield from format_entry(entry, shows_ids=False)
        if unknown := [item.id for item, _ in group if item.stored.tracked is None]:
            explain = format_cli_command(session.deployment.name, "explain", unknown[0])
            yield StyledLine(f"    For the author, run `{explain}`", "dim")


def _describe_value(reviewed: _Reviewed) -> FindingDetails:
    details = reviewed.item.details
    tracked = reviewed.item.stored.tracked
    if tracked and reviewed.value.finding.is_masked:
        note = f"This is the masked value that a scan found at {format_time(tracked.timeline.since)}."
        return replace(details, notes=[*details.notes, note])
    return details


def _format_request(count: int, expires: str) -> str:
    """Return the start of the question, such as `Accept these 2 values until the end of 2030-01-31 (UTC)`."""
    text = "Accept this value"
    if count > 1:
        text = f"Accept these {count:,} values"
    if expires:
        text += f" until the end of {expires} (UTC)"
    return text


@dataclass(frozen=True, slots=True)
class _LocalStore:
    """Keeps acceptances as rules in the file of `--ignore-file`."""

    session: CommandSession
    options: AcceptOptions
    draft: RuleFileDraft
    selector: FindingSelector

    def accept(self, reviewed: Sequence[_Reviewed]) -> bool:
        """Show the rules, write them if the user agrees, and return whether they did."""
        session = self.session
        reason = session.redactor.sanitize_text(self.options.reason)
        for item, value in reviewed:
            rule = format_ignore_rule(item.stack.name, value.finding, reason, pins_value=True)
            self.draft.add(rule, self.options.expires)
        self.draft.preview(session)
        for item, value in reviewed:
            if could_be_credential(value.finding):
                session.out.print_lines([format_credential_caution(item)])
            for other in self.draft.list_other_values(item):
                session.out.warn(
                    f"{other} hides another value of {item.location}. Delete it if it is outdated."
                )
        question = f"{_format_request(len(reviewed), self.options.expires)} in {self.draft.location}?"
        if not session.confirm(question, assume_yes=self.options.yes):
            return False
        self.draft.save()
        return True

    def withdraw(self, targets: Sequence[Target]) -> int:
        self.draft.remove(self.selector.load(targets, allows_ended=False), only_pinned=True)
        self.draft.preview(self.session)
        if not self.session.confirm(f"Change {self.draft.location}?", assume_yes=self.options.yes):
            return FAILED
        self.draft.save()
        return SUCCESS


@dataclass(frozen=True, slots=True)
class _BucketStore:
    """Keeps acceptances where each stack's scanner reads them."""

    session: CommandSession
    options: AcceptOptions
    controls: Mapping[StackId, ControlStore]

    def accept(self, reviewed: Sequence[_Reviewed]) -> bool:
        """Store the acceptances if the user agrees, and return whether they did."""
        session = self.session
        options = self.options
        effect = "It stops alerting, and no revert undoes it."
        if len(reviewed) > 1:
            effect = "They stop alerting, and no revert undoes them."
        question = f"{_format_request(len(reviewed), options.expires)}? {effect}"
        if not session.confirm(question, assume_yes=options.yes):
            return False

        stored: list[SelectedFinding] = []
        try:
            for stack, group in group_by(reviewed, lambda entry: entry.item.stack).items():
                store_acceptances(
                    self.controls[stack],
                    stack.ref,
                    [entry.value for entry in group],
                    accepted_by=session.clients.caller_arn,
                    reason=session.redactor.sanitize_text(options.reason),
                    expires=options.expires,
                )
                stored += [entry.item for entry in group]
        except StateError as error:
            if not stored:
                raise
            confirm_hidden(session, stored)
            raise StateError(
                f"Only the first {len(stored):,} of these values were accepted. {error}"
            ) from error

        if all(item.stack.ref.is_placeholder for item in stored):
            session.out.print_line("✓ Accepted. A new critical value of this resource still alerts.")
        else:
            session.out.print_line(
                "✓ Accepted. The template is unchanged, so a deploy can overwrite the value."
            )
        finding_id = stored[0].id if len(stored) == 1 else "ID"
        command = format_cli_command(session.deployment.name, "accept", finding_id, "--withdraw")
        session.out.print_line(f"To withdraw it: {command}")
        confirm_hidden(session, stored)
        return True

    def withdraw(self, targets: Sequence[Target]) -> int:
        out = self.session.out
        removals = []
        for target in targets:
            stack = target.stored.stack
            document = self.controls[stack].load_acceptances(stack.ref)
            logical_id, entry = self._find_entry(target, document)
            removals.append((stack, document.stack_arn, logical_id, entry.path))
            out.print_line(f"{logical_id}:{format_path(entry.path)} in stack {stack.description}")
            out.print_line(f"        accepted by {entry.accepted_by}: {entry.reason or 'no reason'}")
        question = "Stop accepting this value? The finding alerts again, and can be reverted."
        if len(targets) > 1:
            question = "Stop accepting these values? The findings alert again, and can be reverted."
        if not self.session.confirm(question, assume_yes=self.options.yes):
            return FAILED

        for stack, stack_arn, logical_id, path in removals:
            self.controls[stack].remove_acceptance(stack.ref, stack_arn, logical_id, path)
        out.print_line("✓ Withdrawn.")
        rescan_stacks(self.session, self.controls)
        return SUCCESS

    def _find_entry(self, target: Target, document: AcceptanceDocument) -> tuple[str, AcceptanceEntry]:
        """Return the finding's acceptance. It can be at a shorter path, such as that of a whole list."""
        stack = target.stored.stack
        tracked = target.stored.tracked
        for logical_id, entries in document.resources.items():
            for entry in entries:
                if compute_finding_id(stack, logical_id, format_path(entry.path)) == target.id:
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
        status = format_cli_command(self.session.deployment.name, "status", stack.name, "--all")
        raise UsageError(f"The finding {target.id} is not accepted. `{status}` lists the accepted ones.")
