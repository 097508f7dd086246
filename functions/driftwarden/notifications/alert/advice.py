"""The explanation and next steps included in an alert."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from driftwarden.core.advice import DEPLOY_CHANGE, SOURCE_ADVICE, format_cli_command
from driftwarden.core.exit_codes import CLEAN, is_incomplete
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.model import NotComparedCause
from driftwarden.reports.display import sort_findings
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.reports.next_steps import (
    NextStep,
    StackCommands,
)

_ADVICE_BY_CAUSE: Final = {
    NotComparedCause.READ_FAILED: "Failed reads: apply the fix that is listed with the resource; "
    "after throttling or a timeout, scan again.",
    NotComparedCause.REFUSED: "Unread values: apply the fix that is listed with the resource, or acknowledge "
    "the gap with the rule that `driftwarden drift` prints, in {source.rules_file}.",
    NotComparedCause.BASELINE_REFUSED: f"For each resource without a baseline, {DEPLOY_CHANGE}.",
    NotComparedCause.UNREADABLE_RECORD: "{source.repair}.",
}
_REVIEW_RULES: Final = (
    "Confirm that the rules in {source.rules_file} are intended, and remove those that are not."
)
_STOP_WATCHING: Final = "If the stack was destroyed, remove it from the configuration and run `make deploy`."
_ADVICE_BY_NOTICE: Final = {
    "rulesChanged": _REVIEW_RULES,
    "findingHidden": "Confirm that each suppressed value is intended. If one is not, remove the rule or "
    "declaration that covers it; for an accepted value, restore it in AWS and accept that.",
    "coverageLost": "Confirm that the change to the stack, or to the values that it refers to, was intended. "
    "Check what is no longer compared by hand.",
    "eventMissed": "If a person or tool made the edit, check the region's trail and the rule that forwards "
    "its events. Changes that AWS makes itself can have no event.",
    "outdatedObject": "An outdated object is expected once after an upgrade, and needs no action.",
    "corruptObject": "Find out what wrote the corrupt object, using the bucket's versions and access logs.",
    "revertIneffective": "Check whether AWS is still updating the resource. If not, it ignored or undid the "
    "revert, or the change was made again: restore the value by hand.",
    "stackDestroyed": "If you did not destroy the stack, find out who did. If it is gone for good, remove it "
    "from the configuration and run `make deploy`.",
    "historyNotSaved": "If this repeats, search the scanner's log for the failed S3 request.",
}
_CAUSE_ALIASES: Final = {NotComparedCause.UNREADABLE_MAP: NotComparedCause.UNREADABLE_RECORD}


def explain_outcome(document: ScanReport) -> str:
    """Summarize the scan outcome and any coverage gaps in one or two sentences."""
    if document.error:
        return "The scan did not finish, so the drift status of this stack is unknown."
    if document.level and not (document.summary.drifted or document.summary.deleted):
        return "Values were added outside the template. This scanner does not count them as drift."
    if document.exit_status == CLEAN and document.is_partial:
        return "The scanned resources have no drift. The rest of the stack was not scanned."
    if document.exit_status == CLEAN:
        has_gaps = any(resource.cause or resource.gaps for resource in document.resources)
        scope = (
            "The report lists what could not be compared"
            if has_gaps
            else "All supported resources were compared"
        )
        return f"The stack has no drift. {scope}."
    if document.summary.drifted or document.summary.deleted:
        text = "Resources were changed outside a deployment. Deploying the same template does not undo that."
        if all(
            f.kind is Kind.TEMPLATE_MISMATCH and not f.seen_as_drift for f in sort_findings(document.findings)
        ):
            text = "Live resources differ from the template. The deployment may have failed to apply it."
        if document.summary.not_compared:
            text += " There may be more drift, because not everything was compared."
        return text
    return (
        "No drift was found, but not everything was compared. "
        "Resources that were not compared may have drifted."
    )


def list_next_steps(document: ScanReport, findings: Sequence[Finding]) -> list[str]:
    """List the recommended actions, most useful first. A Driftwarden command always ends its step."""
    if document.error:
        return [
            "Fix the error shown above.",
            *([_STOP_WATCHING] if document.is_state_missing else []),
            f"For details, search the scanner's log for {document.scan_id}.",
            str(_build_rescan_step(document)),
        ]
    steps = [*map(str, _iter_drift_steps(document, findings)), *_list_coverage_steps(document)]
    if document.exit_status == CLEAN:
        return steps or ["No action is needed."]
    return [*steps, str(_build_rescan_step(document))]


def describe_credentials(document: ScanReport) -> str:
    """Say which account and region the commands need. Return "" if the scanner is unknown."""
    scanner = document.scanner
    if scanner is None:
        return ""
    text = f"Run the commands in account {scanner.account} with AWS_REGION={scanner.region}."
    if scanner.account != document.account:
        advice = SOURCE_ADVICE[document.source].other_account.format(account=document.account)
        text += f" For `drift` and `explain`, {advice}."
    return text


def list_notice_steps(document: ScanReport, notices: Iterable[Notice]) -> list[str]:
    """List the recommended action for each kind of notice."""
    texts = dict.fromkeys(_ADVICE_BY_NOTICE.get(n.newer_kind) or _ADVICE_BY_NOTICE[n.kind] for n in notices)
    return [text.format(source=SOURCE_ADVICE[document.source]) for text in texts]


def _iter_drift_steps(document: ScanReport, findings: Sequence[Finding]) -> Iterator[NextStep]:
    commands = StackCommands.from_scan_report(document)
    if findings:
        yield commands.build_explain_step(findings[0].logical_id)
    yield from commands.iter_remediation_steps(findings)


def _build_rescan_step(document: ScanReport) -> NextStep:
    scanner = document.scanner
    if scanner is None or not scanner.target:
        return NextStep("The next scheduled scan checks the stack again")
    return NextStep("To scan again now", format_cli_command(scanner.deployment, "scan", scanner.target))


def _list_coverage_steps(document: ScanReport) -> list[str]:
    causes = {
        _CAUSE_ALIASES.get(entry.cause, entry.cause)
        for entry in document.resources
        if entry.cause and is_incomplete(entry)
    }
    return [
        text.format(source=SOURCE_ADVICE[document.source])
        for cause, text in _ADVICE_BY_CAUSE.items()
        if cause in causes
    ]
