"""The optional recordings of AWS, and the tools that score against them."""

from __future__ import annotations

from tests.support.paths import SHARED

TOOLS = SHARED / "tools"
GOLDEN = SHARED / "golden"
CORPUS = SHARED / "corpus"
