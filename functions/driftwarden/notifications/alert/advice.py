"""The explanation and next steps included in an alert."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterable
from typing import Final

from driftwarden.core.exit_codes import CLEAN
from driftwarden.core.model import NotComparedCause
from driftwarden.reports.document import Notice, ScanReport

_ADVICE_BY_CAUSE: Final = {
    NotComparedCause.READ_FAILED: "Failed reads: apply the fix that is listed with the resource; "
    "after throttling or a timeout, scan again.",
    NotComparedCause.REFUSED: "Unresolved secret references: apply the fix that is listed with the "
    "resource, or write the reference as a full ARN, which includes its region.",
    NotComparedCause.BASELINE_REFUSED: "Resources without a baseline: deploy the stack to record one.",
    NotComparedCause.UNREADABLE_RECORD: "Malformed state records: deploy the stack again, "
    "or restore an earlier ",
}
_REVIEW_RULES: Final = (
    "Confirm that the rules in _driftwarden/ignore.toml in the state bucket are intended, "
    "and remove those that are not."
)
_ADVICE_BY_NOTICE: Final = {
    "rulesChanged": _REVIEW_RULES,
    "findingHidden": _REVIEW_RULES,
    "corruptObject": "Find out what wrote the corrupt object, using the bucket's versions and access logs.",
    "historyNotSaved": "If this repeats, search the scanner's log for the failed S3 request.",
}
_CAUSE_ALIASES: Final = {NotComparedCause.UNREADABLE_MAP: NotComparedCause.UNREADABLE_RECORD}


def explain_outcome(document: ScanReport) -> str:
    """Summarize the scan outcome and any coverage gaps in one or two sentences."""
    if document.error:
        return "The scan did not finish, so the drift status of this stack is unknown."
    if document.exit_status == CLEAN and document.is_partial:
        return "Drift is resolved on the scanned resources. The rest of the stack was not scanned."
    if document.exit_status == CLEAN:
        return "Drift is resolved. All supported resources were compared."
    if document.summary.drifted or document.summary.deleted:
        text = "Live resources were changed outside a deployment and no longer match the recorded state."
        if _has_only_unseen_mismatches(document):
            text = "Live resources differ from the template. cdkd may have failed to apply these values."
        if document.summary.not_compared:
            text += " There may be more drift, because not everything was compared."
        return text
    return (
        "No drift was found, but not everything was compared. "
        "Resources that were not compared may have drifted."
    )


def _has_only_unseen_mismatches(document: ScanReport) -> bool:
    if document.report is None or document.summary.deleted:
        return False
    mismatches = (change for entry in document.report.template_mismatches for change in entry.changes)
    total = sum(len(entry.changes) for entry in document.report.drifted)
    return sum(not change.seen_as_drift for change in mismatches) == total


def list_next_steps(document: ScanReport) -> list[str]:
    """List the recommended actions, most useful first. Names in commands are shell-quoted."""
    if document.error:
        return [
            "Fix the error shown above.",
            f"For details, search the scanner's log for {document.scan_id}.",
            "Scan again: run the stack's schedule target once, or wait for the next scheduled scan.",
        ]
    if document.exit_status == CLEAN:
        return ["No action is needed."]
    return [*_list_drift_steps(document), *_list_coverage_steps(document)]


def list_notice_steps(notices: Iterable[Notice]) -> list[str]:
    """List the recommended action for each kind of notice."""
    return list(dict.fromkeys(_ADVICE_BY_NOTICE[notice.kind] for notice in notices))


def _list_drift_steps(document: ScanReport) -> list[str]:
    steps = []
    if document.summary.drifted:
        command = (
            f"driftwarden drift {shlex.quote(document.stack)} --stack-region {shlex.quote(document.region)}"
        )
        revert_input = json.dumps({"stack": document.stack, "region": document.region, "reason": "why"})
        steps = [
            "Open the full report and find out who made the change (CloudTrail, by resource name).",
            f"To keep the change, add it to the template and deploy, or record it: "
            f"{command} --accept --strict",
            "To undo the change, request a revert by starting the `revert` state machine "
            f"with {revert_input}, or revert it yourself: {command} --revert --strict",
        ]
    if document.summary.deleted:
        steps.append("To recreate a deleted resource, deploy the stack again.")
    return steps


def _list_coverage_steps(document: ScanReport) -> list[str]:
    entries = document.report.not_compared if document.report else []
    causes = {_CAUSE_ALIASES.get(entry.cause, entry.cause) for entry in entries}
    return [text for cause, text in _ADVICE_BY_CAUSE.items() if cause in causes]
