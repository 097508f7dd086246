"""Policies for roles that read all stacks of an account. Session policies narrow them per scan."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.permissions import CLOUD_CONTROL_READ, batch_actions, read_actions
from driftwarden.resources.registry import all_types
from infra.accepted import accept_open, accept_wildcards
from infra.permissions import ASK_WHO, compact, own_product, reading

_OPEN: Final = {
    "Read": "The role reads every stack of the account: the actions are read-only and listed individually.",
    "Revert": "The role updates every stack that may be reverted: the actions are those of the declared "
    "updates. Each update has a session of its own, and Driftwarden's own roles are denied.",
}
_BESIDE: Final = {
    "FindBuckets": "Needed to find unwatched state buckets. The action has no resource-level permissions.",
    "DecryptState": "The state bucket's key is not known in advance. "
    "Use is restricted to that bucket's objects, through S3.",
}


def policies(
    scope: Construct, name: str, statements: Iterable[iam.PolicyStatement]
) -> list[iam.ManagedPolicy]:
    """Create one managed policy per compacted statement, to stay within IAM's policy size quota."""
    made = []
    for statement in compact(statements, name):
        policy = iam.ManagedPolicy(
            scope,
            str(statement.sid),
            description="Driftwarden: part of an account-wide role's permissions",
            statements=[statement],
        )
        accept_open(policy, _OPEN)
        made.append(policy)
    return made


def reading_policies(scope: Construct, extra_types: Iterable[str] = ()) -> list[iam.ManagedPolicy]:
    """Create managed policies for reading all types that have a reader, plus `extra_types`."""
    actions = {*of_all_types(read_actions), *of_all_types(batch_actions), CLOUD_CONTROL_READ}
    actions |= {*read_actions(extra_types)}
    return policies(scope, "Read", reading(actions))


def allow_reading(role: iam.Role, reads: Iterable[iam.ManagedPolicy], *states: str) -> None:
    """Attach the read policies to `role` and allow it to read and decrypt the state buckets."""
    for policy in reads:
        role.add_managed_policy(policy)
    records = [f"{bucket}/*" for bucket in states]
    for sid, actions, resources in (
        ("AskWho", ["cloudtrail:LookupEvents"], ["*"]),
        ("FindBuckets", ["s3:ListAllMyBuckets"], ["*"]),
        ("FindState", ["s3:GetBucketLocation", "s3:ListBucket"], [*states]),
        ("ReadState", ["s3:GetObject"], records),
    ):
        role.add_to_policy(iam.PolicyStatement(sid=sid, actions=actions, resources=resources))
    decrypting = {"kms:ViaService": "s3.*", "kms:EncryptionContext:aws:s3:arn": [*states, *records]}
    role.add_to_policy(
        iam.PolicyStatement(
            sid="DecryptState",
            actions=["kms:Decrypt"],
            resources=["*"],
            conditions={"StringLike": decrypting},
        )
    )
    accept_open(role, ASK_WHO | _BESIDE)
    accept_wildcards(role, "The role reads the records of all stacks of the account.", *records)


def allow_importing(scope: Construct, role: iam.Role) -> iam.Policy:
    """Allow `role` to import findings into its account's Security Hub in any region."""
    product = own_product("*")
    statement = iam.PolicyStatement(actions=["securityhub:BatchImportFindings"], resources=[product])
    policy = iam.Policy(scope, "TellSecurityHub", statements=[statement], roles=[role])
    accept_wildcards(policy, "Findings are imported in the stack's region, which can be any region.", product)
    return policy


def of_all_types(actions: Callable[[Iterable[str]], Sequence[str]]) -> Sequence[str]:
    """Call `actions` with the names of all resource types that have a reader."""
    return actions(each.name for each in all_types() if each.has_reader)
