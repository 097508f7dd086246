"""IAM statements for the approval gate's functions and users."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.core.stacks import SourceKind
from driftwarden.storage.keys import LATEST, REQUEST_PAGES, VALUE_KEY

from ..config.defaults import DeploymentDefaults
from ..config.tables import StackTable, WatchedStack
from .cloudformation import get_state_unconfirmed_arn
from .console import allow_console_reads
from .principals import allow_key_use
from .reads import allow_update_reads, deny_parameter_decryption
from .scanner import build_scanner_statements, get_state_bucket_arn
from .self_protection import deny_bucket_changes
from .statements import compact_statements

_MAX_NAMED_LOCKS = 25
"""With more stacks, their lock ARNs would not fit next to the read policies in the executor's role."""

TASK_TOKEN_JUSTIFICATION = {
    "SendTaskSuccess": "The action has no resource-level permissions. Only this role can read task tokens."
}
CALLER_LOOKUP_JUSTIFICATION = {
    "LookUpCloudTrailEvents": "cloudtrail:LookupEvents has no resource-level permissions."
}
PARENTS_JUSTIFICATION = {"ListParents": "Any account of the organization can be the subject of a request."}
"""Justifications for `Resource: *`, by Sid prefix."""

PLANS = ("plans", "values/plans")
"""The prefixes of the plans that viewers read, and of the whole plans that have free text."""
PAGES = REQUEST_PAGES.removesuffix("/")
"""The prefix of the requests' pages, which have the hidden values and the inputs to decide."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GateArns:
    """ARNs used in the gate's policies. `revert`, `run`, `remind` and `decide` are state machines."""

    reports: str
    topic: str
    key: str
    revert: str
    run: str
    remind: str
    decide: str

    @property
    def revert_executions(self) -> str:
        """ARN pattern of all `revert` executions."""
        return f"{self.revert.replace(':stateMachine:', ':execution:')}:*"

    @property
    def run_executions(self) -> str:
        """ARN pattern of all `run` executions."""
        return f"{self.run.replace(':stateMachine:', ':execution:')}:*"

    @property
    def decide_executions(self) -> str:
        """ARN pattern of all `decide` executions."""
        return f"{self.decide.replace(':stateMachine:', ':execution:')}:*"

    def get_document_arns(self, *kinds: str) -> list[str]:
        """Return S3 ARN patterns for the given prefixes of the reports bucket."""
        return [f"{self.reports}/{kind}/*" for kind in kinds]


def build_stack_read_statements(stacks: Sequence[WatchedStack]) -> Iterator[iam.PolicyStatement]:
    """Yield the merged read permissions of the scanners of these stacks, and those of their writers."""
    statements = (statement for watched in stacks for statement in build_scanner_statements(watched))
    local = [watched for watched in stacks if not watched.role_arn]
    yield from compact_statements(statements, "Read")
    if local:
        yield allow_update_reads(local)
    yield deny_parameter_decryption(local)


def build_planner_statements(arns: GateArns) -> Iterator[iam.PolicyStatement]:
    """Allow the planner to store plans and verifications and to find open executions."""
    yield _allow(["s3:PutObject"], arns.get_document_arns(*PLANS, "verifications"))
    yield _allow(["s3:GetObject"], arns.get_document_arns(*PLANS, "decisions", "snapshots", "findings"))
    yield _allow(["s3:GetObject", "s3:PutObject"], [f"{arns.reports}/{VALUE_KEY}"])
    # To skip the number of an expired run that Step Functions has forgotten.
    yield _allow(["s3:GetObject"], arns.get_document_arns("outcomes"))
    yield from _allow_execution_verification(arns, arns.revert_executions, arns.run_executions)
    yield _allow_data_keys(arns, "kms:GenerateDataKey", "plans")
    yield _allow_data_keys(arns, "kms:Decrypt", "snapshots")


def allow_report_listing(bucket_arn: str) -> iam.PolicyStatement:
    """Allow listing the keys of the latest reports, which name the discovered stacks."""
    return iam.PolicyStatement(
        actions=["s3:ListBucket"],
        resources=[bucket_arn],
        conditions={"StringLike": {"s3:prefix": [LATEST]}},
    )


