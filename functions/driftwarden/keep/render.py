"""Write new values in the style of an existing YAML or JSON file."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.state.template.evaluator import is_function

_PLAIN: Final = re.compile(
    r"(?!(?i:y|n|yes|no|on|off|true|false|null)$)[A-Za-z/][\w./@+=*: -]*(?<![ :])", re.A
)
"""Text that no YAML parser reads as a number, date, boolean or alias."""


class Renderer:
    """Detects a file's language, indentation and form of intrinsic functions. Lines end with a newline."""

    def __init__(self, text: str) -> None:
        self.is_json = text.lstrip().startswith("{")
        indent = re.search(r"^([ \t]+)[^\s#]", text, re.M)
        self._indent = indent[1] if indent else "  "
        self._list_indent = "" if re.search(r"^( *)\w+:\s*\n\1- ", text, re.M) else self._indent
        has_long_form = re.search(r"\b(Ref|Fn::\w+)\W?:", text) and not re.search(r"\s![A-Z]\w+\s", text)
        self._has_short_form = not (self.is_json or has_long_form)

    def is_inline(self, value: Any) -> bool:
        """Return whether block YAML has the value on the line of its key."""
        if is_function(value):
            return self._has_short_form
        return not (value and isinstance(value, Mapping | list))

    def render_inline(self, value: Any, *, in_flow: bool = False, quote: str = "") -> str:
        """Return a value as one line. `quote` is the quotation mark of the text that it replaces."""
        if self.is_json:
            return json.dumps(value, ensure_ascii=False)
        if isinstance(value, Mapping):
            name, argument = next(iter(value.items()), ("", None))
            if self._has_short_form and is_function(value) and not is_function(argument):
                match value:
                    case {"Fn::GetAtt": [str(resource), str(attribute)]}:
                        argument = f"{resource}.{attribute}"
                return f"!{name.removeprefix('Fn::')} {self.render_inline(argument, in_flow=in_flow)}"
            return "{" + ", ".join(self.render_flow_member(*item) for item in value.items()) + "}"
        if isinstance(value, list):
            return "[" + ", ".join(self.render_inline(item, in_flow=True) for item in value) + "]"
        if isinstance(value, str) and quote == "'" and value.isprintable():
            return "'" + value.replace("'", "''") + "'"
        is_plain = (
            isinstance(value, str) and _PLAIN.fullmatch(value) and (":" if in_flow else ": ") not in value
        )
        return value if is_plain and not quote else json.dumps(value, ensure_ascii=False)

    def render_flow_member(self, key: str | int | None, value: Any, margin: str | None = None) -> str:
        """Return an entry of `{}`, or an element of `[]`. With a `margin`, JSON takes several lines."""
        prefix = f"{self.render_inline(key, in_flow=True)}: " if isinstance(key, str) else ""
        if margin is None or not self.is_json:
            return prefix + self.render_inline(value, in_flow=True)
        return prefix + json.dumps(value, ensure_ascii=False, indent=self._indent).replace(
            "\n", f"\n{margin}"
        )

    def render_block_member(self, key: str | int, value: Any, margin: str) -> str:
        """Return `key: value`, or `- value` for an index. Lines after the first start with `margin`."""
        prefix = f"{self.render_inline(key)}:" if isinstance(key, str) else "-"
        if self.is_inline(value):
            return f"{prefix} {self.render_inline(value)}"
        is_map = isinstance(value, Mapping)
        margin += "  " if prefix == "-" else self._indent if is_map else self._list_indent
        members = value.items() if is_map else enumerate(value)
        lines = f"\n{margin}".join(self.render_block_member(name, item, margin) for name, item in members)
        return f"- {lines}" if prefix == "-" else f"{prefix}\n{margin}{lines}"
