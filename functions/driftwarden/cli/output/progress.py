"""The progress bar, imported only when output goes to a terminal."""

from collections.abc import Iterator

from rich.console import Console, RenderableType
from rich.progress import (
    BarColumn,
    MofNCompleteColumn,
    Progress,
    ProgressColumn,
    Task,
    TextColumn,
    TimeElapsedColumn,
    TimeRemainingColumn,
)
from rich.text import Text


def create_progress_bar(console: Console) -> Progress:
    """Create a progress bar that disappears on completion."""
    columns = (
        TextColumn("{task.description}"),
        BarColumn(),
        MofNCompleteColumn(),
        _RateColumn(),
        TimeElapsedColumn(),
        TimeRemainingColumn(elapsed_when_finished=False),
    )
    return _ProgressWithNotes(*columns, console=console, transient=True)


class _ProgressWithNotes(Progress):
    """Shows a task's `note` field on a line below the bar, because the bar leaves no room for a sentence."""

    def get_renderables(self) -> Iterator[RenderableType]:
        yield from super().get_renderables()
        for task in self.tasks:
            # On a restart, rich erases as many lines as it drew when it stopped, so that must be one line.
            if (note := task.fields.get("note")) and self.live.is_started:
                yield Text(note, style="dim", no_wrap=True, overflow="ellipsis")


class _RateColumn(ProgressColumn):
    """Column showing completed items per second."""

    def render(self, task: Task) -> Text:
        if not task.speed:
            return Text("")
        return Text(f"{task.speed:,.0f}/s", style="progress.data.speed")
