"""Formats alerts for Amazon Q Developer in chat applications (Slack and Teams).

The service drops SNS messages that do not match its schema. The schema and length limits are from "Custom
notifications" in its Administrator Guide.
"""

from __future__ import annotations

from typing import Final

from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.stacks import StackId
from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.alert.model import AlertDocument
from driftwarden.notifications.alert.render import build_attributes
from driftwarden.notifications.alert.text import format_body, format_short_body, format_steps

MAX_DESCRIPTION_LENGTH: Final = 8_000
MAX_STEP_LENGTH: Final = 350
_MAX_BLOCK_LENGTH: Final = MAX_DESCRIPTION_LENGTH - 500
"""Reserves 500 characters for the note after a block."""
_MOVED: Final = "A command that is too long for this list is at the top of this message."
_MAX_RELATED_RESOURCES: Final = 10
_ESCAPES: Final = str.maketrans({"`": "'", "&": "&amp;", "<": "&lt;", ">": "&gt;"})


def build_chat_message(document: AlertDocument) -> str:
    """Render an alert as custom notification JSON. Messages about the same stack share a thread."""
    title = _escape(document.subject)
    # The revert of many findings is too long for a step. It comes before the entries, which may be cut.
    long_commands = [step for step in document.next_steps if len(_escape(step)) > MAX_STEP_LENGTH]
    # Without a pointer, a shorter command that may undo containment would look like the first.
    moved = dict.fromkeys(long_commands, _MOVED)
    steps = dict.fromkeys(moved.get(step, step) for step in format_steps(document))
    text = "\n".join([*long_commands, *format_body(document)])
    if len(_escape(text)) > _MAX_BLOCK_LENGTH:
        text = "\n".join([*long_commands, *format_short_body(document)])
    content = {
        "textType": "client-markdown",
        "title": title,
        "description": _format_block(text, "Run `driftwarden status` for the rest."),
        "nextSteps": [step for step in map(_escape, steps) if len(step) <= MAX_STEP_LENGTH],
        "keywords": [word for word in (document.kind, document.change, document.severity) if word],
    }
    resources = list(dict.fromkeys(finding.logical_id for finding in document.findings))
    context = {name: value for name, value in build_attributes(document).items() if isinstance(value, str)}
    if document.report:
        context |= document.report.model_dump(exclude_defaults=True)
    metadata = {
        "summary": title,
        "eventType": f"driftwarden.{document.kind}",
        "relatedResources": resources[:_MAX_RELATED_RESOURCES],
        "additionalContext": context,
    }
    if document.stack and document.source and not document.grouping:
        stack = StackId(document.account, document.region, document.stack, document.source)
        metadata["threadId"] = _get_thread_id(stack)
    return dumps({"version": "1.0", "source": "custom", "content": content, "metadata": metadata}).decode()


def build_request_message(request: Alert, stack: StackId, show_command: str) -> str:
    """Convert an approval request. A long one loses its end, which has the decision inputs."""
    note = f"This message shows only the start of the request. For the rest, run `{show_command}`."
    title = _escape(request.subject)
    content = {
        "textType": "client-markdown",
        "title": title,
        "description": _format_block(request.text, note),
    }
    metadata = {"threadId": _get_thread_id(stack), "summary": title}
    return dumps({"version": "1.0", "source": "custom", "content": content, "metadata": metadata}).decode()


def _get_thread_id(stack: StackId) -> str:
    return f"driftwarden-{stack.account or 'unknown'}-{compute_finding_key(stack)}"


def _format_block(text: str, note: str) -> str:
    """Return a code block, in which a reason or a value cannot format anything. `note` follows a cut one."""
    escaped = _escape(text)
    block = f"```{escaped[:_MAX_BLOCK_LENGTH]}```"
    if len(escaped) > _MAX_BLOCK_LENGTH:
        block += f"\n{note}"
    return block


def _escape(text: str) -> str:
    """Escape text so that it cannot form a link or a mention, or close a code span."""
    return text.translate(_ESCAPES).replace("](", "] (")
