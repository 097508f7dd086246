"""Vote counting for deployments that require several approvals."""

from __future__ import annotations

from dataclasses import dataclass

from driftwarden.core.errors import UnverifiedInvocationError, UsageError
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
        """Store an approval and return it with the other approvals listed in `votes`.

        Raises:
            UsageError: An earlier approval selected different changes.
        """
        others = [
            vote for vote in self._list_verified_votes(decision) if vote.execution != decision.execution
        ]
        # Concurrent votes can disagree. A later vote may then join either of them.
        if others and not any(_has_same_selection(vote, decision) for vote in others):
            raise UsageError(
                f"An earlier approval of plan {decision.plan_id} ({others[0].execution}) selected "
                "other changes. Approve the same changes, or reject the plan and request the revert again."
            )
        self.environment.audit_store.put_vote(decision)
        # List again, so that the later of two concurrent votes sees both.
        counted = {
            vote.execution
            for vote in self._list_verified_votes(decision)
            if _has_same_selection(vote, decision)
        }
        return decision.model_copy(update={"votes": sorted(counted - {decision.execution})})

    def count_missing(self, decision: Decision) -> int:
        """Return the number of approvals still required."""
        return max(self.environment.approvals - 1 - len(decision.votes), 0)

    def _list_verified_votes(self, decision: Decision) -> list[Decision]:
        stored = self.environment.audit_store.list_votes(decision.plan_id, decision.number)
        return [vote for vote in stored if self._is_genuine(vote, decision)]

    def _is_genuine(self, vote: Decision, decision: Decision) -> bool:
        """Return whether a `decide` execution submitted this vote for this run."""
        is_same_run = (vote.plan_id, vote.number, vote.ref) == (
            decision.plan_id,
            decision.number,
            decision.ref,
        )
        try:
            source = self.environment.verifier.require_execution(vote.execution, self.environment.decide_arn)
        except UnverifiedInvocationError:
            return False
        matches_input = matches_execution_input(vote, source.input, by_approver=True)
        return (
            is_same_run
            and matches_input
            and vote.decision == "approve"
            and source.started_at >= self.run.started_at
        )


def _has_same_selection(first: Decision, second: Decision) -> bool:
    return (first.resources, first.removals) == (second.resources, second.removals)