def build_requester_statements(arns: GateArns) -> Iterator[iam.PolicyStatement]:
    """Allow the notification function to store outcomes and requests, but not to read task tokens."""
    yield _allow_caller_lookup()
    yield _allow(["s3:PutObject"], arns.get_document_arns("approvals", "outcomes", "events/gate", PAGES))
    yield _allow(["s3:GetObject"], arns.get_document_arns(*PLANS, "decisions", "results", "verifications"))
    # To renew the pages of waiting requests, without replacing an outcome.
    yield _allow(["states:ListExecutions"], [arns.run])
    yield _allow(["s3:GetObject"], arns.get_document_arns("outcomes"))
    # To mark findings as reverted in the history.
    yield _allow(["s3:GetObject", "s3:PutObject"], arns.get_document_arns("findings"))
    yield from _allow_execution_verification(arns, arns.revert_executions, arns.run_executions)
    # To look up the approver, who started the `decide` execution.
    yield _allow(["states:DescribeExecution"], [arns.decide_executions])


def build_recorder_statements(arns: GateArns) -> Iterator[iam.PolicyStatement]:
    """Allow the recorder to store decisions. It is the only role that can read and use task tokens."""
    yield _allow(["s3:GetObject"], arns.get_document_arns("approvals", *PLANS, "decisions", "findings"))
    yield _allow(["s3:PutObject"], arns.get_document_arns("decisions"))
    yield iam.PolicyStatement(
        actions=["s3:ListBucket"],
        resources=[arns.reports],
        conditions={"StringLike": {"s3:prefix": ["approvals/*", "decisions/*"]}},
    )
    yield iam.PolicyStatement(sid="SendTaskSuccess", actions=["states:SendTaskSuccess"], resources=["*"])
    yield _allow_caller_lookup()
    yield from _allow_execution_verification(
        arns, arns.revert_executions, arns.run_executions, arns.decide_executions
    )


def build_executor_statements(arns: GateArns) -> Iterator[iam.PolicyStatement]:
    """Allow the executor to read approved plans and finding histories, and to store results."""
    yield _allow(
        ["s3:GetObject"], arns.get_document_arns(*PLANS, "decisions", "results", "snapshots", "findings")
    )
    yield _allow(["s3:GetObject"], [f"{arns.reports}/{VALUE_KEY}"])
    yield _allow(["s3:PutObject"], arns.get_document_arns("results"))
    # To check that a short plan id is unique. The keys contain no task token.
    yield iam.PolicyStatement(
        actions=["s3:ListBucket"],
        resources=[arns.reports],
        conditions={"StringLike": {"s3:prefix": ["approvals/*"]}},
    )
    yield _allow_caller_lookup()
    yield from _allow_execution_verification(
        arns, arns.revert_executions, arns.run_executions, arns.decide_executions
    )
    yield _allow_data_keys(arns, "kms:Decrypt", "plans", "snapshots")


def _allow_data_keys(arns: GateArns, action: str, *purposes: str) -> iam.PolicyStatement:
    """Allow an action on the data keys that hash secret values, but not on those of the bucket's objects."""
    return iam.PolicyStatement(
        actions=[action],
        resources=[arns.key],
        conditions={"StringEquals": {"kms:EncryptionContext:driftwarden": list(purposes)}},
    )


def _allow_caller_lookup() -> iam.PolicyStatement:
    return iam.PolicyStatement(
        sid="LookUpCloudTrailEvents", actions=["cloudtrail:LookupEvents"], resources=["*"]
    )


def _allow_execution_verification(arns: GateArns, *executions: str) -> Iterator[iam.PolicyStatement]:
    """Allow verifying the calling execution and notifying approvers if verification fails."""
    yield _allow(["states:DescribeExecution", "states:GetExecutionHistory"], list(executions))
    yield _allow(["sns:Publish"], [arns.topic])


def build_audit_bucket_statements(
    arns: GateArns, owners: Mapping[str, str], *, reader: str
) -> Iterator[iam.PolicyStatement]:
    """Yield bucket policy statements that protect the audit records.

    The action patterns also cover ACLs, tags, versions, retention and replication. No role is granted
    deletes, not even the owner.

    Args:
        arns: The gate's ARNs.
        owners: ARN of the only role that may write, by document prefix.
        reader: ARN of the only role that may read task tokens.
    """
    write_actions = ["s3:PutObject*", "s3:DeleteObject*", "s3:Replicate*", "s3:BypassGovernanceRetention"]
    for kind, owner in owners.items():
        yield _deny(
            f"DenyWrite{kind.title().replace('/', '')}", write_actions, arns.get_document_arns(kind), owner
        )
    yield _deny(
        "DenyTaskTokenReads",
        ["s3:GetObject", "s3:GetObjectVersion"],
        arns.get_document_arns("approvals"),
        reader,
    )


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


