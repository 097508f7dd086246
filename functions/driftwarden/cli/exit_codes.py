"""Exit codes that the commands share. Those of a scan's result are in `core/exit_codes.py`."""

from typing import Final

SUCCESS: Final = 0
FAILED: Final = 1
"""Exit code for both drift and errors, as in `cdkd drift`."""
PARTIAL: Final = 2
"""Exit code of a revert or an acceptance that leaves some findings open, and of an incomplete CSV file."""
INTERRUPTED: Final = 130
"""128 + SIGINT, as shells report it."""
