"""`make demo` runs, and shows the alert that the README has."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

from tests.support.docs.guides import read_blocks
from tests.support.docs.transcripts import OutputMatcher
from tests.support.paths import ROOT


def test_demo_shows_the_alert_of_the_readme(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "scripts.demo", str(tmp_path)]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, encoding="utf-8", check=False)
    assert result.returncode == 0, result.stdout + result.stderr

    (sample,) = read_blocks("README.md", "Driftwarden", "text")
    lines = [*sample.splitlines(), "..."]
    messages = "".join(re.findall(r"^ +\| (.*\n)", result.stdout, re.MULTILINE))
    assert OutputMatcher().match(lines, messages), OutputMatcher().explain_mismatch(lines, messages)
    assert "VisibilityTimeout" in (tmp_path / "index.html").read_text(encoding="utf-8")
