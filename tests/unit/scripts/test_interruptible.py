"""`driftwarden deploy` ends without a traceback on Ctrl-C."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import ROOT


@pytest.mark.parametrize(
    ("code", "status", "output"),
    [
        ("raise KeyboardInterrupt", 130, ""),
        ("import sys; print(__name__, *sys.argv[1:]); sys.exit(3)", 3, "__main__ deploy --yes\n"),
    ],
)
def test_module_runs_without_a_traceback(tmp_path: Path, code: str, status: int, output: str) -> None:
    (tmp_path / "sample.py").write_text(code)
    command = [sys.executable, "-m", "scripts.interruptible", "sample", "deploy", "--yes"]
    environment = {"PYTHONPATH": str(tmp_path)}
    result = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stdout, result.stderr) == (status, output, "")
