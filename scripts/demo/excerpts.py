"""Shortens the messages and JSON documents that `make demo` prints. `...` marks what is left out."""

import json
import re
from collections.abc import Container
from textwrap import indent
from typing import Any


def shorten_links(text: str) -> str:
    """Cut each link to the AWS console after its service, because the links only work on real AWS."""
    return re.sub(r"(https://[^/\s]+/\w+/)\S+", r"\1...", text)


def format_excerpt(value: Any, keys: Container[str]) -> str:
    """Return JSON with only these keys, at any depth, and in the document's own order.

    An object or array without nested objects or arrays stays on one line.
    """
    if isinstance(value, list):
        return _enclose("[", [format_excerpt(item, keys) for item in value], "]")
    if not isinstance(value, dict):
        return json.dumps(value)

    parts = []
    for key, item in value.items():
        if key in keys:
            parts.append(f"{json.dumps(key)}: {format_excerpt(item, keys)}")
        elif parts[-1:] != ["..."]:
            parts.append("...")
    return _enclose("{", parts, "}")


def _enclose(opening: str, parts: list[str], closing: str) -> str:
    if not any(part.endswith(("}", "]")) for part in parts):
        return f"{opening}{', '.join(parts)}{closing}"
    lines = ",\n".join(parts).replace("...,\n", "...\n")
    return f"{opening}\n{indent(lines, '  ')}\n{closing}"
