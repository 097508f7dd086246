"""One edit with its present values, and the responses that its page offers."""

import hashlib
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain
from typing import Final, NamedTuple

from driftwarden.aws.console import is_console_url
from driftwarden.core.advice import format_cli_command
from driftwarden.core.findings import Finding, SuppressionKind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import format_optional_timestamp
from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.model.finding import FindingState
from driftwarden.findings.model.value_hashes import has_redacted_value
from driftwarden.findings.revert_groups import RevertGroup, may_be_release
from driftwarden.pages.stacks import StackView
from driftwarden.reports.document import ScanReport
from driftwarden.reports.offers import may_replace_containment, select_offer
from driftwarden.reports.stack_commands import (
    Offer,
    StackCommands,
    iter_rejection_steps,
)
from driftwarden.responses.review import NotAcceptableError, review_finding
from driftwarden.responses.rule_matching import hides_finding
from driftwarden.responses.selection import SelectedFinding
from driftwarden.responses.session import ReviewSession
from driftwarden.responses.stored import (
    StoredFinding,
    load_revert_group,
)
from driftwarden.severity.reverts.revert_concerns import is_likely_containment, may_be_containment
from driftwarden.storage.s3 import ReportBucket
from driftwarden.wording.description import Entry, FindingView, describe_edits, describe_suppression
from driftwarden.wording.next_steps import NextStep

CRITICAL_CAUTION: Final = "This value is critical. It stays live, and no longer counts as an open edit."
_CONTAINMENT: Final = (
    "This value may have been changed to contain an incident. Check with your team before you undo it."
)
_SUSPECTED: Final = "This change may be deliberate. Check with your team before you undo it."
_RELEASE: Final = (
    "Automation made this change, so it may be a release. Check with your team before you undo it."
)
_MASKED: Final = (
    "The live value is masked, and may be a secret that is in use. Check with your team before you undo it."
)
_MASKED_RULE: Final = (
    "The value is masked, so an ignore rule would suppress anyone's later edits too. If the value is "
    "intended, accept it instead"
)
_DELETED_ON_PURPOSE: Final = "If it was deleted on purpose, remove it from the template, and deploy"
_SEPARATE: Final = "This value may be from a separate edit. Check that it should be undone too."


class Option(NamedTuple):
    """A finding in a form. An `is_optional` one has a checkbox, and is left out by default."""

    id: str
    path: str
    is_optional: bool = False
    warning: str = ""


class ResponseChoice(NamedTuple):
    """One way to respond. Without `options`, it has no button, and `steps` say why and what to do."""

    options: Sequence[Option] = ()
    steps: Sequence[NextStep] = ()

    def select_ids(self, checked: Sequence[str]) -> list[str]:
        """Return the ids to act on. A form cannot add one that the page did not offer."""
        return [option.id for option in self.options if option.id in checked or not option.is_optional]


