"""Formats alerts for Amazon Q Developer in chat applications (Slack and Teams).

The service drops SNS messages that do not match its schema. The schema and length limits are from "Custom
notifications" in its Administrator Guide.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.finding_status import ChangeActor
from driftwarden.core.formatting.change_summary import format_change_summary
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.model import SourceKind, StackId
from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.alert.text import format_alert_header
from driftwarden.reports.display import SIDES, format_id

MAX_DESCRIPTION_LENGTH: Final = 8_000
MAX_STEP_LENGTH: Final = 350
_MAX_FINDINGS_LENGTH: Final = MAX_DESCRIPTION_LENGTH - 500
"""Reserves 500 characters for the header and footer."""
_MAX_RELATED_RESOURCES: Final = 10
_ESCAPES: Final = str.maketrans({"`": "'", "&": "&amp;", "<": "&lt;", ">": "&gt;"})


def build_chat_message(alert: Alert) -> str:
    """Convert an alert to custom notification JSON. Messages about the same stack share a thread."""
    payload = json.loads(alert.json)
    severity = payload.get("severity")
    stack = StackId(
        payload.get("account", ""), payload["region"], payload["stack"], SourceKind(payload["source"])
    )
    findings = [*_format_findings(payload)]
    body = {
        "version": "1.0",
        "source": "custom",
        "id": payload["scanId"],
        "content": {
            "textType": "client-markdown",
            "title": _escape(alert.subject),
            "description": "\n".join(
                (*_format_header(payload), *_truncate_findings(findings), *_format_footer(payload))
            ),
            "nextSteps": [
                step for item in payload["nextSteps"] if len(step := _escape(item)) <= MAX_STEP_LENGTH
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
    text, title = _escape(request.text), _escape(request.subject)
    description = f"```{text[:_MAX_FINDINGS_LENGTH]}```"
    if len(text) > _MAX_FINDINGS_LENGTH:
        description += (
            f"\nThis is only the start. Run `driftwarden revert show {request.attributes['planId']}`."
        )
    content = {"textType": "client-markdown", "title": title, "description": description}
    metadata = {"threadId": _get_thread_id(stack), "summary": title}
    return dumps({"version": "1.0", "source": "custom", "content": content, "metadata": metadata}).decode()


def _get_thread_id(stack: StackId) -> str:
    return f"driftwarden-{stack.account or 'unknown'}-{compute_finding_key(stack)}"


def _format_header(payload: Mapping[str, Any]) -> Iterator[str]:
    yield from (_escape(line) for line in format_alert_header(payload) if line)
    if "error" not in payload and payload["summary"]["notCompared"]:
        yield f"{payload['summary']['notCompared']:,} resources were not fully compared."


def _format_findings(payload: Mapping[str, Any]) -> Iterator[str]:
    for notice in payload.get("notices", []):
        yield f"*{notice['severity'].upper()}* {_escape(notice['message'])}"
    for entry in payload["findings"]:
        level, reason = entry["severity"]["level"].upper(), _escape(entry["severity"]["reason"])
        reason += format_id(entry.get("id", ""))
        lines = [f"*{level}* {_format_resource(entry)}, {entry['kind']}: {reason}"]
        if "constructPath" in entry:
            lines.append(f"`{_escape(entry['constructPath'])}`")
        if "physicalId" in entry:
            lines.append(f"`{_escape(entry['physicalId'])}` {_escape(entry.get('consoleUrl', ''))}".rstrip())
        if entry["path"]:
            change = "\n".join(line.strip() for line in format_change_summary(entry, SIDES))
            lines.append(f"```{_escape(change)}```")
        if actor := entry.get("status", {}).get("who"):
            lines.append(f"By {_escape(ChangeActor(**actor).description)}")
        yield "\n".join(lines)
    for entry in payload.get("unverified", []):
        yield f"Still open, not checked: {_format_resource(entry)} {_escape(entry['path'])}".rstrip()
    for entry in payload.get("closed", []):
        yield f"Closed ({entry['state']}): {_format_resource(entry)} {_escape(entry['path'])}".rstrip()


def _truncate_findings(findings: Sequence[str]) -> Iterator[str]:
    remaining = _MAX_FINDINGS_LENGTH
    for number, text in enumerate(findings):
        remaining -= len(text) + 1
        if remaining < 0:
            yield f"... and {len(findings) - number:,} more; see the full report."
            return
        yield text


def _format_footer(payload: Mapping[str, Any]) -> Iterator[str]:
    if more := sum(payload["omitted"].values()):
        yield f"{more:,} more were omitted because of the message size limit."


def _format_resource(entry: Mapping[str, Any]) -> str:
    kind = f" ({_escape(entry['type'])})" if entry["type"] else ""
    return f"`{_escape(entry['logicalId'])}`{kind}"


def _escape(text: str) -> str:
    """Escape text so that it cannot form a link or a mention, or close a code span."""
    return text.translate(_ESCAPES).replace("](", "] (")
