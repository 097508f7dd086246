"""The overview of all stacks: the status page in S3, and the first page of the UI."""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

from driftwarden.core.advice import DEFAULT_DEPLOYMENT, format_cli_command
from driftwarden.core.formatting.names import format_count, join_names, truncate_list
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.grouping import group_by
from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.log.recent import RecentEvents
from driftwarden.pages.chart import Chart, build_chart
from driftwarden.pages.history import index_requests, list_history_rows
from driftwarden.pages.parts import TextList
from driftwarden.pages.stacks import StackView, lay_out_edit, list_stack_views
from driftwarden.status.document import FleetReport, UnwatchedItem
from driftwarden.status.edits import StackEdit, describe_total, sort_edits
from driftwarden.status.problems import list_problems
from driftwarden.storage.keys import HISTORY_PAGE_KEY
from driftwarden.wording.display import format_gap_count

MAX_ROWS: Final = 1_000
"""Distinct edits per fleet and severity, and entries per other list. It keeps a stored page responsive."""
_MAX_FINDINGS: Final = 10_000
_MAX_EXAMPLES: Final = 10
"""If a fleet has more than `_MAX_FINDINGS`, a stored page lists an edit for only this many resources."""
_MAX_NAMES: Final = 3
_MIN_SHARING_STACKS: Final = 3
"""An edit in only two stacks, such as staging and production, is easier to find under each of them."""


class SharedEdit(NamedTuple):
    """The same edit in several stacks. `listed` are those of `edits` that the page has room for."""

    edits: Sequence[StackEdit]
    listed: Sequence[StackEdit]

    @property
    def level(self) -> SeverityLevel:
        return self.edits[0].level

    @property
    def description(self) -> str:
        """A text such as `4 times, in 3 stacks of 1 account: Shop, Blog, Wiki`."""
        stacks = dict.fromkeys(edit.stack.stack_id for edit in self.edits)
        accounts = format_count(len({stack.account for stack in stacks}), "account")
        names = join_names(list(dict.fromkeys(stack.name for stack in stacks)), _MAX_NAMES)
        return f"{len(self.edits):,} times, in {format_count(len(stacks), 'stack')} of {accounts}: {names}"


class StackCard(NamedTuple):
    """A stack with the edits that the overview lists under it.

    Attributes:
        shared: Number of its open edits that are part of a `SharedEdit`.
        omitted: Number of its other edits that are not listed.
    """

    stack: StackView
    edits: Sequence[StackEdit]
    suppressed: Sequence[StackEdit]
    shared: int
    omitted: int

    @property
    def rank(self) -> int:
        """That of its worst severity, apart from the shared edits. A problem of its scan counts as high."""
        levels = [edit.level for edit in self.edits[:1]]
        if self.stack.row.omitted:
            levels += self.stack.row.omitted.levels
        if self.stack.scan_problem:
            levels.append(SeverityLevel.HIGH)
        return min((level.rank for level in levels), default=len(SeverityLevel))


def render_status_page(
    report: FleetReport,
    get_url: Callable[[str], str],
    recent: RecentEvents | None = None,
    *,
    is_scheduled: bool = False,
    deployment: str = "",
    scope: Sequence[TextList] = (),
) -> bytes:
    """Render a report as a self-contained page in UTF-8.

    Args:
        report: The report. The page counts the edits that it has no room for.
        get_url: Converts a key of the reports bucket to a link, or to "" if there is none.
        recent: The events, for the chart and the states of requests.
        is_scheduled: The page says when it is written again.
        deployment: The name for the printed commands. The default is that of the stacks' scanners.
        scope: Which stacks are watched: the listed stacks, and what each fleet discovers.
    """
    # Imported lazily: only HTML output needs the template engine.
    from driftwarden.pages.render import render_page

    chart = None
    requests = {}
    if recent:
        now = parse_timestamp(report.generated_at)
        rows = list_history_rows(recent)
        chart = build_chart(rows, recent, now.date())
        requests = index_requests(rows, now)
    if not deployment:
        deployment = next((row.deployment for row in report.stacks if row.scanned_at), DEFAULT_DEPLOYMENT)
    stacks = list_stack_views(report)
    listed = _select_listed(stacks)
    shared = list_shared_edits(stacks, listed)
    return render_page(
        "status.html.j2",
        **summarize_status(report, stacks, chart),
        shared=shared,
        cards=list_cards(stacks, shared, listed),
        is_scheduled=is_scheduled,
        scope=scope,
        history_url=get_url(HISTORY_PAGE_KEY),
        get_url=get_url,
        lay_out=partial(lay_out_edit, get_url=get_url, requests=requests),
        format_command=partial(format_cli_command, deployment),
    )


