"""The folders that tests read files from."""

from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[2]
"""The root of the repository."""

SHARED: Final = ROOT.parent / "shared"
"""Optional recordings of AWS, beside the repository. A test that needs them is skipped without them."""
