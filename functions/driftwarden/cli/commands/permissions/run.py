"""The `permissions` command: the IAM policy for scanning or reverting one stack."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from driftwarden.cli.session import (
    CommandSession,
)
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import (
    SourceKind,
    StackRef,
    StackState,
)
from driftwarden.remediation.permissions.actions import (
    ASSET_READS,
    CLOUD_CONTROL_READ,
    CLOUD_CONTROL_WRITES,
    list_batch_actions,
    list_cloud_control_read_types,
    list_handler_read_actions,
    list_read_actions,
    list_removal_actions,
    list_s3_sources,
    list_write_actions,
)
from driftwarden.remediation.permissions.write_permissions import (
    PASS_ROLE,
    is_read_action,
    list_dependent_actions,
    list_handler_update_actions,
    uses_cloud_control,
)
from driftwarden.resources.skipped import should_read
from driftwarden.resources.spec.expansion import parse_s3_location
from driftwarden.resources.spec.responses import get_path
from driftwarden.secrets import (
    get_required_reads,
)
from driftwarden.state.cloudformation.api import STACK_LIST_ACTIONS, STACK_READ_ACTIONS


def print_permissions(session: CommandSession, ref: StackRef, *, revert: bool) -> int:
    """Print the least-privilege IAM policy for scanning a stack, and with `revert` for reverting it."""
    states = list(map(session.store.load, (ref, *session.store.list_nested(ref))))
    records = [record for member in states for record in member.records.values()]
    types = {record.resource_type for record in records if should_read(record.resource_type)}
    reads = set(list_read_actions(types))
    writes = {*list_write_actions(types), *list_removal_actions(types)} if revert else set()
    if cloud_control_types := {
        record.resource_type for record in records if record.provisioned_by == "cc-api"
    }:
        reads |= {
            CLOUD_CONTROL_READ,
            *(action for name in cloud_control_types for action in list_handler_read_actions(name)),
        }
        writes.update(CLOUD_CONTROL_WRITES if revert else ())
    indirect = {
        action
        for record in (records if revert else ())
        for action in (list_handler_update_actions if uses_cloud_control(record) else list_dependent_actions)(
            record.resource_type
        )
    }
    writes.update(filter(is_read_action, indirect))
    is_cdkd = ref.source == SourceKind.CDKD
    stack_reads = set() if is_cdkd else {*STACK_READ_ACTIONS, *STACK_LIST_ACTIONS}
    session.out.print_json(
        _build_policy(ReadWatchedResources=reads, ReadStacks=stack_reads, RevertWatchedResources=writes)
    )
    for name in list_cloud_control_read_types(types):
        if not list_handler_read_actions(name):
            session.out.warn(
                f"{name} is handled by Cloud Control, whose handler calls the service with your credentials: "
                f"add the {'read and update' if revert else 'read'} actions of that service"
            )
    _print_permission_notes(session, states)
    if optional := sorted(indirect - writes - {PASS_ROLE}):
        session.out.warn(
            "Cloud Control handlers and some services make further calls with your credentials. "
            f"Depending on the reverted property, add: {', '.join(optional)}"
        )
    if revert:
        lock = "its state record and lock" if is_cdkd else "locks/* of the control bucket, if there is one"
        unconfirmed = "_driftwarden/unconfirmed/*" if is_cdkd else "unconfirmed/*"
        session.out.warn(
            f"reverts lock the stack: add s3:PutObject and s3:DeleteObject on {lock}. "
            f"To let scans confirm slow changes, add s3:PutObject on {unconfirmed} there. "
            "If a revert sets a role, add iam:PassRole on that role"
        )
    return 0


def _iter_definition_buckets(states: list[StackState]) -> Iterator[str]:
    for record in (record for state in states for record in state.records.values()):
        for name in list_s3_sources(record.resource_type):
            with suppress(ValueUnavailable):
                yield parse_s3_location(record.properties.get(name))["Bucket"]


def _print_permission_notes(session: CommandSession, states: list[StackState]) -> None:
    for secret in (read for state in states for read in get_required_reads(state)):
        session.out.warn(
            f"a dynamic reference uses {secret.name} in {secret.region} ({secret.service}): to compare it, "
            f"allow {', '.join(secret.actions)} on that resource only"
        )
    assets = (get_path(r.properties, "Code.S3Bucket") for state in states for r in state.records.values())
    for bucket in sorted({name for name in assets if isinstance(name, str)}):
        session.out.warn(f"to compare function code, allow {', '.join(ASSET_READS)} on the bucket {bucket}")
    for bucket in sorted(set(_iter_definition_buckets(states))):
        session.out.warn(f"to compare definitions, allow {', '.join(ASSET_READS)} on the bucket {bucket}")
    for row in (row for state in states for row in state.unreadable):
        session.out.warn(f"{row.logical_id} is skipped: {row.reason}")
    session.out.warn("optional: to identify who made a change, allow cloudtrail:LookupEvents on *")
    batch_reads = list_batch_actions(
        {record.resource_type for state in states for record in state.records.values()}
    )
    if batch_reads:
        session.out.warn(f"optional: to enable batch reads, allow {', '.join(batch_reads)} on *")
    if session.store.kind == SourceKind.CDKD:
        actions = ", ".join((*STACK_READ_ACTIONS, *STACK_LIST_ACTIONS))
        session.out.warn(f"to recognize what CloudFormation stacks attach to this one, allow {actions} on *")
        session.out.warn(
            "a scan also reads the state: add s3:ListBucket and s3:GetObject on the state bucket"
        )
    else:
        session.out.warn(
            "if there is a control bucket or a state bucket, add s3:ListBucket and s3:GetObject on it, "
            "and kms:Decrypt on its key"
        )


def _build_policy(**actions: set[str]) -> dict[str, Any]:
    statements = [
        {"Sid": sid, "Effect": "Allow", "Action": sorted(sid_actions), "Resource": "*"}
        for sid, sid_actions in actions.items()
        if sid_actions
    ]
    return {"Version": "2012-10-17", "Statement": statements}
