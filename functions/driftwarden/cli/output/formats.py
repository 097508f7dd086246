"""The choices of `drift --format` that are rendered from a `ScanReport`."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from importlib import import_module
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from driftwarden.reports.document import ScanReport

type ReportRenderer = Callable[[Sequence[ScanReport]], bytes]


def _render(module: str, scans: Sequence[ScanReport]) -> bytes:
    """Import a format's module only when it is used."""
    render: ReportRenderer = import_module(f"driftwarden.{module}").render
    return render(scans)


FORMATS: Final[Mapping[str, ReportRenderer]] = {
    "jsonl": partial(_render, "reports.formats.jsonl"),
    "html": partial(_render, "pages.report"),
    "sarif": partial(_render, "reports.formats.sarif"),
    "junit": partial(_render, "reports.formats.junit"),
    "markdown": partial(_render, "reports.formats.markdown"),
    "csv": partial(_render, "reports.formats.csv"),
    "ocsf": partial(_render, "reports.formats.ocsf"),
    "asff": partial(_render, "reports.formats.asff"),
}
"""Renderers by `--format` name. `text` and `json` are rendered from a `StackReport`."""


def render_chunks(name: str, scans: Iterable[ScanReport]) -> Iterator[bytes]:
    """Yield the output in the named format: one chunk per stack for JSON Lines, otherwise one in total.

    Args:
        name: A key of `FORMATS`.
        scans: One report per stack. Only JSON Lines consumes them lazily.
    """
    if name == "jsonl":
        yield from (FORMATS[name]([scan]) for scan in scans)
    else:
        yield FORMATS[name]([*scans])
