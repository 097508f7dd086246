"""The pages and examples of the documentation."""

import re
from typing import Final

from tests.support.paths import ROOT

PAGES: Final = sorted(
    page for pattern in ("*.md", ".github/*.md", "events/*.md", "docs/**/*.md") for page in ROOT.glob(pattern)
)
BLOCK: Final = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
"""A code block. The groups are its language and its text."""


def read_blocks(page: str, heading: str, language: str = "sh") -> list[str]:
    """Return the code blocks between a heading and the next one. `page` is relative to the repository."""
    text = (ROOT / page).read_text(encoding="utf-8")
    section = re.split(r"^##+ ", text.split(f"# {heading}\n")[1], flags=re.MULTILINE)[0]
    return re.findall(rf"^```{language}\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)
