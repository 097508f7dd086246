"""What a stack's description says about its revision, and about whether it can be scanned or written."""

import hashlib
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from driftwarden.core.deployment_outputs import is_own_stack
from driftwarden.state.cloudformation.api import Item

_EMPTY_STATUSES: Final = frozenset({"REVIEW_IN_PROGRESS", "ROLLBACK_COMPLETE"})
_STABLE_STATUSES: Final = frozenset(
    f"{operation}_COMPLETE"
    for operation in ("CREATE", "UPDATE", "IMPORT", "UPDATE_ROLLBACK", "IMPORT_ROLLBACK", "EXPORT_ROLLBACK")
)
"""`EXPORT_ROLLBACK_COMPLETE` is the status of a resource that a failed stack refactor left in its stack."""
SUCCESS_STATUSES: Final = frozenset({"CREATE_COMPLETE", "UPDATE_COMPLETE", "IMPORT_COMPLETE"})


def is_stable_status(status: str) -> bool:
    """Return whether a stack or resource with this status was last deployed as its template declares."""
    return status in _STABLE_STATUSES


@dataclass(frozen=True, slots=True)
class StackDescription:
    """A `Stack` or `StackSummary` structure. Its parameters and outputs can contain secrets."""

    item: Item = field(repr=False)

    @property
    def arn(self) -> str:
        return str(self.item["StackId"])

    @property
    def name(self) -> str:
        return str(self.item["StackName"])

    @property
    def status(self) -> str:
        return str(self.item["StackStatus"])

    @property
    def parent_arn(self) -> str:
        return str(self.item.get("ParentId", ""))

    @property
    def updated_at(self) -> datetime:
        """The start of the last stack operation."""
        time: datetime = self.item.get("LastUpdatedTime") or self.item["CreationTime"]
        return time

    @property
    def was_never_updated(self) -> bool:
        """A stack from a change set has a `LastUpdatedTime` at once: the time at which that was executed."""
        return self.status.startswith("CREATE_") or self.updated_at == self.item["CreationTime"]

    @property
    def revision(self) -> str:
        """Changes with every stack operation, and therefore with the template, parameters and resource ids.

        Those are not hashed themselves: the revision is published, and they can contain guessable secrets.
        """
        text = f"{self.arn} {self.status} {self.updated_at.timestamp()}"
        return hashlib.sha256(text.encode()).hexdigest()[:32]

    def get_earliest_resolution(self, deployed_at: datetime) -> datetime:
        """Return the earliest time at which a resource's dynamic references can have been resolved.

        A rollback updates the resource's timestamp, but can restore values that were resolved at any time
        before it (CloudFormation user guide, "Get a secure string value").
        """
        was_rolled_back = "ROLLBACK" in self.status and deployed_at >= self.updated_at
        if not was_rolled_back:
            return deployed_at
        created_at: datetime = self.item["CreationTime"]
        return created_at

    @property
    def is_empty(self) -> bool:
        """Whether nothing is deployed: the first change set was not executed, or the creation failed."""
        return self.status in _EMPTY_STATUSES

    @property
    def is_deploying(self) -> bool:
        return self.status.endswith("_IN_PROGRESS") and not self.is_empty

    @property
    def has_succeeded(self) -> bool:
        """Whether the last operation ended without a failure or a rollback."""
        return self.status in SUCCESS_STATUSES

    @property
    def has_failed(self) -> bool:
        return self.status.endswith("_FAILED")

    @property
    def has_failed_update(self) -> bool:
        """Whether an update failed and is not rolled back yet, so that two templates are mixed."""
        return self.status in ("UPDATE_FAILED", "UPDATE_ROLLBACK_FAILED", "UPDATE_ROLLBACK_IN_PROGRESS")

    @property
    def is_stable(self) -> bool:
        return is_stable_status(self.status)

    @property
    def is_express(self) -> bool:
        """Whether the last operation did not wait for its resources (DeploymentConfig reference)."""
        return bool(self.item.get("DeploymentConfig", {}).get("Mode") == "EXPRESS")

    @property
    def is_own(self) -> bool:
        """Whether the stack is part of a Driftwarden deployment."""
        return is_own_stack(self.item.get("Description", ""), self.outputs)

    @property
    def outputs(self) -> dict[str, str]:
        return {item["OutputKey"]: item.get("OutputValue", "") for item in self.item.get("Outputs", ())}

    @property
    def tags(self) -> dict[str, str]:
        return {tag["Key"]: tag.get("Value", "") for tag in self.item.get("Tags", ())}

    @property
    def warnings(self) -> tuple[str, ...]:
        """What a reader of the stack's report must know about its status."""
        if self.is_empty:
            return (f"The stack is {self.status}, so nothing is deployed and nothing was compared.",)
        if self.is_deploying:
            return (f"The stack is {self.status}, so its template can have values that are not deployed.",)
        if self.is_stable:
            return ()
        return (
            f"The stack is {self.status}, so its resources may not match its template. The resources that "
            "remain are compared. Repair the stack in CloudFormation before you accept or revert a finding.",
        )
