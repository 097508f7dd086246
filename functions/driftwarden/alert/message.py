"""Converts a scan report to an SNS alert, without I/O."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from driftwarden.alert.content import Circumstances, content
from driftwarden.alert.text import alert_text, counts
from driftwarden.exit_status import CLEAN
from driftwarden.frozen import dataclass
from driftwarden.report.document import Document
from driftwarden.wording.plain_json import dumps

__all__ = ["MAX_BYTES", "MAX_SUBJECT", "Alert", "Circumstances", "alert"]

MAX_BYTES: Final = 200_000
"""Leaves a margin below the SNS limit of 262,144 bytes, which includes message attributes."""
MAX_SUBJECT: Final = 100
_LIST_LIMITS: Final = (60, 20, 5, 0)


@dataclass(frozen=True, slots=True, kw_only=True)
class Alert:
    """An SNS message with plain-text and JSON bodies, and attributes for filter policies."""

    subject: str
    text: str
    json: str
    attributes: Mapping[str, str]

    def message(self) -> str:
        """Return the `MessageStructure=json` body: text for email, JSON for application endpoints."""
        programs = dict.fromkeys(("sqs", "lambda", "http", "https", "firehose"), self.json)
        return json.dumps({"default": self.text, "email": self.text, "sms": self.subject, **programs})


def alert(document: Document, circumstances: Circumstances) -> Alert | None:
    """Build the alert for a scan, truncating its lists to fit the SNS size limit.

    Returns:
        The alert, or None if the scan is clean and resolved no findings.
    """
    if document.exit_status == CLEAN and not (circumstances.news and circumstances.news.over):
        return None
    return fitting(lambda limit: _alert(content(document, circumstances, limit=limit)), _LIST_LIMITS)


def fitting(make: Callable[[int], Alert], limits: Sequence[int]) -> Alert:
    """Build the largest alert that fits in `MAX_BYTES`.

    Args:
        build: Builds an alert with at most the given number of entries per list.
        limits: List sizes to try, in descending order. The last is used if none fits.
    """
    for limit in limits:
        made = make(limit)
        if len(made.message()) <= MAX_BYTES:
            break
    return made


def _alert(told: dict[str, Any]) -> Alert:
    return Alert(
        subject=_subject(told),
        text=alert_text(told),
        json=dumps(told).decode(),
        attributes={
            "stack": told["stack"],
            "region": told["region"],
            **{name: told[name] for name in ("account", "owner") if told.get(name)},
            "exitStatus": str(told["exitStatus"]),
            "kind": told["kind"],
            **({"severity": told["severity"]} if "severity" in told else {}),
            "repeat": "true" if told["repeat"] else "false",
            **({"change": told["change"]} if "change" in told else {}),
        },
    )


def _subject(told: dict[str, Any]) -> str:
    """Format `[drift] MyStack us-east-1: 2 drifted, 1 deleted`, truncating the stack name first."""
    facts = told["error"]["class"] if "error" in told else counts(told["summary"])
    facts = facts or f"{told.get('news', {}).get('over', 0):,} resolved"
    tail = f" {told['region']}: {facts}" + (" (unchanged)" if told["repeat"] else "")
    head = f"[{told['kind']}] "
    stack, tail = _ascii(told["stack"]), _ascii(tail)
    room = max(MAX_SUBJECT - len(head) - len(tail), 0)
    if len(stack) > room:
        stack = f"{stack[: max(room - 3, 0)]}..."
    return f"{head}{stack}{tail}"[:MAX_SUBJECT]


def _ascii(text: str) -> str:
    return text.encode("ascii", "replace").decode()
