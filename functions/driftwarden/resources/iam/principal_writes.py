"""Incremental writes for the policies and group memberships of IAM principals."""

from __future__ import annotations

from driftwarden.errors import UpdateFailed
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import json_document
from driftwarden.resources.iam.parts import GONE, managed_by_siblings
from driftwarden.resources.spec import By, Items

_FULL = "LimitExceeded"


def managed_policies(kind: str) -> Items:
    """Build the write for the managed policies of a `Role`, `User` or `Group`.

    It attaches before it detaches, so permissions granted both before and after are never interrupted.
    """
    name = {f"{kind}Name": "{id}"}
    return Items(f"Attach{kind}Policy", f"Detach{kind}Policy", name, at="PolicyArn", gone=GONE, full=_FULL)


def groups_of_user() -> Items:
    """Build the write that adds a user to missing groups and removes it from extra ones."""
    name = {"UserName": "{id}"}
    return Items("AddUserToGroup", "RemoveUserFromGroup", name, at="GroupName", gone=GONE, full=_FULL)


def inline_policies(kind: str) -> By:
    """Build the write for the inline policies of a `Role`, `User` or `Group`."""
    put, delete = f"Put{kind}Policy", f"Delete{kind}Policy"

    def run(update: Update) -> None:
        """Put and delete inline policies, skipping those owned by an AWS::IAM::Policy."""
        foreign = managed_by_siblings(update.reading, f"{kind}s")
        wrong, extra = (
            [policy for policy in policies if policy["PolicyName"] not in foreign]
            for policies in update.entries("Policies", "PolicyName")
        )
        empty = [policy["PolicyName"] for policy in wrong if not policy.get("PolicyDocument")]
        if empty:
            raise UpdateFailed(f"the baseline has no document for the inline policy {empty[0]}")
        for policy in wrong:
            document = json_document.write(policy["PolicyDocument"])
            name = {f"{kind}Name": update.id, "PolicyName": policy["PolicyName"]}
            update.call(put, {**name, "PolicyDocument": document})
        for policy in extra:
            name = {f"{kind}Name": update.id, "PolicyName": policy["PolicyName"]}
            update.call(delete, name, done=GONE)

    return By(run, (put, delete))
