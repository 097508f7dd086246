"""Entry point of the `driftwarden` console script."""

import atexit
import gc
import sys

from driftwarden.cli.exit_codes import INTERRUPTED
from driftwarden.core.garbage_collection import collect_garbage_less_often


def start() -> None:
    """Import and run the CLI. Ctrl-C during the import exits without a traceback."""
    collect_garbage_less_often()
    atexit.register(gc.freeze)  # Skips the collection at exit, which would visit every object.
    try:
        from driftwarden.cli.main import main
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
    main()
