"""Find the range of characters that each value has in YAML or JSON text.

The positions come from PyYAML's events. Its `compose` has the same ones, but omits those of aliases.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final

import yaml

from driftwarden.core.model import PropertyPath
from driftwarden.keep.text.refusal import Refusal
from driftwarden.state.template.parser import QUESTION_MARK, get_function_name

_BEFORE_DASH: Final = re.compile(r"(?:\s|#.*|[!&]\S*)*")
"""The whitespace, comments, tags and anchors that can precede the dash of a list element."""
_REST_OF_LINE: Final = re.compile(r"[^\r\n]*")


@dataclass(slots=True)
class Node:
    """The value at `text[start:end]`. `!If [...]` is a map with the key `Fn::If`, as in the parsed template.

    Attributes:
        style: A scalar's quotation mark, or the `|` or `>` of a block scalar. Otherwise empty.
        is_flow: Whether it is a map or a list in brackets.
        alias_of: For the alias `*name`, the node with the anchor `&name`.
        members: The values of a map by key, or the elements of a list by index.
    """

    start: int
    end: int
    style: str = ""
    is_flow: bool = False
    alias_of: Node | None = None
    key_or_dash_start: int = 0
    members: dict[str | int, Node] = field(default_factory=dict)

    @property
    def is_block_scalar(self) -> bool:
        """Whether it is a string on the lines below a `|` or `>`."""
        return self.style in ("|", ">")

    @property
    def quote(self) -> str:
        """The quotation mark around it, or an empty string."""
        if self.is_block_scalar:
            return ""
        return self.style


class NodeTree:
    """The nodes of one text.

    Attributes:
        scalars: All scalars, including keys.
        unsafe_insert_positions: The end of each block scalar whose value a following line would change.

    Raises:
        Refusal: The text has unsupported syntax, such as a key that is not a scalar.
    """

    def __init__(self, text: str, *, is_json: bool) -> None:
        self.scalars: list[Node] = []
        self.unsafe_insert_positions: set[int] = set()
        self._text = text
        self._anchors: dict[str, Node] = {}

        # No replacement moves a position.
        readable = text.replace("?", QUESTION_MARK)
        if is_json:  # YAML rejects JSON's tabs and surrogate pairs.
            readable = readable.replace("\t", " ")
            readable = re.sub(r"(?i)\\ud", r"\\u0", readable)

        loader = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
        try:
            self._events = yaml.parse(readable, loader)
            first = next(event for event in self._events if isinstance(event, yaml.NodeEvent))
            self._root = self._read_node(first)
        except yaml.YAMLError, AttributeError:
            raise Refusal("The file uses YAML syntax that cannot be edited in place") from None

    @property
    def has_anchors(self) -> bool:
        """Whether the text has a YAML anchor."""
        return bool(self._anchors)

    def find(self, path: PropertyPath) -> tuple[Node, int]:
        """Return the last node on a path that exists, and its depth. Follows aliases and merge keys."""
        node = self._root
        for depth, key in enumerate(path):
            child = _find_member(node, key)
            if child is None:
                return node, depth
            node = child.alias_of or child
        return node, len(path)

    def _read_node(self, event: Any) -> Node:
        if isinstance(event, yaml.AliasEvent):
            return self._read_alias(event)
        if isinstance(event, yaml.ScalarEvent):
            node = self._read_scalar(event)
        else:
            node = self._read_collection(event)

        if function := get_function_name(event.tag):
            node = Node(node.start, node.end, members={function: node})
        if event.anchor:
            self._anchors[event.anchor] = node
        return node

    def _read_alias(self, event: Any) -> Node:
        return Node(event.start_mark.index, event.end_mark.index, alias_of=self._anchors[event.anchor])

    def _read_scalar(self, event: Any) -> Node:
        start = event.start_mark.index
        written = self._text[start : event.end_mark.index].rstrip()
        node = Node(start, start + len(written), style=event.style or "")
        self.scalars.append(node)

        if node.is_block_scalar:
            header = self._text[start : find_line_end(self._text, start)]
            value_after_insertion = event.value.rstrip()
            if "-" not in header:  # `|-` drops the last line break, and `|` keeps it.
                value_after_insertion += "\n"
            if event.value != value_after_insertion:
                self.unsafe_insert_positions.add(node.end)
        return node

    def _read_collection(self, first: Any) -> Node:
        start = first.start_mark.index
        node = Node(start, start, is_flow=bool(first.flow_style))

        event = next(self._events)
        while not isinstance(event, yaml.CollectionEndEvent):
            if isinstance(first, yaml.MappingStartEvent):
                self._add_entry(node, event)
            else:
                self._add_element(node, event)
            event = next(self._events)

        if node.is_flow:
            node.end = event.end_mark.index
        return node

    def _add_entry(self, parent: Node, key_event: Any) -> None:
        key_node = self._read_node(key_event)
        key = key_event.value.replace(QUESTION_MARK, "?")
        value = self._read_node(next(self._events))
        value.key_or_dash_start = key_node.start
        parent.members[key] = value
        parent.end = value.end

    def _add_element(self, parent: Node, event: Any) -> None:
        element = self._read_node(event)
        if parent.is_flow:
            element.key_or_dash_start = element.start
        else:
            element.key_or_dash_start = _skip(_BEFORE_DASH, self._text, parent.end)
        parent.members[len(parent.members)] = element
        parent.end = element.end


def find_line_end(text: str, position: int) -> int:
    """Return the position of the next line break, or of the end of the text."""
    return _skip(_REST_OF_LINE, text, position)


def _skip(pattern: re.Pattern[str], text: str, position: int) -> int:
    if match := pattern.match(text, position):
        return match.end()
    return position


def _find_member(node: Node, key: str | int) -> Node | None:
    for merged_map in _iter_merged_maps(node):
        if key in merged_map.members:
            return merged_map.members[key]
    return None


def _iter_merged_maps(node: Node) -> Iterator[Node]:
    """Yield a map, and then those that it merges with `<<: *a` or `<<: [*a, *b]`."""
    yield node
    merged = node.members.get("<<")
    if merged is None:
        return

    maps = [merged]
    is_list = 0 in merged.members
    if is_list:
        maps = list(merged.members.values())
    for merged_map in maps:
        yield from _iter_merged_maps(merged_map.alias_of or merged_map)
