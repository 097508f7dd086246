"""The optional recordings of AWS, and the tools that score against them."""

from __future__ import annotations

import pytest

from tests.support.paths import ROOT, SHARED

TOOLS = SHARED / "tools"
GOLDEN = SHARED / "golden"
FROZEN_EMULATOR = ROOT / ".cache" / "frozen-emulator" / "bin"
"""The programs of the only MiniStack that can replay the frozen account in `GOLDEN`."""
CORPUS = SHARED / "corpus"

needs_corpus = pytest.mark.skipif(not CORPUS.is_dir(), reason="the recorded cases are not available")
