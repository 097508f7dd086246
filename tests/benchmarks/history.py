"""Store benchmark results per commit. They are informational, because machines differ."""

from __future__ import annotations

import json
import os
import subprocess
from datetime import UTC, datetime
from typing import Any, Final

from tests.support.paths import ROOT

HISTORY: Final = ROOT / "tests" / "benchmarks" / "history.jsonl"
"""One line for each commit and name: the first that was measured."""


def append_history(name: str, **metrics: Any) -> None:
    """Append a result, unless the source has uncommitted changes or the result is already stored."""
    commit = _run_git("rev-parse", "--short=10", "HEAD")
    if not commit or _run_git("status", "--porcelain", "functions"):
        return
    HISTORY.touch()
    known = map(json.loads, HISTORY.read_text(encoding="utf-8").splitlines())
    if any((line["commit"], line["name"]) == (commit, name) for line in known):
        return
    line = {
        "commit": commit,
        "at": datetime.now(UTC).isoformat(timespec="seconds"),
        "name": name,
        # Durations are unreliable when the load exceeds the number of cores.
        "load": round(os.getloadavg()[0], 1),
        **metrics,
    }
    with HISTORY.open("a", encoding="utf-8") as history:
        history.write(json.dumps(line) + "\n")


def _run_git(*arguments: str) -> str:
    result = subprocess.run(["git", "-C", str(ROOT), *arguments], capture_output=True, text=True, check=False)
    return result.stdout.strip()
