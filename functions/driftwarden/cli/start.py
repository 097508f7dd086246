"""Entry point of the `driftwarden` console script."""

from __future__ import annotations

import sys

from driftwarden.cli.exit_codes import INTERRUPTED


def start() -> None:
    """Import and run the CLI. Ctrl-C during the import exits without a traceback."""
    try:
        from driftwarden.cli.main import main
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
    main()
