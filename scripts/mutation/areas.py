"""The code in which a test must notice each disabled condition."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import Final

FUNCTIONS: Final = Path(__file__).resolve().parents[2] / "functions"

AREAS: Final = {
    "gate": ("driftwarden/gate",),
    "safeguards": ("driftwarden/remediation/safeguards",),
    "redaction": ("driftwarden/secrets",),
    "snapshots": ("driftwarden/scan/snapshots",),
    "cloudtrail": ("driftwarden/scan/cloudtrail",),
    "findings": ("driftwarden/findings",),
    "notifications": ("driftwarden/notifications",),
    "unmanaged": ("driftwarden/unmanaged",),
    "plan": ("driftwarden/remediation/plan",),
    "runtime": ("runtime",),
    "handlers": tuple(sorted(path.parent.name for path in FUNCTIONS.glob("*/handler.py"))),
}
"""The folders below `FUNCTIONS`, by the name of their area."""


def list_files(areas: Iterable[str]) -> list[Path]:
    """Return the modules of the named areas."""
    folders = [FUNCTIONS / folder for name in areas for folder in AREAS[name]]
    return sorted({path for folder in folders for path in folder.rglob("*.py")})
