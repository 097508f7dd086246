"""The JSON payload of an alert, from which the plain-text version is also rendered."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, Literal, TypeAlias

from driftwarden.core.exit_codes import CLEAN, DRIFTED, INCOMPLETE
from driftwarden.core.findings import Finding, GapCause, ResourceResult
from driftwarden.core.formatting.change_summary import summarize_change
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import SeverityLevel
from driftwarden.core.redacted import NO_VALUE
from driftwarden.notifications.alert.advice import (
    describe_credentials,
    explain_outcome,
    list_next_steps,
    list_notice_steps,
)
from driftwarden.reports.display import SIDES, get_sides, sort_findings, summarize_children
from driftwarden.reports.document import ScanReport
from driftwarden.reports.history.alert_policy import AlertableChanges
from driftwarden.reports.history.model import FindingState, TrackedFinding
from driftwarden.reports.next_steps import StackCommands
from driftwarden.reports.records import dump_record
from driftwarden.reports.storage.location import ReportLocation

AlertKind: TypeAlias = Literal["drift", "incomplete", "failed", "destroyed", "resolved", "notice"]

_MAX_NAME_LENGTH: Final = 255
_MAX_TEXT_LENGTH: Final = 600
_MAX_LIST_ELEMENTS: Final = 5
_MAX_SUMMARY_ENTRIES: Final = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertContext:
    """Inputs to an alert that are not part of the scan report.

    Attributes:
        location: Location of the stored report, or None if storing it failed.
        unchanged_since: For a reminder, when the findings last changed (ISO 8601).
        storage_error: Redacted reason why the report could not be stored.
        changes: The finding changes that triggered the alert.
        owner: Owner of the stack, if known.
    """

    location: ReportLocation | None = None
    unchanged_since: str | None = None
    storage_error: str = ""
    changes: AlertableChanges | None = None
    owner: str = ""

    @property
    def unscanned_findings(self) -> list[TrackedFinding]:
        """Open findings outside the scope of a partial scan."""
        return [finding for finding in (self.changes.unscanned if self.changes else ()) if finding.is_open]

    @property
    def unverified_findings(self) -> list[TrackedFinding]:
        """Open findings in the scope of the scan that it could not check, most severe first."""
        findings = (*self.changes.listed, *self.changes.deferred) if self.changes else ()
        return sorted((f for f in findings if f.state is FindingState.UNKNOWN), key=lambda f: f.level.rank)


def get_stack_exit_status(document: ScanReport, context: AlertContext) -> int:
    """Combine the scan's exit status with that of open findings that it did not check."""
    unscanned_statuses = {DRIFTED if finding.type else INCOMPLETE for finding in context.unscanned_findings}
    if context.unverified_findings:
        unscanned_statuses.add(INCOMPLETE)
    return min((status for status in (document.exit_status, *unscanned_statuses) if status), default=CLEAN)


def get_alert_kind(document: ScanReport, context: AlertContext, status: int) -> AlertKind:
    """Map a scan outcome to the value of the `kind` message attribute."""
    if document.error:
        return "destroyed" if document.destroyed else "failed"
    if status == CLEAN:
        return "notice" if context.changes and context.changes.notices else "resolved"
    return "incomplete" if status == INCOMPLETE else "drift"


def build_alert_content(document: ScanReport, context: AlertContext, *, limit: int) -> dict[str, Any]:
    """Build the alert payload with at most `limit` entries per list; `omitted` counts the rest.

    Args:
        document: The redacted scan report.
        context: The alertable changes, the stack's owner and the report's location.
        limit: Maximum number of entries per list.
    """
    findings, summaries = _select_findings(document, context, limit)
    status = get_stack_exit_status(document, context)
    return {
        "schemaVersion": document.schema_version,
        "kind": get_alert_kind(document, context, status),
        "stack": shorten(document.stack, _MAX_NAME_LENGTH),
        "region": shorten(document.region, _MAX_NAME_LENGTH),
        "source": document.source.value,
        "account": document.account,
        **({"owner": shorten(context.owner, _MAX_NAME_LENGTH)} if context.owner else {}),
        "scanId": document.scan_id,
        "startedAt": document.started_at,
        "finishedAt": document.finished_at,
        "exitStatus": status,
        **_build_severity_fields(document, context),
        **_build_partial_scan_fields(document, context),
        **_build_repeat_fields(context),
        **_build_history_fields(context, limit),
        **({"duringDeployment": document.during_deployment} if document.during_deployment else {}),
        "summary": document.summary.model_dump(by_alias=True),
        **_build_error_fields(document),
        **_build_lists(document, findings, limit),
        **(
            {"omittedAdditions": [shorten(text, _MAX_TEXT_LENGTH) for text in summaries[:limit]]}
            if summaries
            else {}
        ),
        **_build_advice_fields(document, context, findings),
        "report": _build_report_links(context),
        **_build_html_links(document, context),
    }


