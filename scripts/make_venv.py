"""Create a virtual environment, even without `venv` or `ensurepip`, which Debian packages separately.

    python3 scripts/make_venv.py FOLDER

It runs before anything is installed, even the project's Python, so it uses only the standard library of 3.11.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HELP = """\
Cannot make a virtual environment with {python}: {cause}
Install one of these, then run the same command again:
  Debian, Ubuntu:  apt-get install python3-venv     (or python3-pip)
  Fedora, RHEL:    dnf install python3-pip
  anywhere:        Python 3.14 from python.org, named with: make PYTHON=/path/to/python3"""


def main(folder: Path) -> int:
    if sys.version_info < (3, 11):  # noqa: UP036  (the interpreter is the user's, not the project's)
        print(HELP.format(python=sys.executable, cause="it is older than Python 3.11"), file=sys.stderr)
        return 1
    causes = []
    for make in (_create_with_venv, _create_with_virtualenv):
        cause = make(folder)
        if not cause:
            return 0
        causes.append(cause)
        shutil.rmtree(folder, ignore_errors=True)
    print(HELP.format(python=sys.executable, cause="; ".join(causes)), file=sys.stderr)
    return 1


def _create_with_venv(folder: Path) -> str:
    return _run([sys.executable, "-m", "venv", "--clear", str(folder)], "venv failed")


def _create_with_virtualenv(folder: Path) -> str:
    """Use virtualenv, installed with `--target` so that PEP 668 does not block it."""
    with tempfile.TemporaryDirectory() as scratch:
        pip = [sys.executable, "-m", "pip", "install", "--quiet", "--target", scratch, "virtualenv"]
        cause = _run(pip, "pip is missing or cannot install virtualenv")
        if cause:
            return cause
        make = [sys.executable, "-m", "virtualenv", "--quiet", "--clear", str(folder)]
        return _run(make, "virtualenv failed", env={**os.environ, "PYTHONPATH": scratch})


def _run(command: list[str], failure_message: str, env: dict[str, str] | None = None) -> str:
    """Run a command and return a one-line error, or an empty string on success."""
    result = subprocess.run(command, env=env, capture_output=True, text=True, check=False)  # noqa: S603
    if result.returncode == 0:
        return ""
    lines = [line.strip() for line in (result.stdout + result.stderr).splitlines() if line.strip()]
    if lines:
        return f"{failure_message} ({lines[0]})"
    return f"{failure_message} (exit status {result.returncode})"


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
