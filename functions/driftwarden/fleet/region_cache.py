"""Remembers the region of a deployment between runs of the CLI."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from pathlib import Path
from typing import Final
from urllib.parse import quote

CACHE_ENV_VAR: Final = "DRIFTWARDEN_CACHE_DIR"
NO_REGION: Final = "none"
"""The entry after a search that found no deployment."""
_NO_REGION_SECONDS: Final = 3600


class RegionCache:
    """The cache file of one account and deployment name. A file that cannot be used is ignored."""

    def __init__(self, account: str, name: str) -> None:
        root = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"))  # noqa: PTH111
        key = f"{account}_{name}"
        if endpoint := os.environ.get("AWS_ENDPOINT_URL"):
            key += f"_{endpoint}"  # Emulators reuse account ids.
        self.path = Path(os.environ.get(CACHE_ENV_VAR) or root / "driftwarden", quote(key, safe=""))

    def load(self) -> str:
        """Return the stored text, or "" if there is none. `NO_REGION` expires after an hour."""
        with suppress(OSError, ValueError):
            text = self.path.read_text(encoding="ascii").strip()
            if text != NO_REGION or 0 <= time.time() - self.path.stat().st_mtime < _NO_REGION_SECONDS:
                return text
        return ""

    def store(self, region: str) -> None:
        """Store a region or `NO_REGION`."""
        with suppress(OSError):
            self.path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            self.path.write_text(region, encoding="ascii")