def _build_advice_fields(
    document: ScanReport, context: AlertContext, findings: Sequence[Finding]
) -> dict[str, Any]:
    notices = context.changes.notices if context.changes else ()
    meaning, steps = explain_outcome(document), list_next_steps(document, findings)
    if document.exit_status == CLEAN and (context.unverified_findings or context.unscanned_findings):
        steps = [
            "Check the findings that are still open; this scan could not confirm that they are resolved."
        ]
        steps.append(str(StackCommands.from_scan_report(document).build_history_step()))
        if context.unverified_findings or notices:
            meaning = "The scan reported no drift, but earlier findings are still open."
    elif document.exit_status == CLEAN and notices:
        meaning, steps = "The scan reported no drift, but the notices above need a review.", []
    if document.destroyed:
        meaning = "The stack was destroyed, so it is no longer scanned."
        if document.error:
            meaning = "The stack was destroyed. No reminders follow. Scans resume if it is deployed again."
        steps = ["If the stack retained any resources, check them: they may still have these changes."]
    steps += list_notice_steps(document, notices)
    if any(": driftwarden " in step for step in steps) and (credentials := describe_credentials(document)):
        steps.append(credentials)
    # A truncated command could act on more than its finding.
    return {
        "meaning": meaning,
        "nextSteps": [escape_controls(step) for step in steps if len(step) <= 2 * _MAX_TEXT_LENGTH],
    }


def _build_severity_fields(document: ScanReport, context: AlertContext) -> dict[str, Any]:
    """Return the highest severity of everything in the alert, and the counts of the scan's findings."""
    counts = {level: count for level, count in document.levels.items() if count}
    levels = [*counts, *(finding.level for finding in context.unverified_findings)]
    levels += (notice.severity for notice in (context.changes.notices if context.changes else ()))
    return {
        **({"severity": min(levels, key=lambda level: level.rank).value} if levels else {}),
        **({"levels": {level.value: count for level, count in counts.items()}} if counts else {}),
    }


def _build_partial_scan_fields(document: ScanReport, context: AlertContext) -> dict[str, Any]:
    if not document.is_partial:
        return {}
    return {
        "scannedResources": [
            shorten(name, _MAX_NAME_LENGTH) for name in document.scanned_resources[:_MAX_SUMMARY_ENTRIES]
        ],
        "scannedResourceCount": len(document.scanned_resources),
        "unscannedFindingCount": len(context.unscanned_findings),
    }


def _build_repeat_fields(context: AlertContext) -> dict[str, Any]:
    since = context.unchanged_since
    return {"repeat": True, "unchangedSince": since} if since else {"repeat": False}


def _build_history_fields(context: AlertContext, limit: int) -> dict[str, Any]:
    changes = context.changes
    if changes is None:
        return {}
    names = ("new", "changed", "raised", "closed", "flapping", "deferred", "notices")
    counts = {name: len(getattr(changes, name)) for name in names}
    counts["overwritten"] = sum(finding.state is FindingState.OVERWRITTEN for finding in changes.closed)
    counts["unverified"] = len(context.unverified_findings)
    optional = {
        "flapping": [_build_tracked_fields(finding) for finding in changes.flapping[:limit]],
        "unverified": [_build_tracked_fields(finding) for finding in context.unverified_findings[:limit]],
        "notices": [
            {
                "kind": notice.newer_kind or notice.kind,
                "severity": notice.severity.value,
                "message": shorten(notice.message, 2 * _MAX_TEXT_LENGTH),
            }
            for notice in changes.notices[:limit]
        ],
    }
    return {
        "change": changes.change,
        "updates": {name: count for name, count in counts.items() if count},
        "closed": [_build_tracked_fields(finding) for finding in changes.closed[:limit]],
        **{name: entries for name, entries in optional.items() if entries},
    }


