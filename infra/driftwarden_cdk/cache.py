"""The folders of `CACHE_DIR` that are built once, and that all deployments and versions share."""

import os
import tempfile
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from driftwarden.core.errors import ConfigurationError

from .locations import CACHE_ADVICE, CACHE_DIR

_UNUSED_SECONDS: Final = 30 * 24 * 3600


def build_once(
    kind: str, version: str, build: Callable[[Path], None], *, unused_seconds: int = _UNUSED_SECONDS
) -> Path:
    """Return the folder of a version, which `build` fills if it does not exist.

    Only a complete folder has its name, so processes need no lock. Another version of the kind may be in
    use, and is deleted only after `unused_seconds` without use, which is a month by default.

    Raises:
        ConfigurationError: The cache is read-only or full.
    """
    folder = CACHE_DIR / f"{kind}-{version}"
    if not folder.exists():
        try:
            CACHE_DIR.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(prefix="making-", dir=CACHE_DIR) as scratch:
                _delete_unused(kind, Path(scratch), unused_seconds)
                _build_and_rename(build, Path(scratch, kind), folder)
        except OSError as error:
            raise ConfigurationError(
                f"Could not write to the cache {CACHE_DIR}: {error.strerror}. {CACHE_ADVICE}"
            ) from error
    with suppress(OSError):  # A read-only cache can still be read.
        os.utime(folder)
    return folder


def _build_and_rename(build: Callable[[Path], None], draft: Path, folder: Path) -> None:
    draft.mkdir()
    build(draft)
    os.utime(draft)  # A bundle has a fixed date, which would make it look unused.
    try:
        draft.rename(folder)
    except OSError:
        if not folder.exists():  # Otherwise another process was faster.
            raise


def _delete_unused(kind: str, scratch: Path, unused_seconds: int) -> None:
    """Move the folders into `scratch`, so that an interrupted deletion leaves none that is incomplete."""
    for folder in CACHE_DIR.glob(f"{kind}-*"):
        with suppress(OSError):  # Another process may have moved it.
            if time.time() - folder.stat().st_mtime > unused_seconds:
                folder.rename(scratch / folder.name)
