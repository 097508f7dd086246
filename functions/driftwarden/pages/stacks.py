"""A stack with its edits, as every page shows them."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property

from driftwarden.core.advice import format_cli_command
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.severity import SeverityLevel
from driftwarden.pages.parts import Row, TextList, lay_out_entry
from driftwarden.status.document import GOOD, FleetReport, StackRow
from driftwarden.status.edits import StackEdit, list_stack_edits, sort_edits
from driftwarden.wording.display import format_gap_count
from driftwarden.wording.next_steps import NextStep


@dataclass(frozen=True)
class StackView:
    """A stack's row, with its findings grouped into edits on demand."""

    row: StackRow

    @cached_property
    def key(self) -> str:
        """Identifies the stack in a URL."""
        return compute_finding_key(self.row.stack_id)

    @cached_property
    def edits(self) -> list[StackEdit]:
        """The open edits, in the order of `sort_edits`."""
        return sort_edits(list_stack_edits(self.row))

    @cached_property
    def suppressed(self) -> list[StackEdit]:
        """The accepted and ignored edits, in the same order."""
        return sort_edits(list_stack_edits(self.row, suppressed=True))

    @cached_property
    def edits_by_id(self) -> dict[str, StackEdit]:
        """The edit of each open or suppressed finding."""
        return {row.id: edit for edit in (*self.edits, *self.suppressed) for row in edit.findings}

    @property
    def levels(self) -> list[SeverityLevel]:
        """The severity of each open edit, the highest first. Each omitted finding counts as one."""
        if self.row.omitted:
            return self.row.severities
        return [edit.level for edit in self.edits]

    @property
    def gaps(self) -> TextList:
        """What the last scan did not compare."""
        return TextList(format_gap_count(self.row.gap_count), self.row.list_gaps())

    @property
    def passed_over(self) -> TextList:
        """The values that the last scan took for normal operation."""
        return TextList("an edit that looks the same as these values sends no alert", self.row.passed_over)

    @property
    def scan_problem(self) -> str:
        """A label that says why the stack may have more drift, or "" after a full and current scan."""
        if self.row.problem:
            return "No current scan"
        if self.row.is_excluded:
            return "Excluded from scans"
        if self.row.incomplete:
            return "Not fully compared"
        return ""

    @property
    def rating(self) -> str:
        """The highest open severity, `unknown`, `partial` if something is left out, or `good`."""
        if levels := self.levels:
            return levels[0]
        if self.scan_problem or self.row.filtered_count:
            return "unknown"
        hides_critical = any(row.severity is SeverityLevel.CRITICAL for row in self.row.suppressed)
        if self.row.gap_count or hides_critical:
            return "partial"
        return GOOD


def list_stack_views(report: FleetReport, known: Iterable[StackView] = ()) -> list[StackView]:
    """Return the stacks in the report's order. A `known` view is reused if its row has not changed."""
    by_stack = {view.row.stack_id: view for view in known}
    views = []
    for row in report.stacks:
        view = by_stack.get(row.stack_id)
        if view is None or view.row != row:
            view = StackView(row)
        views.append(view)
    return views


def lay_out_edit(edit: StackEdit, get_url: Callable[[str], str], requests: Mapping[str, str]) -> Row:
    """Return the row of an edit.

    Args:
        edit: The edit.
        get_url: Converts a key of the reports bucket to a link, or to "".
        requests: The state of each finding's last request, such as `failed`, by its id.
    """
    first = edit.findings[0]
    keys = filter(None, (first.report_key, edit.stack.report_key))
    url = next(filter(None, map(get_url, keys)), "")
    row = lay_out_entry(edit.describe(), {"Report": url}, edit.stack.stack_id)
    row.steps = [NextStep("To respond", format_cli_command(edit.stack.deployment, "ui", first.id))]
    if first.status != "open":
        row.badge = first.status.capitalize()
    elif any(finding.request for finding in edit.findings):
        row.badge = "Revert requested"
    elif states := [requests[finding.id] for finding in edit.findings if finding.id in requests]:
        row.badge = f"Revert {states[0]}"
    if edit.stack.owner:
        row.footnote = f"Owner: {edit.stack.owner}"
    return row