def summarize_status(report: FleetReport, stacks: Sequence[StackView], chart: Chart | None) -> dict[str, Any]:
    """Return the template's values for all that precedes the stacks. No search changes them."""
    return {
        "report": report,
        "total": describe_total(report),
        "counts": Counter(level for stack in stacks for level in stack.levels),
        "drifted": sum(1 for stack in stacks if stack.levels and not stack.row.ref.is_placeholder),
        "has_unmanaged": any(stack.levels and stack.row.ref.is_placeholder for stack in stacks),
        "chart": chart,
        "regions": sorted({stack.row.region for stack in stacks}),
        "problems": [
            TextList(problem.title, truncate_list(problem.lines, MAX_ROWS), is_urgent=True)
            for problem in list_problems(report)
        ],
        "uncompared": [
            part._replace(items=truncate_list(part.items, MAX_ROWS)) for part in _iter_uncompared(report)
        ],
    }


def list_shared_edits(stacks: Sequence[StackView], listed: Collection[str]) -> list[SharedEdit]:
    """Return the open edits that many stacks have, in the order of `sort_edits`. `listed` has edits' ids."""
    shared = []
    edits = sort_edits(edit for stack in stacks for edit in stack.edits)
    for group in group_by(edits, _identify_values).values():
        members = [edit for edit in group if edit.id in listed]
        if members and len({edit.stack.stack_id for edit in group}) >= _MIN_SHARING_STACKS:
            shared.append(SharedEdit(group, members))
    return shared


def find_shared_edit(stacks: Sequence[StackView], edit_id: str) -> SharedEdit | None:
    """Return all open edits that are the same as one of them, or None if that one is not open."""
    edits = sort_edits(edit for stack in stacks for edit in stack.edits)
    for group in group_by(edits, _identify_values).values():
        if any(edit.id == edit_id for edit in group):
            return SharedEdit(group, group)
    return None


def list_cards(
    stacks: Sequence[StackView], shared: Sequence[SharedEdit], listed: Collection[str]
) -> list[StackCard]:
    """Return each stack with those of its edits that are `listed` and not `shared`, the worst first."""
    shared_ids = {edit.id for group in shared for edit in group.edits}
    cards = []
    for stack in stacks:
        own = [edit for edit in stack.edits if edit.id not in shared_ids]
        edits = [edit for edit in own if edit.id in listed]
        suppressed = [edit for edit in stack.suppressed if edit.id in listed]
        omitted = len(own) + len(stack.suppressed) - len(edits) - len(suppressed)
        cards.append(StackCard(stack, edits, suppressed, len(stack.edits) - len(own), omitted))
    # The stack that has just alerted must not be on a later page than others with the same severity.
    cards.sort(key=lambda card: [edit.found_at for edit in card.edits[:1]], reverse=True)
    return sorted(cards, key=lambda card: card.rank)


def _select_listed(stacks: Sequence[StackView]) -> set[str]:
    """Return the ids of the edits on a stored page. No fleet displaces those of another."""
    listed: set[str] = set()
    for fleet in group_by(stacks, lambda stack: stack.row.fleet).values():
        edits = [edit for stack in fleet for edit in (*stack.edits, *stack.suppressed)]
        if sum(len(edit.findings) for edit in edits) > _MAX_FINDINGS:
            parts = group_by(edits, lambda edit: (edit.level, bool(edit.findings[0].suppression)))
            edits = [edit for part in parts.values() for edit in _iter_examples(part)]
        listed.update(edit.id for edit in edits)
    return listed


def _iter_examples(edits: Sequence[StackEdit]) -> Iterator[StackEdit]:
    """Yield the newest edits, and then the most widespread and the oldest."""
    yield from sort_edits(edits)[:MAX_ROWS]
    oldest = sorted(edits, key=lambda edit: edit.findings[0].first_seen)
    for group in sorted(group_by(oldest, _identify_values).values(), key=len, reverse=True)[:MAX_ROWS]:
        yield from group[:_MAX_EXAMPLES]


def _identify_values(edit: StackEdit) -> tuple[object, ...]:
    """A sentence with a title is left out, because a policy's can name the stack's own role or account."""
    values = []
    for row in edit.findings:
        summary = "" if row.summary_lead else row.summary
        values.append((row.severity, row.rule, summary, row.variant, row.is_partly_undone))
    return tuple(sorted(values))


def _iter_uncompared(report: FleetReport) -> Iterator[TextList]:
    """Yield everything else in which drift may have gone unnoticed, most important first."""
    locations = list(dict.fromkeys(item.location for item in report.unreadable))
    reasons = [f"{item.location}: {item.reason}" for item in report.unreadable]
    yield TextList(f"{join_names(locations, 1)} (no current result)", reasons, is_urgent=True)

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
