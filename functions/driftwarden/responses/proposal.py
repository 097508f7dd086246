"""A change that waits for confirmation, and its result."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field

from driftwarden.core.advice import format_stack_command
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError, StateWriteUnconfirmed, UsageError
from driftwarden.core.grouping import group_by
from driftwarden.core.stacks import StackId
from driftwarden.findings.model.author import AuthorState
from driftwarden.findings.model.finding import SUPPRESSED_STATES, FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import load_valid_history
from driftwarden.responses.fields import normalize_expiry
from driftwarden.responses.rescan import rescan_stacks
from driftwarden.responses.selection import SelectedFinding
from driftwarden.responses.session import ResponseSession
from driftwarden.wording.description import Entry, describe_edits


@dataclass(frozen=True, slots=True, kw_only=True)
class ProposalResult:
    """What the scanners found after a proposal was applied.

    Attributes:
        still_open: The proposal's findings that are open after the rescan, with their previewed values.
        awaits_author: The ids of those that a rule with `by` covers once CloudTrail confirms their author.
        is_rescanned: Whether they were all checked again. If not, `still_open` may be incomplete.
        closed: A sentence for each of them that has closed because its value is no longer drift, by id.
        notes: What to expect from now on. The session's output has them too.
    """

    still_open: Sequence[SelectedFinding] = ()
    awaits_author: Collection[str] = ()
    is_rescanned: bool = False
    closed: Mapping[str, str] = field(default_factory=dict)
    notes: Sequence[str] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Proposal:
    """The redacted preview of a change, and the function that makes it.

    Attributes:
        question: What to confirm. It is empty if nothing would change.
        findings: The selected findings.
        entries: All edits that the change affects, with their values.
        rule_diff: The change of the rule files. Each line starts with "+", "-" or a space.
        scope: Sentences about where new ignore rules apply, and how to widen them.
        warnings: Cautions about the change. Those about the lookup, such as a skipped id, are in the
            session's output.
        apply: Stores the previewed change without reading the values again, and runs the scanners. It raises
            DriftwardenError if the write fails, or if the rule file or an affected acceptance has changed.
    """

    question: str
    findings: Sequence[SelectedFinding]
    entries: Sequence[tuple[StackId, Entry]]
    rule_diff: Sequence[str] = ()
    scope: Sequence[str] = ()
    warnings: Sequence[str] = ()
    apply: Callable[[], ProposalResult] = field(repr=False)

    def changes_only(self, stack: StackId) -> bool:
        """Return whether all affected edits are in one stack. No button or input may act on several.

        A rule can name a pattern, and a name can be in many accounts.
        """
        return all(other == stack for other, _ in self.entries)


def parse_optional_expiry(text: str) -> str:
    """Return the last day as YYYY-MM-DD, or "" for an empty text. Raises UsageError."""
    if not text:
        return ""
    try:
        return normalize_expiry(text)
    except ValueError as error:
        raise UsageError(f"Invalid expiry: {error}") from None


def list_entries(findings: Iterable[SelectedFinding]) -> list[tuple[StackId, Entry]]:
    """Group findings into the edits of each stack."""
    entries = []
    for stack, group in group_by(findings, lambda item: item.stack).items():
        entries += [(stack, entry) for entry in describe_edits(item.details for item in group)]
    return entries


def format_rule_diff(session: ResponseSession, diff: Iterable[str]) -> list[str]:
    """Redact a unified diff, and separate its hunks by an ellipsis instead of their headers."""
    lines = []
    for line in diff:
        if not line.startswith("@@"):
            lines.append(line[0] + session.redactor.sanitize_text(line[1:]))
        elif lines:
            lines.append(" ...")
    return lines


@contextmanager
def advise_on_unknown_outcome(session: ResponseSession, stack: StackId) -> Iterator[None]:
    """If S3 does not confirm a write in the block, add to the error how to find out whether it was stored."""
    try:
        yield
    except StateWriteUnconfirmed as error:
        command = format_stack_command(session.deployment_name, "scan", stack)
        advice = f"To find out, scan the stack and check whether the finding is open: `{command}`"
        raise StateWriteUnconfirmed(*error.lines, advice) from error


def describe_closed(history: FindingHistory, findings: Iterable[SelectedFinding]) -> dict[str, str]:
    """Return a sentence for each finding that the history has as neither open nor suppressed, by id."""
    known = history.findings_by_id
    sentences = {}
    for item in findings:
        tracked = known.get(item.id)
        if tracked and not (tracked.is_open or tracked.suppression or tracked.state in SUPPRESSED_STATES):
            sentences[item.id] = f"The finding on {item.location} has closed: {tracked.end_reason}."
    return sentences


def rescan_findings(
    session: ResponseSession, stacks: Collection[StackId], findings: Sequence[SelectedFinding]
) -> ProposalResult:
    """Run the scanners of the stacks, and return which findings are then open. A failure only warns."""

    def load(stack: StackId) -> FindingHistory | PublishError:
        try:
            return load_valid_history(session.open_reports(), stack)
        except PublishError as error:
            return error

    states: dict[str, FindingState] = {}
    waiting: set[str] = set()
    closed: dict[str, str] = {}
    unknown = set(stacks)
    by_stack = group_by(findings, lambda item: item.stack)
    scanned = rescan_stacks(session, stacks)
    for stack, history in zip(scanned, map_concurrently(load, scanned), strict=True):
        if isinstance(history, PublishError):
            session.out.warn(f"the result of the scan of {stack.description} is unknown. {history}")
            continue
        states |= {history.get_id(finding): finding.state for finding in history.open_findings}
        waiting.update(map(history.get_id, filter(_awaits_author, history.open_findings)))
        closed |= describe_closed(history, by_stack.get(stack, ()))
        unknown.remove(stack)

    still_open = []
    for item in findings:
        if states.get(item.id) is FindingState.UNKNOWN:
            session.out.warn(
                f"your change was stored, but the scan that followed could not check {item.location}."
            )
            unknown.add(item.stack)
        elif item.id in states:
            still_open.append(item)
    return ProposalResult(
        still_open=still_open,
        awaits_author=waiting.intersection(item.id for item in still_open),
        is_rescanned=not unknown,
        closed=closed,
    )


def _awaits_author(finding: TrackedFinding) -> bool:
    """Return whether a rule with `by` covers the value, and CloudTrail can still confirm that rule's role."""
    author = finding.attribution.author
    roles = finding.assessment.rule_roles
    if not (roles and author) or author.state is not AuthorState.PENDING or author.lookup_error == "denied":
        return False
    return all(writer.is_among(roles) for writer in author.identities) and author.keeps_only_parts_of(roles)


def confirm_hidden(session: ResponseSession, findings: Sequence[SelectedFinding]) -> ProposalResult:
    """Run the scanners of findings that were just accepted or ignored, and warn of each that stays open."""
    result = rescan_findings(session, {item.stack for item in findings}, findings)
    for item in result.still_open:
        if item.id in result.awaits_author:
            session.out.warn(
                f"the ignore rule applies to {item.location} once CloudTrail confirms that the rule's role "
                "made this edit, which can take 15 minutes. The finding stays open until a scan after that."
            )
            continue
        session.out.warn(f"{item.location} is still open after a new scan. {session.point_to_value(item.id)}")
    return result
