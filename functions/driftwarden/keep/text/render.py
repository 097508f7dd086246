"""Write new values in the style of an existing YAML or JSON file.

The terms are YAML's. Flow style has brackets, as in `[a, b]` and all JSON. Block style has a line for each
member, which is an entry of a map or an element of a list. The short form of `{Ref: Queue}` is `!Ref Queue`.
"""

import json
import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.state.template.evaluator import is_function

_PLAIN: Final = re.compile(
    r"(?!(?i:y|n|yes|no|on|off|true|false|null)$)[A-Za-z/][\w./@+=*: -]*(?<![ :])", re.A
)
"""Text that no YAML parser reads as a number, date, boolean or alias."""
_INDENTED_LINE: Final = re.compile(r"^([ \t]+)[^\s#]", re.M)
_UNINDENTED_LIST: Final = re.compile(r"^( *)\w+:\s*\n\1- ", re.M)
"""A list whose dashes are directly below its key."""
_LONG_FORM: Final = re.compile(r"\b(Ref|Fn::\w+)\W?:")
_SHORT_FORM: Final = re.compile(r"\s![A-Z]\w+\s")


class Renderer:
    """Renders values with the language, indentation and form of functions of a file. Line breaks are LF."""

    def __init__(self, text: str) -> None:
        self.is_json = text.lstrip().startswith("{")

        self._indent = "  "
        if indented := _INDENTED_LINE.search(text):
            self._indent = indented[1]
        self._list_indent = self._indent
        if _UNINDENTED_LIST.search(text):
            self._list_indent = ""

        has_only_long_form = _LONG_FORM.search(text) and not _SHORT_FORM.search(text)
        self._has_short_form = not (self.is_json or has_only_long_form)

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
            return self._render_inline_map(value, in_flow=in_flow)
        if isinstance(value, list):
            elements = [self.render_inline(item, in_flow=True) for item in value]
            return "[" + ", ".join(elements) + "]"
        if isinstance(value, str):
            return _render_string(value, in_flow=in_flow, quote=quote)
        return json.dumps(value, ensure_ascii=False)

    def render_flow_member(self, key: str | int | None, value: Any, indentation: str | None = None) -> str:
        """Return an entry of `{}`, or an element of `[]`. With `indentation`, JSON takes several lines."""
        if self.is_json and indentation is not None:
            text = json.dumps(value, ensure_ascii=False, indent=self._indent)
            text = text.replace("\n", f"\n{indentation}")
        else:
            text = self.render_inline(value, in_flow=True)

        if isinstance(key, str):
            return f"{self.render_inline(key, in_flow=True)}: {text}"
        return text

    def render_block_member(self, key: str | int, value: Any, indentation: str) -> str:
        """Return `key: value`, or `- value` for an index. Lines after the first start with `indentation`."""
        if not isinstance(key, str):
            if self.is_inline(value):
                return "- " + self.render_inline(value)
            return "- " + self._render_block(value, indentation + "  ")

        name = self.render_inline(key)
        if self.is_inline(value):
            return f"{name}: {self.render_inline(value)}"
        if isinstance(value, Mapping):
            inner_indentation = indentation + self._indent
        else:
            inner_indentation = indentation + self._list_indent
        return f"{name}:\n{inner_indentation}{self._render_block(value, inner_indentation)}"

    def _render_block(self, value: Any, indentation: str) -> str:
        if isinstance(value, Mapping):
            members = [self.render_block_member(key, item, indentation) for key, item in value.items()]
        else:
            members = [self.render_block_member(index, item, indentation) for index, item in enumerate(value)]
        return f"\n{indentation}".join(members)

    def _render_inline_map(self, value: Mapping[str, Any], *, in_flow: bool) -> str:
        if self._has_short_form and is_function(value):
            name, argument = next(iter(value.items()))
            match value:
                case {"Fn::GetAtt": [str(resource), str(attribute)]}:
                    argument = f"{resource}.{attribute}"
            if not is_function(argument):  # YAML allows only one tag on a value.
                return f"!{name.removeprefix('Fn::')} {self.render_inline(argument, in_flow=in_flow)}"

        entries = [self.render_flow_member(key, item) for key, item in value.items()]
        return "{" + ", ".join(entries) + "}"


def _render_string(text: str, *, in_flow: bool, quote: str) -> str:
    if quote == "'" and text.isprintable():
        return "'" + text.replace("'", "''") + "'"

    key_separator = ":" if in_flow else ": "
    is_plain = _PLAIN.fullmatch(text) and key_separator not in text
    if is_plain and not quote:
        return text
    return json.dumps(text, ensure_ascii=False)
