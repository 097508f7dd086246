"""The `read`, `drift --why` and `permissions` commands."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from driftwarden.cli.commands.session import (
    CommandSession,
    StackSelection,
    list_logical_ids,
    resolve_stack_refs,
    warn_about_stack,
)
from driftwarden.core.construct_paths import find_logical_id
from driftwarden.core.errors import ReadError, StateUnreadable, UsageError, ValueUnavailable
from driftwarden.core.model import (
    DeletedResource,
    LiveResource,
    ReadFailure,
    ResourceState,
    SourceKind,
    StackRef,
    StackState,
    UnsupportedResource,
)
from driftwarden.remediation.permissions import (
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
from driftwarden.remediation.write_permissions import (
    PASS_ROLE,
    is_read_action,
    list_dependent_actions,
    list_handler_update_actions,
    uses_cloud_control,
)
from driftwarden.resources.skipped import should_read
from driftwarden.resources.spec.expansion import parse_s3_location
from driftwarden.resources.spec.responses import get_path
from driftwarden.scan.decisions import explain_result
from driftwarden.scan.read.api import read_resource
from driftwarden.scan.read.context import ReadAccess
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.stack import (
    PARTIAL_SCAN_WARNING,
    ScanSettings,
    scan_single_resource,
)
from driftwarden.secrets import (
    LiveResolver,
    get_required_reads,
    mask_value,
    register_live_secrets,
    resolve_baseline,
)
from driftwarden.secrets.moved import mask_moved_secrets
from driftwarden.state.cloudformation.api import STACK_LIST_ACTIONS, STACK_READ_ACTIONS
from driftwarden.state.selection import suggest_names


def print_live_properties(
    session: CommandSession, stack: str, logical_id: str, *, stack_region: str | None, settings: ScanSettings
) -> int:
    """Print the live properties of one resource as JSON, with secrets masked.

    Returns:
        Exit code 0.

    Raises:
        ReadError: The resource is deleted, unsupported or unreadable.
    """
    state = load_single_stack(session, stack, stack_region)
    record = get_readable_resource(state, logical_id)
    access = ReadAccess(region=state.ref.region, clients=session.clients, rate_limiter=RateLimiter())
    resolver = LiveResolver(session.clients, session.redactor)
    # The response or an error may contain any of the stack's secrets, which a scan collects.
    scan_single_resource(state, record, session.clients, settings=settings, redactor=session.redactor)
    baseline = resolve_baseline(record, state, resolver)
    match read_resource(record, access, state.records, baseline.template_values):
        case LiveResource(properties):
            register_live_secrets(properties, record, baseline)
            baseline = mask_moved_secrets(baseline, record.resource_type, properties)
            session.out.print_json(
                {name: mask_value((name,), value, baseline, record) for name, value in properties.items()}
            )
            return 0
        case DeletedResource():
            raise ReadError(f"{logical_id} ({record.resource_type}) of {stack} does not exist in AWS.")
        case UnsupportedResource(reason) | ReadFailure(reason=reason):
            raise ReadError(f"{logical_id} of {stack} could not be read: {reason}")


def print_decisions(
    session: CommandSession, stack: str, logical_id: str, *, stack_region: str | None, settings: ScanSettings
) -> int:
    """Print the verdict, rule and rule source for each path of a resource, without values.

    Returns:
        Exit code 0, even if the resource has drifted.

    Raises:
        ReadError: The resource could not be compared.
    """
    state = _find_recording_stack(session, load_single_stack(session, stack, stack_region), logical_id)
    record = get_readable_resource(state, logical_id)
    details = scan_single_resource(
        state, record, session.clients, settings=settings, redactor=session.redactor
    )
    (result,), (resource,) = details.results, details.report.resources
    if result.live is None:
        raise ReadError(f"{logical_id} of {stack} was not compared: {resource.reason or resource.outcome}")
    if any(finding.suppression for finding in result.findings):
        warnings = (text for text in details.report.warnings if text != PARTIAL_SCAN_WARNING)
        warn_about_stack(session, state.ref, warnings)
    if session.out.json:
        session.out.print_json([row.to_json() for row in explain_result(result)])
        return 0
    for row in explain_result(result):
        origin = ": ".join(filter(None, (row.source, row.evidence)))
        session.out.print_line(f"{row.path}: {row.verdict}. {row.rule}{origin and f' [{origin}]'}")
    return 0


def _find_recording_stack(session: CommandSession, root: StackState, logical_id: str) -> StackState:
    """Return the nested stack that records a resource which `root` lacks, otherwise `root`."""

    def has_resource(state: StackState) -> bool:
        logical_ids = list_logical_ids(state)
        return find_logical_id(logical_id, logical_ids) in logical_ids

    if has_resource(root):
        return root
    found = list(filter(has_resource, map(session.store.load, session.store.list_nested(root.ref))))
    if len(found) > 1:
        names = ", ".join(state.ref.name for state in found)
        raise UsageError(f"Several nested stacks record {logical_id}. Specify one of: {names}.")
    return found[0] if found else root


def print_permissions(
    session: CommandSession, stack: str, *, stack_region: str | None, revert: bool = False
) -> int:
    """Print the least-privilege IAM policy for scanning a stack, and with `revert` for reverting it."""
    state = load_single_stack(session, stack, stack_region)
    states = [state, *map(session.store.load, session.store.list_nested(state.ref))]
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
    is_cdkd = state.ref.source == SourceKind.CDKD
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
            "if there is a control bucket or a cdkd state bucket, add s3:ListBucket and s3:GetObject on it, "
            "and kms:Decrypt on its key"
        )


def get_readable_resource(state: StackState, logical_id: str) -> ResourceState:
    """Look up a resource that can be read from AWS. The CDK hash of its logical id is optional.

    Raises:
        StateUnreadable: Its state entry is malformed.
        UsageError: The stack has no such logical id, or it is ambiguous.
        ReadError: Its type is never read, for example a custom resource.
    """
    stack = state.ref.name
    logical_id = find_logical_id(logical_id, list_logical_ids(state))
    record = state.records.get(logical_id)
    if record is None:
        for row in state.unreadable:
            if row.logical_id == logical_id:
                raise StateUnreadable(f"{logical_id} of {stack} cannot be read from the state: {row.reason}.")
        hint = suggest_names(logical_id, state.records, "It records")
        raise UsageError(f"{stack} records no resource {logical_id}. {hint}")
    if not should_read(record.resource_type):
        raise ReadError(
            f"{logical_id} ({record.resource_type}) of {stack} has no readable properties in AWS: it is "
            "never read or compared."
        )
    return record


def _build_policy(**actions: set[str]) -> dict[str, Any]:
    statements = [
        {"Sid": sid, "Effect": "Allow", "Action": sorted(sid_actions), "Resource": "*"}
        for sid, sid_actions in actions.items()
        if sid_actions
    ]
    return {"Version": "2012-10-17", "Statement": statements}


def load_single_stack(session: CommandSession, stack: str, stack_region: str | None) -> StackState:
    """Load the state of the stack that matches a name. Raise UsageError if several match."""
    return session.store.load(select_single_stack(session, stack, stack_region))


def select_single_stack(session: CommandSession, stack: str, stack_region: str | None) -> StackRef:
    """Return the stack that matches a name. Raise UsageError if several match."""
    refs = resolve_stack_refs(session, StackSelection(names=[stack], region=stack_region), nested=False)
    if len(refs) > 1:
        raise UsageError(f"{stack} matches {len(refs)} stacks. Specify one of them.")
    return refs[0]
