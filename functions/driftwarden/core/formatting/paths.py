"""Formats property paths for display."""

from __future__ import annotations

from driftwarden.core.model import Path


def format_path(path: Path) -> str:
    """Format `("Tags", 0, "Key")` as `Tags[0].Key`. Not reversible, because keys can contain dots."""
    text = ""
    for segment in path:
        if isinstance(segment, int):
            text += f"[{segment}]"
        else:
            text += f".{segment}" if text else str(segment)
    return text
