"""Proposes to accept the live values of findings, or to withdraw that.

An acceptance is stored beside the rule file. With `--ignore-file`, it is a rule that pins the value instead.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Final, NamedTuple

from driftwarden.core.advice import format_cli_command
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import StateError, UsageError
from driftwarden.core.finding_ids import compute_finding_id, require_full_id
from driftwarden.core.formatting.names import join_names
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.grouping import group_by
from driftwarden.core.property_paths import is_within
from driftwarden.core.stacks import StackId
from driftwarden.remediation.accept import AcceptedValue, store_acceptances
from driftwarden.remediation.temporary_statements import refuse_prolonging
from driftwarden.responses.fields import check_acceptance_reason
from driftwarden.responses.matches import locate_rules, select_ignored
from driftwarden.responses.proposal import (
    Proposal,
    ProposalResult,
    advise_on_unknown_outcome,
    confirm_hidden,
    describe_closed,
    format_rule_diff,
    list_entries,
    parse_optional_expiry,
    rescan_findings,
)
from driftwarden.responses.review import NotAcceptableError, review_finding
from driftwarden.responses.rule_draft import (
    RuleFileDraft,
    could_be_credential,
    format_credential_caution,
    open_local_rules,
)
from driftwarden.responses.rule_text import format_ignore_rule
from driftwarden.responses.selection import FindingSelector, SelectedFinding, Target
from driftwarden.responses.session import ResponseSession
from driftwarden.scan.evaluate.skipped_ids import SkippedId
from driftwarden.state.acceptances import AcceptanceDocument, AcceptanceEntry, ResourceEntries, list_replaced
from driftwarden.state.control import ControlStore
from driftwarden.wording.description import FindingView

_MAX_NAMES: Final = 10


class NothingAcceptedError(UsageError):
    """Findings have closed since the preview. `causes` has a sentence for each."""

    def __init__(self, causes: Sequence[str]) -> None:
        super().__init__("Nothing was accepted.", *causes)
        self.causes = causes


class _Reviewed(NamedTuple):
    """A finding that can be accepted, and what its acceptance records."""

    item: SelectedFinding
    value: AcceptedValue


class StoredAcceptance(NamedTuple):
    """An acceptance, and the resource that has it."""

    stack: StackId
    stack_arn: str
    logical_id: str
    entry: AcceptanceEntry


@dataclass(frozen=True, slots=True, kw_only=True)
class AcceptanceProposal(Proposal):
    """A proposal to accept `findings`. `warnings` has the refusals, cautions and outdated rules.

    Attributes:
        refusals: A sentence for each finding of a named stack that cannot be accepted.
        diff: The unified diff of a local rule file.
        cautions: A text for each value in that diff that could be a credential.
        outdated_rules: A text for each local rule that pins another value.
    """

    refusals: Sequence[str]
    diff: Sequence[str] = ()
    cautions: Sequence[str] = ()
    outdated_rules: Sequence[str] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class WithdrawalProposal(Proposal):
    """A proposal to withdraw acceptances. `findings` omits a stored one that no history has.

    Attributes:
        acceptances: The stored acceptance of each id.
        ignored: The findings that an ignore rule will still suppress.
        diff: The unified diff of a local rule file.
    """

    acceptances: Sequence[StoredAcceptance] = ()
    ignored: Sequence[SelectedFinding] = ()
    diff: Sequence[str] = ()


def propose_acceptance(
    session: ResponseSession, ids: Sequence[str], *, reason: str, expires: str = ""
) -> AcceptanceProposal:
    """Propose to accept the values of findings.

    Args:
        session: Who accepts, and where that is stored.
        ids: Complete finding ids. A stack's name or a pattern selects all its open findings.
        reason: Why the values are correct.
        expires: The last day (UTC) as YYYY-MM-DD, or "".

    Raises:
        UsageError: The reason or the expiry is invalid, or an id names no finding that can be accepted.
    """
    check_acceptance_reason(reason, is_rule=bool(session.ignore_file))
    expires = parse_optional_expiry(expires)
    selector = session.create_selector()
    targets = selector.locate(ids)
    store = _open_store(session, selector, targets)
    selected = _skip_hidden(session, selector.load(targets, allows_ended=False))
    reviewed, refusals = _review_findings(session, selected)

    findings = [replace(entry.item, details=_describe_value(entry)) for entry in reviewed]
    preview = AcceptanceProposal(
        question="",
        findings=findings,
        entries=list_entries(findings),
        warnings=refusals,
        refusals=refusals,
        apply=ProposalResult,
    )
    if not reviewed:
        return preview
    return store.propose_acceptance(preview, reviewed, session.redactor.sanitize_text(reason), expires)


def propose_acceptance_withdrawal(session: ResponseSession, ids: Sequence[str]) -> WithdrawalProposal:
    """Propose to withdraw the acceptances of findings. Raises UsageError if one of them has none."""
    for finding_id in ids:
        require_full_id(finding_id)
    selector = session.create_selector()
    targets = selector.locate(ids)
    return _open_store(session, selector, targets).propose_withdrawal(targets)


def _open_store(
    session: ResponseSession, selector: FindingSelector, targets: Sequence[Target]
) -> _LocalStore | _BucketStore:
    if session.ignore_file:
        return _LocalStore(session, open_local_rules(session, session.ignore_file), selector)
    controls: dict[StackId, ControlStore] = {}
    stacks = (target.stored for target in targets)
    for group in group_by(stacks, lambda item: (item.stack.account, locate_rules(session, item))).values():
        controls |= dict.fromkeys((item.stack for item in group), session.open_control(group[0]))
    return _BucketStore(session, controls, selector)


def _skip_hidden(session: ResponseSession, findings: Sequence[SelectedFinding]) -> Sequence[SelectedFinding]:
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


def _review_findings(
    session: ResponseSession, findings: Sequence[SelectedFinding]
) -> tuple[list[_Reviewed], list[str]]:
    """Return the acceptable findings, and why each other one is not. Raises UsageError for a named one."""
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
            text = f"{item.location} in stack {item.stack.description} is NOT accepted: {error}."
            refusals.append(session.redactor.sanitize_text(text))
        else:
            reviewed.append(_Reviewed(item, value))
    return reviewed, refusals


def _describe_value(reviewed: _Reviewed) -> FindingView:
    details = reviewed.item.details
    tracked = reviewed.item.stored.tracked
    if tracked and reviewed.value.finding.is_masked:
        note = (
            f"This is the masked value that a scan found at {format_time(tracked.timeline.since)}. Check "
            "that this time fits the edit that you want to accept."
        )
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


def _format_withdrawal(count: int, ignored: Sequence[SelectedFinding]) -> str:
    """Return the question, which promises an alert only for the findings that no rule covers."""
    question = "Stop accepting this value?"
    subject = "The finding"
    if count > 1:
        question = "Stop accepting these values?"
        subject = "The findings"
    if ignored:
        names = join_names([item.location for item in ignored], _MAX_NAMES)
        question += (
            f" An ignore rule still covers {names}, which will not alert until you withdraw that rule."
        )
        subject = "The other findings"
    if len(ignored) < count:
        question += f" {subject} will alert again, and can be reverted."
    return question


@dataclass(frozen=True, slots=True)
class _LocalStore:
    """Keeps acceptances as rules in the file of `--ignore-file`."""

    session: ResponseSession
    draft: RuleFileDraft
    selector: FindingSelector

    def propose_acceptance(
        self, preview: AcceptanceProposal, reviewed: Sequence[_Reviewed], reason: str, expires: str
    ) -> AcceptanceProposal:
        cautions = []
        outdated = []
        for item, value in reviewed:
            self.draft.add(
                format_ignore_rule(item.stack.name, value.finding, reason, pins_value=True), expires
            )
        for item, value in reviewed:
            if could_be_credential(value.finding):
                cautions.append(format_credential_caution(item))
            for other in self.draft.list_other_values(item):
                outdated.append(
                    f"{other} suppresses another value of {item.location}. Delete that rule if it is "
                    "outdated."
                )
        diff = self.draft.build_diff()
        return replace(
            preview,
            question=f"{_format_request(len(reviewed), expires)} in {self.draft.location}?",
            rule_diff=format_rule_diff(self.session, diff),
            warnings=[*preview.warnings, *map(self.session.redactor.sanitize_text, cautions + outdated)],
            diff=diff,
            cautions=cautions,
            outdated_rules=outdated,
            apply=self._save,
        )

    def propose_withdrawal(self, targets: Sequence[Target]) -> WithdrawalProposal:
        findings = self.selector.load(targets, allows_ended=False)
        self.draft.remove(findings, only_pinned=True)
        diff = self.draft.build_diff()
        return WithdrawalProposal(
            question=f"Change {self.draft.location}?",
            findings=findings,
            entries=list_entries(findings),
            rule_diff=format_rule_diff(self.session, diff),
            diff=diff,
            apply=self._save,
        )

    def _save(self) -> ProposalResult:
        self.draft.save()
        return ProposalResult()


@dataclass(frozen=True, slots=True)
class _BucketStore:
    """Keeps acceptances where each stack's scanner reads them."""

    session: ResponseSession
    controls: Mapping[StackId, ControlStore]
    selector: FindingSelector

    def propose_acceptance(
        self, preview: AcceptanceProposal, reviewed: Sequence[_Reviewed], reason: str, expires: str
    ) -> AcceptanceProposal:
        effect = "Its finding will stop alerting, and reverts will leave the value in place."
        if len(reviewed) > 1:
            effect = "Their findings will stop alerting, and reverts will leave the values in place."
        question = f"{_format_request(len(reviewed), expires)}? {effect}"
        known = self._announce_replaced(reviewed, expires)
        return replace(
            preview, question=question, apply=partial(self._accept, reviewed, known, reason, expires)
        )

    def _announce_replaced(self, reviewed: Sequence[_Reviewed], expires: str) -> set[str]:
        """Warn of each stored acceptance that would be replaced, and return their ids."""
        ids = set()
        groups = group_by(reviewed, lambda entry: entry.item.stack).values()
        for group, stored in zip(groups, map_concurrently(self._load_replaceable, groups), strict=True):
            for item, value in group:
                for entry in list_replaced(stored.get(value.finding.logical_id, ()), [value.finding.path]):
                    refuse_prolonging([entry.to_acceptance()], value.finding, expires)
                    ids.add(entry.to_acceptance().id)
                    self.session.out.warn(
                        f"this replaces the acceptance of {item.location} by {entry.accepted_by} "
                        f"(last day: {entry.expires or 'none'}): {entry.reason or 'no reason'}"
                    )
        return ids

    def _load_replaceable(self, group: Sequence[_Reviewed]) -> ResourceEntries:
        item, value = group[0]
        return self.controls[item.stack].load_replaceable(item.stack.ref, value.stack_arn)

    def _accept(
        self, reviewed: Sequence[_Reviewed], known: set[str], reason: str, expires: str
    ) -> ProposalResult:
        session = self.session
        self._refuse_closed([entry.item for entry in reviewed if entry.item.stored.tracked])
        caller = session.author
        groups = group_by(reviewed, lambda entry: entry.item.stack)
        earlier: dict[StackId, ResourceEntries] = {}

        def store(stack: StackId) -> StateError | None:
            values = [entry.value for entry in groups[stack]]
            try:
                earlier[stack] = self._load_replaceable(groups[stack])
                with advise_on_unknown_outcome(session, stack):
                    store_acceptances(
                        self.controls[stack],
                        stack.ref,
                        values,
                        known,
                        accepted_by=caller,
                        reason=reason,
                        expires=expires,
                    )
            except StateError as error:
                return error
            return None

        results = zip(groups, map_concurrently(store, groups), strict=True)
        errors = {stack: error for stack, error in results if error}
        stored = [item for item, _ in reviewed if item.stack not in errors]
        if errors:
            first, *_ = errors.values()
            if not stored:
                raise first
            confirm_hidden(session, stored)
            names = join_names([stack.description for stack in errors], _MAX_NAMES)
            raise StateError(
                f"Accepted only {len(stored):,} of these {len(reviewed):,} values. The write failed for "
                f"{names}. {first}"
            ) from first

        note = "The template is unchanged, so a stack update can overwrite the value."
        if all(item.stack.ref.is_placeholder for item in stored):
            note = "You will still be alerted if this resource gets a new critical value."
        session.out.print_line(f"✓ Accepted. {note}")
        finding_id = stored[0].id if len(stored) == 1 else "ID"
        command = format_cli_command(session.deployment_name, "accept", finding_id, "--withdraw")
        session.out.print_line(f"To withdraw it: {command}")
        result = confirm_hidden(session, stored)
        unneeded = [entry for entry in reviewed if entry.item.id in result.closed]
        self._remove_unneeded(unneeded, result.closed, earlier)
        if len(result.closed) == len(stored):
            raise NothingAcceptedError(list(result.closed.values()))
        for text in result.closed.values():
            session.out.warn(f"one value was not accepted. {text}")
        return replace(result, notes=[note])

    def _refuse_closed(self, findings: Sequence[SelectedFinding]) -> None:
        """Raise NothingAcceptedError if a scan has closed one of the findings since the preview."""
        closed: dict[str, str] = {}
        groups = group_by(findings, lambda item: item.stack)
        loaded = map_concurrently(partial(self.selector.reload_history, self.session.open_reports()), groups)
        for group, history in zip(groups.values(), loaded, strict=True):
            closed |= describe_closed(history.content, group)
        if closed:
            raise NothingAcceptedError(list(closed.values()))

    def _remove_unneeded(
        self,
        reviewed: Sequence[_Reviewed],
        causes: Mapping[str, str],
        earlier: Mapping[StackId, ResourceEntries],
    ) -> None:
        """Undo the new acceptances of findings that only the scan after them has found closed."""
        for stack, group in group_by(reviewed, lambda entry: entry.item.stack).items():
            places = {(value.finding.logical_id, tuple(value.finding.path)) for _, value in group}
            try:
                document = self.controls[stack].load_acceptances(stack.ref)
                entries = ((name, entry) for name, own in document.resources.items() for entry in own)
                removed = [(name, entry) for name, entry in entries if (name, tuple(entry.path)) in places]
                self.controls[stack].remove_acceptances(
                    stack.ref, document.stack_arn, removed, earlier=earlier[stack]
                )
            except StateError as error:
                ids = [item.id for item, _ in group]
                command = format_cli_command(self.session.deployment_name, "accept", *ids, "--withdraw")
                raise StateError(
                    *(causes[finding_id] for finding_id in ids),
                    f"Its acceptance may still be stored. To remove it, run `{command}`.",
                    *error.lines,
                ) from error

    def propose_withdrawal(self, targets: Sequence[Target]) -> WithdrawalProposal:
        loaded = map_concurrently(
            lambda stack: self.controls[stack].load_acceptances(stack.ref), self.controls
        )
        documents = dict(zip(self.controls, loaded, strict=True))
        acceptances = []
        findings = []
        for target in targets:
            stack = target.stored.stack
            logical_id, entry = self._find_entry(target, documents[stack])
            acceptances.append(StoredAcceptance(stack, documents[stack].stack_arn, logical_id, entry))
            if target.stored.tracked:
                findings.append(replace(SelectedFinding.from_history(target.stored), is_named=True))
        ignored = []
        for stack, group in group_by(findings, lambda item: item.stack).items():
            # An unreadable rule file must not keep an acceptance in force.
            with suppress(StateError):
                ignored += select_ignored(self.controls[stack], group)
        return WithdrawalProposal(
            question=_format_withdrawal(len(targets), ignored),
            ignored=ignored,
            findings=findings,
            entries=list_entries(findings),
            acceptances=acceptances,
            apply=partial(self._withdraw, acceptances, findings),
        )

    def _withdraw(
        self, acceptances: Sequence[StoredAcceptance], findings: Sequence[SelectedFinding]
    ) -> ProposalResult:
        caller = self.session.author

        def remove(group: Sequence[StoredAcceptance]) -> None:
            stack = group[0].stack
            removed = [(item.logical_id, item.entry) for item in group]
            with advise_on_unknown_outcome(self.session, stack):
                self.controls[stack].remove_acceptances(stack.ref, group[0].stack_arn, removed, caller)

        map_concurrently(remove, group_by(acceptances, lambda item: item.stack).values())
        self.session.out.print_line("✓ Withdrawn.")
        return rescan_findings(self.session, self.controls, findings)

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
        status = format_cli_command(self.session.deployment_name, "status", stack.name, "--all")
        raise UsageError(f"The finding {target.id} is not accepted. `{status}` lists the accepted findings.")
