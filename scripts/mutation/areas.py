"""The code in which a test must notice each disabled condition."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Final

PACKAGE: Final = Path(__file__).resolve().parents[2] / "functions" / "driftwarden"


@dataclass(frozen=True)
class Area:
    """Glob patterns of modules below `PACKAGE`, and the folder of their unit tests."""

    patterns: tuple[str, ...]
    tests: str

    def list_files(self) -> list[Path]:
        return sorted(path for pattern in self.patterns for path in PACKAGE.glob(pattern))


AREAS: Final = {
    "gate": Area(("gate/**/*.py",), "tests/unit/gate"),
    "safeguards": Area(("remediation/safeguards/*.py",), "tests/unit/remediation"),
    "redaction": Area(("secrets/*.py",), "tests/unit/secrets"),
    "sender": Area(("notifications/*.py",), "tests/unit/notifications"),
}
