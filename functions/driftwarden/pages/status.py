"""The fleet report as a self-contained HTML page, with identical edits grouped."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Final

from driftwarden.core.advice import DEFAULT_DEPLOYMENT, format_cli_command
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.names import format_count, join_names, truncate_list
from driftwarden.core.grouping import group_by
from driftwarden.fleet.report.document import GOOD, LEVELS, FleetReport, StackRow, UnwatchedItem
from driftwarden.fleet.report.edits import StackEdit, describe_total, list_edits
from driftwarden.fleet.report.problems import list_problems
from driftwarden.reports.display import format_gap_count, format_levels
from driftwarden.reports.page_parts import Row, TextList, lay_out_entry
from driftwarden.reports.storage.keys import HISTORY_PAGE_KEY, build_fleet_key

MAX_ROWS: Final = 1_000
"""Groups per severity, and entries per other list. It keeps the page responsive in a browser."""
_MAX_FINDINGS: Final = 10_000
_MAX_EXAMPLES: Final = 10
"""If a page has more than `_MAX_FINDINGS`, each group lists only this many edits."""
_MAX_NAMES: Final = 3
_UNKNOWN: Final = "unknown"


def render_fleet_page(
    report: FleetReport,
    get_url: Callable[[str], str],
    fleets: Sequence[str] = (),
    *,
    is_scheduled: bool = False,
) -> bytes:
    """Render a fleet report as UTF-8 HTML.

    Args:
        report: The report. The page counts the entries that it has no room for.
        get_url: Converts a key of the reports bucket to a link, or to "" if there is none.
        fleets: The fleets whose stacks the report lacks. The page links to theirs.
        is_scheduled: The page says when it is written again.
    """
    # Imported lazily: only HTML output needs the template engine.
    from driftwarden.reports.html_page import render_page

    counts = Counter(level for stack in report.stacks for level in stack.severities)
    suppressed_count = sum(len(stack.suppressed) for stack in report.stacks)
    max_members = _MAX_FINDINGS
    if counts.total() + suppressed_count > _MAX_FINDINGS:
        max_members = _MAX_EXAMPLES
    deployment = next((stack.deployment for stack in report.stacks if stack.scanned_at), DEFAULT_DEPLOYMENT)
    return render_page(
        "fleet.html.j2",
        report=report,
        is_scheduled=is_scheduled,
        history_url=get_url(HISTORY_PAGE_KEY),
        total=describe_total(report),
        counts=counts,
        suppressed_count=suppressed_count,
        fleet_urls={name: get_url(build_fleet_key(name, "latest.html")) for name in fleets},
        problems=[
            TextList(problem.title, truncate_list(problem.lines, MAX_ROWS), is_urgent=True)
            for problem in list_problems(report)
        ],
        uncompared=[
            part._replace(items=truncate_list(part.items, MAX_ROWS)) for part in _iter_uncompared(report)
        ],
        open_groups=_group_edits(list_edits(report)),
        suppressed_groups=_group_edits(list_edits(report, suppressed=True)),
        max_rows=MAX_ROWS,
        max_members=max_members,
        stack_levels=(*LEVELS, _UNKNOWN),
        rate_stack=_rate_stack,
        get_url=get_url,
        lay_out=partial(_lay_out, get_url=get_url),
        describe_group=_describe_group,
        compute_key=compute_finding_key,
        format_command=partial(format_cli_command, deployment),
        format_gap_count=format_gap_count,
        format_levels=format_levels,
    )


def _rate_stack(stack: StackRow) -> str:
    """Return the highest severity of a stack's findings. Its `level` also counts a problem of its scan."""
    if not stack.has_scan_problem:
        return stack.level or GOOD
    return next(iter(stack.severities), _UNKNOWN)


def _group_edits(edits: Sequence[StackEdit]) -> list[list[list[StackEdit]]]:
    """Return, for each severity, the groups of identical edits. The largest is first."""
    by_level = group_by(edits, lambda edit: edit.findings[0].severity)
    return [
        sorted(group_by(own, _identify_values).values(), key=len, reverse=True) for own in by_level.values()
    ]


def _identify_values(edit: StackEdit) -> tuple[object, ...]:
    """A sentence with a title is left out, because a policy's can name the stack's own role or account."""
    values = []
    for row in edit.findings:
        summary = "" if row.summary_lead else row.summary
        values.append((row.rule, summary, row.variant, row.is_partly_undone))
    return tuple(sorted(values))


def _describe_group(edits: Sequence[StackEdit]) -> str:
    """Return `4 times, in 2 stacks of 1 account: Shop, Blog`."""
    stacks = dict.fromkeys(edit.stack.stack_id for edit in edits)
    accounts = format_count(len({stack.account for stack in stacks}), "account")
    names = join_names(list(dict.fromkeys(stack.name for stack in stacks)), _MAX_NAMES)
    return f"{len(edits):,} times, in {format_count(len(stacks), 'stack')} of {accounts}: {names}"


def _lay_out(edit: StackEdit, get_url: Callable[[str], str]) -> Row:
    keys = filter(None, (edit.findings[0].report_key, edit.stack.report_key))
    url = next(filter(None, map(get_url, keys)), "")
    row = lay_out_entry(edit.describe(), {"Report": url}, edit.stack.stack_id)
    if edit.stack.owner:
        row.footnote = f"Owner: {edit.stack.owner}"
    return row


def _iter_uncompared(report: FleetReport) -> Iterator[TextList]:
    """Yield everything else in which drift may have gone unnoticed, most important first."""
    locations = list(dict.fromkeys(item.location for item in report.unreadable))
    reasons = [f"{item.location}: {item.reason}" for item in report.unreadable]
    yield TextList(f"{join_names(locations, 1)} (not readable)", reasons, is_urgent=True)

    gaps = [f"{row.stack_id.description}: {gap}" for row in report.stacks for gap in row.list_gaps()]
    yield TextList(format_gap_count(sum(row.gap_count for row in report.stacks)), gaps)

    unchecked = [
        f"{row.stack_id.description}: {finding.location}"
        for row in report.stacks
        for finding in row.findings
        if finding.status == "unchecked"
    ]
    yield TextList(format_count(len(unchecked), "open finding"), unchecked)

    for kind, items in group_by(report.unwatched, lambda item: item.kind).items():
        yield TextList(format_count(len(items), f"unwatched {kind}"), list(map(_describe_unwatched, items)))

    exclusions = [item.description for item in report.exclusions]
    yield TextList(f"the stacks of {format_count(len(exclusions), 'exclusion')}", exclusions, is_urgent=True)

    destroyed = [row.stack_id.description for row in report.destroyed]
    yield TextList(f"any retained resources of {format_count(len(destroyed), 'destroyed stack')}", destroyed)
    yield TextList(f"possibly more ({format_count(len(report.warnings), 'warning')})", report.warnings)


def _describe_unwatched(item: UnwatchedItem) -> str:
    return ", ".join(filter(None, (item.name, item.region, f"account {item.account}")))
