"""Runs a module like `python -m`, but ends without a traceback on Ctrl-C, even during its imports.

Usage: python -m scripts.interruptible MODULE [ARGUMENT]...
"""

import runpy
import signal
import sys

if __name__ == "__main__":
    del sys.argv[0]
    try:
        runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
