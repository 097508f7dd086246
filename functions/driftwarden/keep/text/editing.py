"""Change single values in YAML or JSON text, and leave all other characters as they are.

Loading and dumping a file would lose its comments and layout. This module finds the range of characters of
each value, and replaces only that. For example, `TemplateOperation(("Delay",), 9)` turns
`Delay: 1 # seconds` into `Delay: 9 # seconds`. `render.py` writes the new values.

YAML's flow style has brackets, as in `[a, b]` and all JSON. Its block style has a line for each member of a
map or a list.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any, Final, Literal, NamedTuple

from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.keep.text.positions import Node, NodeTree, find_line_end
from driftwarden.keep.text.refusal import Refusal
from driftwarden.keep.text.render import Renderer

_DASH: Final = "- "
_ANCHOR: Final = re.compile(r"&\S+ +")


@dataclass(frozen=True, slots=True)
class TemplateOperation:
    """Sets the value at a path of the parsed file. ABSENT removes it, and missing maps are created."""

    path: PropertyPath = field(repr=False)
    value: Any = field(repr=False)
    mode: Literal["set", "insert", "wrap"] = "set"
    """`insert` adds an element before the one at `path`. For `wrap`, `value` is a list of the old value."""


class _Splice(NamedTuple):
    """The text that replaces a range of characters."""

    start: int
    end: int
    text: str


def apply_operations(text: str, operations: Sequence[TemplateOperation]) -> str:
    """Return the text after each operation in turn. A path through an alias changes the anchor."""
    while operations:
        text, operations = TemplateText(text).apply_independent(operations)
    return text


class TemplateText:
    """The text of a valid template or JSON document, with the position of each value."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._renderer = Renderer(text)
        self._tree = NodeTree(text, is_json=self._renderer.is_json)
        self._splicer = _Splicer(text, self._tree.scalars)

    def apply_independent(
        self, operations: Sequence[TemplateOperation]
    ) -> tuple[str, Sequence[TemplateOperation]]:
        """Apply each operation that no earlier one affects. Return the whole text, and the other operations.

        Those need the positions of the new text, and so the whole file must be parsed again.
        """
        if self._tree.has_anchors:  # Different paths can lead to the same node.
            return _join(self._text, [self._plan(operations[0])]), operations[1:]

        splices = []
        postponed = []
        scopes: set[PropertyPath] = set()
        around_scopes: set[PropertyPath] = set()
        for operation in operations:
            scope = self._find_scope(operation)
            prefixes = [scope[:length] for length in range(len(scope) + 1)]
            if scope in around_scopes or not scopes.isdisjoint(prefixes):
                postponed.append(operation)
            else:
                splices.append(self._plan(operation))
            scopes.add(scope)
            around_scopes.update(prefixes)

        # A comment that moves above its line extends a splice to the start of that line.
        if any(first.end > second.start for first, second in pairwise(sorted(splices))):
            return _join(self._text, splices[:1]), operations[1:]
        return _join(self._text, sorted(splices)), postponed

    def _find_scope(self, operation: TemplateOperation) -> PropertyPath:
        """Return the path of the value that an operation replaces, or whose members it adds or removes."""
        _, depth = self._tree.find(operation.path)
        if depth == len(operation.path) and (operation.mode == "insert" or operation.value is ABSENT):
            depth -= 1
        return operation.path[:depth]

    def _plan(self, operation: TemplateOperation) -> _Splice:
        parent, depth = self._tree.find(operation.path[:-1])
        key = operation.path[depth]  # The last step of the path, or the first one that the file lacks.
        exists = key in parent.members
        if operation.value is ABSENT and not exists:
            # The parsed file has the value, but the text of this map does not, so `<<` must supply it.
            raise Refusal("The value comes from a YAML merge key")

        # To set `A.B.C` in a file that has only `A`, add `B: {C: value}`.
        value = operation.value
        for missing_key in reversed(operation.path[depth + 1 :]):
            value = {missing_key: value}

        if not exists or operation.mode == "insert":
            if not parent.members:
                return self._rewrite_parent(operation.path[:depth], key, value)
            return self._insert(parent, key, value)
        if value is ABSENT:
            if len(parent.members) == 1:
                return self._rewrite_parent(operation.path[:depth], key, ABSENT)
            return self._remove(parent, key)

        node = parent.members[key]
        if operation.mode == "wrap" and self._has_room_for_dash(node):
            return self._splicer.splice(node.start - len(_DASH), node.start, _DASH)
        return self._replace(parent, key, value)

    def _rewrite_parent(self, parent_path: PropertyPath, key: str | int, value: Any) -> _Splice:
        """Add a first member or remove the last one. Block style has no empty map or list to edit."""
        return self._plan(TemplateOperation(parent_path, _build_collection(key, value)))

    def mask(self, paths: list[PropertyPath], mask: str) -> str:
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

    def _replace(self, parent: Node, key: str | int, value: Any) -> _Splice:
        renderer = self._renderer
        member = parent.members[key]
        node = member.alias_of or member
        start = node.start
        if anchor := _ANCHOR.match(self._text, node.start, node.end):
            start = anchor.end()

        if renderer.is_json:
            indentation = None
            if self._splicer.starts_line(node.key_or_dash_start):
                indentation = self._splicer.get_indentation(node.key_or_dash_start)
            return self._splicer.splice(
                start, node.end, renderer.render_flow_member(None, value, indentation)
            )

        if node.is_block_scalar and isinstance(value, str) and "\n" in value.strip():
            return self._splicer.splice(start, node.end, self._render_block_scalar(node, value))

        # The anchor of an alias can be anywhere, and flow style is valid everywhere.
        in_flow = parent.is_flow or member.alias_of is not None
        if in_flow or self._fits_on_key_line(node, value):
            return self._splicer.splice(
                start, node.end, renderer.render_inline(value, in_flow=in_flow, quote=node.quote)
            )

        block = renderer.render_block_member(
            key, value, self._splicer.get_indentation(node.key_or_dash_start)
        )
        return self._splicer.splice(node.key_or_dash_start, node.end, block)

    def _fits_on_key_line(self, node: Node, value: Any) -> bool:
        """Return whether a node starts on the line of its key, and its new value can be written there."""
        is_empty = node.start == node.end
        if is_empty or "\n" in self._text[node.key_or_dash_start : node.start]:
            return False
        if isinstance(value, list):
            return all(self._renderer.is_inline(item) for item in value)
        return self._renderer.is_inline(value)

    def _render_block_scalar(self, node: Node, value: str) -> str:
        """Return a string as a block scalar with the indentation of the one at `node`."""
        _header, _, old_body = self._text[node.start : node.end].partition("\n")
        body_start = node.end - len(old_body.lstrip())
        indentation = self._splicer.get_indentation(body_start)

        header = "|"
        if not value.endswith("\n"):
            header = "|-"
        lines = [header]
        for line in value.removesuffix("\n").split("\n"):
            if line:
                lines.append(indentation + line)
            else:
                lines.append("")
        return "\n".join(lines)

    def _has_room_for_dash(self, node: Node) -> bool:
        """Return whether a block map is indented enough to become a list element without moving."""
        first_member = next(iter(node.members.values()), node)
        start = first_member.key_or_dash_start
        key_column = len(self._splicer.get_indentation(node.key_or_dash_start))
        room = len(self._splicer.get_indentation(start)) - key_column
        return room >= len(_DASH) and start == node.start

    def _insert(self, parent: Node, key: str | int, value: Any) -> _Splice:
        nodes = list(parent.members.values())
        index = len(nodes)  # A new entry of a map comes last.
        if isinstance(key, int):
            index = key
        neighbour = nodes[max(index - 1, 0)]

        indentation = self._splicer.get_indentation(neighbour.key_or_dash_start)
        if not parent.is_flow:
            separator = f"\n{indentation}"
            member = self._renderer.render_block_member(key, value, indentation)
        elif self._splicer.starts_line(neighbour.key_or_dash_start):
            separator = f",\n{indentation}"
            member = self._renderer.render_flow_member(key, value, indentation)
        else:
            separator = ", "
            member = self._renderer.render_flow_member(key, value)

        # A line after some block scalars changes their value. A map's new entry can go before those instead.
        if index == 0 or (isinstance(key, str) and neighbour.end in self._tree.unsafe_insert_positions):
            return self._splicer.splice(
                neighbour.key_or_dash_start, neighbour.key_or_dash_start, member + separator
            )
        end = neighbour.end
        if not parent.is_flow:
            end = find_line_end(self._text, end)
        return self._splicer.splice(end, end, separator + member)

    def _remove(self, parent: Node, key: str | int) -> _Splice:
        node = parent.members[key]
        has_own_lines = not parent.is_flow and self._splicer.starts_line(node.key_or_dash_start)
        if has_own_lines:
            start = self._splicer.find_line_start(node.key_or_dash_start)
            line_break = self._text.find("\n", node.end)
            if line_break == -1:  # The file does not end with a line break, and that stays so.
                removal = self._splicer.splice(start, len(self._text), "")
                if removal.text:
                    return removal._replace(text=removal.text.rstrip("\r\n"))
                return removal._replace(start=len(self._text[:start].rstrip("\r\n")))
            return self._splicer.splice(start, line_break + 1, "")

        # Remove the separator too: the one before the last member, or the one after any other.
        siblings = list(parent.members.values())
        index = list(parent.members).index(key)
        if node is siblings[-1]:
            return self._splicer.splice(siblings[index - 1].end, node.end, "")
        return self._splicer.splice(node.key_or_dash_start, siblings[index + 1].key_or_dash_start, "")


