"""The `read`, `drift --why` and `permissions` commands."""

from __future__ import annotations

from typing import Any

from driftwarden.cli.commands.session import Session
from driftwarden.compare.why import listening, reasons
from driftwarden.errors import ReadError, StateUnreadable, UsageError
from driftwarden.model import Change, Gone, Live, Record, StackState, Unreadable, Unsupported
from driftwarden.permissions import (
    CLOUD_CONTROL_READ,
    CLOUD_CONTROL_WRITES,
    batch_actions,
    handler_reads,
    read_actions,
    through_cloud_control,
    updated_by_cloud_control,
    write_actions,
)
from driftwarden.read.api import read_record
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from driftwarden.resources.skipped import is_read
from driftwarden.scan import ScanSettings, examiner_of
from driftwarden.secrets import LiveResolver, bind, conceal, learn_live, required_reads
from driftwarden.state.selection import suggestion
from driftwarden.wording.paths import dotted


def read(session: Session, stack: str, logical_id: str, *, stack_region: str | None) -> int:
    """Print the live properties of one resource as JSON, with secrets masked."""
    state = one_stack(session, stack, stack_region)
    record = readable_record(state, logical_id)
    access = Access(region=state.ref.region, clients=session.clients, limits=Limits())
    resolver = LiveResolver(session.clients, session.redactor)
    # Register secrets first: the response or an error may contain a secret of any resource in the stack.
    resolver.learn(state)
    bound = bind(record, state, resolver)
    match read_record(record, access, state.records, bound.sent):
        case Live(properties):
            learn_live(properties, record, bound)
            shown = conceal([Change(path=(k,), aws=v) for k, v in properties.items()], bound, record)
            session.out.payload({str(change.path[0]): change.aws for change in shown})
            return 0
        case Gone():
            raise ReadError(f"{logical_id} ({record.resource_type}) of {stack} does not exist in AWS.")
        case Unsupported(reason) | Unreadable(reason=reason):
            raise ReadError(f"{logical_id} of {stack} could not be read: {reason}")


def why(session: Session, stack: str, logical_id: str, *, stack_region: str | None) -> int:
    """Print the verdict, rule and rule source for each differing path of a resource, without values."""
    state = one_stack(session, stack, stack_region)
    record = readable_record(state, logical_id)
    resolver = LiveResolver(session.clients, session.redactor)
    resolver.learn(state)
    examiner = examiner_of(state, session.clients, resolver, Limits(), ScanSettings())
    with listening() as heard:
        found = examiner.look_into(record)
        if found.bound is None or found.live is None:
            raise ReadError(f"{logical_id} of {stack} was not compared: {found.finding.reason}")
        changes = (*found.finding.changes, *found.finding.appeared)
        judged = [*reasons(record.resource_type, found.bound.values, found.live, changes, heard)]
    shown = [(one, dotted(session.redactor.redact_path(one.path))) for one in judged]
    if session.out.json:
        session.out.payload([one.as_json(path) for one, path in shown])
        return 0
    for one, path in shown:
        verdict = "the same" if one.accepted else "drift"
        origin = f"{one.declared}: {one.evidence}" if one.evidence else one.declared
        session.out.say(f"{path}: {verdict}. {one.rule} [{origin}]")
    return 0


def permissions(session: Session, stack: str, *, stack_region: str | None, revert: bool = False) -> int:
    """Print the least-privilege IAM policy for scanning a stack, and with `revert` for reverting it."""
    state = one_stack(session, stack, stack_region)
    records = state.records.values()
    types = {record.resource_type for record in records if is_read(record.resource_type)}
    reads = set(read_actions(types))
    writes = set(write_actions(types)) if revert else set()
    if native := {record.resource_type for record in records if record.provisioned_by == "cc-api"}:
        reads |= {CLOUD_CONTROL_READ, *(action for name in native for action in handler_reads(name))}
        writes.update(CLOUD_CONTROL_WRITES if revert else ())
    session.out.payload(_policy(ReadWatchedResources=reads, RevertWatchedResources=writes))
    for name in through_cloud_control(types):
        missing = [] if handler_reads(name) else ["read"]
        missing += ["update"] if revert else []
        if missing:
            session.out.warn(
                f"{name} is handled by Cloud Control, whose handler calls the service with your credentials: "
                f"add the {' and '.join(missing)} actions of that service"
            )
    _beside_the_policy(session, state)
    for name in updated_by_cloud_control(types) if revert else ():
        session.out.warn(
            f"{name} is updated by Cloud Control, whose handler calls the service with your credentials: add "
            "the update actions of that service"
        )
    if revert:
        session.out.warn(
            "reverts lock the stack: add s3:PutObject and s3:DeleteObject on its state record and lock. "
            "If a revert sets a role, add iam:PassRole on that role"
        )
    return 0


def _beside_the_policy(session: Session, state: StackState) -> None:
    for secret in required_reads(state):
        session.out.warn(
            f"a dynamic reference uses {secret.name} in {secret.region} ({secret.service}): to compare it, "
            f"allow {', '.join(secret.actions)} on that resource only"
        )
    for row in state.unreadable:
        session.out.warn(f"{row.logical_id} is skipped: {row.reason}")
    session.out.warn("optional: to identify who made a change, allow cloudtrail:LookupEvents on *")
    together = batch_actions({record.resource_type for record in state.records.values()})
    if together:
        session.out.warn(f"optional: to enable batch reads, allow {', '.join(together)} on *")
    session.out.warn("a scan also reads the state: add s3:ListBucket and s3:GetObject on the state bucket")


def readable_record(state: StackState, logical_id: str) -> Record:
    """Look up a resource that can be read from AWS.

    Raises:
        StateUnreadable: Its state entry is malformed.
        UsageError: The stack has no such logical id.
        ReadError: Its type is never read, for example a custom resource.
    """
    stack = state.ref.name
    record = state.records.get(logical_id)
    if record is None:
        for row in state.unreadable:
            if row.logical_id == logical_id:
                raise StateUnreadable(f"{logical_id} of {stack} cannot be read from the state: {row.reason}.")
        known = suggestion(logical_id, state.records, "It records")
        raise UsageError(f"{stack} records no resource {logical_id}. {known}")
    if not is_read(record.resource_type):
        raise ReadError(
            f"{logical_id} ({record.resource_type}) of {stack} has no readable properties in AWS: it is "
            "never read or compared."
        )
    return record


def _policy(**actions: set[str]) -> dict[str, Any]:
    statements = [
        {"Sid": sid, "Effect": "Allow", "Action": sorted(named), "Resource": "*"}
        for sid, named in actions.items()
        if named
    ]
    return {"Version": "2012-10-17", "Statement": statements}


def one_stack(session: Session, stack: str, stack_region: str | None) -> StackState:
    """Load the state of the stack that matches a name. Raise UsageError if several match."""
    refs = session.store.select([stack], stack_region=stack_region)
    if len(refs) > 1:
        raise UsageError(f"{stack} matches {len(refs)} stacks. Specify one of them.")
    return session.store.load(refs[0])
