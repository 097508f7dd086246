"""The gate's short emails, and the parts that all its emails share. Each renders a JSON payload."""

from collections.abc import Iterator
from typing import Any

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.formatting.truncate import format_json, quote_text
from driftwarden.core.model import ABSENT
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.wording.description import ResourceName
from driftwarden.wording.field_lines import NOT_SET, align_types, omit_repeated


def render_waiting_text(payload: dict[str, Any]) -> str:
    """Render a lock-wait notification's JSON payload as plain text."""
    return "\n".join(
        (
            f"The approved revert of stack {parse_stack_fields(payload).description} is waiting: "
            f"{payload['reason']}",
            "",
            "The revert resumes automatically if the stack's lock is released within an hour, and fails "
            "otherwise.",
            f"  {payload['watch']}",
        )
    )


def render_rejected_invocation_text(payload: dict[str, Any]) -> str:
    """Render a rejected-invocation notification's JSON payload as plain text."""
    return "\n".join(
        (
            f"The function {payload['function'] or '(unnamed)'} rejected input that "
            "could not be verified against Step Functions. Someone may have tried to bypass the approval.",
            "",
            payload["reason"],
            "",
            "NEXT STEP",
            "  - Find out in CloudTrail who invoked the function, or who wrote to the bucket with the plans.",
        )
    )


def parse_stack_fields(fields: dict[str, Any]) -> StackId:
    """Return the stack that a payload names."""
    return StackId(fields["account"], fields["region"], fields["stack"], SourceKind(fields["source"]))


def render_omitted(payload: dict[str, Any], name: str, document_name: str) -> Iterator[str]:
    """Say how many entries of the list `name` did not fit in the payload, and which document has them."""
    if name in payload["omitted"]:
        yield f"  ... and {payload['omitted'][name]:,} more; see {document_name}."


def parse_resource_fields(fields: dict[str, Any]) -> ResourceName:
    """Return the resource that an entry of a payload names."""
    return ResourceName(fields["logicalId"], fields["type"], fields["physicalId"], fields["constructPath"])


def format_action(verb: str, name: str | None, time: str, reason: str, *, expects_name: bool = False) -> str:
    """Return `Approved 2026-03-01 09:30 UTC by bob (self-reported): "checked"`, without the unknown parts."""
    text = verb
    if time:
        text += f" {format_time(time)}"
    if name:
        text += f" by {escape_controls(name)} (self-reported)"
    elif expects_name:
        text += " (no name was given)"
    if reason:
        text += f": {quote_text(reason)}"
    return text


def close_sentences(text: str) -> str:
    """Add the final period to a reason or a warning of several sentences. A single clause needs none."""
    if ". " in text and not text.endswith("."):
        return f"{text}."
    return text


def render_write(change: dict[str, Any]) -> Iterator[str]:
    """Render the fields that a write changes, or else its two short values."""
    for line in change.get("fields") or [f"{change['path']}: {_format_sides(change)}"]:
        yield f"  {line}"


def _format_sides(change: dict[str, Any]) -> str:
    if "added" in change or "removed" in change:
        return "its elements change; see the full plan"  # Only a plan without `fields` gets here.
    if "shortened" in change:
        return f"{change.get('from', NOT_SET)} -> {change.get('to', NOT_SET)}"
    before, after = align_types(change.get("from", ABSENT), change.get("to", ABSENT))
    if after is ABSENT and omit_repeated(change["path"], before) is ABSENT:
        return "will be removed"
    if before is ABSENT and omit_repeated(change["path"], after) is ABSENT:
        return "will be added"
    return f"{_format_side(before)} -> {_format_side(after)}"


def _format_side(value: Any) -> str:
    if value is ABSENT:
        return NOT_SET
    return format_json(value)
