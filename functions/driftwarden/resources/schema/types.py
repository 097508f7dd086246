"""Models for the CloudFormation registry schema of a resource type."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date
from typing import Any

SchemaPath = tuple[str, ...]
"""Property names; `*` stands for any list position or map key."""

_MAX_REFERENCE_DEPTH = 8
_EMPTY: Mapping[str, Any] = {}


@dataclass(frozen=True, slots=True)
class Shape:
    """Schema node that describes the type, default and comparison rules of one value.

    `node` has the compact format of the bundled schemas, and its `ref` names an entry of `definitions`. A
    shape with an empty node stands for a value that the schema does not describe.
    """

    node: Mapping[str, Any] = field(default_factory=dict)
    definitions: Mapping[str, Any] = field(default_factory=dict)

    def _resolve_ref(self, node: Mapping[str, Any]) -> Mapping[str, Any]:
        for _ in range(_MAX_REFERENCE_DEPTH):
            name = node.get("ref")
            if name is None:
                break
            local = {key: value for key, value in node.items() if key != "ref"}
            node = {**self.definitions.get(name, _EMPTY), **local}
        return node

    def get_field(self, name: str) -> Shape:
        """Return the shape of the property or map value `name`; an empty shape if it is unknown."""
        node = self.node.get("properties", _EMPTY).get(name)
        if node is None:
            node = self.node.get("map", _EMPTY)
        return Shape(self._resolve_ref(node), self.definitions)

    @property
    def element(self) -> Shape:
        """The shape of a list's elements."""
        return Shape(self._resolve_ref(self.node.get("items", _EMPTY)), self.definitions)

    @property
    def known(self) -> bool:
        return bool(self.node)

    @property
    def json_types(self) -> tuple[str, ...]:
        """The allowed JSON types; empty if unspecified."""
        kind = self.node.get("type", ())
        if isinstance(kind, str):
            return (kind,)
        return tuple(kind)

    @property
    def has_type_variants(self) -> bool:
        """Whether alternatives allow other types than `json_types`."""
        return bool(self.node.get("variants"))

    def get_limit(self, keyword: str, default: Any = None) -> Any:
        """Return the value of a keyword such as `pattern`, `minItems` or `oneOf`, or `default`."""
        return self.node.get("limits", _EMPTY).get(keyword, default)

    @property
    def unordered(self) -> bool:
        """Whether list order is insignificant (`insertionOrder: false`)."""
        return bool(self.node.get("unordered"))

    @property
    def case_insensitive(self) -> bool:
        """Whether this is an enum whose values remain distinct when case is ignored."""
        return bool(self.node.get("caseless"))

    @property
    def enum(self) -> tuple[str, ...]:
        """The strings that the value is limited to; empty if the bundled schema lists none."""
        return tuple(self.node.get("enum", ()))

    @property
    def required(self) -> bool:
        """Whether the parent object requires this property."""
        return bool(self.node.get("required"))

    @property
    def format(self) -> str:
        return str(self.node.get("format", ""))

    @property
    def is_resource_reference(self) -> bool:
        """Whether the value is the ARN, name or id of an AWS resource."""
        return bool(self.node.get("resource"))

    @property
    def is_map(self) -> bool:
        """Whether this is a map with user-defined keys."""
        return "map" in self.node

    @property
    def properties(self) -> Mapping[str, Any]:
        found: Mapping[str, Any] = self.node.get("properties", _EMPTY)
        return found

    def get_introduction_date(self, name: str) -> date | None:
        """Return the date of the first bundled schemas with the property `name`. None if all had it."""
        text = self.node.get("since", _EMPTY).get(name)
        if not text:
            return None
        return date.fromisoformat(text)

    @property
    def documented_default(self) -> Any:
        """The default stated in the property's description, or None."""
        return self.node.get("documented")

    def has_default(self) -> bool:
        return "default" in self.node

    @property
    def default(self) -> Any:
        return self.node.get("default")


@dataclass(frozen=True, slots=True, kw_only=True)
class TypeSchema:
    """Registry schema of one resource type. The actions are those of its Cloud Control handlers."""

    name: str
    root: Shape
    read_only: tuple[SchemaPath, ...] = ()
    write_only: tuple[SchemaPath, ...] = ()
    create_only: tuple[SchemaPath, ...] = ()
    conditional_create_only: tuple[SchemaPath, ...] = ()
    deprecated: tuple[SchemaPath, ...] = ()
    identifier: tuple[str, ...] = ()
    tag_property: str | None = None
    updatable: bool = True
    read_actions: tuple[str, ...] = ()
    update_actions: tuple[str, ...] = ()
    transforms: Mapping[SchemaPath, tuple[str, ...]] = field(default_factory=dict)

    @classmethod
    def from_entry(cls, name: str, entry: Mapping[str, Any]) -> TypeSchema:
        """Build from a decoded entry of the data file."""

        def get_paths(key: str) -> tuple[SchemaPath, ...]:
            return tuple(tuple(path) for path in entry.get(key, ()))

        return cls(
            name=name,
            root=Shape(
                {key: entry.get(key, {}) for key in ("properties", "since", "limits")},
                entry.get("definitions", {}),
            ),
            read_only=get_paths("readOnly"),
            write_only=get_paths("writeOnly"),
            create_only=get_paths("createOnly"),
            conditional_create_only=get_paths("conditionalCreateOnly"),
            deprecated=get_paths("deprecated"),
            identifier=tuple(entry.get("identifier", ())),
            tag_property=entry.get("tagProperty"),
            updatable=entry.get("updatable", False),
            read_actions=tuple(entry.get("reads", ())),
            update_actions=tuple(entry.get("updates", ())),
            transforms={
                tuple(path.split("/")): tuple(expressions)
                for path, expressions in entry.get("transforms", {}).items()
            },
        )
