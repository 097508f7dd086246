"""Stores reports in a local directory with the layout of the reports bucket."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

from driftwarden.core.model import StackId
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import build_latest_key, parse_stack_key


class ReportFolder:
    """A local directory that holds the latest report of each stack."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def store_latest(self, document: ScanReport) -> None:
        """Atomically replace the stack's latest report. Raises `OSError` if the write fails."""
        target = self._path / build_latest_key(document.stack_id)
        target.parent.mkdir(parents=True, exist_ok=True)
        temporary = target.with_suffix(".part")
        temporary.write_bytes(document.to_json_bytes())
        temporary.replace(target)

    def list_stacks(self, prefix: str) -> dict[StackId, datetime]:
        """Return the modification time of each stack's file under `prefix`."""
        return {
            stack: datetime.fromtimestamp(path.stat().st_mtime, UTC)
            for path in (self._path / prefix).rglob("*.json")
            if (stack := parse_stack_key(path.relative_to(self._path).as_posix(), prefix))
        }

    def get(self, key: str) -> tuple[bytes, str] | None:
        """Return a file's contents and an empty ETag, or None if it does not exist."""
        path = self._path / key
        return (path.read_bytes(), "") if path.is_file() else None

    def get_url(self, key: str) -> str:
        """Return a file's URL."""
        return (self._path / key).resolve().as_uri()
