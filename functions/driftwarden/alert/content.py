"""The JSON payload of an alert, from which the plain-text version is also rendered."""

from __future__ import annotations

import shlex
from typing import Any, Final, Literal, TypeAlias

from driftwarden.alert.advice import meaning, next_steps
from driftwarden.alert.judgements import Judgements
from driftwarden.exit_status import CLEAN, DRIFTED, INCOMPLETE
from driftwarden.frozen import dataclass
from driftwarden.life.findings import Life
from driftwarden.life.news import News
from driftwarden.report.document import ChangeEntry, Document, ResourceEntry
from driftwarden.reports_bucket.location import ReportLocation
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.message_change import change_entry

AlertKind: TypeAlias = Literal["drift", "incomplete", "failed", "resolved"]

_NAME: Final = 255
_PROSE: Final = 600
_ELEMENTS: Final = 5
_OVER: Final = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class Circumstances:
    """Inputs to an alert that are not part of the scan report.

    Attributes:
        location: Location of the stored report, or None if storing it failed.
        unchanged_since: For a reminder, when the findings last changed (ISO 8601).
        storage_error: Redacted reason why the report could not be stored.
        changes: The finding changes that triggered the alert.
        unscanned_findings: Open findings outside the scope of a partial scan.
        owner: Owner of the stack, if known.
    """

    location: ReportLocation | None = None
    unchanged_since: str | None = None
    problem: str = ""
    news: News | None = None
    elsewhere: tuple[Life, ...] = ()
    owner: str = ""


def known_status(document: Document, circumstances: Circumstances) -> int:
    """Combine the scan's exit status with that of open findings outside its scope."""
    open_beside = {DRIFTED if life.type else INCOMPLETE for life in circumstances.elsewhere}
    return min((status for status in (document.exit_status, *open_beside) if status), default=CLEAN)


def kind_of(document: Document, status: int) -> AlertKind:
    """Map a scan outcome to the value of the `kind` message attribute."""
    if document.error:
        return "failed"
    if status == CLEAN:
        return "resolved"
    return "incomplete" if status == INCOMPLETE else "drift"


def content(document: Document, circumstances: Circumstances, *, limit: int) -> dict[str, Any]:
    """Build the alert payload with at most `limit` entries per list; `omitted` counts the rest."""
    lists, omitted = _lists(document, limit)
    status = known_status(document, circumstances)
    return {
        "schemaVersion": document.schema_version,
        "kind": kind_of(document, status),
        "stack": shorten(document.stack, _NAME),
        "region": shorten(document.region, _NAME),
        "account": document.account,
        **({"owner": shorten(circumstances.owner, _NAME)} if circumstances.owner else {}),
        "scanId": document.scan_id,
        "startedAt": document.started_at,
        "finishedAt": document.finished_at,
        "exitStatus": status,
        **_severity(document),
        **_part(document, circumstances),
        **_repeat(circumstances),
        **_news(circumstances),
        **({"duringDeployment": document.during_deployment} if document.during_deployment else {}),
        "summary": document.summary.model_dump(by_alias=True),
        **_error(document),
        **lists,
        "omitted": omitted,
        "meaning": meaning(document),
        "nextSteps": [shorten(step, 2 * _PROSE) for step in next_steps(document)],
        "report": _report(circumstances),
        **_page(document, circumstances),
    }


def _severity(document: Document) -> dict[str, Any]:
    if document.level is None:
        return {}
    return {
        "severity": document.level.value,
        "levels": {level.value: number for level, number in document.levels.items() if number},
    }


def _part(document: Document, circumstances: Circumstances) -> dict[str, Any]:
    if not document.is_part:
        return {}
    return {
        "lookedAt": [shorten(name, _NAME) for name in document.looked_at[:_OVER]],
        "lookedAtCount": len(document.looked_at),
        "openElsewhere": len(circumstances.elsewhere),
    }


def _repeat(circumstances: Circumstances) -> dict[str, Any]:
    since = circumstances.unchanged_since
    return {"repeat": True, "unchangedSince": since} if since else {"repeat": False}


