"""Updates a stack's finding history after a verified revert."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from driftwarden.errors import DriftwardenError
from driftwarden.gate.chosen import covers, name_of, pushed_back, removable
from driftwarden.gate.documents import Decision, Proof, RunOutcome
from driftwarden.life.findings import reverted
from driftwarden.life.store import load, save
from driftwarden.model import StackId
from driftwarden.remedy.steps import PlanContent, Status
from driftwarden.reports_bucket.bucket import ReportBucket
from runtime.function import logger
from runtime.gate import GateEnvironment

_TRIES: Final = 3


def _places(plan: PlanContent, decision: Decision | None) -> Iterator[tuple[str, str]]:
    """Yield `(logical_id, path)` for each approved change and removal."""
    if decision is None:
        return
    for chosen, offer in ((decision.resources, pushed_back(plan)), (decision.removals, removable(plan))):
        for one in chosen:
            yield from ((name_of(one), path) for path in offer.get(name_of(one), ()) if covers(one, path))


def note_reverted(outcome: RunOutcome, environment: GateEnvironment) -> None:
    """Mark the findings that a verified revert resolved.

    Failures are only logged, because the next scan resolves the findings anyway.
    """
    proof = outcome.verification.resources if outcome.verification else ()
    done = {one.logical_id for one in outcome.results if one.status is Status.REVERTED}
    names = done & {one.logical_id for one in proof if one.proof is Proof.IN_SYNC}
    if not names or outcome.plan_id is None:
        return
    try:
        plan = environment.archive.plan(outcome.ref, outcome.plan_id).plan
        places = {place for place in _places(plan, outcome.decision) if place[0] in names}
        bucket = ReportBucket(
            environment.clients, environment.reports_bucket, owner=environment.reports_bucket_owner
        )
        stack = StackId.of(outcome.ref, plan.account)
        for _ in range(_TRIES):
            kept = load(bucket, stack)
            if kept.etag is None or save(
                bucket, stack, reverted(kept.history, places, outcome.ended_at), kept.etag
            ):
                return
    except DriftwardenError:
        logger.exception("Failed to mark findings as reverted")
