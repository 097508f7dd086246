"""Formats alerts for Amazon Q Developer in chat applications (Slack and Teams).

The service drops SNS messages that do not match its schema, so it cannot use the email. For example, an alert
about an open port becomes a JSON "custom notification": the subject is its title, the email's text is in a
code block, and the commands are its next steps. The schema and length limits are from "Custom notifications"
in the service's Administrator Guide.
"""

from collections.abc import Sequence
from typing import Final

from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.stacks import StackId
from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.alert.model import AlertDocument
from driftwarden.notifications.alert.render import build_attributes
from driftwarden.notifications.alert.text import format_body, format_short_body, format_steps, list_actions

MAX_DESCRIPTION_LENGTH: Final = 8_000
MAX_STEP_LENGTH: Final = 350
_MAX_BLOCK_LENGTH: Final = MAX_DESCRIPTION_LENGTH - 500
"""Reserves 500 characters for the note after a block."""
_MOVED: Final = "A step that is too long for this list is at the top of this message."
_OMITTED: Final = "The email has more commands, which are too long for this message."
_MAX_COMMANDS_LENGTH: Final = 5_500
"""Leaves room in the block for what changed, and ensures that no command is truncated."""
_MAX_RELATED_RESOURCES: Final = 10
_ESCAPES: Final = str.maketrans({"`": "'", "&": "&amp;", "<": "&lt;", ">": "&gt;"})


def build_chat_message(document: AlertDocument) -> str:
    """Render an alert as custom notification JSON. Messages about the same stack share a thread."""
    title = _escape(document.subject)
    # A revert command with many ids is too long for a step. It goes above the entries, which may be cut.
    long_commands = _list_long_steps(list_actions(document))
    # A note takes its place in the list. Otherwise a riskier revert would look like the first choice.
    moved = dict.fromkeys(long_commands, _MOVED)
    while len(_escape("".join(long_commands))) > _MAX_COMMANDS_LENGTH:
        moved[long_commands.pop()] = _OMITTED
    steps = dict.fromkeys(part for step in format_steps(document) for part in _split(moved.get(step, step)))
    text = "\n".join([*long_commands, *format_body(document)])
    if len(_escape(text)) > _MAX_BLOCK_LENGTH:
        text = "\n".join([*long_commands, *format_short_body(document)])
    content = {
        "textType": "client-markdown",
        "title": title,
        "description": _format_block(text, "Run `driftwarden status` for the rest."),
        "nextSteps": [_escape(step) for step in steps if not _is_long(step)],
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


def _is_long(step: str) -> bool:
    return len(_escape(step)) > MAX_STEP_LENGTH


def _split(step: str) -> list[str]:
    """Give the console's JSON input a step of its own, if it does not fit beside its link."""
    if step.endswith("}") and _is_long(step):
        link, brace, rest = step.rpartition("{")
        return [link.rstrip(), brace + rest]
    return [step]


def _list_long_steps(steps: Sequence[str]) -> list[str]:
    """The console's JSON input and its command move together, so that it stays below the caution."""
    long = {position for position, step in enumerate(steps) if any(map(_is_long, _split(step)))}
    for position, step in enumerate(steps):
        if step.endswith("}") and long & {position - 1, position}:
            long |= {position - 1, position}
    return [step for position, step in enumerate(steps) if position in long]


def build_request_message(request: Alert, stack: StackId, show_command: str) -> str:
    """Render a revert's approval request as custom notification JSON, in the thread of its stack.

    A long request is truncated, which removes the inputs for approving or rejecting at its end. A note then
    tells the reader to run `show_command`.
    """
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
    """Return text as a code block, so that untrusted values in it cannot act as Markdown.

    If the text is too long, it is truncated and `note` follows the block.
    """
    escaped = _escape(text)
    block = f"```{escaped[:_MAX_BLOCK_LENGTH]}```"
    if len(escaped) > _MAX_BLOCK_LENGTH:
        block += f"\n{note}"
    return block


def _escape(text: str) -> str:
    """Escape text so that it cannot form a link or a mention, or close a code span."""
    return text.translate(_ESCAPES).replace("](", "] (")
