"""The `permissions` command: the IAM policy for scanning or reverting one stack."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

from driftwarden.cli.commands.permissions import PermissionsOptions
from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import create_session
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.stacks import SourceKind
from driftwarden.remediation.permissions.actions import (
    ASSET_READS,
    CLOUD_CONTROL_READ,
    CLOUD_CONTROL_WRITES,
    list_batch_actions,
    list_cloud_control_read_types,
    list_handler_read_actions,
    list_read_actions,
    list_removal_actions,
    list_s3_properties,
    list_write_actions,
)
from driftwarden.remediation.permissions.dependent_actions import list_dependent_actions
from driftwarden.remediation.permissions.write_permissions import (
    PASS_ROLE,
    list_handler_update_actions,
    list_indirect_reads,
    uses_cloud_control,
)
from driftwarden.resources.skipped import should_read
from driftwarden.resources.spec.expansion import parse_s3_location
from driftwarden.resources.spec.responses import get_path
from driftwarden.secrets.resolve.required_reads import get_required_reads
from driftwarden.state.cloudformation.api import STACK_LIST_ACTIONS, STACK_READ_ACTIONS


def run_permissions(options: PermissionsOptions) -> int:
    """Print the least-privilege IAM policy for a stack, and warnings about what the user must add to it."""
    search = StackSearch(create_session(options, regions=options.regions), [options.stack])
    ref = search.select_one(options.stack)
    session = search.open_session(ref.source)
    states = [session.store.load(stack) for stack in (ref, *session.store.list_nested(ref))]
    policy, notes = describe_permissions(states, revert=options.revert)
    session.out.print_json(policy)
    for note in notes:
        session.out.warn(note)
    return SUCCESS


def describe_permissions(states: Sequence[StackState], *, revert: bool) -> tuple[dict[str, Any], list[str]]:
    """Return the IAM policy for a stack and its nested stacks, and notes on what it leaves out."""
    records = [record for state in states for record in state.records.values()]
    source = states[0].ref.source
    stack_reads = set()
    if source is SourceKind.CLOUDFORMATION:
        stack_reads = {*STACK_READ_ACTIONS, *STACK_LIST_ACTIONS}
    writes = set()
    if revert:
        writes = _list_revert_actions(records)
    policy = _build_policy(
        ReadWatchedResources=_list_scan_actions(records),
        ReadStacks=stack_reads,
        RevertWatchedResources=writes,
    )

    notes = [
        *_describe_unknown_handlers(records, revert=revert),
        *_describe_secrets(states),
        *_describe_assets(records),
        *_describe_skipped_resources(states),
        *_describe_other_reads(records, source),
    ]
    if revert:
        notes += _describe_other_writes(records, source, writes)
    return policy, notes


def _list_readable_types(records: Sequence[ResourceState]) -> set[str]:
    return {record.resource_type for record in records if should_read(record.resource_type)}


def _list_cloud_control_types(records: Sequence[ResourceState]) -> set[str]:
    """Return the types of the resources that cdkd deployed through Cloud Control."""
    return {record.resource_type for record in records if record.provisioned_by == "cc-api"}


def _list_scan_actions(records: Sequence[ResourceState]) -> set[str]:
    actions = set(list_read_actions(_list_readable_types(records)))
    for name in _list_cloud_control_types(records):
        actions.add(CLOUD_CONTROL_READ)
        actions.update(list_handler_read_actions(name))
    return actions


def _list_revert_actions(records: Sequence[ResourceState]) -> set[str]:
    types = _list_readable_types(records)
    actions = {*list_write_actions(types), *list_removal_actions(types)}
    if _list_cloud_control_types(records):
        actions.update(CLOUD_CONTROL_WRITES)
    actions.update(action for record in records for action in list_indirect_reads(record.resource_type))
    return actions


def _list_indirect_actions(records: Sequence[ResourceState]) -> set[str]:
    """Return the actions that AWS may call with the user's credentials during a revert."""
    actions = set()
    for record in records:
        if uses_cloud_control(record):
            actions |= list_handler_update_actions(record.resource_type)
        else:
            actions |= list_dependent_actions(record.resource_type)
    return actions


