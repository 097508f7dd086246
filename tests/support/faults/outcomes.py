"""Parse the expected outcomes of lost writes from README.md."""

from typing import Final

from tests.support.paths import ROOT

README_PATH: Final = ROOT / "tests/e2e/faults/README.md"


def load_documented_outcomes(heading: str) -> dict[tuple[str, str], str]:
    """Return the table under a heading as {(request, fault): outcome}."""
    section = README_PATH.read_text(encoding="utf-8").partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    lines = (line.strip("|").split("|") for line in section.splitlines() if line.startswith("|"))
    head, _, *rows = ([cell.strip() for cell in line] for line in lines)
    return {
        (row[0], fault): outcome
        for row in rows
        for fault, outcome in zip(head[1:], row[1:], strict=True)
        if outcome
    }
