"""Formats alerts for Amazon Q Developer in chat applications (Slack and Teams).

The service drops SNS messages that do not match its schema. The schema and length limits are from "Custom
notifications" in its Administrator Guide.
"""

from __future__ import annotations

import json
from typing import Final

from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.model import SourceKind, StackId
from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.alert.text import format_body, format_link

MAX_DESCRIPTION_LENGTH: Final = 8_000
MAX_STEP_LENGTH: Final = 350
_MAX_BLOCK_LENGTH: Final = MAX_DESCRIPTION_LENGTH - 500
"""Reserves 500 characters for the note after a block."""
_MAX_RELATED_RESOURCES: Final = 10
_ESCAPES: Final = str.maketrans({"`": "'", "&": "&amp;", "<": "&lt;", ">": "&gt;"})


def build_chat_message(alert: Alert) -> str:
    """Convert an alert to custom notification JSON. Messages about the same stack share a thread."""
    payload = json.loads(alert.json)
    severity = payload.get("severity")
    stack = StackId(
        payload.get("account", ""), payload["region"], payload["stack"], SourceKind(payload["source"])
    )
    body = {
        "version": "1.0",
        "source": "custom",
        "id": payload["scanId"],
        "content": {
            "textType": "client-markdown",
            "title": _escape(alert.subject),
            "description": _format_block("\n".join(format_body(payload)), "The report has the rest."),
            "nextSteps": [
                step
                for item in (*payload["nextSteps"], format_link(payload))
                if len(step := _escape(item)) <= MAX_STEP_LENGTH
            ],
            "keywords": [word for word in (payload["kind"], payload.get("change"), severity) if word],
        },
        "metadata": {
            "threadId": _get_thread_id(stack),
            "summary": _escape(alert.subject),
            "eventType": f"driftwarden.{payload['kind']}",
            "relatedResources": list(dict.fromkeys(item["logicalId"] for item in payload["findings"]))[
                :_MAX_RELATED_RESOURCES
            ],
            "additionalContext": {**alert.attributes, **payload["report"]},
        },
    }
    return dumps(body).decode()


def build_request_message(request: Alert, stack: StackId) -> str:
    """Convert an approval request. A long one loses its end, which has the decision inputs."""
    note = f"This is only the start. Run `driftwarden revert show {request.attributes['planId']}`."
    return build_text_message(request, note, threadId=_get_thread_id(stack))


def build_text_message(alert: Alert, note: str, **metadata: str) -> str:
    """Convert the subject and text of an alert. `note` follows a text that had to be cut."""
    title = metadata["summary"] = _escape(alert.subject)
    content = {"textType": "client-markdown", "title": title, "description": _format_block(alert.text, note)}
    return dumps({"version": "1.0", "source": "custom", "content": content, "metadata": metadata}).decode()


def _get_thread_id(stack: StackId) -> str:
    return f"driftwarden-{stack.account or 'unknown'}-{compute_finding_key(stack)}"


def _format_block(text: str, note: str) -> str:
    """Return a code block, in which a reason or a value cannot format anything. `note` follows a cut one."""
    escaped = _escape(text)
    return f"```{escaped[:_MAX_BLOCK_LENGTH]}```" + (f"\n{note}" if escaped[_MAX_BLOCK_LENGTH:] else "")


def _escape(text: str) -> str:
    """Escape text so that it cannot form a link or a mention, or close a code span."""
    return text.translate(_ESCAPES).replace("](", "] (")
