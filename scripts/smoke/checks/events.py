"""Checks of CloudTrail's event history and of CloudFormation's stack events."""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.cloudtrail.attribution.events import get_resource_names, parse_write_event
from driftwarden.cloudtrail.attribution.operations import TrailRecord, get_field, is_invoked_by
from driftwarden.cloudtrail.attribution.resource_names import targets_resource
from driftwarden.cloudtrail.event_history import EventHistory, EventHistoryError
from driftwarden.cloudtrail.event_sources import CLOUD_CONTROL
from driftwarden.core.code_check import CODE_HASH
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.findings.model.author import Author
from driftwarden.findings.model.history import FindingHistory
from driftwarden.scan.sources import open_source
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.state.cloudformation.api import Item
from scripts.polling import poll, subtract_elapsed
from scripts.smoke.results import Result, Verdict
from scripts.smoke.samples import Edit

_CLOCK_SKEW: Final = timedelta(minutes=2)


def check_event_history(clients: Clients, edit: Edit, operation: str, seconds: float) -> Result:
    """Look up the caller's `operation` as a scanner does, until `seconds` after the edit.

    Raises:
        EventHistoryError: The last lookup failed.
    """

    def has_appeared() -> bool:
        try:
            record, _ = _look_up(clients, edit, operation)
        except EventHistoryError:
            return False  # The deployment shares the quota of two requests a second.
        return record is not None

    poll(has_appeared, subtract_elapsed(seconds, edit.time))
    record, is_complete = _look_up(clients, edit, operation)
    age = (datetime.now(UTC) - edit.time).total_seconds()
    if record is None and not is_complete:
        return Result(Verdict.NOT_CHECKED, "Event history has too many records to find the edit.")
    if record is None:
        return Result(Verdict.FAILS, f"{operation} is not in event history after {age:.0f} s.")

    identity = record.get("userIdentity", {})
    event = parse_write_event(record)
    found = f"{operation} was in the history of {event.region} within {age:.0f} s."
    # The name stays out of the evidence, which is meant to be published.
    if identity.get("arn") == clients.caller_arn and event.person:
        return Result(Verdict.HOLDS, f"{found} Its author is the caller, of the type {identity.get('type')}.")
    return Result(
        Verdict.FAILS, f"{found} Its author, of the type {identity.get('type')}, is not the caller."
    )


def _look_up(clients: Clients, edit: Edit, operation: str) -> tuple[Mapping[str, Any] | None, bool]:
    """Return the edit's record, if any, and whether all records of its time were read."""
    since = format_timestamp(edit.time - _CLOCK_SKEW)
    until = format_timestamp(edit.time + _CLOCK_SKEW)
    records, is_complete = EventHistory(clients).list_writes(
        edit.resource.resource_type,
        clients.region,
        (since, until),
        names=get_resource_names(edit.resource.physical_id),
    )
    for record in records:
        if record.get("eventName") != operation:
            continue
        if targets_resource(record, edit.resource) and not is_invoked_by(record, "cloudformation"):
            return record, is_complete
    return None, is_complete


def find_record(
    clients: Clients, operation: str, name: str, time: datetime, seconds: float
) -> TrailRecord | None:
    """Return the record of an operation on the named resource around `time`, until `seconds` after it.

    Raises:
        EventHistoryError: The last lookup failed.
    """
    window = (format_timestamp(time - _CLOCK_SKEW), format_timestamp(time + _CLOCK_SKEW))

    def look_up() -> TrailRecord | None:
        records = EventHistory(clients).iter_records(clients.region, window, operation=operation)
        return next((record for record in records if name in json.dumps(record)), None)

    def try_look_up() -> TrailRecord | None:
        with suppress(EventHistoryError):  # The deployment shares the quota of two requests a second.
            return look_up()
        return None

    return poll(try_look_up, subtract_elapsed(seconds, time)) or look_up()


def check_cloud_control_record(record: TrailRecord | None, resource_type: str) -> Result:
    """Check the record of an UpdateResource request, from whose fields a scanner learns the service."""
    if record is None:
        return Result(Verdict.FAILS, "Event history has no UpdateResource that names the resource.")
    source = get_field(record, "eventSource")
    type_name = get_field(record, "requestParameters", "typeName")
    verdict = Verdict.HOLDS if (source, type_name) == (CLOUD_CONTROL, resource_type) else Verdict.FAILS
    return Result(verdict, f"UpdateResource has the source {source}, and the typeName {type_name or 'none'}.")


def check_handler_record(record: TrailRecord | None) -> Result:
    """Check that the write of Cloud Control's handler cannot be mistaken for that of a stack update."""
    if record is None:
        return Result(Verdict.NOT_CHECKED, "Event history has no write of the handler.")
    verdict = Verdict.FAILS if is_invoked_by(record, "cloudformation") else Verdict.HOLDS
    caller = get_field(record, "userIdentity", "invokedBy") or "no service"
    return Result(verdict, f"The handler's write was invoked by {caller}.")


def check_author(clients: Clients, stack: str, *, code_hash: str, role: str, seconds: float) -> Result:
    """Apply the scanner's test for a confirmed author to a code upload.

    Args:
        clients: Clients for the stack's account and region.
        stack: Name of a stack with the resource `Function`.
        code_hash: The `CodeSha256` of the upload.
        role: Name of the role that made it.
        seconds: How long to wait for event history.
    """
    source = open_source(SourceKind.CLOUDFORMATION, clients)
    state = source.load(StackRef(stack, clients.region, SourceKind.CLOUDFORMATION))

    def find_author() -> Author:
        # An EventHistory caches its pages, so each attempt needs a new one.
        finder = AuthorFinder(
            state=state,
            events=EventHistory(clients),
            history=FindingHistory.from_ref(state.ref),
            redact=Redactor().sanitize_text,
        )
        return finder.find_new("Function", (CODE_HASH,), code_hash)

    confirmed = poll(lambda: find_author().confirmed_role, seconds)
    if confirmed == role:
        return Result(Verdict.HOLDS, f"The role {role} is the confirmed author of the code.")
    # Other names stay out of the evidence, which is meant to be published.
    if confirmed:
        return Result(Verdict.FAILS, f"The confirmed author is not {role}, which uploaded the code.")
    doubt = find_author().doubt or "its record came too late"
    return Result(Verdict.FAILS, f"The upload has no confirmed author: {doubt}.")


def check_event_properties(events: Sequence[Item], status: str, expected: Mapping[str, str]) -> Result:
    """Check that the last event of the resource `Log` with this status has the expected properties."""
    matching = [e for e in events if (e["LogicalResourceId"], e.get("ResourceStatus")) == ("Log", status)]
    if not matching:
        return Result(Verdict.FAILS, f"The resource has no {status} event.")
    if not (text := matching[-1].get("ResourceProperties")):
        return Result(Verdict.FAILS, f"The {status} event has no ResourceProperties.")
    try:
        is_right = all(str(json.loads(text).get(name)) == value for name, value in expected.items())
    except ValueError:
        is_right = False

    if is_right:
        return Result(Verdict.HOLDS, f"The {status} event has the deployed properties.")
    return Result(Verdict.FAILS, f"The {status} event has other properties than were deployed.", (text,))