def _describe_unknown_handlers(records: Sequence[ResourceState], *, revert: bool) -> Iterator[str]:
    access = "read and update" if revert else "read"
    for name in list_cloud_control_read_types(_list_readable_types(records)):
        if not list_handler_read_actions(name):
            yield (
                f"{name} is handled by Cloud Control, whose handler calls the service with your credentials: "
                f"add the {access} actions of that service"
            )


def _describe_secrets(states: Sequence[StackState]) -> Iterator[str]:
    for state in states:
        for secret in get_required_reads(state):
            yield (
                f"a dynamic reference uses {secret.name} in {secret.region} ({secret.service}): "
                f"to compare it, allow {', '.join(secret.actions)} on that resource only"
            )


def _describe_assets(records: Sequence[ResourceState]) -> Iterator[str]:
    code_buckets = set()
    definition_buckets = set()
    for record in records:
        code_bucket = get_path(record.properties, "Code.S3Bucket")
        if isinstance(code_bucket, str):
            code_buckets.add(code_bucket)
        for name in list_s3_properties(record.resource_type):
            with suppress(ValueUnavailable):
                definition_buckets.add(parse_s3_location(record.properties.get(name))["Bucket"])

    actions = ", ".join(ASSET_READS)
    for bucket in sorted(code_buckets):
        yield f"to compare function code, allow {actions} on the bucket {bucket}"
    for bucket in sorted(definition_buckets):
        yield f"to compare definitions, allow {actions} on the bucket {bucket}"


def _describe_skipped_resources(states: Sequence[StackState]) -> Iterator[str]:
    for state in states:
        for row in state.unreadable:
            yield f"{row.logical_id} is skipped: {row.reason}"


def _describe_other_reads(records: Sequence[ResourceState], source: SourceKind) -> Iterator[str]:
    yield "optional: to identify who made a change, allow cloudtrail:LookupEvents on *"
    if batch_reads := list_batch_actions({record.resource_type for record in records}):
        yield f"optional: to enable batch reads, allow {', '.join(batch_reads)} on *"

    if source is SourceKind.CDKD:
        actions = ", ".join((*STACK_READ_ACTIONS, *STACK_LIST_ACTIONS))
        yield f"to recognize what CloudFormation stacks attach to this one, allow {actions} on *"
        yield "a scan also reads the state: add s3:ListBucket and s3:GetObject on the state bucket"
    else:
        yield (
            "if there is a bucket with the rule file, or a state bucket, add s3:ListBucket and "
            "s3:GetObject on it, and kms:Decrypt on its key"
        )
    yield (
        "optional: to use the last valid version of an invalid rule file, add s3:ListBucketVersions and "
        "s3:GetObjectVersion on that bucket"
    )
    yield (
        "optional: if another stack attaches something to this one with Fn::GetAtt, a scan reads that "
        "attribute too: add the policy of that stack"
    )


def _describe_other_writes(
    records: Sequence[ResourceState], source: SourceKind, granted: set[str]
) -> Iterator[str]:
    if optional := _list_indirect_actions(records) - granted - {PASS_ROLE}:
        yield (
            "Cloud Control handlers and some services make further calls with your credentials. "
            f"Depending on the reverted property, add: {', '.join(sorted(optional))}"
        )

    if source is SourceKind.CDKD:
        lock = "its state record and lock"
        unconfirmed = "_driftwarden/unconfirmed/*"
    else:
        lock = "locks/* of the bucket with the rule file, if there is one"
        unconfirmed = "unconfirmed/*"
    yield (
        f"reverts lock the stack: add s3:PutObject and s3:DeleteObject on {lock}. "
        f"To let scans confirm slow changes, add s3:PutObject on {unconfirmed} there. "
        "If a policy demands an encryption header, add s3:GetEncryptionConfiguration on that bucket. "
        "If a revert sets a role, add iam:PassRole on that role"
    )


def _build_policy(**actions: set[str]) -> dict[str, Any]:
    statements = [
        {"Sid": sid, "Effect": "Allow", "Action": sorted(sid_actions), "Resource": "*"}
        for sid, sid_actions in actions.items()
        if sid_actions
    ]
    return {"Version": "2012-10-17", "Statement": statements}