def _build_tracked_fields(finding: TrackedFinding) -> dict[str, str]:
    return {
        "logicalId": shorten(finding.logical_id, _MAX_NAME_LENGTH),
        "type": shorten(finding.type, _MAX_NAME_LENGTH),
        "path": shorten(finding.path, _MAX_NAME_LENGTH),
        "severity": finding.level.value,
        "state": finding.state.value,
        **({"reason": shorten(finding.end_reason, _MAX_TEXT_LENGTH)} if finding.end_reason else {}),
        "firstSeen": finding.first_seen,
    }


def _build_error_fields(document: ScanReport) -> dict[str, Any]:
    if document.error is None or document.destroyed:
        return {}
    return {
        "error": {
            "class": shorten(document.error.error_class, _MAX_NAME_LENGTH),
            "message": shorten(document.error.message, 2 * _MAX_TEXT_LENGTH),
        }
    }


def _build_report_links(context: AlertContext) -> dict[str, str]:
    if context.location is None:
        return {"problem": shorten(context.storage_error, _MAX_TEXT_LENGTH)}
    return {"uri": context.location.uri, "console": context.location.console_url}


def _build_html_links(document: ScanReport, context: AlertContext) -> dict[str, str]:
    """Return the HTML report's URI and a download command, because the bucket is private."""
    if context.location is None or document.error:
        return {}
    uri = context.location.page_uri
    return {"page": uri, "downloadCommand": f"aws s3 cp {shlex.quote(uri)} report.html"}


def _select_findings(
    document: ScanReport, context: AlertContext, limit: int
) -> tuple[list[Finding], list[str]]:
    """Return the findings to list, most severe first, and the summaries of omitted additions.

    Up to half of the list is reserved for the findings that caused the alert, so known ones cannot hide them.
    """
    keys = {finding.key for finding in context.changes.unnotified} if context.changes else set()
    ranked = sort_findings(document.findings)
    causes, _ = summarize_children(finding for finding in ranked if document.get_key(finding) in keys)
    reserved = set(map(id, causes[: limit // 2]))
    shown, summaries = summarize_children(sorted(ranked, key=lambda finding: id(finding) not in reserved))
    return sort_findings(shown[:limit]), summaries


def _build_lists(document: ScanReport, findings: Sequence[Finding], limit: int) -> dict[str, Any]:
    uncompared = sorted(document.uncompared, key=lambda r: (r.potential_severity or SeverityLevel.LOW).rank)
    partly_compared = [
        {
            **_build_resource_fields(resource),
            "paths": [_shorten_texts(dump_record(gap)) for gap in gaps[:_MAX_LIST_ELEMENTS]],
        }
        for resource in document.resources
        if (gaps := resource.list_gaps(GapCause.UNRETURNED))
    ]
    warnings = [shorten(escape_controls(text), _MAX_TEXT_LENGTH) for text in document.warnings[:limit]]
    omitted = {
        "findings": sum(document.levels.values()) - len(findings),
        "notCompared": len(uncompared) - limit,
    }
    return {
        "findings": [_build_finding_fields(document, finding) for finding in findings],
        "notCompared": list(map(_build_resource_fields, uncompared[:limit])),
        **({"warnings": warnings} if warnings else {}),
        **({"partlyCompared": partly_compared[:limit]} if partly_compared else {}),
        "omitted": {name: count for name, count in omitted.items() if count > 0},
    }


def _build_resource_fields(resource: ResourceResult) -> dict[str, Any]:
    return _shorten_texts({"reason": "", **dump_record(replace(resource, gaps=()))})


def _build_finding_fields(document: ScanReport, finding: Finding) -> dict[str, Any]:
    """Return the finding as the report stores it, with its resource's identifiers and shortened values."""
    fields = dump_record(replace(finding, expected=NO_VALUE, live=NO_VALUE)) | document.get_identifiers(
        finding
    )
    values = summarize_change(
        fields["path"], get_sides(finding), max_elements=_MAX_LIST_ELEMENTS, names=SIDES
    )
    return values | _shorten_texts(fields)


def _shorten_texts(fields: dict[str, Any]) -> dict[str, Any]:
    shortened: dict[str, Any] = {}
    for name, value in fields.items():
        if not isinstance(value, str):
            shortened[name] = _shorten_texts(value) if isinstance(value, dict) else value
        elif name != "consoleUrl" or len(value) <= _MAX_TEXT_LENGTH:  # A truncated link would be broken.
            shortened[name] = shorten(value, _MAX_TEXT_LENGTH)
    return shortened
