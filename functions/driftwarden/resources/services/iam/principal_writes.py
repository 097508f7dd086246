"""Incremental writes for the policies and group memberships of IAM principals."""

from __future__ import annotations

from driftwarden.core.errors import UpdateFailed
from driftwarden.resources.services.iam.common import NOT_FOUND, get_sibling_policy_names
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.types import CustomWrite, ListWrite

_LIMIT_EXCEEDED = "LimitExceeded"


def build_managed_policies_write(kind: str) -> ListWrite:
    """Build the write for the managed policies of a `Role`, `User` or `Group`.

    It attaches before it detaches, so permissions granted both before and after are never interrupted.
    """
    name = {f"{kind}Name": "{id}"}
    return ListWrite(
        f"Attach{kind}Policy",
        f"Detach{kind}Policy",
        name,
        add_path="PolicyArn",
        already_removed_codes=NOT_FOUND,
        limit_exceeded_code=_LIMIT_EXCEEDED,
    )


def build_user_groups_write() -> ListWrite:
    """Build the write that adds a user to missing groups and removes it from extra ones."""
    name = {"UserName": "{id}"}
    return ListWrite(
        "AddUserToGroup",
        "RemoveUserFromGroup",
        name,
        add_path="GroupName",
        already_removed_codes=NOT_FOUND,
        limit_exceeded_code=_LIMIT_EXCEEDED,
    )


def build_inline_policies_write(kind: str) -> CustomWrite:
    """Build the write for the inline policies of a `Role`, `User` or `Group`."""
    put, delete = f"Put{kind}Policy", f"Delete{kind}Policy"

    def run(update: ResourceUpdate) -> None:
        """Put and delete inline policies, skipping those owned by an AWS::IAM::Policy."""
        sibling_owned = get_sibling_policy_names(update.read_context, f"{kind}s")
        changed, extra = (
            [policy for policy in policies if policy["PolicyName"] not in sibling_owned]
            for policies in update.diff_entries("Policies", "PolicyName")
        )
        empty = [policy["PolicyName"] for policy in changed if not policy.get("PolicyDocument")]
        if empty:
            raise UpdateFailed(f"the baseline has no document for the inline policy {empty[0]}")
        for policy in changed:
            document = json_document.write(policy["PolicyDocument"])
            name = {f"{kind}Name": update.id, "PolicyName": policy["PolicyName"]}
            update.call(put, {**name, "PolicyDocument": document})
        for policy in extra:
            name = {f"{kind}Name": update.id, "PolicyName": policy["PolicyName"]}
            update.call(delete, name, already_applied_codes=NOT_FOUND)

    return CustomWrite(run, (put, delete))
