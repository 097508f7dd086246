"""The gate's short emails, and the parts that all its emails share. Each renders a JSON payload."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import SourceKind, StackId


def render_waiting_text(payload: dict[str, Any]) -> str:
    """Render a lock-wait notification's JSON payload as plain text."""
    return "\n".join(
        (
            f"The approved revert of stack {parse_stack_fields(payload).description} is waiting: "
            f"{payload['reason']}",
            "",
            "It resumes automatically if the lock is released within an hour, and fails otherwise. "
            "No action is needed.",
            f"  {payload['watch']}",
        )
    )


def render_rejected_invocation_text(payload: dict[str, Any]) -> str:
    """Render a rejected-invocation notification's JSON payload as plain text."""
    return "\n".join(
        (
            f"The function {payload['function'] or '(unnamed)'} rejected input that "
            "could not be verified against Step Functions.",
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
