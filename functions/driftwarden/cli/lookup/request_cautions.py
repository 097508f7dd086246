"""Says what an acceptance or an ignore rule does to the revert requests that await approval."""

from collections.abc import Iterable, Iterator
from datetime import UTC, datetime

from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.session import CommandSession
from driftwarden.core.errors import PublishError
from driftwarden.core.grouping import group_by
from driftwarden.gate.documents import shorten_id
from driftwarden.gate.event_log import list_open_requests
from driftwarden.responses.proposal import Proposal


def iter_request_cautions(proposal: Proposal, requests: Iterable[set[str]]) -> Iterator[str]:
    """Yield a caution for each request that the proposal affects. A request is the ids of its findings."""
    response = "ignore rule" if proposal.rule_diff else "acceptance"
    hidden = {item.id for _, entry in proposal.entries for item in entry.findings}
    for planned in requests:
        if planned <= hidden:
            yield (
                f"A revert of this edit is awaiting approval. The {response} ends that request, and "
                "withdrawing it does not bring the request back."
            )
        elif planned & hidden:
            yield (
                "A revert of this edit is awaiting approval. That request stays open, but it cannot undo a "
                f"value that the {response} covers."
            )


def warn_about_requests(session: CommandSession, proposal: Proposal) -> None:
    """Print those cautions. A local rule file has no effect on a deployment's requests."""
    is_tracked = any(item.stored.tracked for item in proposal.findings)
    if session.ignore_file or not (is_tracked and proposal.question):
        return

    def warn_unknown(error: object) -> None:
        session.out.warn(f"it is unknown whether this ends a revert request. {error}")

    try:
        events = list(list_open_requests(require_reports_bucket(session), datetime.now(UTC), warn_unknown))
    except PublishError as error:
        warn_unknown(error)
        return
    for plan_events in group_by(events, lambda event: event.plan_id).values():
        for text in iter_request_cautions(proposal, [{event.finding_id for event in plan_events}]):
            session.out.warn(f"plan {shorten_id(plan_events[0].plan_id)}: {text}")
