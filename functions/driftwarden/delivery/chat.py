"""Formats alerts for Amazon Q Developer in chat applications (Slack and Teams).

The service drops SNS messages that do not match its schema. The schema and length limits are from "Custom
notifications" in its Administrator Guide.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.alert.message import Alert
from driftwarden.alert.text import opening
from driftwarden.model import Level, StackId
from driftwarden.report.document import Who
from driftwarden.report.formats.rows import finding_key
from driftwarden.wording.message_change import change_text
from driftwarden.wording.plain_json import dumps

LONGEST_DESCRIPTION: Final = 8_000
LONGEST_STEP: Final = 350
_ROOM: Final = LONGEST_DESCRIPTION - 500
"""Reserves 500 characters for the header and footer."""
_MOST_RELATED: Final = 10
_SAFE: Final = str.maketrans({"`": "'", "&": "&amp;", "<": "&lt;", ">": "&gt;"})


def chat_message(alert: Alert) -> str:
    """Convert an alert to custom notification JSON. Messages about the same stack share a thread."""
    told = json.loads(alert.json)
    worst = told.get("severity")
    place = finding_key(StackId(told.get("account", ""), told["region"], told["stack"]))
    findings = [*_findings(told)]
    body = {
        "version": "1.0",
        "source": "custom",
        "id": told["scanId"],
        "content": {
            "textType": "client-markdown",
            "title": _safe(alert.subject),
            "description": "\n".join((*_opening(told), *_fitting(findings), *_closing(told))),
            "nextSteps": [step for each in told["nextSteps"] if len(step := _safe(each)) <= LONGEST_STEP],
            "keywords": [word for word in (told["kind"], told.get("change"), worst) if word],
        },
        "metadata": {
            "threadId": f"driftwarden-{told['account'] or 'unknown'}-{place}",
            "summary": _safe(alert.subject),
            "eventType": f"driftwarden.{told['kind']}",
            "relatedResources": [each["logicalId"] for each in _differing(told)][:_MOST_RELATED],
            "additionalContext": {**alert.attributes, **told["report"]},
        },
    }
    return dumps(body).decode()


def _opening(told: Mapping[str, Any]) -> Iterator[str]:
    yield from (_safe(line) for line in opening(told) if line)
    if "error" not in told and told["summary"]["notCompared"]:
        yield f"{told['summary']['notCompared']:,} resources were not fully compared."


def _findings(told: Mapping[str, Any]) -> Iterator[str]:
    for entry in _differing(told):
        judged = _judgement(told, entry)
        level = f"*{judged['severity'].upper()}* " if judged else ""
        why = f": {_safe(judged['why'])}" if judged else ""
        lines = [f"{level}{_place(entry)}{why}"]
        if "path" in entry:
            change = "\n".join(line.strip() for line in change_text(entry))
            lines.append(f"```{_safe(change)}```")
        else:
            lines.append("Deleted in AWS, still recorded.")
        if who := judged.get("who"):
            lines.append(f"By {_safe(Who.model_validate(who).sentence)}")
        yield "\n".join(lines)
    for entry in told.get("over", []):
        yield f"Closed ({entry['state']}): {_place(entry)} {_safe(entry['path'])}".rstrip()


def _differing(told: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    levels = [level.value for level in Level]

    def rank(entry: Mapping[str, Any]) -> int:
        judged = _judgement(told, entry)
        return levels.index(judged["severity"]) if judged else len(levels)

    return sorted((*told.get("changes", []), *told.get("deleted", [])), key=rank)


def _judgement(told: Mapping[str, Any], entry: Mapping[str, Any]) -> Mapping[str, Any]:
    place = entry["logicalId"], entry.get("path")
    found = (one for one in told.get("severities", []) if "severity" in one)
    return next((one for one in found if (one["logicalId"], one.get("path")) == place), {})


def _fitting(findings: Sequence[str]) -> Iterator[str]:
    room = _ROOM
    for number, text in enumerate(findings):
        room -= len(text) + 1
        if room < 0:
            yield f"... and {len(findings) - number:,} more; see the full report."
            return
        yield text


def _closing(told: Mapping[str, Any]) -> Iterator[str]:
    if more := sum(told["omitted"].values()):
        yield f"{more:,} more were omitted because of the message size limit."


def _place(entry: Mapping[str, Any]) -> str:
    kind = f" ({_safe(entry['type'])})" if entry["type"] else ""
    return f"`{_safe(entry['logicalId'])}`{kind}"


def _safe(text: str) -> str:
    """Escape text so that it cannot form a link or a mention, or close a code span."""
    return text.translate(_SAFE).replace("](", "] (")
