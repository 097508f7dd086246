"""Entry point of the `driftwarden` console script."""

from __future__ import annotations

import atexit
import gc
import sys
from typing import Final

from driftwarden.cli.exit_codes import INTERRUPTED

_ALLOCATIONS_PER_COLLECTION: Final = 100_000
"""Imports and responses create many objects but few cycles, so frequent collections only cost CPU."""


def start() -> None:
    """Import and run the CLI. Ctrl-C during the import exits without a traceback."""
    gc.set_threshold(_ALLOCATIONS_PER_COLLECTION)
    atexit.register(gc.freeze)  # Skips the collection at exit, which would visit every object.
    try:
        from driftwarden.cli.main import main
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
    main()
