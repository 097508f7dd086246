"""Storage of the approval gate's documents in the reports bucket.

Write-once documents use conditional writes. Encryption at rest is the bucket's default.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, TypeVar

from pydantic import ValidationError

from driftwarden.clients import Clients
from driftwarden.errors import PlanMismatch, PublishError, UnknownPlan
from driftwarden.gate import keys
from driftwarden.gate.documents import (
    Approval,
    Decision,
    PlanDocument,
    ResourceResult,
    RunOutcome,
    Verification,
)
from driftwarden.gate.rules import already_decided, checked
from driftwarden.model import StackRef
from driftwarden.refusals import code_of
from driftwarden.remedy.digest import digest_of
from driftwarden.remedy.steps import Status
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.reports_bucket.location import ReportLocation
from driftwarden.wording.json_model import StoredModel

_TAKEN: Final = "PreconditionFailed"
# Returned during a concurrent write to the same key. A retry shows which writer won.
_CONFLICT: Final = "ConditionalRequestConflict"
_ATTEMPTS: Final = 4

M = TypeVar("M", bound=StoredModel)


class Archive:
    """Reads and writes plans, approval requests, decisions and results in S3.

    Every method raises PublishError if an S3 call fails.

    Args:
        clients: AWS client factory.
        bucket: Name of the reports bucket.
        owner: Account id to send as `ExpectedBucketOwner`.
    """

    def __init__(self, clients: Clients, bucket: str, *, owner: str | None = None) -> None:
        self._bucket = ReportBucket(clients, bucket, owner=owner)

    def location(self, key: str) -> ReportLocation:
        """Return the location of the object at `key`, for use in links."""
        return self._bucket.location(key)

    def keep_plan(self, plan: PlanDocument) -> str:
        """Store a plan unless it already exists, and return its object key."""
        key = keys.plan_key(plan.plan.ref, plan.plan_id)
        self._create(key, plan)
        return key

    def plan(self, ref: StackRef, plan_id: str) -> PlanDocument:
        """Load a plan and verify that its content matches its id and stack.

        Raises:
            UnknownPlan: The plan does not exist or is not accessible.
            PlanMismatch: The stored plan was modified or belongs to another stack.
        """
        found = self._get(keys.plan_key(ref, plan_id), PlanDocument)
        if found is None:
            raise UnknownPlan(
                f"There is no plan {plan_id} for stack {ref.name} in {ref.region}, or access was denied."
            )
        return checked(found, plan_id, ref)

    def ask(self, approval: Approval) -> None:
        """Store an approval request. Idempotent per task token."""
        self._create(keys.approval_key(approval.plan_id, approval.number, approval.task_token), approval)

    def approvals(self, plan_id: str) -> list[Approval]:
        """Return the approval requests for a plan, newest first.

        Raises:
            UnknownPlan: Approval was never requested for the plan.
        """
        found = [self._get(key, Approval) for key in self._keys(keys.approval_prefix(plan_id))]
        asked = [one for one in found if one is not None]
        if not asked:
            raise UnknownPlan(
                f"No approval is pending for plan {plan_id}. Copy the plan id from the notification."
            )
        return sorted(asked, key=lambda one: (one.number, one.requested_at), reverse=True)

    def decide(self, decision: Decision) -> Decision:
        """Store a run's decision unless one already exists.

        Returns:
            `decision`, or an existing decision that already counts it as a vote.

        Raises:
            AlreadyDecided: A different decision was stored first.
        """
        if self._create(keys.decision_key(decision.plan_id, decision.number), decision):
            return decision
        standing = self.decision(decision.plan_id, decision.number)
        if standing is None or decision.execution not in standing.executions:
            raise already_decided(standing or decision)
        return standing

    def decision(self, plan_id: str, number: int) -> Decision | None:
        """Return the decision for run `number` of a plan, or None if there is none."""
        return self._get(keys.decision_key(plan_id, number), Decision)

    def is_decided(self, plan_id: str, number: int) -> bool:
        """Return whether any object, valid or not, exists at the run's decision key."""
        return self._bucket.get(keys.decision_key(plan_id, number)) is not None

    def vote(self, decision: Decision) -> None:
        """Store one of several required approvals. Idempotent per `decide` execution."""
        self._create(keys.vote_key(decision.plan_id, decision.number, decision.execution), decision)

    def votes(self, plan_id: str, number: int) -> list[Decision]:
        """Return the individual approvals stored for a run, skipping malformed objects."""
        found = [self._bucket.get(key) for key in self._keys(keys.vote_prefix(plan_id, number))]
        read = (_decision(one[0]) for one in found if one is not None)
        return [one for one in read if one is not None]

    def standing(self, plan_id: str, number: int) -> tuple[Decision | None, str]:
        """Load a run's decision without failing on malformed content.

        Returns:
            `(decision, etag)`; `(None, etag)` if the object is malformed; `(None, "")` if it does not exist.
        """
        key = keys.decision_key(plan_id, number)
        found = self._bucket.get(key)
        if found is None:
            return None, ""
        return _decision(found[0]), found[1]

    def set_right(self, decision: Decision, forged: str) -> None:
        """Overwrite a forged decision, provided that it still has the given ETag.

        Raises:
            AlreadyDecided: Another writer replaced the object first.
        """
        try:
            self._put(keys.decision_key(decision.plan_id, decision.number), decision, IfMatch=forged)
        except PublishError as error:
            if code_of(error.__cause__) not in (_TAKEN, _CONFLICT):
                raise
            raise already_decided(self.decision(decision.plan_id, decision.number) or decision) from error

    def start(self, result: ResourceResult) -> None:
        """Record that a resource's revert has started, unless it already has a result."""
        self._create(_result_key(result), result)

    def finish(self, result: ResourceResult) -> None:
        """Store a resource's final result, overwriting any earlier one."""
        self._put(_result_key(result), result)

    def results(self, decision: Decision) -> dict[str, ResourceResult]:
        """Return the stored results of the approved resources, keyed by logical id."""
        ref, plan_id, number = decision.ref, decision.plan_id, decision.number
        found = {
            name: self._get(keys.result_key(ref, plan_id, number, name), ResourceResult)
            for name in decision.logical_ids
        }
        return {name: result for name, result in found.items() if result is not None}

    def keep_verification(self, verification: Verification) -> None:
        """Store the result of the rescan that follows a revert."""
        key = keys.verification_key(verification.ref, verification.plan_id, verification.number)
        self._put(key, verification)

    def verification(self, ref: StackRef, plan_id: str, number: int) -> Verification | None:
        """Return the result of a run's post-revert rescan, or None if there is none."""
        return self._get(keys.verification_key(ref, plan_id, number), Verification)

    def keep_outcome(self, outcome: RunOutcome, run: str) -> str:
        """Store the outcome of the execution named `run`, and return its object key."""
        key = keys.outcome_key(outcome.ref, run)
        self._put(key, outcome)
        return key

    def outcome(self, ref: StackRef, run: str) -> RunOutcome | None:
        """Return the outcome of the execution named `run`, or None if there is none."""
        return self._get(keys.outcome_key(ref, run), RunOutcome)

    def find_plan(self, plan_id: str) -> PlanDocument:
        """Search all stacks for a plan by id. Requires s3:ListBucket.

        Raises:
            UnknownPlan: No plan has this id.
            PlanMismatch: The stored plan was modified.
        """
        for key in self._keys("plans/"):
            if key.endswith(f"/{plan_id}.json") and (found := self._get(key, PlanDocument)):
                return checked(found, plan_id, found.plan.ref)
        raise UnknownPlan(f"There is no plan {plan_id} in s3://{self._bucket.name}/plans/.")

    def _create(self, key: str, document: StoredModel) -> bool:
        """Write the object unless it exists, and return whether it was written."""
        for attempt in range(1, _ATTEMPTS + 1):
            try:
                self._put(key, document, IfNoneMatch="*")
            except PublishError as error:
                code = code_of(error.__cause__)
                if code == _TAKEN:
                    return False
                if code != _CONFLICT or attempt == _ATTEMPTS:
                    raise
            else:
                return True
        raise AssertionError("the last attempt returns or raises")

    def _put(self, key: str, document: StoredModel, **condition: str) -> None:
        self._bucket.put(key, document.json_bytes(), **condition)

    def _get(self, key: str, model: type[M]) -> M | None:
        found = self._bucket.get(key)
        if found is None:
            return None
        try:
            return model.model_validate_json(found[0])
        except ValidationError:
            raise PlanMismatch(
                f"s3://{self._bucket.name}/{key} is not a valid document. No action was taken. "
                "Check the object's version history to find who wrote it."
            ) from None

    def _keys(self, prefix: str) -> Iterator[str]:
        return (entry["Key"] for entry in self._bucket.entries(prefix))


def _decision(body: bytes) -> Decision | None:
    try:
        return Decision.model_validate_json(body)
    except ValidationError:
        return None


def digest(decision: Decision) -> str:
    """Return the digest that Step Functions carries to detect tampering with the stored decision."""
    return digest_of(decision.plain())


def final(result: ResourceResult) -> bool:
    """Return whether the resource's revert has finished, successfully or not."""
    return result.status is not Status.STARTED


def _result_key(result: ResourceResult) -> str:
    return keys.result_key(result.ref, result.plan_id, result.number, result.logical_id)
