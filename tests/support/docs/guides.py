"""The examples of the documentation."""

from __future__ import annotations

import re

from tests.support.paths import ROOT


def read_blocks(page: str, heading: str, language: str = "sh") -> list[str]:
    """Return the code blocks between a heading and the next one. `page` is relative to the repository."""
    text = (ROOT / page).read_text(encoding="utf-8")
    section = re.split(r"^##+ ", text.split(f"# {heading}\n")[1], flags=re.MULTILINE)[0]
    return re.findall(rf"^```{language}\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)
