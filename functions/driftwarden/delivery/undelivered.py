"""The alert that is sent when findings cannot be delivered to a sink."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from datetime import timedelta
from typing import Final

from driftwarden.alert.message import MAX_SUBJECT, Alert
from driftwarden.delivery.receivers import Answer
from driftwarden.report.document import Document
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.moments import parsed_time
from driftwarden.wording.plain_json import dumps

REMINDER: Final = timedelta(days=7)
_NAME: Final = 255
_PROSE: Final = 1_000


def complaints(deaf: Mapping[str, str], answers: Mapping[str, Answer], now: str) -> dict[str, Answer]:
    """Return the delivery failures that are new or due for a reminder, by sink name.

    `failing_sinks` maps each sink name to the time of its last failure alert (ISO 8601).
    """
    return {
        name: answer
        for name, answer in answers.items()
        if answer.problem and (name not in deaf or parsed_time(now) - parsed_time(deaf[name]) >= REMINDER)
    }


def still_deaf(
    deaf: Mapping[str, str], answers: Mapping[str, Answer], told: Collection[str], now: str
) -> dict[str, str]:
    """Drop the sinks that recovered, and set the last alert time of those in `alerted` to `now`."""
    cured = {name for name, answer in answers.items() if not answer.problem}
    return {name: since for name, since in deaf.items() if name not in cured} | dict.fromkeys(told, now)


def undelivered(document: Document, answers: Mapping[str, Answer]) -> Alert:
    """Build an `undelivered` alert from results by sink name. Their errors must already be redacted."""
    stack, region = shorten(document.stack, _NAME), shorten(document.region, _NAME)
    names, account = ", ".join(answers), document.account or "unknown"
    lines = [
        f"Findings on stack {stack} in {region} (account {account}) could not be delivered to: {names}.",
        "Reports and alerts are not affected. Delivery is retried on every scan.",
        "",
        *(
            f"{name}, {answer.waiting:,} pending: {shorten(answer.problem, _PROSE)}"
            for name, answer in answers.items()
        ),
    ]
    told = {
        "schemaVersion": document.schema_version,
        "kind": "undelivered",
        "stack": stack,
        "region": region,
        "account": document.account,
        "scanId": document.scan_id,
        "undelivered": [
            {"to": name, "waiting": answer.waiting, "problem": shorten(answer.problem, _PROSE)}
            for name, answer in answers.items()
        ],
    }
    subject = f"[undelivered] {region}: delivery to {names} failed for {stack}"
    return Alert(
        subject=subject.encode("ascii", "replace").decode()[:MAX_SUBJECT],
        text="\n".join(lines),
        json=dumps(told).decode(),
        attributes={"stack": stack, "region": region, "kind": "undelivered"},
    )
