"""Vote counting for deployments that require several approvals."""

from __future__ import annotations

from driftwarden.errors import ForgedCall, UsageError
from driftwarden.frozen import dataclass
from driftwarden.gate.documents import Decision
from driftwarden.gate.rules import is_claimed
from driftwarden.gate.witness import Seen
from runtime.gate import GateEnvironment


@dataclass(frozen=True, slots=True)
class Ballot:
    """Counts a run's approvals. A stored vote counts only if its `decide` execution confirms it."""

    environment: GateEnvironment
    run: Seen

    def cast(self, decision: Decision) -> Decision:
        """Store an approval and return it with the other approvals listed in `votes`.

        Raises:
            UsageError: An earlier approval selected different changes.
        """
        others = [one for one in self._earlier(decision) if one.execution != decision.execution]
        for one in others:
            if (one.resources, one.removals) != (decision.resources, decision.removals):
                raise UsageError(
                    f"An earlier approval of plan {decision.plan_id} ({one.execution}) chose "
                    "other changes. Approve the same, or reject the plan and request the revert again."
                )
        self.environment.archive.vote(decision)
        # List again, so that the later of two concurrent votes sees both.
        counted = {one.execution for one in self._earlier(decision)} | {decision.execution}
        return decision.model_copy(update={"votes": sorted(counted - {decision.execution})})

    def missing(self, decision: Decision) -> int:
        """Return the number of approvals still required."""
        return max(self.environment.approvals - 1 - len(decision.votes), 0)

    def _earlier(self, decision: Decision) -> list[Decision]:
        stored = self.environment.archive.votes(decision.plan_id, decision.number)
        return [one for one in stored if self._is_genuine(one, decision)]

    def _is_genuine(self, vote: Decision, decision: Decision) -> bool:
        """Return whether a `decide` execution submitted this vote for this run."""
        about = (vote.plan_id, vote.number, vote.ref) == (decision.plan_id, decision.number, decision.ref)
        try:
            said = self.environment.witness.described(vote.execution, self.environment.decide_arn)
        except ForgedCall:
            return False
        claimed = is_claimed(vote, said.given, by_approver=True)
        return about and claimed and vote.decision == "approve" and said.started >= self.run.started
