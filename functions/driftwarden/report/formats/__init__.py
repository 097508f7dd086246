"""Renders redacted reports in the formats of other tools, without calling AWS."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from importlib import import_module
from typing import Final, TypeAlias

from driftwarden.report.formats.rows import Scan

Format: TypeAlias = Callable[[Sequence[Scan]], bytes]


def _of(module: str, function: str = "written") -> Format:

    def write(scans: Sequence[Scan]) -> bytes:
        written: Format = getattr(import_module(f"{__name__}.{module}"), function)
        return written(scans)

    return write


FORMATS: Final[Mapping[str, Format]] = {
    "jsonl": _of("jsonl"),
    "html": _of("html"),
    "sarif": _of("sarif"),
    "junit": _of("junit"),
    "markdown": _of("markdown"),
    "csv": _of("csv"),
    "ocsf": _of("ocsf", "detections"),
    "ocsf-compliance": _of("ocsf", "compliance"),
    "asff": _of("asff"),
}
"""Renderers by `--format` name. The CLI implements `text` and `json` itself."""


def pieces(name: str, scans: Iterable[Scan]) -> Iterator[bytes]:
    """Yield the output in the named format: one chunk per stack for JSON Lines, otherwise one in total."""
    if name == "jsonl":
        yield from (FORMATS[name]([scan]) for scan in scans)
    else:
        yield FORMATS[name]([*scans])


__all__ = ["FORMATS", "Format", "Scan", "pieces"]
