"""Formats the line that ends a stack's terminal report: its verdict, and how much was compared.

For example, `✗ Shop (eu-west-1): 1 resource drifted — 5 resources checked`.
"""

from collections.abc import Iterable, Mapping, Sized
from typing import Final

from driftwarden.core.exit_codes import is_checked
from driftwarden.core.findings import GapCause, ResourceResult, StackReport
from driftwarden.core.formatting.lines import Style, StyledLine
from driftwarden.core.formatting.names import join_names
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.resources.skipped import NESTED_STACK_TYPE

_SYMBOLS: Final[Mapping[Style, str]] = {"good": "✓", "warn": "⚠", "bad": "✗"}
_MAX_NAMED_SKIPPED: Final = 3


def filter_by_outcome(report: StackReport, outcome: Outcome) -> list[ResourceResult]:
    """Return the resources that have an outcome."""
    return [r for r in report.resources if r.outcome is outcome]


def is_wholly_uncompared(resource: ResourceResult) -> bool:
    """Return whether no value of a resource was compared.

    A `cause` means that, except in three cases that affect only some values: a reference in a property could
    not be resolved, its lookup was refused, or a collection of child resources could not be listed.
    """
    if resource.cause is NotComparedCause.UNRESOLVED_TOKEN:
        return not resource.references_unresolved  # Then the unknown value is a part of its id.
    if resource.cause in (None, NotComparedCause.REFUSED):
        return False
    return not resource.list_gaps(GapCause.UNLISTED)


def _is_partly_compared(resource: ResourceResult) -> bool:
    return bool(resource.gaps or resource.cause) and not is_wholly_uncompared(resource)


def _is_nested(resource: ResourceResult) -> bool:
    return resource.outcome is Outcome.SKIPPED and resource.resource_type == NESTED_STACK_TYPE


def format_summary(report: StackReport) -> StyledLine:
    """Format the summary line, with a check mark only for a complete, clean scan."""
    verdict, style = _build_verdict(report)
    return StyledLine(
        f"{_SYMBOLS[style]} {format_stack(report)}: {verdict} — {format_coverage(report)}", style
    )


def _build_verdict(report: StackReport) -> tuple[str, Style]:
    counts = []
    if drifted := filter_by_outcome(report, Outcome.DRIFTED):
        counts.append(f"{format_length(drifted, 'resource')} drifted")
    if deleted := filter_by_outcome(report, Outcome.DELETED):
        counts.append(f"{len(deleted)} deleted")
    if missing := [resource for resource in report.resources if resource.lacks_state]:
        counts.append(f"state record missing for {format_length(missing, 'nested stack')}")
    if counts:
        return ", ".join(counts), "bad"

    if differing := {finding.logical_id for finding in report.findings if not finding.suppression}:
        return f"{format_length(differing, 'resource')} with findings that --strict counts as drift", "warn"
    if not is_anything_compared(report.resources):
        return "no drift detected, but NOTHING was compared", "warn"

    verdict = "no drift detected"
    if report.findings:
        verdict = f"no drift apart from {format_length(report.findings, 'suppressed finding')}"
    is_tolerated = any(item.suppression and item.suppression.is_exception for item in report.findings)
    if is_tolerated or any(map(_has_gap, report.resources)):
        return verdict, "warn"
    return verdict, "good"


def is_anything_compared(resources: Iterable[ResourceResult]) -> bool:
    """Return whether a scan that found no drift compared any value. If not, "no drift" would mislead."""
    return any(map(_is_compared, resources))


def _is_compared(resource: ResourceResult) -> bool:
    """Return whether any part of a resource without drift was compared, here or in a report of its own."""
    return resource.outcome is Outcome.CLEAN or _is_partly_compared(resource) or _is_nested(resource)


def _has_gap(resource: ResourceResult) -> bool:
    is_partial = bool(resource.gaps or resource.cause or resource.lacks_capture)
    return is_partial or resource.outcome is Outcome.NOT_SUPPORTED


def format_stack(report: StackReport) -> str:
    """Format `Shop (eu-west-1)`, with the account if the report has one."""
    location = escape_controls(report.ref.region) or "region unknown"
    if report.account:
        location += f", account {report.account}"
    return f"{escape_controls(report.ref.name)} ({location})"


def format_coverage(report: StackReport) -> str:
    """Format `5 resources checked` or `1 of 3 resources fully checked (2 only partially compared)`."""
    partly = [r for r in report.resources if r.cause or r.lacks_capture or (r.gaps and not is_checked(r))]
    unsupported = filter_by_outcome(report, Outcome.NOT_SUPPORTED)
    skipped = filter_by_outcome(report, Outcome.SKIPPED)
    attempted = [r for r in report.resources if r.outcome not in (Outcome.NOT_SUPPORTED, Outcome.SKIPPED)]
    fully_checked = len(attempted) - len(partly)
    if partly:
        failed = sum(map(is_wholly_uncompared, partly))
        kinds = []
        if len(partly) > failed:
            kinds.append(f"{len(partly) - failed} only partially compared")
        if failed:
            kinds.append(f"{failed} not compared at all")
        text = f"{fully_checked} of {format_length(attempted, 'resource')} fully checked ({', '.join(kinds)})"
    elif attempted:
        text = f"{format_length(attempted, 'resource')} checked"
    else:
        text = f"0 of {format_length(report.resources, 'resource')} checked"

    extra = []
    if unsupported:
        extra.append(f"{len(unsupported)} unsupported")
    nested = list(filter(_is_nested, skipped))
    if custom := [escape_controls(resource.logical_id) for resource in skipped if not _is_nested(resource)]:
        extra.append(f"{len(custom)} skipped [{join_names(custom, _MAX_NAMED_SKIPPED)}]")
    if nested:
        extra.append(f"{format_length(nested, 'nested stack')} reported separately")
    if attempted or not extra:
        return ", ".join([text, *extra])
    return f"{text} ({', '.join(extra)})"


def format_length(items: Sized, noun: str) -> str:
    """Format the number of items, as in `1 resource` or `2 resources`."""
    if len(items) == 1:
        return f"1 {noun}"
    return f"{len(items)} {noun}s"
