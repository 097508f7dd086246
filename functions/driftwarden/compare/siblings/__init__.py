"""Recognize values that are set by other resources of the same stack (siblings)."""

from __future__ import annotations

from driftwarden.compare.siblings.autoscaling import get_autoscaled_paths, is_in_scaling_range
from driftwarden.compare.siblings.owned import has_policy_resource, remove_sibling_values

__all__ = ["get_autoscaled_paths", "has_policy_resource", "is_in_scaling_range", "remove_sibling_values"]