def _join(text: str, splices: Sequence[_Splice]) -> str:
    """Return the text with the splices, which are sorted and do not overlap."""
    parts = []
    position = 0
    for splice in splices:
        parts += [text[position : splice.start], splice.text]
        position = splice.end
    return "".join([*parts, text[position:]])


def _build_collection(key: str | int, value: Any) -> dict[str | int, Any] | list[Any]:
    """Return a map, or a list for an index, whose only member is `value`. For ABSENT, it is empty."""
    members = {}
    if value is not ABSENT:
        members[key] = value
    if isinstance(key, str):
        return members
    return list(members.values())


class _Splicer:
    """A text, and the ranges of its scalars. All positions count characters from its start."""

    def __init__(self, text: str, scalars: Sequence[Node]) -> None:
        self._text = text
        self._scalars = scalars
        self._newline = "\r\n" if "\r\n" in text else "\n"

    def splice(self, start: int, end: int, new: str) -> _Splice:
        """Plan to replace a range. The comments in it move to lines of their own above it."""
        new = new.replace("\n", self._newline)
        comments = self._list_comments(start, end)
        if not comments:
            return _Splice(start, end, new)

        line_start = self.find_line_start(start)
        indentation = re.split(r"\S", self._text[line_start:], maxsplit=1)[0]
        lines = "".join(indentation + comment + self._newline for comment in comments)
        return _Splice(line_start, end, lines + self._text[line_start:start] + new)

    def _list_comments(self, start: int, end: int) -> list[str]:
        if "#" not in self._text[start:end]:
            return []
        # Blank out the scalars, because a `#` in one of them starts no comment.
        characters = list(self._text[start:end])
        for node in self._scalars:
            content_start = node.start
            if node.is_block_scalar:  # Its first line can end with a comment.
                content_start = find_line_end(self._text, node.start)
            for position in range(max(content_start, start), min(node.end, end)):
                characters[position - start] = "\n"
        return re.findall(r"#[^\r\n]*", "".join(characters))

    def find_line_start(self, position: int) -> int:
        """Return the start of the line that has this position."""
        return self._text.rfind("\n", 0, position) + 1

    def starts_line(self, position: int) -> bool:
        """Return whether only whitespace precedes a position on its line."""
        return not self._text[self.find_line_start(position) : position].strip()

    def get_indentation(self, position: int) -> str:
        """Return the whitespace that indents another line to the column of this position."""
        return re.sub(r"\S", " ", self._text[self.find_line_start(position) : position])
