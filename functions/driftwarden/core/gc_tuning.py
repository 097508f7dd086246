"""Garbage collector tuning that shortens Lambda cold starts and CLI startup."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

_GC_THRESHOLD: Final = 20_000
"""Net allocations between collections."""


@contextmanager
def pause_gc_for_imports() -> Iterator[None]:
    """Disable garbage collection during imports, then freeze the imported objects.

    Modules live until the process exits, and traversing them takes about 10% of startup time. The threshold
    is raised afterwards because a scan creates few reference cycles.
    """
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.set_threshold(_GC_THRESHOLD)
        gc.enable()
