"""`make demo` runs in a terminal, and shows the alert that the README has."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.docs.guides import read_blocks
from tests.support.docs.transcripts import OutputMatcher
from tests.support.paths import ROOT


@pytest.fixture
def terminal() -> Iterator[int]:
    """Provide a terminal in which "n" is already typed, so that a hidden question fails and does not hang."""
    keyboard, device = os.openpty()
    os.write(keyboard, b"n\n")
    yield device
    os.close(device)
    os.close(keyboard)


def test_demo_asks_nothing_and_shows_the_alert_of_the_readme(terminal: int, tmp_path: Path) -> None:
    command = [sys.executable, "-m", "scripts.demo", str(tmp_path)]
    result = subprocess.run(
        command, cwd=ROOT, stdin=terminal, capture_output=True, encoding="utf-8", check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr

    (sample,) = read_blocks("README.md", "Driftwarden", "text")
    lines = [*sample.splitlines(), "..."]
    messages = "".join(re.findall(r"^ +\| (.*\n)", result.stdout, re.MULTILINE))
    assert OutputMatcher().match(lines, messages), OutputMatcher().explain_mismatch(lines, messages)
    assert "make demo-ui" in result.stdout
    assert "VisibilityTimeout" in (tmp_path / "index.html").read_text(encoding="utf-8")
