"""Tunes Python's garbage collector for the CLI and the Lambda functions."""

import gc
from typing import Final

_ALLOCATIONS_AT_START: Final = 250_000
"""Python's default is 2,000. The imports of a command or a scanner alone create about 170,000 objects."""
ALLOCATIONS_IN_INVOCATION: Final = 100_000
"""Lower, because the steps of a large fleet come close to a function's memory limit."""


def collect_garbage_less_often(allocations: int = _ALLOCATIONS_AT_START) -> None:
    """Raise the collector's threshold for the whole process. Only an entry point may call this.

    Imports and AWS responses create many objects but few reference cycles, so frequent collections only
    cost CPU time. Objects outside a cycle are still freed at once.
    """
    gc.set_threshold(allocations)
