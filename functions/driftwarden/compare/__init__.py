"""Compare a recorded baseline with live properties. This package makes no AWS calls."""

from __future__ import annotations

from driftwarden.compare.comparison import compare
from driftwarden.compare.context import ComparisonContext, ComparisonResult

__all__ = ["ComparisonContext", "ComparisonResult", "compare"]