def _news(circumstances: Circumstances) -> dict[str, Any]:
    found = circumstances.news
    if found is None:
        return {}
    counts = {
        name: len(getattr(found, name)) for name in ("new", "changed", "raised", "over", "flapping", "held")
    }
    return {
        "change": found.change,
        "news": {name: number for name, number in counts.items() if number},
        "over": [
            {
                "logicalId": shorten(life.logical_id, _NAME),
                "type": shorten(life.type, _NAME),
                "path": shorten(life.path, _NAME),
                "state": life.state.value,
                "firstSeen": life.first_seen,
            }
            for life in found.over[:_OVER]
        ],
    }


def _error(document: Document) -> dict[str, Any]:
    if document.error is None:
        return {}
    return {
        "error": {
            "class": shorten(document.error.error_class, _NAME),
            "message": shorten(document.error.message, 2 * _PROSE),
        }
    }


def _report(circumstances: Circumstances) -> dict[str, str]:
    if circumstances.location is None:
        return {"problem": shorten(circumstances.problem, _PROSE)}
    return {"uri": circumstances.location.uri, "console": circumstances.location.console_url}


def _page(document: Document, circumstances: Circumstances) -> dict[str, str]:
    """Return the HTML report's URI and a download command, because the bucket is private."""
    if circumstances.location is None or document.report is None:
        return {}
    uri = circumstances.location.page_uri
    return {"page": uri, "openPage": f"aws s3 cp {shlex.quote(uri)} report.html"}


def _lists(document: Document, limit: int) -> tuple[dict[str, Any], dict[str, int]]:
    if document.report is None:
        return {}, {}
    report = document.report
    judged = Judgements(report)
    reasons = {reason.logical_id: reason.reason for reason in document.reasons}
    changes: list[tuple[ResourceEntry, ChangeEntry]] = sorted(
        (
            *((entry, change) for entry in report.drifted for change in entry.changes),
            *((entry, change) for entry in report.appeared for change in entry.changes),
        ),
        key=lambda pair: judged.rank(pair[0], pair[1].path),
    )
    deleted = sorted(report.deleted, key=judged.rank)
    not_compared = sorted(report.not_compared, key=judged.rank_hidden)
    lists = {
        "changes": [{**_head(entry), **_change(change)} for entry, change in changes[:limit]],
        "deleted": [_head(entry) for entry in deleted[:limit]],
        "notCompared": [
            {
                **_head(entry),
                "cause": entry.cause.value,
                "reason": shorten(reasons.get(entry.logical_id, ""), _PROSE),
            }
            for entry in not_compared[:limit]
        ],
    }
    if report.partly_compared:
        lists["partlyCompared"] = [
            {**_head(entry), "paths": [each.model_dump() for each in entry.paths[:_ELEMENTS]]}
            for entry in report.partly_compared[:limit]
        ]
    lists["severities"] = [
        *judged.entries((_head(entry), change.path) for entry, change in changes[:limit]),
        *judged.entries((_head(entry), None) for entry in deleted[:limit]),
        *judged.hidden_entries(map(_head, not_compared[:limit])),
    ]
    lives = {(life.logical_id, life.path): life for life in document.lives}
    for told in lists["severities"]:
        if life := lives.get((told["logicalId"], told.get("path", ""))):
            told |= {"state": life.state, "since": life.since, "count": life.count}
            if life.who:
                told["who"] = life.who.model_dump(by_alias=True)
    totals = {
        "changes": len(changes),
        "deleted": len(report.deleted),
        "notCompared": len(report.not_compared),
    }
    left_out = {name: total - len(lists[name]) for name, total in totals.items()}
    return lists, {name: number for name, number in left_out.items() if number}


def _head(entry: ResourceEntry) -> dict[str, str]:
    return {"logicalId": shorten(entry.logical_id, _NAME), "type": shorten(entry.type, _NAME)}


def _change(change: ChangeEntry) -> dict[str, Any]:
    sides = {
        name: getattr(change, field)
        for name, field in (("from", "state_value"), ("to", "aws_value"))
        if field in change.model_fields_set
    }
    return change_entry(change.path, sides, most=_ELEMENTS)
