"""Converts the findings of a scan report to the form that the history stores."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.fallback import fall_back_to
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.findings import Finding, Source, counts_as_drift
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import MAX_EXCERPT_LENGTH, format_excerpt_pair, shorten_middle
from driftwarden.core.model import ABSENT, SeverityLevel
from driftwarden.core.policy_copies import add_target, get_target
from driftwarden.findings.evidence import digest_live_value, identify_value
from driftwarden.findings.gaps import digest_gaps
from driftwarden.findings.model import (
    COVERAGE_GAP_ID,
    SCAN_FAILURE_ID,
    FindingState,
    Revisions,
    TrackedFinding,
)
from driftwarden.findings.variants import digest_variant, list_other_accounts
from driftwarden.reports.display import SIDES, sort_findings
from driftwarden.reports.document import ScanReport
from driftwarden.reports.sentence import narrow_change, summarize_finding
from driftwarden.version import __version__


def extract_findings(document: ScanReport) -> Iterator[TrackedFinding]:
    """Yield the report's unsuppressed findings as new ones, and one for a failed or incomplete scan."""
    if document.destroyed:
        return
    create_placeholder = partial(_create_finding, document, level=SeverityLevel.HIGH, type="")
    if document.error is not None:
        cause = document.error.error_class
        yield create_placeholder(SCAN_FAILURE_ID, digest=digest_live_value(cause), rule=cause)
        return
    if uncompared := [[r.logical_id, r.cause] for r in document.resources if is_incomplete(r)]:
        digest = digest_live_value(uncompared)
        gaps = digest_gaps(document.resources)
        yield create_placeholder(COVERAGE_GAP_ID, digest=digest, variant=digest, gaps=gaps)
    yield from (convert_finding(finding, document) for finding in sort_findings(document.findings))


def convert_finding(finding: Finding, document: ScanReport) -> TrackedFinding:
    """Return one of the report's findings as a new one of the history."""
    proof = finding.evidence
    identifiers = document.get_identifiers(finding)
    return _create_finding(
        document,
        finding.logical_id,
        format_path(finding.path),
        level=finding.severity.level,
        digest=identify_value(finding),
        type=finding.resource_type,
        masked_id=finding.masked_id,
        construct_path=identifiers.get("constructPath", ""),
        physical_id=identifiers.get("physicalId", ""),
        kind=finding.kind,
        revertible=finding.revertible,
        is_drift=counts_as_drift(finding, document.policy),
        expectation=proof and proof.expectation,
        observation=proof
        and replace(
            proof.observation,
            built_in_level=finding.severity.built_in_level,
            is_provisional=bool(document.during_deployment),
        ),
        rule=finding.severity.rule,
        reason=finding.severity.reason,
        summary=summarize_finding(finding),
        excerpts=_build_excerpts(finding),
        variant=digest_variant(finding, document),
        other_accounts=list_other_accounts(finding, document.account),
        awaits_deployment=finding.awaits_deployment,
        from_snapshot=proof.from_snapshot if proof else finding.source is Source.SNAPSHOT,
        suppression=finding.suppression,
    )


def _build_missing_excerpts(finding: Finding) -> dict[str, str]:
    path = shorten_middle(format_path(finding.path), MAX_EXCERPT_LENGTH)
    return dict.fromkeys(SIDES, "(could not be shown)") | {"path": path}


@fall_back_to(_build_missing_excerpts)
def _build_excerpts(finding: Finding) -> dict[str, str]:
    path, *values = narrow_change(finding)
    path = add_target(path, get_target(finding.path))
    sides = zip(SIDES, values, format_excerpt_pair(*values), strict=True)
    excerpts = {name: text for name, value, text in sides if value is not ABSENT}
    if not path:
        return {}
    return excerpts | {"path": shorten_middle(format_path(path), MAX_EXCERPT_LENGTH)}


def _create_finding(document: ScanReport, logical_id: str, path: str = "", **fields: Any) -> TrackedFinding:
    now = document.finished_at
    key = compute_finding_key(document.stack_id, logical_id, path)
    return TrackedFinding(
        key=key,
        logical_id=logical_id,
        path=path,
        state=FindingState.NEW,
        first_seen=now,
        last_seen=now,
        since=now,
        scan_id=document.scan_id,
        release=__version__,
        revisions=Revisions(id=digest_live_value([key, document.scan_id])[:12]),
        **fields,
    )