def build_lock_statements(stacks: Sequence[WatchedStack]) -> Iterator[iam.PolicyStatement]:
    """Allow locking the stacks and recording unconfirmed reverts, or assuming a member account's role."""
    statements = [statement for watched in stacks for statement in _allow_state_access(watched)]
    if locks := list_lock_arns(stacks):
        statements.append(_allow(["s3:PutObject", "s3:DeleteObject"], locks))
        statements.append(_allow(["s3:PutObject"], list_unconfirmed_arns(stacks)))
        buckets = sorted({get_state_bucket_arn(watched) for watched in _select_local_cdkd_stacks(stacks)})
        statements.append(_allow(["s3:GetEncryptionConfiguration"], buckets))
    yield from compact_statements(statements, "Lock")


def deny_state_changes(tables: Sequence[StackTable], defaults: DeploymentDefaults) -> iam.PolicyStatement:
    """Deny reconfiguring the default state buckets and those of the stacks and fleets."""
    names = ("cdkd-state-*", defaults.state_bucket, *(table.state_bucket for table in tables))
    return deny_bucket_changes(f"arn:{cdk.Aws.PARTITION}:s3:::{name}" for name in names if name)


def list_lock_arns(stacks: Sequence[WatchedStack]) -> list[str]:
    """Return the S3 ARN patterns of the cdkd locks of the stacks in this account and their nested stacks."""
    local = _select_local_cdkd_stacks(stacks)
    arns: list[str] = []
    for watched in local:
        if len(local) <= _MAX_NAMED_LOCKS:
            names = [watched.name, f"{watched.name}~*"]
        else:
            names = ["*"]
        prefix = f"{get_state_bucket_arn(watched)}/{watched.state_prefix}"
        arns.extend(f"{prefix}/{name}/{watched.region}/lock.json" for name in names)
    return list(dict.fromkeys(arns))


def list_unconfirmed_arns(stacks: Sequence[WatchedStack]) -> list[str]:
    """Return the S3 ARN patterns of the unconfirmed reverts of the cdkd stacks in this account."""
    arns = [
        get_state_unconfirmed_arn(get_state_bucket_arn(watched), watched.state_prefix)
        for watched in _select_local_cdkd_stacks(stacks)
    ]
    return list(dict.fromkeys(arns))


def _select_local_cdkd_stacks(stacks: Sequence[WatchedStack]) -> list[WatchedStack]:
    return [watched for watched in stacks if not watched.role_arn and watched.source == SourceKind.CDKD]


def _allow_state_access(watched: WatchedStack) -> Iterator[iam.PolicyStatement]:
    if watched.role_arn:
        yield _allow(["sts:AssumeRole"], [str(watched.revert_role_arn)])
        return
    key = watched.state_kms_key_arn
    if key and watched.source == SourceKind.CDKD:
        yield allow_key_use(key, "s3")


def build_user_statements(arns: GateArns) -> Iterator[iam.PolicyStatement]:
    """Allow requesters and approvers to find the state machines and read the audit records."""
    yield _allow(
        ["s3:GetObject"], arns.get_document_arns("plans", "decisions", "results", "verifications", "outcomes")
    )
    # To show who made each edit. A history also has the redacted values of all findings of its stack.
    yield _allow(["s3:GetObject"], arns.get_document_arns("findings"))
    yield allow_key_use(arns.key, "s3", write=False)
    # The history of a `run` execution contains the task token, so users may only describe it.
    yield from allow_console_reads(
        machines=[arns.revert, arns.run, arns.decide],
        executions=[arns.revert_executions, arns.run_executions, arns.decide_executions],
        histories=[arns.revert_executions, arns.decide_executions],
    )


def allow_record_listing(arns: GateArns) -> iam.PolicyStatement:
    """Allow requesters and approvers to list the audit records. Viewers and responders list every key."""
    return iam.PolicyStatement(
        actions=["s3:ListBucket"],
        resources=[arns.reports],
        conditions={"StringLike": {"s3:prefix": ["plans/*", "outcomes/*", "findings/*"]}},
    )


def build_request_statement(arns: GateArns) -> iam.PolicyStatement:
    """Allow requesting a revert."""
    return _allow(["states:StartExecution"], [arns.revert])


def build_approve_statements(arns: GateArns) -> Iterator[iam.PolicyStatement]:
    """Allow approving or rejecting a revert."""
    yield _allow(["states:StartExecution"], [arns.decide])
    # Only for the S3 console. We found no list of the calls that it makes for an object's page.
    yield iam.PolicyStatement(
        actions=["s3:ListBucket"],
        resources=[arns.reports],
        conditions={"StringLike": {"s3:prefix": [f"{REQUEST_PAGES}*"]}},
    )


def _allow(actions: list[str], resources: list[str]) -> iam.PolicyStatement:
    return iam.PolicyStatement(actions=actions, resources=resources)
