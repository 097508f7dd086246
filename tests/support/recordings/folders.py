"""The optional recordings of AWS, and the tools that score against them."""

import os

import pytest

from tests.support.paths import ROOT, SHARED

TOOLS = SHARED / "tools"
GOLDEN = SHARED / "golden"
FROZEN_EMULATOR = ROOT / ".cache" / "frozen-emulator" / "bin"
"""The programs of the only MiniStack that can replay the frozen account in `GOLDEN`."""
CORPUS = SHARED / "corpus"
AWS_SUITE = os.environ.get("DRIFTWARDEN_TEST_AWS_SUITE", "")
"""The folder with a copy of AWS's Emulator Evaluation Suite, or "" if there is none."""

needs_corpus = pytest.mark.skipif(not CORPUS.is_dir(), reason="the recorded cases are not available")
