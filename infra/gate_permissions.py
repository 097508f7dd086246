"""IAM statements for the approval gate's functions and users."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from infra.config import Defaults, WatchedStack
from infra.permissions import compact, scanner_statements, state_bucket
from infra.trust import with_key

OPEN_TOKENS = {
    "AnswerTokens": "The action has no resource-level permissions. Only this role can read task tokens."
}
OPEN_CALLS = {"WhoCalled": "cloudtrail:LookupEvents has no resource-level permissions."}
"""Justifications for `Resource: *`, by Sid prefix."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GateResources:
    """ARNs used in the gate's policies. `revert`, `run`, `remind` and `decide` are state machines."""

    reports: str
    topic: str
    key: str
    revert: str
    run: str
    remind: str
    decide: str

    @property
    def revert_runs(self) -> str:
        """ARN pattern of all `revert` executions."""
        return f"{self.revert.replace(':stateMachine:', ':execution:')}:*"

    @property
    def run_runs(self) -> str:
        """ARN pattern of all `run` executions."""
        return f"{self.run.replace(':stateMachine:', ':execution:')}:*"

    @property
    def decide_runs(self) -> str:
        """ARN pattern of all `decide` executions."""
        return f"{self.decide.replace(':stateMachine:', ':execution:')}:*"

    def documents(self, *kinds: str) -> list[str]:
        """Return S3 ARN patterns for the given prefixes of the reports bucket."""
        return [f"{self.reports}/{kind}/*" for kind in kinds]


def reading_statements(stacks: Sequence[WatchedStack], defaults: Defaults) -> Iterator[iam.PolicyStatement]:
    """Yield the merged read permissions of the scanners of these stacks."""
    found = (statement for watched in stacks for statement in scanner_statements(watched, defaults))
    yield from compact(found, "Read")


def planner_documents(of: GateResources) -> Iterator[iam.PolicyStatement]:
    """Allow the planner to store plans and verifications and to find open executions."""
    yield _allow(["s3:PutObject"], of.documents("plans", "verifications"))
    yield _allow(["s3:GetObject"], of.documents("decisions"))
    yield from _asking(of, of.revert_runs, of.run_runs)
    yield with_key(of.key, "s3", "sns")


def requester_documents(of: GateResources) -> Iterator[iam.PolicyStatement]:
    """Allow the notification function to store outcomes and requests, but not to read task tokens."""
    yield _who_called()
    yield _allow(["s3:PutObject"], of.documents("approvals", "outcomes"))
    yield _allow(["s3:GetObject"], of.documents("plans", "decisions", "results", "verifications"))
    # To mark findings as reverted in the history.
    yield _allow(["s3:GetObject", "s3:PutObject"], of.documents("findings"))
    yield from _asking(of, of.revert_runs, of.run_runs)
    yield with_key(of.key, "s3", "sns")


def recorder_documents(of: GateResources) -> Iterator[iam.PolicyStatement]:
    """Allow the recorder to store decisions. It is the only role that can read and use task tokens."""
    yield _allow(["s3:GetObject"], of.documents("approvals", "plans", "decisions"))
    yield _allow(["s3:PutObject"], of.documents("decisions"))
    yield iam.PolicyStatement(
        actions=["s3:ListBucket"],
        resources=[of.reports],
        conditions={"StringLike": {"s3:prefix": ["approvals/*", "decisions/*"]}},
    )
    yield iam.PolicyStatement(sid="AnswerTokens", actions=["states:SendTaskSuccess"], resources=["*"])
    yield _who_called()
    yield from _asking(of, of.revert_runs, of.run_runs, of.decide_runs)
    yield with_key(of.key, "s3", "sns")


def executor_documents(of: GateResources) -> Iterator[iam.PolicyStatement]:
    """Allow the executor to read approved plans and store results."""
    yield _allow(["s3:GetObject"], of.documents("plans", "decisions", "results"))
    yield _allow(["s3:PutObject"], of.documents("results"))
    yield _who_called()
    yield from _asking(of, of.revert_runs, of.run_runs, of.decide_runs)
    yield with_key(of.key, "s3", "sns")


def _who_called() -> iam.PolicyStatement:
    return iam.PolicyStatement(sid="WhoCalled", actions=["cloudtrail:LookupEvents"], resources=["*"])


