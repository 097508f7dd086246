"""The limit of open files, which also counts connections.

Each client keeps its idle connections, so a scan of all regions can hold thousands. A shell on macOS starts
with a soft limit of 256.
"""

import sys
from contextlib import suppress
from typing import Final

if sys.platform != "win32":
    import resource

_WANTED_FILES: Final = 10_240
"""`OPEN_MAX` of macOS. Its setrlimit(2) can reject a higher soft limit."""
_LAMBDA_FILES: Final = 1024
"""Lambda's fixed limit. A function scans one stack at a time, so this is enough for it."""


def raise_file_limit() -> None:
    """Raise the soft limit of this process, as far as the hard limit allows. It is never lowered."""
    if sys.platform == "win32":
        return
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = _WANTED_FILES
    if _is_below(hard, wanted):
        wanted = hard
    if _is_below(soft, wanted):
        # A sandbox can forbid this. `is_file_limit_low` then tells the clients to close idle connections.
        with suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


def is_file_limit_low() -> bool:
    """Return whether the limit leaves no room for idle connections, for example after `ulimit -n 256`."""
    if sys.platform == "win32":
        return False
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return _is_below(soft, _LAMBDA_FILES)


def _is_below(limit: int, files: int) -> bool:
    return limit != resource.RLIM_INFINITY and limit < files
