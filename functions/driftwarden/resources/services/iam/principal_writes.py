"""Incremental writes for the policies and group memberships of IAM principals."""

from __future__ import annotations

from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.resources.services.iam.common import NOT_FOUND, get_sibling_policy_names
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.writes import CustomWrite, ListWrite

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
    put = f"Put{kind}Policy"
    delete = f"Delete{kind}Policy"

    def drop_sibling_policies(update: ResourceUpdate, policies: list[Any]) -> list[Any]:
        """Leave out the policies that an AWS::IAM::Policy owns."""
        sibling_owned = get_sibling_policy_names(update.read_context, f"{kind}s")
        return [policy for policy in policies if policy["PolicyName"] not in sibling_owned]

    def put_changed(update: ResourceUpdate) -> None:
        changed, _ = update.diff_entries("Policies", "PolicyName")
        changed = drop_sibling_policies(update, changed)

        # Deleted policies are first, because an edited one may have taken over their statements.
        live = [policy["PolicyName"] for policy in update.live.get("Policies") or ()]
        for policy in sorted(changed, key=lambda policy: policy["PolicyName"] in live):
            if not policy.get("PolicyDocument"):
                raise UpdateFailed(
                    f"the expected values have no document for the inline policy {policy['PolicyName']}"
                )
            name = {f"{kind}Name": update.id, "PolicyName": policy["PolicyName"]}
            update.call(put, {**name, "PolicyDocument": json_document.write(policy["PolicyDocument"])})

    def delete_extra(update: ResourceUpdate) -> None:
        _, extra = update.diff_entries("Policies", "PolicyName")
        for policy in drop_sibling_policies(update, extra):
            name = {f"{kind}Name": update.id, "PolicyName": policy["PolicyName"]}
            update.call(delete, name, already_applied_codes=NOT_FOUND)

    return CustomWrite(put_changed, (put, delete), remove=delete_extra)
