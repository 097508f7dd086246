"""S3 keys of the approval gate's documents in the reports bucket."""

import hashlib

from driftwarden.core.stacks import StackRef
from driftwarden.storage.keys import OUTCOMES, REQUEST_PAGES, encode_segment


def build_plan_key(ref: StackRef, plan_id: str) -> str:
    """Return `plans/{stack}/{region}/{planId}.json`. Plans are immutable."""
    return f"plans/{_build_stack_path(ref)}/{encode_segment(plan_id)}.json"


def build_approval_prefix(plan_id: str) -> str:
    """Return the key prefix of all approval requests for a plan."""
    return f"approvals/{encode_segment(plan_id)}/"


def build_approval_key(plan_id: str, number: int, task_token: str) -> str:
    """Return the key of an approval request. Each retry has a new task token and therefore a new key."""
    token_hash = hashlib.sha256(task_token.encode()).hexdigest()[:16]
    return f"{build_approval_prefix(plan_id)}{number}-{token_hash}.json"


def build_decision_key(plan_id: str, number: int) -> str:
    """Return the key of a run's single decision."""
    return f"decisions/{encode_segment(plan_id)}/{number}.json"


def build_vote_prefix(plan_id: str, number: int) -> str:
    """Return the key prefix of a run's individual approvals, used when several are required."""
    return f"decisions/{encode_segment(plan_id)}/{number}/"


def build_vote_key(plan_id: str, number: int, execution: str) -> str:
    """Return the key of the approval given by one `decide` execution."""
    token_hash = hashlib.sha256(execution.encode()).hexdigest()[:32]
    return f"{build_vote_prefix(plan_id, number)}{token_hash}.json"


def build_result_key(ref: StackRef, plan_id: str, number: int, logical_id: str) -> str:
    """Return the key of one resource's revert result."""
    return (
        f"results/{_build_stack_path(ref)}/{encode_segment(plan_id)}/{number}/"
        f"{encode_segment(logical_id)}.json"
    )


def build_verification_key(ref: StackRef, plan_id: str, number: int) -> str:
    """Return the key of a run's post-revert verification."""
    return f"verifications/{_build_stack_path(ref)}/{encode_segment(plan_id)}/{number}.json"


def build_outcome_key(ref: StackRef, run: str) -> str:
    """Return the key of the outcome of a run, given its id or the result of `build_request_name`."""
    return f"{OUTCOMES}{_build_stack_path(ref)}/{encode_segment(run)}.json"


def build_page_key(plan_id: str, number: int) -> str:
    """Return the key of a run's page. It has hidden values, so viewers and requesters cannot read it."""
    return f"{REQUEST_PAGES}{encode_segment(build_run_id(plan_id, number))}.html"


def build_request_name(execution: str) -> str:
    """Return `request-{execution}`, which names the outcome of a revert request that started no run.

    It cannot collide with an id from `build_run_id`.
    """
    return f"request-{execution}"


def build_run_id(plan_id: str, number: int) -> str:
    """Return `{planId}-{number}`, which names a run's outcome and events."""
    return f"{plan_id}-{number}"


def _build_stack_path(ref: StackRef) -> str:
    """Return `{stack}/{region}`. The account is omitted because the plan id already depends on it."""
    return f"{encode_segment(ref.qualified_name)}/{encode_segment(ref.region)}"
