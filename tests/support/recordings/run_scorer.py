"""Run a script with the tests' botocore caches.

Usage: `python -m tests.support.recordings.run_scorer SCRIPT [ARG ...]`.

A scorer creates new sessions and clients for each of its cases.
"""

import gc
import runpy
import sys
from pathlib import Path

from tests.support.caches import install_botocore_caches

if __name__ == "__main__":
    install_botocore_caches()
    gc.set_threshold(100_000, 50)
    del sys.argv[0]
    sys.path.insert(0, str(Path(sys.argv[0]).parent))
    runpy.run_path(sys.argv[0], run_name="__main__")
