"""Comparison rules per resource type and property, from the registry schema and the type's declaration."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import field, replace
from functools import cache, cached_property
from typing import Any, Final

from driftwarden.compare import names
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Path
from driftwarden.resources.comparing import Kind, Likeness
from driftwarden.resources.registry import declared
from driftwarden.resources.siblings import Bands, Owner
from driftwarden.resources.spec import Prop, ResourceType
from driftwarden.resources.tagging import is_tag_property
from driftwarden.schema import SchemaPath, Shape, TypeSchema, schema_of

ANY: Final = "*"


@dataclass(frozen=True, slots=True, kw_only=True)
class TypeRules:
    """The comparison rules of one resource type, indexed by schema path. See `Prop` for their meaning."""

    name: str
    root: Shape
    kinds: Mapping[SchemaPath, Likeness]
    defaults: Mapping[SchemaPath, Any]
    never_read_back: frozenset[SchemaPath]
    held: Mapping[SchemaPath, str]
    read_only: frozenset[SchemaPath]
    create_only: frozenset[SchemaPath]
    deprecated: frozenset[SchemaPath]
    alternates: Mapping[str, str]
    successors: Mapping[SchemaPath, Callable[[Any], Mapping[str, Any]]]
    service_written: frozenset[SchemaPath]
    users_own: frozenset[SchemaPath]
    filled: Mapping[SchemaPath, Any]
    usual: Mapping[SchemaPath, tuple[Any, ...]]
    stores: Mapping[SchemaPath, Callable[[Mapping[str, Any]], Any]]
    substitutions: Mapping[str, str]
    owned_by: Mapping[SchemaPath, Owner]
    moved_by: Mapping[SchemaPath, Bands]
    transforms: Mapping[SchemaPath, tuple[str, ...]]
    tag_property: str | None
    lower_cases: bool


def _where(facts: Mapping[SchemaPath, Prop], holds: Callable[[Prop], object]) -> frozenset[SchemaPath]:
    return frozenset(path for path, prop in facts.items() if holds(prop))


def _answers(known: ResourceType, facts: Mapping[SchemaPath, Prop], path: SchemaPath) -> bool:
    """Return whether the service API returns all or part of a property that the schema marks write-only."""
    inside = (prop for place, prop in facts.items() if place[: len(path)] == path)
    return path in {(name,) for name in known.sourced} or any(not prop.unread for prop in inside)


@cache
def rules_of(type_name: str, *, by_service: bool = False) -> TypeRules:
    """Return the comparison rules of a resource type. They are empty for an unknown type.

    Args:
        type_name: CloudFormation type name, such as `AWS::S3::Bucket`.
        by_service: Whether the resource is read through its service API, which returns some properties that
            Cloud Control does not.
    """
    schema = schema_of(type_name) or TypeSchema(name=type_name, root=Shape())
    known = declared(type_name)
    facts = {tuple(path.split(".")): prop for path, prop in known.properties.items()} if known else {}
    filled = {path[0]: prop.substitutions for path, prop in facts.items() if prop.substitutions}
    inputs = [
        path for path in schema.write_only if not (by_service and known and _answers(known, facts, path))
    ]
    unread = _where(facts, lambda prop: prop.unread) | frozenset(inputs)
    return TypeRules(
        name=type_name,
        root=schema.root,
        kinds={path: prop.kind for path, prop in facts.items() if prop.kind},
        defaults={path: prop.default for path, prop in facts.items() if prop.default is not ABSENT},
        # Documents with substitutions are write-only in the schema, but the service returns them.
        never_read_back=unread - {(name,) for name in filled},
        held={path: prop.unread for path, prop in facts.items() if prop.held},
        read_only=frozenset(schema.read_only),
        create_only=frozenset(schema.create_only),
        deprecated=frozenset(schema.deprecated),
        alternates={path[0]: prop.alternate for path, prop in facts.items() if prop.alternate},
        successors={path: prop.successor for path, prop in facts.items() if prop.successor},
        service_written=_where(facts, lambda prop: prop.rewritten),
        users_own=_where(facts, lambda prop: prop.users_own),
        usual={path: prop.usual for path, prop in facts.items() if prop.empty is not ABSENT},
        filled={path: prop.filled for path, prop in facts.items() if prop.filled is not ABSENT},
        stores={path: prop.stores for path, prop in facts.items() if prop.stores},
        substitutions=filled,
        owned_by={path: prop.owned_by for path, prop in facts.items() if prop.owned_by},
        moved_by={path: prop.moved_by for path, prop in facts.items() if prop.moved_by},
        transforms=schema.transforms,
        tag_property=schema.tag_property,
        lower_cases=type_name.split("::")[1:2] in names.LOWER_CASING_SERVICES,
    )


@dataclass(frozen=True, kw_only=True)
class Place:
    """A property path within a resource, with the schema and comparison rules that apply to it.

    Derived properties and schema-defined children are cached and shared by all resources of a type.

    Attributes:
        path: The path at which changes are reported.
        pattern: The schema path, with `*` for list elements and free-form map keys.
        free: True within free-form maps and documents, where strings are compared exactly.
        literal: True within documents that AWS stores verbatim, where 5 differs from "5".
        closed: True within documents to which AWS adds no keys.
        matcher: True within event patterns and filter policies, whose lists are unordered.
    """

    rules: TypeRules
    path: Path = ()
    pattern: SchemaPath = ()
    shape: Shape = field(default_factory=Shape)
    free: bool = False
    literal: bool = False
    closed: bool = False
    matcher: bool = False
    _known: dict[str, Place] = field(default_factory=dict, init=False, repr=False, compare=False)

    def member(self, name: str) -> Place:
        """Return the context of an object field or map entry."""
        found = self._known.get(name)
        if found is None:
            found = self._member(name)
            if name in self.shape.properties:
                self._known[name] = found
        return found

    def _member(self, name: str) -> Place:
        named = name in self.shape.properties
        free_map = self.shape.free_map and not named
        inner = replace(
            self,
            path=(*self.path, name),
            pattern=(*self.pattern, ANY if free_map else name),
            shape=self.shape.member(name),
            free=not named or (self.free and self.literal),
        )
        users_own = inner.document and names.DOCUMENT.search(name)
        return inner.content if users_own or inner.is_filled else inner

    @property
    def content(self) -> Place:
        """The context for the content of this JSON document."""
        closed = self.closed or self.is_filled or names.DOCUMENT.search(self.name) is not None
        matcher = self.matcher or names.MATCHER.search(self.name) is not None
        return replace(self, literal=self.literal or closed, closed=closed, matcher=matcher)

    def spelled(self, name: str) -> str:
        """Return the schema's alias or case variant of a field name, or the name itself if it has none."""
        known = self.shape.properties
        if name in known:
            twin = names.TWINS.get(name, name)
            return twin if twin in known else name
        return next((other for other in known if other.lower() == name.lower()), name)

    @cached_property
    def element(self) -> Place:
        """The context of this list's elements. It keeps the list's `path`, where changes are reported."""
        return replace(self, pattern=(*self.pattern, ANY), shape=self.shape.element)

    @property
    def is_filled(self) -> bool:
        """Whether this is a document whose `${name}` variables are defined by another property."""
        return len(self.path) == 1 and self.path[0] in self.rules.substitutions

    @cached_property
    def document(self) -> bool:
        """Whether the property contains a JSON document."""
        return self.rule is Kind.JSON or self.shape.format == "json" or self.object_or_text

    @cached_property
    def object_or_text(self) -> bool:
        """Whether the schema accepts an object or a JSON string, so that formatting is not preserved."""
        kinds = set(self.shape.kinds)
        return {"object", "string"} <= kinds <= {"object", "string", "array"} and not self.shape.properties

    @cached_property
    def name(self) -> str:
        """The last property name in the schema path."""
        return next((str(step) for step in reversed(self.pattern) if step != ANY), "")

    @property
    def list_name(self) -> str:
        """The list's name, skipping CloudFront's `Items` wrapper (`AllowedMethods.Items`)."""
        return self.pattern[-2] if self.name == "Items" and len(self.pattern) > 1 else self.name

    @cached_property
    def lists_headers(self) -> bool:
        """Whether this is a list of HTTP header names."""
        return not self.free and self.list_name in names.HEADERS and "object" not in self.shape.element.kinds

    @cached_property
    def lists_alternatives(self) -> bool:
        """Whether this is the `Values` list of a filter."""
        return self.name == "Values" and any(names.CHOICE.search(step) for step in self.pattern[:-1])

    @property
    def lists_values_of_key(self) -> bool:
        """Whether this is a value in a filter or tag map, such as `CostFilters`."""
        ordered = not self.free and names.ORDERED.search(self.name) is not None
        around = map(str, () if self.literal or ordered else self.path[-2:-1])
        return any(names.CHOICE.search(name) or is_tag_property(name) for name in around)

    @cached_property
    def rule(self) -> Likeness | None:
        return self.rules.kinds.get(self.pattern)

    @cached_property
    def opaque(self) -> bool:
        """Whether AWS stores this string verbatim, so that it must match exactly."""
        return self.rule is Kind.TEXT or (self.rule is None and names.OPAQUE.search(self.name) is not None)

    @cached_property
    def meaning(self) -> Kind | None:
        """The kind of string, from the declaration, the schema or the name. None for a plain string."""
        if isinstance(self.rule, Kind):
            return self.rule
        if self.free or self.opaque:
            return None
        by_schema = Kind.RESOURCE if self.shape.names_resource else names.FORMATS.get(self.shape.format)
        return by_schema or _meaning_of(".".join(step for step in ("", *self.pattern) if step != ANY))

    @property
    def is_list(self) -> bool:
        """False for list elements, so that a nested list does not inherit the outer list's ordering rule."""
        return self.pattern[-1:] != (ANY,)

    @cached_property
    def create_only(self) -> bool:
        """Whether this property or an ancestor is create-only."""
        return self._is_within(self.rules.create_only)

    @cached_property
    def deprecated(self) -> bool:
        """Whether this property or an ancestor is deprecated. AWS may omit it or return a replacement."""
        return self._is_within(self.rules.deprecated)

    def _is_within(self, places: frozenset[SchemaPath]) -> bool:
        """Return whether `paths` contains this property or an ancestor."""
        return any(self.pattern[:length] in places for length in range(1, len(self.pattern) + 1))

    @property
    def versioned(self) -> bool:
        """Whether this is a version of which the template may declare only a prefix."""
        return self.rule is Kind.VERSION or self.name.endswith("EngineVersion")

    @cached_property
    def caseless(self) -> bool:
        """Whether this is an enum, a header name, or a value that the service stores in lowercase."""
        return not self.free and (
            self.shape.caseless or self.pattern[-2:] in names.HEADER_NAMES or self._lower_cased
        )

    @property
    def _lower_cased(self) -> bool:
        """Whether this is an identifier or time window that a database service stores in lowercase."""
        return self.rules.lower_cases and (
            names.DATABASE_NAME.search(self.name) is not None or names.WINDOW.search(self.name) is not None
        )

    @cached_property
    def read_only(self) -> bool:
        """Whether this property or an ancestor is read-only."""
        return self._is_within(self.rules.read_only)

    @cached_property
    def never_read_back(self) -> bool:
        """Whether this is a credential, or is within a property that AWS never returns."""
        # Booleans such as `ManageMasterUserPassword` are not credentials.
        credential = names.CREDENTIAL.search(self.name) and self.shape.kinds != ("boolean",)
        return bool(credential) or self._is_within(self.rules.never_read_back)

    def default_in(self, around: Mapping[str, Any]) -> Any:
        """Return the default from the type's declaration or the schema description, or ABSENT.

        Args:
            parent: The object that contains the property. Some defaults depend on its other fields.
        """
        if self.pattern in self.rules.defaults:
            declared = self.rules.defaults[self.pattern]
            return declared(around) if callable(declared) else declared
        documented = None if self.free else self.shape.documented
        return ABSENT if documented is None else documented

    def holds_by_default(self, value: Any) -> bool:
        """Return whether the value equals the declared default or the schema's default."""
        if self.pattern in self.rules.defaults and self.rules.defaults[self.pattern] == value:
            return True
        return not self.free and self.shape.has_default() and bool(self.shape.default == value)


@cache
def _meaning_of(dotted: str) -> Kind | None:
    return next((kind for form, kind in names.MEANINGS if form.search(dotted)), None)


@cache
def root(type_name: str, *, by_service: bool = False) -> Place:
    """Return the context of a resource's top-level object. See `get_type_rules` for the arguments."""
    rules = rules_of(type_name, by_service=by_service)
    return Place(rules=rules, shape=rules.root)
