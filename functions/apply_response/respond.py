"""Checks a response against its token, stores it, and says what happened.

The UI shows a preview and asks. Here the stack's page was the preview, so the token must prove that the
findings are still as that page showed them.
"""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final, NamedTuple

from apply_response.event import ResponseInput
from apply_response.session import ExecutionSession
from driftwarden.core.errors import UsageError
from driftwarden.core.findings import SuppressionKind
from driftwarden.core.formatting.names import join_names
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.value_key import ValueKey
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.responses.accept import WithdrawalProposal, propose_acceptance, propose_acceptance_withdrawal
from driftwarden.responses.ignore import RuleRequest, propose_rule_withdrawal, propose_rules
from driftwarden.responses.inputs import InputScope, has_shown_values, verify_token
from driftwarden.responses.proposal import Proposal, ProposalResult, describe_closed
from driftwarden.responses.scan import scan_stack
from driftwarden.responses.selection import SelectedFinding
from driftwarden.responses.stored import StoredFinding
from driftwarden.wording.description import to_sentence

_MAX_NAMED_FINDINGS: Final = 5
_OPEN_PAGE: Final = "Open the stack's page again, and review the current values."
_OUTCOMES: Final = {"accept": "accepted", "ignore": "ignored", "withdraw": "withdrawn"}


class ResponseOutcome(NamedTuple):
    """A word for programs, and sentences without values."""

    name: str
    sentences: Sequence[str]


def respond(session: ExecutionSession, request: ResponseInput) -> ResponseOutcome:
    """Carry out an input. Raises UsageError if it is refused, and DriftwardenError if AWS fails."""
    if request.action == "scan":
        if problem := scan_stack(session, session.stack):
            raise UsageError(problem)
        return ResponseOutcome("scanned", [f"The stack {session.stack.description} was scanned."])

    key = session.load_key()
    if key is None:
        raise UsageError(
            "The token cannot be checked, because values/key in the reports bucket is missing or cannot be "
            "read. Scan the stack, and use the input on its new page."
        )
    scope = InputScope(request.action, session.stack, request.findings, request.by)
    verify_token(request.token, scope, key, datetime.now(UTC))
    findings = _load_as_shown(session, request, key)

    proposal = _propose(session, request, findings)
    # The proposal has read the history again, and a scan may have changed it meanwhile.
    if not has_shown_values(
        request.token, filter(None, (item.stored.tracked for item in proposal.findings)), key
    ):
        raise UsageError(f"A scan has just changed this edit, so nothing was done. {_OPEN_PAGE}")
    if not proposal.changes_only(session.stack):
        raise UsageError(
            "Nothing was done, because this rule also covers edits in other stacks. Use `driftwarden "
            "ignore`, which lists them before it asks."
        )
    if not proposal.question:
        raise UsageError("The rule file already has this rule. Scan the stack to update its page.")
    result = proposal.apply()
    return ResponseOutcome(
        _OUTCOMES[request.action], list(_describe_result(session, request, proposal, result))
    )


def _load_as_shown(session: ExecutionSession, request: ResponseInput, key: ValueKey) -> list[TrackedFinding]:
    """Return the input's findings. Raises UsageError if they have changed since the page was written."""
    history = session.load_history()
    known = history.findings_by_id
    findings = [known[name] for name in request.findings if name in known]
    if findings and has_shown_values(request.token, findings, key):
        return findings

    items = [
        SelectedFinding.from_history(StoredFinding(session.stack, history, None, item)) for item in findings
    ]
    causes = list(describe_closed(history, items).values())
    causes += [
        to_sentence(f"The value of {item.location} is {finding.end_reason}")
        for item, finding in zip(items, findings, strict=True)
        if item.suppression
    ]
    raise UsageError(
        "Nothing was done, because the edit has changed, or someone has responded to it, since the page with "
        "this input was written.",
        *causes[:_MAX_NAMED_FINDINGS],
        _OPEN_PAGE,
    )


def _propose(
    session: ExecutionSession, request: ResponseInput, findings: Sequence[TrackedFinding]
) -> Proposal:
    if request.action == "accept":
        return propose_acceptance(session, request.findings, reason=request.reason, expires=request.last_day)
    if request.action == "withdraw":
        suppression = findings[0].suppression
        if suppression and suppression.kind is SuppressionKind.RULE:
            return propose_rule_withdrawal(session, request.findings)
        return propose_acceptance_withdrawal(session, request.findings)

    level = min((finding.level for finding in findings), key=lambda level: level.rank)
    # No page offers this, but a compromised scanner has the key too.
    if level is SeverityLevel.CRITICAL:
        raise UsageError(
            "An ignore rule is seldom right for a critical edit. To add the rule anyway, use `driftwarden "
            "ignore`."
        )
    rule = RuleRequest(reason=request.reason, by=request.by, max_severity=level, expires=request.last_day)
    return propose_rules(session, request.findings, rule)


def _describe_result(
    session: ExecutionSession, request: ResponseInput, proposal: Proposal, result: ProposalResult
) -> Iterator[str]:
    names = join_names([item.location for item in proposal.findings], _MAX_NAMED_FINDINGS)
    subject = f"{names} in stack {session.stack.description}"
    until = ", with no expiry"
    if request.last_day:
        until = f", until the end of {request.last_day} (UTC)"
    if request.action == "accept":
        yield f"Accepted the reviewed value of {subject}{until}. Any other value will alert again."
    elif request.action == "ignore":
        yield f"Added an ignore rule for {subject}{until}."
        if request.by:
            yield f"It covers only the edits of role {request.by}."
    else:
        response = "ignore rule" if proposal.rule_diff else "acceptance"
        yield f"Withdrew the {response} of {subject}."
        if isinstance(proposal, WithdrawalProposal) and proposal.ignored:
            yield "An ignore rule still covers this edit, so it will not alert until you withdraw that too."
    yield from map(to_sentence, (*result.notes, *proposal.warnings, *session.out.warnings))
    if result.is_rescanned:
        yield "The stack was scanned again, so its page is up to date."
