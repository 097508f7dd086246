"""Change single values in YAML or JSON text, and leave all other characters as they are.

Loading and dumping a file would lose its comments and layout. This module finds the range of characters of
each value, and replaces only that. For example, `Edit(("Delay",), 9)` turns `Delay: 1  # seconds` into
`Delay: 9  # seconds`. `render.py` writes the new values.

Terms:
    member: An entry of a map, or an element of a list. `member_start` is where its key or dash is.
    flow style: With brackets, as in `[a, b]` and all JSON. Block style has a line for each member.
    block scalar: A string on the lines below a `|` or `>`.
    margin: The whitespace that indents a line to a member's column.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Any, Final, Literal

from driftwarden.core.model import ABSENT, Path
from driftwarden.keep.positions import Node, NodeTree, find_line_end
from driftwarden.keep.refusal import Refusal
from driftwarden.keep.render import Renderer

_ANCHOR: Final = re.compile(r"&\S+ +")


@dataclass(frozen=True, slots=True)
class Edit:
    """Sets the value at a path of the parsed file. ABSENT removes it, and missing maps are created."""

    path: Path = field(repr=False)
    value: Any = field(repr=False)
    mode: Literal["set", "insert", "wrap"] = "set"
    """`insert` adds an element before the one at `path`. `wrap` puts the present value into a list."""


class TemplateText:
    """The text of a valid template or JSON document, with the position of each value."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._renderer = Renderer(text)
        self._tree = NodeTree(text, is_json=self._renderer.is_json)

    def apply(self, edit: Edit) -> str:
        """Return the whole text after an edit. A path through an alias changes the anchor."""
        parent, depth = self._tree.find(edit.path[:-1])
        key = edit.path[depth]  # The last step of the path, or the first one that the file lacks.
        exists = key in parent.members
        if edit.value is ABSENT and not exists:
            # The parsed file has the value, but the text of this map does not, so `<<` must supply it.
            raise Refusal("The value comes from a YAML merge key")

        # To set `A.B.C` in a file that has only `A`, add `B: {C: value}`.
        value = edit.value
        for missing_key in reversed(edit.path[depth + 1 :]):
            value = {missing_key: value}

        if edit.mode == "wrap" and exists:
            # `value` is the whole list, which replaces the member if there is no room for a dash.
            return self._wrap(parent.members[key]) or self._replace(parent, key, value)

        is_addition = not exists or edit.mode == "insert"
        is_removal = not is_addition and value is ABSENT
        adds_first_member = is_addition and not parent.members
        removes_last_member = is_removal and len(parent.members) == 1
        if adds_first_member or removes_last_member:
            # Block style has no empty map or list, so the parent is written as a whole.
            return self.apply(Edit(edit.path[:depth], _build_collection(key, value)))
        if is_addition:
            return self._insert(parent, key, value)
        if is_removal:
            return self._remove(parent, key)
        return self._replace(parent, key, value)

    def mask(self, paths: list[Path], mask: str) -> str:
        """Return the text with the scalars at the paths masked. The lines keep their numbers."""
        ranges = set()
        for path in paths:
            node, _ = self._tree.find(path)
            ranges.add((node.start, node.end))

        text = self._text
        for start, end in sorted(ranges, reverse=True):
            masked = re.sub(r"\S[^\r\n]*", mask, text[start:end])
            text = text[:start] + masked + text[end:]
        return text

    def _replace(self, parent: Node, key: str | int, value: Any) -> str:
        renderer = self._renderer
        member = parent.members[key]
        node = member.alias_of or member
        start = node.start
        if anchor := _ANCHOR.match(self._text, node.start, node.end):
            start = anchor.end()

        if renderer.is_json:
            margin = None
            if self._starts_line(node.member_start):
                margin = self._get_margin(node.member_start)
            return self._splice(start, node.end, renderer.render_flow_member(None, value, margin))

        if node.is_block_scalar and isinstance(value, str) and "\n" in value.strip():
            return self._splice(start, node.end, self._render_block_scalar(node, value))

        # The anchor of an alias can be anywhere, and flow style is valid everywhere.
        in_flow = parent.is_flow or member.alias_of is not None
        if in_flow or self._fits_on_key_line(node, value):
            return self._splice(
                start, node.end, renderer.render_inline(value, in_flow=in_flow, quote=node.quote)
            )

        block = renderer.render_block_member(key, value, self._get_margin(node.member_start))
        return self._splice(node.member_start, node.end, block)

    def _fits_on_key_line(self, node: Node, value: Any) -> bool:
        """Return whether a node starts on the line of its key, and its new value can be written there."""
        is_empty = node.start == node.end
        if is_empty or "\n" in self._text[node.member_start : node.start]:
            return False
        if isinstance(value, list):
            return all(self._renderer.is_inline(item) for item in value)
        return self._renderer.is_inline(value)

    def _render_block_scalar(self, node: Node, value: str) -> str:
        """Return a string as a block scalar with the margin of the one at `node`."""
        _header, _, old_body = self._text[node.start : node.end].partition("\n")
        body_start = node.end - len(old_body.lstrip())
        margin = self._get_margin(body_start)

        header = "|"
        if not value.endswith("\n"):
            header = "|-"
        lines = [header]
        for line in value.removesuffix("\n").split("\n"):
            if line:
                lines.append(margin + line)
            else:
                lines.append("")
        return "\n".join(lines)

    def _wrap(self, node: Node) -> str | None:
        """Make a block map a list element by putting a dash into its margin. Return None without room."""
        dash = "- "
        first_member = next(iter(node.members.values()), node)
        start = first_member.member_start
        room = len(self._get_margin(start)) - len(self._get_margin(node.member_start))
        if room >= len(dash) and start == node.start:
            return self._splice(start - len(dash), start, dash)
        return None

    def _insert(self, parent: Node, key: str | int, value: Any) -> str:
        nodes = list(parent.members.values())
        index = len(nodes)  # A new entry of a map comes last.
        if isinstance(key, int):
            index = key
        neighbour = nodes[max(index - 1, 0)]

        margin = self._get_margin(neighbour.member_start)
        if not parent.is_flow:
            separator = f"\n{margin}"
            member = self._renderer.render_block_member(key, value, margin)
        elif self._starts_line(neighbour.member_start):
            separator = f",\n{margin}"
            member = self._renderer.render_flow_member(key, value, margin)
        else:
            separator = ", "
            member = self._renderer.render_flow_member(key, value)

        # A line after some block scalars changes their value. A map's new entry can go before those instead.
        if index == 0 or (isinstance(key, str) and neighbour.end in self._tree.open_ends):
            return self._splice(neighbour.member_start, neighbour.member_start, member + separator)
        end = neighbour.end
        if not parent.is_flow:
            end = find_line_end(self._text, end)
        return self._splice(end, end, separator + member)

    def _remove(self, parent: Node, key: str | int) -> str:
        node = parent.members[key]
        has_own_lines = not parent.is_flow and self._starts_line(node.member_start)
        if has_own_lines:
            start = self._find_line_start(node.member_start)
            line_break = self._text.find("\n", node.end)
            if line_break == -1:  # The file does not end with a line break, and that stays so.
                return self._splice(start, len(self._text), "").rstrip("\r\n")
            return self._splice(start, line_break + 1, "")

        # Remove the separator too: the one before the last member, or the one after any other.
        siblings = list(parent.members.values())
        index = list(parent.members).index(key)
        if node is siblings[-1]:
            return self._splice(siblings[index - 1].end, node.end, "")
        return self._splice(node.member_start, siblings[index + 1].member_start, "")

    def _splice(self, start: int, end: int, new: str) -> str:
        """Return the text with a range replaced. The comments in it move to lines of their own above it."""
        text = self._text
        newline = "\n"
        if "\r\n" in text:
            newline = "\r\n"

        line_start = self._find_line_start(start)
        margin = re.split(r"\S", text[line_start:], maxsplit=1)[0]
        comments = "".join(margin + comment + newline for comment in self._list_comments(start, end))
        return text[:line_start] + comments + text[line_start:start] + new.replace("\n", newline) + text[end:]

    def _list_comments(self, start: int, end: int) -> list[str]:
        # Blank out the scalars, because a `#` in one of them starts no comment.
        characters = list(self._text[start:end])
        for node in self._tree.scalars:
            content_start = node.start
            if node.is_block_scalar:  # Its first line can end with a comment.
                content_start = find_line_end(self._text, node.start)
            for position in range(max(content_start, start), min(node.end, end)):
                characters[position - start] = "\n"
        return re.findall(r"#[^\r\n]*", "".join(characters))

    def _find_line_start(self, position: int) -> int:
        return self._text.rfind("\n", 0, position) + 1

    def _starts_line(self, position: int) -> bool:
        return not self._text[self._find_line_start(position) : position].strip()

    def _get_margin(self, position: int) -> str:
        return re.sub(r"\S", " ", self._text[self._find_line_start(position) : position])


def _build_collection(key: str | int, value: Any) -> dict[str | int, Any] | list[Any]:
    """Return a map, or a list for an index, whose only member is `value`. For ABSENT, it is empty."""
    members = {}
    if value is not ABSENT:
        members[key] = value
    if isinstance(key, str):
        return members
    return list(members.values())
