"""Find the line of a CDK app that creates each construct, from the stack traces in its cloud assembly."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from driftwarden.core.property_paths import get_value, iter_fields, iter_strings

_FRAME: Final = re.compile(r"([^\s(]+\.(?:[cm]?[jt]s|py|java|cs|go):\d+)")
"""Matches the `file:line` of a stack trace's frame."""
_LIBRARY: Final = re.compile(r"node_modules|aws-cdk-lib|site-packages|jsii|node:")


def read_source_lines(assembly: Path) -> dict[str, str]:
    """Return `file:line` by construct path, for the constructs whose creation a cloud assembly records."""
    lines = {}
    for path, entries in _iter_metadata(assembly):
        traces = [entry for entry in entries if get_value(entry, ("type",)) == "aws:cdk:creationStack"]
        for text in iter_strings(traces):
            frame = _FRAME.search(text)
            if frame and not _LIBRARY.search(text):
                lines[path] = frame[1]
                break
    return lines


def _iter_metadata(assembly: Path) -> Iterator[tuple[str, list[object]]]:
    """Yield each construct path with its metadata entries, including those of the app's stages."""
    for directory in (assembly, *assembly.glob("assembly-*")):
        for file in (directory / "manifest.json", *directory.glob("*.metadata.json")):
            for key, entries in iter_fields(_read_metadata_file(file)):
                if key.startswith("/") and isinstance(entries, list):
                    yield key.removeprefix("/"), entries


def _read_metadata_file(file: Path) -> Any:
    with suppress(OSError, ValueError):  # The construct path is enough for the user to find the line.
        if file.is_file():
            return json.loads(file.read_bytes())
    return {}
