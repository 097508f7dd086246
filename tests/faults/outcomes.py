"""Parse the expected outcomes of lost writes from README.md."""

from __future__ import annotations

from pathlib import Path
from typing import Final

PAGE: Final = Path(__file__).with_name("README.md")


def outcomes(run: str) -> dict[tuple[str, str], str]:
    """Return the table under a heading as {(request, fault): outcome}."""
    below = PAGE.read_text(encoding="utf-8").partition(f"\n## {run}\n")[2].partition("\n## ")[0]
    lines = (line.strip("|").split("|") for line in below.splitlines() if line.startswith("|"))
    head, _, *rows = ([cell.strip() for cell in line] for line in lines)
    return {
        (row[0], fault): told for row in rows for fault, told in zip(head[1:], row[1:], strict=True) if told
    }
