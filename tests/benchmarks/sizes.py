"""Each benchmark has two sizes. `make bench` measures the full size, and other runs check the tiny one."""

import os
from typing import Final

IS_FULL: Final = os.environ.get("DRIFTWARDEN_BENCHMARK_SIZE") == "full"


def choose[T](*, tiny: T, full: T) -> T:
    """Return the value for the size of this run."""
    return full if IS_FULL else tiny
