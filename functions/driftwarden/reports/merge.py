"""Merges shard reports into one report for the stack."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import Any

from driftwarden.core.exit_codes import combine_exit_codes
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.reports.document import ScanMetadata, ScanReport, ScanSummary, StackObject


def merge_reports(
    parts: Sequence[ScanReport], *, scan: ScanMetadata, finished: datetime, warnings: Iterable[str]
) -> ScanReport:
    """Combine shard reports into the report that a full scan would produce.

    Args:
        parts: The shard reports; at least one.
        scan: Metadata of the coordinating scan.
        finished: End time in UTC.
        warnings: Replaces the warnings of the shards, some of which apply only to a partial scan.
    """
    first = parts[0]
    fields: dict[str, Any] = {"exit_status": combine_exit_codes(*(part.exit_status for part in parts))}
    if scan.scanner:
        fields["scanner"] = scan.scanner
    if first.state:
        fields["state"] = first.state
    if reasons := [reason for part in parts for reason in part.reasons]:
        fields["reasons"] = sorted(reasons, key=lambda reason: reason.logical_id)
    if any(part.snapshot_reset for part in parts):
        fields["snapshot_reset"] = True
    if len(snapshot_ids := {part.snapshot_id for part in parts} - {""}) == 1:
        fields["snapshot_id"] = snapshot_ids.pop()
    if paths := {name: paths for part in parts for name, paths in part.uncompared_paths.items()}:
        fields["uncompared_paths"] = paths
    if deploying := next((part.during_deployment for part in parts if part.during_deployment), ""):
        fields["during_deployment"] = deploying
    return ScanReport(
        schema_version=first.schema_version,
        scan_id=scan.scan_id,
        tool=first.tool,
        account=scan.account,
        stack=first.stack,
        region=first.region,
        started_at=format_timestamp(scan.started),
        finished_at=format_timestamp(finished),
        summary=_sum_summaries([part.summary for part in parts]),
        report=_merge_stack_objects([part.report for part in parts if part.report], [*warnings]),
        **fields,
    ).add_notices(notice for part in parts for notice in part.notices)


def _sum_summaries(summaries: Sequence[ScanSummary]) -> ScanSummary:
    return ScanSummary(
        **{name: sum(getattr(summary, name) for summary in summaries) for name in ScanSummary.model_fields}
    )


def _merge_stack_objects(reports: Sequence[StackObject], warnings: list[str]) -> StackObject:
    groups: dict[str, Any] = {
        name: sorted(_iter_entries(reports, name), key=lambda entry: entry.logical_id)
        for name in StackObject.model_fields
        if name not in _NON_GROUP_FIELDS and any(name in report.model_fields_set for report in reports)
    }
    if warnings:
        groups["warnings"] = warnings
    return StackObject(stack=reports[0].stack, region=reports[0].region, **groups)


def _iter_entries(reports: Iterable[StackObject], name: str) -> Iterator[Any]:
    for report in reports:
        yield from getattr(report, name)


_NON_GROUP_FIELDS = frozenset({"stack", "region", "account", "warnings"})