@dataclass(frozen=True)
class StoredEdit:
    """An edit as the finding history has it now.

    Attributes:
        named: Those of its `items` that the URL names. A response includes them, and `leading` is the first.
    """

    session: ReviewSession
    stack: StackView
    entry: Entry
    items: Sequence[SelectedFinding]
    named: Sequence[SelectedFinding]

    @property
    def leading(self) -> SelectedFinding:
        return self.named[0]

    @property
    def name(self) -> str:
        return self.entry.resource.name

    @property
    def is_open(self) -> bool:
        tracked = self.leading.stored.tracked
        return tracked is not None and tracked.is_open

    @property
    def is_newer_than_stack(self) -> bool:
        """Whether `stack` was loaded before the last scan, and may lack some of these findings."""
        history = self.leading.stored.history
        return (
            history is not None and format_optional_timestamp(history.updated_at) > self.stack.row.updated_at
        )

    @property
    def suppression_kind(self) -> SuppressionKind | None:
        """Set if the edit is accepted or ignored, so that a person can withdraw that."""
        suppression = self.leading.suppression
        if suppression and suppression.is_exception:
            return suppression.kind
        return None

    @property
    def fingerprint(self) -> str:
        """Identifies the values and the offered ids. A finding keeps its id if its value changes."""
        shown = [
            self.leading.id,
            sorted(identify_values(self.items)),
            list(map(sorted, self._offer)),
            self.tool_role,
        ]
        return hashlib.sha256(format_json(shown).encode(errors="replace")).hexdigest()

    @property
    def plan_ids(self) -> list[str]:
        """The plans that await approval for any of its findings."""
        ids = {item.id for item in self.items}
        return sorted({row.plan_id for row in self.stack.row.findings if row.id in ids and row.plan_id})

    @property
    def links(self) -> dict[str, str]:
        """Pages of the AWS console, by label. A stored report could name any URL."""
        links = {}
        report = self.leading.stored.report
        if report and self.leading.finding:
            links["Open in the AWS console"] = report.get_identifiers(self.leading.finding).get(
                "consoleUrl", ""
            )
        if self.entry.who:
            links["CloudTrail event"] = self.entry.who.url
        return {label: url for label, url in links.items() if is_console_url(url)}

    @property
    def tool_role(self) -> str:
        """The role to which an ignore rule can be limited, or ""."""
        tracked = self.leading.stored.tracked
        if tracked is None:
            return ""
        return tracked.status.tool_role

    @property
    def needs_role(self) -> bool:
        """Whether an ignore rule must be limited to `tool_role`, because the value is masked."""
        finding = self.leading.finding
        return finding is not None and self._commands.needs_role_to_ignore(finding)

    @cached_property
    def choices(self) -> dict[str, ResponseChoice]:
        """The responses to an open edit, by name. Empty if no stored report has its values."""
        finding = self._findings.get(self.leading.id)
        if finding is None or not self.is_open:
            return {}
        choices = {"revert": self.revertible}
        if self.revertible.options and not self._commands.gate:
            choices["revert"] = self.offer_command(self.revertible.select_ids(checked=[]))
        if finding.path and not finding.severity.is_leaked_key:
            choices["accept"] = self._offer_accept(finding)
            choices["ignore"] = self._offer_ignore(finding)
        if self._commands.can_keep(finding) and not finding.is_masked:
            choices["keep"] = self._offer_keep()
        elif not (finding.path or self._commands.failed_status or find_managing_tool(self.stack.row.ref)):
            choices["keep"] = ResponseChoice(steps=[NextStep(_DELETED_ON_PURPOSE)])
        return choices

    @cached_property
    def _findings(self) -> dict[str, Finding]:
        """The reported values by id, the leading one first. The history can know an author that they lack."""
        return {
            item.id: replace(item.finding, status=item.stored.tracked.status)
            for item in (self.leading, *self.items)
            if item.finding and item.stored.tracked
        }

    @cached_property
    def _commands(self) -> StackCommands:
        report = self.leading.stored.report
        if report is None:
            return StackCommands(self.stack.row.ref)
        commands = StackCommands.from_scan_report(report)
        if profile := self.session.profile:
            return replace(commands, options=(*commands.options, f"--profile={profile}"))
        return commands

    @cached_property
    def _offer(self) -> Offer:
        """That of the alert, which had only the findings of one scan."""
        report = self.leading.stored.report
        if report is None:
            return Offer()
        alerted = [item for item in self.entry.findings if item.seen_at == self.leading.details.seen_at]
        return select_offer(self._commands, Entry(alerted), report.findings, self.leading.id)

    def find_larger_revert(self, bucket: ReportBucket) -> RevertGroup | None:
        """Return the author's command, if it reverts more than this edit's form. Raises PublishError."""
        included = set(self.revertible.select_ids(checked=[]))
        if not included:
            return None
        group = load_revert_group(bucket, self.leading.stored, self._commands)
        if group and not included.issuperset(group.ids):
            return group
        return None

    def offer_command(self, ids: Sequence[str]) -> ResponseChoice:
        """Return the command that reverts findings of a stack without a gate."""
        if not ids:
            return ResponseChoice()
        text = "Driftwarden is not set up to revert this stack. To revert it with your own permissions"
        return ResponseChoice(steps=[NextStep(text, self._commands.format_revert_of_ids(ids))])

    @cached_property
    def revertible(self) -> ResponseChoice:
        """The values that a revert can restore, with or without a gate."""
        leading = self._findings.get(self.leading.id)
        report = self.leading.stored.report
        if leading is None or report is None or not self.is_open:
            return ResponseChoice()
        commands = self._commands
        if advice := commands.find_revert_advice(leading):
            if not leading.path:  # The steps say how to recover a deleted resource.
                return ResponseChoice(steps=list(commands.iter_remediation_steps([leading])))
            return ResponseChoice(steps=[NextStep(advice)])
        if self.stack.row.is_excluded:
            return ResponseChoice(
                steps=[NextStep("To revert it, remove the stack's exclusion from the rule file")]
            )

        options = []
        steps = [*iter_rejection_steps(self._findings.values())]
        for finding in self._findings.values():
            option = self._build_option(finding, self._offer.reverted, _SEPARATE)
            if advice := commands.find_revert_advice(finding):
                steps.append(NextStep(f"{option.path} stays. {advice}"))
            else:
                options.append(
                    option._replace(warning=self._warn_of_revert(finding, report) or option.warning)
                )
        return ResponseChoice(options, steps)

    def _warn_of_revert(self, finding: Finding, report: ScanReport) -> str:
        """Return why a value may have to stay, or ""."""
        if finding.is_masked:
            return _MASKED
        if any(may_be_release(item.stored.tracked) for item in self.items):
            return _RELEASE
        if finding.id in self._offer.reverted[1:]:
            return ""  # `select_offer` has judged it with the rest of its request.
        if not (may_be_containment(finding) or may_replace_containment(finding, report.findings)):
            return ""
        if is_likely_containment(finding):
            return _CONTAINMENT
        return _SUSPECTED

    def _offer_accept(self, leading: Finding) -> ResponseChoice:
        if status := self._commands.failed_status:
            text = (
                f"The stack is {status}, so a failed stack update may have changed this value. Repair the "
                "stack first"
            )
            return ResponseChoice(steps=[NextStep(text)])
        try:
            review_finding(self.session, replace(self.leading, is_named=True))
        except NotAcceptableError as error:
            return ResponseChoice(steps=[NextStep(f"This value cannot be accepted: {error}")])
        command = self._commands.format_suppress_command("accept", leading, others=self._offer.accepted[1:])
        if steps := self._explain_other_account(command):
            return ResponseChoice(steps=steps)
        findings = filter(self._commands.can_accept, self._findings.values())
        return ResponseChoice([self._build_option(finding, self._offer.accepted) for finding in findings])

    def _offer_ignore(self, leading: Finding) -> ResponseChoice:
        commands = self._commands
        if not commands.can_ignore(leading):
            text = (
                "An ignore rule expects only another role to change this property, so whoever made this edit "
                "may be an intruder"
            )
            if not leading.rule_roles:
                text = _MASKED_RULE
            return ResponseChoice(steps=[NextStep(text)])
        command = commands.format_suppress_command("ignore", leading)
        if self.entry.level is SeverityLevel.CRITICAL:
            text = "An ignore rule is seldom right for a critical edit. To add the rule anyway, run"
            return ResponseChoice(steps=[NextStep(text, command)])
        if steps := self._explain_other_account(command):
            return ResponseChoice(steps=steps)
        # The form's only role is that of the leading finding.
        findings = [
            finding
            for finding in filter(commands.can_ignore, self._findings.values())
            if self.needs_role or not commands.needs_role_to_ignore(finding)
        ]
        return ResponseChoice([self._build_option(finding, [leading.id]) for finding in findings])

    def _offer_keep(self) -> ResponseChoice:
        first, *others = filter(self._commands.can_keep, self._findings.values())
        others = [item for item in others if item.id in self._offer.accepted]
        arguments = [word for item in others for word in ("--only", item.id)]
        is_from_app = bool(self.entry.resource.construct_path)
        steps = [step for item in (first, *others) for step in self._commands.iter_hazard_steps(item)]
        steps.append(self._commands.build_keep_step(first, *arguments, is_from_app=is_from_app))
        return ResponseChoice(steps=steps)

    def offer_withdrawal(self, rules: Sequence[IgnoreRule] | None) -> ResponseChoice:
        """Return how to withdraw what suppresses the edit, for a page that cannot preview that.

        Args:
            rules: Those of the stack's rule file, or None if it could not be read.
        """
        ids = [item.id for item in self.items]
        verb = "accept" if self.suppression_kind is SuppressionKind.ACCEPTANCE else "ignore"
        command = format_cli_command(
            self.session.deployment_name, verb, *ids, "--withdraw", *self._commands.options
        )
        if steps := self._explain_other_account(command):
            return ResponseChoice(steps=steps)
        if self.suppression_kind is SuppressionKind.RULE and (problem := self._explain_shared_rule(rules)):
            return ResponseChoice(steps=[NextStep(f"{problem}. To remove the rule, run", command)])
        return ResponseChoice([Option(item.id, format_path(item.path)) for item in self.items])

    def _explain_shared_rule(self, rules: Sequence[IgnoreRule] | None) -> str:
        """Return "" if the rules that suppress the edit are known to cover only its stack."""
        items = list(map(self._add_key, self.items))
        hiding = [[rule for rule in rules or () if hides_finding(rule, item)] for item in items]
        if not (all(hiding) and all(item.finding for item in self.items)):
            return "The last scan could not check which stacks the ignore rule covers"
        for rule in chain.from_iterable(hiding):
            if not rule.is_limited_to(self.leading.stack):
                return f"The ignore rule applies to {rule.scope}, and an input may change only one stack"
        return ""

    def _add_key(self, item: SelectedFinding) -> SelectedFinding:
        """A finding from a stored report lacks the key, with which a scanner spares a pin's slow hash."""
        if item.finding is None:
            return item
        return replace(item, finding=replace(item.finding, value_key=self.session.load_key()))

    def _explain_other_account(self, command: str) -> list[NextStep]:
        """The acceptances and rules of a cdkd stack are in the state bucket of its own account."""
        row = self.stack.row
        if row.source is not SourceKind.CDKD or row.account == self.session.account:
            return []
        text = (
            f"This stack's acceptances and ignore rules are stored in account {row.account}. With a role "
            "there, run"
        )
        return [NextStep(text, f"{command} --role-arn ROLE_ARN")]

    def _build_option(self, finding: Finding, included: Sequence[str], warning: str = "") -> Option:
        path = format_path(finding.path) or "the deleted resource"
        if finding.id in included or any(item.id == finding.id for item in self.named):
            return Option(finding.id, path)
        return Option(finding.id, path, is_optional=True, warning=warning)


