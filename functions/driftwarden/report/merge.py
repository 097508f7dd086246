"""Merges shard reports into one report for the stack."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import Any

from driftwarden.exit_status import joint_status
from driftwarden.report.document import Document, ScanId, StackObject, Summary
from driftwarden.wording.moments import timestamp


def merged(
    parts: Sequence[Document], *, scan: ScanId, finished: datetime, warnings: Iterable[str]
) -> Document:
    """Combine shard reports into the report that a full scan would produce.

    Args:
        parts: The shard reports; at least one.
        scan: Metadata of the coordinating scan.
        finished: End time in UTC.
        warnings: Replaces the warnings of the shards, some of which apply only to a partial scan.
    """
    first = parts[0]
    found: dict[str, Any] = {"exit_status": joint_status(*(part.exit_status for part in parts))}
    if first.state:
        found["state"] = first.state
    if reasons := [reason for part in parts for reason in part.reasons]:
        found["reasons"] = sorted(reasons, key=lambda reason: reason.logical_id)
    if any(part.memory_lost for part in parts):
        found["memory_lost"] = True
    if deploying := next((part.during_deployment for part in parts if part.during_deployment), ""):
        found["during_deployment"] = deploying
    return Document(
        schema_version=first.schema_version,
        scan_id=scan.scan_id,
        tool=first.tool,
        account=scan.account,
        stack=first.stack,
        region=first.region,
        started_at=timestamp(scan.started),
        finished_at=timestamp(finished),
        summary=_summed([part.summary for part in parts]),
        report=_joined([part.report for part in parts if part.report], [*warnings]),
        **found,
    )


def _summed(summaries: Sequence[Summary]) -> Summary:
    return Summary(**{name: sum(getattr(one, name) for one in summaries) for name in Summary.model_fields})


def _joined(reports: Sequence[StackObject], warnings: list[str]) -> StackObject:
    groups: dict[str, Any] = {
        name: sorted(_entries(reports, name), key=lambda entry: entry.logical_id)
        for name in StackObject.model_fields
        if name not in _HEAD and any(name in report.model_fields_set for report in reports)
    }
    if warnings:
        groups["warnings"] = warnings
    return StackObject(stack=reports[0].stack, region=reports[0].region, **groups)


def _entries(reports: Iterable[StackObject], name: str) -> Iterator[Any]:
    for report in reports:
        yield from getattr(report, name)


_HEAD = frozenset({"stack", "region", "account", "warnings"})
