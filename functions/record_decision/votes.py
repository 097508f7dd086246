"""Vote counting for deployments that require several approvals."""

from __future__ import annotations

from driftwarden.core.errors import UnverifiedInvocationError
from driftwarden.gate.documents import Decision
from driftwarden.gate.execution_verifier import ExecutionInfo
from runtime.gate import GateEnvironment


def add_vote(decision: Decision, run: ExecutionInfo, environment: GateEnvironment) -> Decision:
    """Store an approval and return it with the run's other approvals listed in `votes`.

    A stored vote counts only if its `decide` execution confirms it.
    """
    store = environment.audit_store
    store.put_vote(decision)
    # Listed afterwards, so that the later of two concurrent votes sees both.
    stored = store.list_votes(decision.plan_id, decision.number)
    counted = {vote.execution for vote in stored if _is_genuine(vote, decision, run, environment)}
    return decision.model_copy(update={"votes": sorted(counted - {decision.execution})})


def _is_genuine(vote: Decision, decision: Decision, run: ExecutionInfo, environment: GateEnvironment) -> bool:
    """Return whether a `decide` execution submitted this vote for this run."""
    try:
        source = environment.verifier.require_execution(vote.execution, environment.decide_arn)
    except UnverifiedInvocationError:
        return False
    is_submitted = environment.verifier.is_submitted_by(vote, source, run)
    return is_submitted and vote.run_fields == decision.run_fields and vote.decision == "approve"
