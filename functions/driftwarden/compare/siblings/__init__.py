"""Recognize values that are set by other resources of the same stack (siblings)."""

from __future__ import annotations

from driftwarden.compare.siblings.bands import in_band, moved
from driftwarden.compare.siblings.owned import has_policy_of_its_own, unexplained

__all__ = ["has_policy_of_its_own", "in_band", "moved", "unexplained"]