def _asking(of: GateResources, *executions: str) -> Iterator[iam.PolicyStatement]:
    """Allow verifying the calling execution and notifying approvers if verification fails."""
    yield _allow(["states:DescribeExecution", "states:GetExecutionHistory"], list(executions))
    yield _allow(["sns:Publish"], [of.topic])


def record_statements(
    of: GateResources, owners: Mapping[str, str], *, reader: str
) -> Iterator[iam.PolicyStatement]:
    """Yield bucket policy statements that protect the audit records.

    The action patterns also cover ACLs, tags, versions, retention and replication. No role is granted
    deletes, not even the owner.

    Args:
        arns: The gate's ARNs.
        owners: ARN of the only role that may write, by document prefix.
        reader: ARN of the only role that may read task tokens.
    """
    writing = ["s3:PutObject*", "s3:DeleteObject*", "s3:Replicate*", "s3:BypassGovernanceRetention"]
    for kind, owner in owners.items():
        yield _deny(f"Write{kind.capitalize()}", writing, of.documents(kind), owner)
    yield _deny("TaskTokens", ["s3:GetObject", "s3:GetObjectVersion"], of.documents("approvals"), reader)


def _deny(sid: str, denied: list[str], resources: list[str], owner: str) -> iam.PolicyStatement:
    """Deny the actions to every principal except the role `owner`."""
    return iam.PolicyStatement(
        sid=sid,
        effect=iam.Effect.DENY,
        principals=[iam.AnyPrincipal()],
        actions=denied,
        resources=resources,
        conditions={"ArnNotEquals": {"aws:PrincipalArn": owner}},
    )


def locking_statements(stacks: Sequence[WatchedStack], defaults: Defaults) -> Iterator[iam.PolicyStatement]:
    """Allow locking the stacks, or assuming the revert role for stacks in other accounts."""
    found = (statement for watched in stacks for statement in _locks(watched, defaults))
    yield from compact(found, "Lock")


def _locks(watched: WatchedStack, defaults: Defaults) -> Iterator[iam.PolicyStatement]:
    if watched.role_arn:
        yield _allow(["sts:AssumeRole"], [str(watched.revert_role_arn)])
        return
    yield _allow(["s3:PutObject", "s3:DeleteObject"], [own_lock(watched, defaults)])
    key = watched.state_key or defaults.state_key
    if key:
        yield with_key(key, "s3")


def own_lock(watched: WatchedStack, defaults: Defaults) -> str:
    """Return the S3 ARN of the stack's cdkd lock object."""
    prefix = watched.state_prefix or defaults.state_prefix
    bucket = state_bucket(watched, defaults)
    return f"arn:{cdk.Aws.PARTITION}:s3:::{bucket}/{prefix}/{watched.name}/{watched.region}/lock.json"


def people_statements(of: GateResources) -> Iterator[iam.PolicyStatement]:
    """Allow requesters and approvers to find the state machines and read the audit records."""
    yield _allow(["s3:GetObject"], of.documents("plans", "decisions", "results", "verifications", "outcomes"))
    yield iam.PolicyStatement(
        actions=["s3:ListBucket"],
        resources=[of.reports],
        conditions={"StringLike": {"s3:prefix": ["plans/*", "outcomes/*"]}},
    )
    yield with_key(of.key, "s3", write=False)
    yield _allow(["cloudformation:DescribeStacks"], [cdk.Aws.STACK_ID])
    # The history of a `run` execution contains the task token, so users may only describe it.
    yield _allow(
        ["states:DescribeExecution", "states:DescribeStateMachineForExecution"],
        [of.revert_runs, of.run_runs, of.decide_runs],
    )
    yield _allow(["states:GetExecutionHistory"], [of.revert_runs, of.decide_runs])
    yield _allow(["states:ListExecutions", "states:DescribeStateMachine"], [of.revert, of.run, of.decide])
    yield _allow(["states:ListStateMachines"], ["*"])


def request_statement(of: GateResources) -> iam.PolicyStatement:
    """Allow requesting a revert."""
    return _allow(["states:StartExecution"], [of.revert])


def approve_statement(of: GateResources) -> iam.PolicyStatement:
    """Allow approving or rejecting a revert."""
    return _allow(["states:StartExecution"], [of.decide])


def _allow(actions: list[str], resources: list[str]) -> iam.PolicyStatement:
    return iam.PolicyStatement(actions=actions, resources=resources)
