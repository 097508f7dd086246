"""Vote counting for deployments that require several approvals."""

from __future__ import annotations

from dataclasses import dataclass

from driftwarden.core.errors import UnverifiedInvocationError
from driftwarden.remediation.approval.documents import Decision
from driftwarden.remediation.approval.execution_verifier import ExecutionInfo
from driftwarden.remediation.approval.rules import matches_execution_input
from runtime.gate import GateEnvironment


@dataclass(frozen=True, slots=True)
class VoteCounter:
    """Counts a run's approvals. A stored vote counts only if its `decide` execution confirms it."""

    environment: GateEnvironment
    run: ExecutionInfo

    def add_vote(self, decision: Decision) -> Decision:
        """Store an approval and return it with the other approvals listed in `votes`."""
        store = self.environment.audit_store
        store.put_vote(decision)
        # Listed afterwards, so that the later of two concurrent votes sees both.
        stored = store.list_votes(decision.plan_id, decision.number)
        counted = {vote.execution for vote in stored if self._is_genuine(vote, decision)}
        return decision.model_copy(update={"votes": sorted(counted - {decision.execution})})

    def count_missing(self, decision: Decision) -> int:
        """Return the number of approvals still required."""
        return max(self.environment.approvals - 1 - len(decision.votes), 0)

    def _is_genuine(self, vote: Decision, decision: Decision) -> bool:
        """Return whether a `decide` execution submitted this vote for this run."""
        try:
            source = self.environment.verifier.require_execution(vote.execution, self.environment.decide_arn)
        except UnverifiedInvocationError:
            return False
        matches_input = matches_execution_input(vote, source.input, by_approver=True)
        return (
            vote.run_fields == decision.run_fields
            and matches_input
            and vote.decision == "approve"
            and source.started_at >= self.run.started_at
        )