def build_edits(
    session: ReviewSession, stack: StackView, findings: Iterable[StoredFinding], named: Sequence[str] | None
) -> list[StoredEdit]:
    """Group the findings of a stack into edits, and return those that have one of the `named` ids.

    With None, return every edit, as if its worst finding were named.
    """
    selected = map(_drop_outdated_report, findings)
    items = {item.id: item for item in map(SelectedFinding.from_history, selected)}

    edits = []
    for entry in describe_edits(map(_describe_state, items.values())):
        own = {item.id: items[item.id] for item in entry.findings}
        ids = [entry.findings[0].id] if named is None else named
        if own_named := [own[finding_id] for finding_id in ids if finding_id in own]:
            edits.append(StoredEdit(session, stack, entry, list(own.values()), own_named))
    return edits


def _drop_outdated_report(stored: StoredFinding) -> StoredFinding:
    """Until a scan has stored its report, the latest one can have another value than the history."""
    tracked = stored.tracked
    finding = stored.finding
    if tracked and tracked.is_open and finding and not has_redacted_value(tracked.live_hash, finding):
        return replace(stored, report=None)
    return stored


def identify_values(items: Iterable[SelectedFinding]) -> set[tuple[str, ...]]:
    """Return the id, the severity and the hash of the live value of each finding."""
    values: set[tuple[str, ...]] = set()
    for item in items:
        tracked = item.stored.tracked
        live_hash = tracked.live_hash if tracked else ""
        values.add((item.id, item.level, live_hash))
    return values


def _describe_state(item: SelectedFinding) -> FindingView:
    """A report has the values of its scan. Only the history knows what has happened since."""
    details = replace(item.details, suppression=item.suppression)
    tracked = item.stored.tracked
    history = item.stored.history
    if tracked is None or history is None:
        return details
    if item.suppression:
        # The entry that closed at the acceptance outlasts the value.
        if tracked.is_open or any(other.key == tracked.key for other in history.suppressed):
            return details
        reason = f"scans no longer find this difference, which was {describe_suppression(item.suppression)}"
        return replace(details, suppression=None, end_reason=reason)
    if tracked.is_open:
        return replace(details, is_unchecked=tracked.state is FindingState.UNKNOWN)
    return replace(
        details, end_reason=tracked.end_reason or tracked.state, remains_live=tracked.closure.remains_live
    )
