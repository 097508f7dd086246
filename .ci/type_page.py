"""Generate the resource type reference."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from driftwarden import resources
from driftwarden.cli import type_facts

TARGET: Final = Path(resources.__file__).with_name("TYPES.md")

if __name__ == "__main__":
    TARGET.write_text(type_facts.render_types_page(), encoding="utf-8")
