"""Measure deployment size by number of watched stacks. Run this module to update the documented table."""

from __future__ import annotations

import re
import tempfile
from pathlib import Path
from typing import Final

from infra.stacks.quotas import render_with_placeholders
from tests.infra.conftest import ROOT, SynthesizedApp, synthesize

PAGE: Final = ROOT.parent / "docs" / "deployment.md"
STACKS: Final = (1, 20, 60, 300)
REGIONS: Final = ("eu-central-1", "us-east-1", "eu-west-1")
_ROW: Final = re.compile(r"^\| ([\d,]+) \|" + r" ([\d,]+) \|" * 5 + "$", re.MULTILINE)


def build_config(count: int) -> str:
    """Return a minimal TOML configuration with `count` stacks."""
    return "".join(f'[[stacks]]\nname = "Stack{n}"\nregion = "{REGIONS[n % 3]}"\n' for n in range(count))


def measure(assembly: SynthesizedApp) -> tuple[int, ...]:
    """Return (stacks, total resources, max resources, max template KB, max inline policy characters)."""
    resources = [len(template["Resources"]) for template in assembly.templates.values()]
    kilobytes = [path.stat().st_size // 1000 for path in assembly.paths]
    policies = [
        len(render_with_placeholders(p["PolicyDocument"]))
        for p in assembly.find_resources("AWS::IAM::Policy").values()
    ]
    return len(resources), sum(resources), max(resources), max(kilobytes), max(policies)


def read_documented_sizes() -> dict[int, tuple[int, ...]]:
    """Return the documented measurements by number of watched stacks."""
    rows = _ROW.findall(PAGE.read_text(encoding="utf-8"))
    return {int(first): tuple(int(item.replace(",", "")) for item in rest) for first, *rest in rows}


def main() -> None:
    """Measure every size and update the table."""
    text = PAGE.read_text(encoding="utf-8")
    for count in STACKS:
        with tempfile.TemporaryDirectory() as folder:
            config = Path(folder, "watched-stacks.toml")
            config.write_text(build_config(count))
            actual = measure(synthesize(config, Path(folder, "out")))
        row = f"| {' | '.join(f'{item:,}' for item in (count, *actual))} |"
        text = re.sub(rf"^\| {count} \|.*$", row, text, count=1, flags=re.MULTILINE)
    PAGE.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
