"""The objects that each release wrote, in `releases/{version}/{scenario}/{key}`.

Never edit them, and delete a version only when upgrades from it are no longer supported. A release that
cannot read them must convert them in the model's `parse`.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from driftwarden.core.versioned import ExtensibleModel
from driftwarden.version import __version__

DIRECTORY = Path(__file__).with_name("releases")
RELEASES = sorted(path.name for path in DIRECTORY.glob("*"))
UNKNOWN_FIELD = "fieldOfNextRelease"


def load_objects(release: str, scenario: str) -> dict[str, bytes]:
    """Return the bodies by key."""
    root = DIRECTORY / release / scenario
    return {
        path.relative_to(root).as_posix(): path.read_bytes() for path in root.rglob("*") if path.is_file()
    }


def record_objects(scenario: str, objects: Mapping[str, bytes]) -> None:
    """Save objects as this release's if `RECORD_STORED_OBJECTS` is set. HTML pages are never read back."""
    for key, body in objects.items() if os.environ.get("RECORD_STORED_OBJECTS") else ():
        if not key.endswith(".html"):
            path = DIRECTORY / __version__ / scenario / key
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(body)


def read_bucket(harness: Any) -> dict[str, bytes]:
    """Return the objects in the reports bucket of a `ScannerHarness`."""
    return {key: harness.body(key).encode() for key in harness.stored()}


def add_unknown_fields(value: Any) -> Any:
    """Add `UNKNOWN_FIELD` to an `ExtensibleModel` and to each of its parts."""
    if isinstance(value, ExtensibleModel):
        parts = {name: add_unknown_fields(getattr(value, name)) for name in value.model_fields_set}
        return value.model_copy(update=parts | {UNKNOWN_FIELD: [1]})
    if isinstance(value, dict):
        return {key: add_unknown_fields(item) for key, item in value.items()}
    return type(value)(map(add_unknown_fields, value)) if isinstance(value, list | tuple) else value
