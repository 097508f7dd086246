"""Look up the comparison rules of one property.

Start at a type's root, and descend as the value does. For example, the rules for the name of an inline policy
are `get_root_context("AWS::IAM::Role").get_child("Policies").element.get_child("PolicyName")`.

Rules come from Driftwarden's hand-written `spec`, the registry schema (`shape`), and the property's name
(`name_rules`).
"""

from dataclasses import dataclass, field, replace
from functools import cache, cached_property, reduce
from typing import Any, Final

from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import is_within
from driftwarden.properties.rules import name_rules
from driftwarden.properties.rules.type_rules import TypeRules, get_type_rules
from driftwarden.resources.schema.types import SchemaPath, Shape
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.tags import is_tag_property

WILDCARD: Final = "*"
_EMPTY_SPEC: Final = Prop()
_NO_PROPERTIES: Final[Properties] = {}


@dataclass(frozen=True, kw_only=True)
class PropertyContext:
    """A property path within a resource, with the schema and comparison rules that apply to it.

    Derived properties and schema-defined children are cached and shared by all resources of a type.

    Attributes:
        path: The path at which changes are reported.
        schema_path: The path with `*` for list elements and free-form map keys, such as `Rules.*.Id`.
        is_free_form: True for a key that the schema does not name, as in a map of environment variables or
            in a document. Its name then implies no rule, and strings are compared exactly.
        has_exact_types: True within documents that AWS stores verbatim, where 5 differs from "5".
        aws_adds_no_keys: True within user-written documents and child resources, where an extra key is
            an edit.
        has_unordered_lists: True within event patterns, filter policies and child resources.
        is_unknown_field: True within a field that neither the bundled schema nor the spec has.
    """

    rules: TypeRules
    path: PropertyPath = ()
    schema_path: SchemaPath = ()
    shape: Shape = field(default_factory=Shape)
    is_free_form: bool = False
    has_exact_types: bool = False
    aws_adds_no_keys: bool = False
    has_unordered_lists: bool = False
    is_unknown_field: bool = False
    _children: dict[str, PropertyContext] = field(default_factory=dict, init=False, repr=False, compare=False)

    def get_child(self, name: str) -> PropertyContext:
        """Return the context of an object field or map entry."""
        child = self._children.get(name)
        if child is None:
            child = self._build_child(name)
            if name in self.shape.properties:
                self._children[name] = child
        return child

    def get_descendant(self, path: PropertyPath) -> PropertyContext:
        """Return the context at a path of map keys below this one."""
        return reduce(PropertyContext.get_child, map(str, path), self)

    def _build_child(self, name: str) -> PropertyContext:
        child = self._build_plain_child(name)
        holds_child_resources = not self.path and name in self.rules.defined_children
        if holds_child_resources:
            return replace(child, aws_adds_no_keys=True, has_unordered_lists=True)

        is_user_document = child.is_document and name_rules.DOCUMENT.search(name)
        if is_user_document or child.has_substitutions:
            return child.content
        return child

    def _build_plain_child(self, name: str) -> PropertyContext:
        """Descend by one step. The child inherits each flag that is not set here."""
        is_in_schema = name in self.shape.properties
        is_map_entry = self.shape.is_map and not is_in_schema
        step = WILDCARD if is_map_entry else name
        schema_path = (*self.schema_path, step)

        is_in_spec = schema_path in self.rules.property_specs or schema_path[0] in self.rules.defined_children
        is_known = is_in_schema or is_map_entry or is_in_spec
        is_in_verbatim_document = self.is_free_form and self.has_exact_types
        return replace(
            self,
            path=(*self.path, name),
            schema_path=schema_path,
            shape=self.shape.get_field(name),
            is_unknown_field=self.is_unknown_field or (self._has_fixed_fields and not is_known),
            is_free_form=not is_in_schema or is_in_verbatim_document,
        )

    @property
    def _has_fixed_fields(self) -> bool:
        """Whether AWS, rather than the user, chooses the names of this object's fields."""
        is_root = not self.schema_path
        return is_root or (bool(self.shape.properties) and not self.aws_adds_no_keys)

    @property
    def content(self) -> PropertyContext:
        """The context for the content of this JSON document."""
        aws_adds_no_keys = (
            self.aws_adds_no_keys
            or self.has_substitutions
            or name_rules.DOCUMENT.search(self.name) is not None
        )
        has_unordered_lists = (
            self.has_unordered_lists or name_rules.EVENT_PATTERN.search(self.name) is not None
        )
        return replace(
            self,
            has_exact_types=self.has_exact_types or aws_adds_no_keys,
            aws_adds_no_keys=aws_adds_no_keys,
            has_unordered_lists=has_unordered_lists,
        )

    def get_schema_name(self, name: str) -> str:
        """Return the schema's alias or case variant of a field name, or the name itself if it has none."""
        schema_names = self.shape.properties
        if name in schema_names:
            alias = name_rules.FIELD_ALIASES.get(name, name)
            if alias in schema_names:
                return alias
            return name
        return next((other for other in schema_names if other.lower() == name.lower()), name)

    @cached_property
    def element(self) -> PropertyContext:
        """The context of this list's elements. It keeps the list's `path`, where changes are reported."""
        return replace(self, schema_path=(*self.schema_path, WILDCARD), shape=self.shape.element)

    @property
    def has_substitutions(self) -> bool:
        """Whether this is a document whose `${name}` variables are defined by another property."""
        return len(self.path) == 1 and self.path[0] in self.rules.substitutions

    @cached_property
    def is_document(self) -> bool:
        """Whether the property contains a JSON document."""
        return (
            self.spec.kind is ComparisonKind.JSON
            or self.shape.format == "json"
            or self.accepts_object_or_string
        )

    @cached_property
    def accepts_object_or_string(self) -> bool:
        """Whether the schema accepts an object or a JSON string, so that formatting is not preserved."""
        kinds = set(self.shape.json_types)
        return {"object", "string"} <= kinds <= {"object", "string", "array"} and not self.shape.properties

    @cached_property
    def name(self) -> str:
        """The last property name in the schema path."""
        return next((str(step) for step in reversed(self.schema_path) if step != WILDCARD), "")

    @property
    def list_name(self) -> str:
        """The list's name, skipping CloudFront's `Items` wrapper (`AllowedMethods.Items`)."""
        if self.name == "Items" and len(self.schema_path) > 1:
            return self.schema_path[-2]
        return self.name

    @cached_property
    def is_header_list(self) -> bool:
        """Whether this is a list of HTTP header names."""
        return (
            not self.is_free_form
            and self.list_name in name_rules.HEADER_LISTS
            and "object" not in self.shape.element.json_types
        )

    @cached_property
    def is_resource_tags(self) -> bool:
        """Whether these are tags on the resource, rather than a selector such as `TargetTags`."""
        if self.path == (self.rules.schema.tag_property,):
            return True

        is_top_level = len(self.schema_path) == 1
        if self.name == "Tags":
            is_in_selector = any(map(name_rules.SELECTOR.search, self.schema_path))
            return is_top_level or not (self.is_free_form or is_in_selector)
        # Another name, such as `UserPoolTags`, counts only if the type has no `Tags`.
        return is_top_level and is_tag_property(self.name) and "Tags" not in self.rules.schema.root.properties

    @property
    def is_named_property(self) -> bool:
        """False for a list element or map entry, which shares its parent's `name` but not its rules."""
        return self.schema_path[-1:] != (WILDCARD,)

    @cached_property
    def create_only(self) -> bool:
        """Whether this property or an ancestor is create-only."""
        return is_within(self.schema_path, self.rules.schema.create_only)

    @cached_property
    def deprecated(self) -> bool:
        """Whether this property or an ancestor is deprecated. AWS may omit it or return a replacement."""
        return is_within(self.schema_path, self.rules.schema.deprecated)

    @cached_property
    def read_only(self) -> bool:
        """Whether this property or an ancestor is read-only."""
        return is_within(self.schema_path, self.rules.schema.read_only)

    @cached_property
    def is_deploy_input(self) -> bool:
        """Whether this property or an ancestor only controls a deploy, so that it is no setting."""
        return is_within(self.schema_path, self.rules.deploy_inputs)

    @cached_property
    def is_written_by_aws(self) -> bool:
        """Whether AWS sets this value itself, as it does `Arn` or `LastModifiedTime`."""
        if self.read_only or self.is_deploy_input:
            return True
        if (
            self.schema_path in self.rules.service_written
            and self.schema_path not in self.rules.controlled_by
        ):
            return True
        return self.name in name_rules.AWS_MANAGED_FIELDS and not self.is_free_form

    @cached_property
    def is_unread(self) -> bool:
        """Whether the service reader lacks this property or an ancestor, even if AWS returns it."""
        is_covered = self.rules.covered is None or self.rules.covered.issuperset(self.schema_path[:1])
        return not is_covered or is_within(self.schema_path, self.rules.newer_than_reader)

    @cached_property
    def is_read_from_service(self) -> bool:
        """Whether our own reader asks for this property, so that a response without it shows its absence."""
        return self.rules.has_service_reader or self.schema_path[0] in self.rules.supplemented

    @cached_property
    def is_credential(self) -> bool:
        """Whether the schema has this text field, and its name says that AWS never returns it."""
        is_field = self.shape.json_types == ("string",) and not self.is_free_form
        return is_field and bool(name_rules.CREDENTIAL.search(self.name))

    @cached_property
    def never_read_back(self) -> bool:
        """Whether this is a credential, or is within a property that AWS never returns."""
        # Booleans such as `ManageMasterUserPassword` are not credentials.
        if name_rules.CREDENTIAL.search(self.name) and self.shape.json_types != ("boolean",):
            return True
        # If an additional reader supplies a property, it returns all of its nested fields.
        if len(self.schema_path) > 1 and self.schema_path[0] in self.rules.supplemented:
            return False
        return is_within(self.schema_path, self.rules.never_read_back)

    @cached_property
    def spec(self) -> Prop:
        """Driftwarden's hand-written rules for this property. Empty for most properties."""
        return self.rules.property_specs.get(self.schema_path, _EMPTY_SPEC)

    def get_default(self, parent: Properties | None = None) -> Any:
        """Return the value that means the same as omitting the property.

        The spec takes precedence over the schema's description and its `default` keyword.

        Args:
            parent: The object that contains the property, if known. Some defaults depend on its fields.

        Returns:
            The default, ABSENT if none is known, or UNKNOWN if the service chooses a value.
        """
        if callable(self.spec.default):
            if parent is None:
                return ABSENT
            return self.spec.default(parent)
        if self.spec.default is not ABSENT:
            return self.spec.default

        schema_default = self._get_schema_default()
        if self.spec.initial_value in (ABSENT, schema_default):
            return schema_default
        return ABSENT

    def _get_schema_default(self) -> Any:
        if self.is_free_form:
            return ABSENT
        if self.shape.documented_default is not None:
            return self.shape.documented_default
        if self.shape.default is not None:
            return self.shape.default
        return ABSENT

    def get_initial_value(
        self, parent: Properties | None = None, resource: Properties = _NO_PROPERTIES
    ) -> Any:
        """Return the value that a new resource has if its template omits the property.

        This is the result of `get_default`, unless the service sets a value at creation that differs from a
        missing one, such as a security group's outbound rule.

        Args:
            parent: The object that contains the property, if known.
            resource: The resource's top-level properties, on which the value can depend.
        """
        initial = self.spec.initial_value
        if initial is ABSENT or callable(self.spec.default):
            return self.get_default(parent)
        if callable(initial):
            return initial(resource)
        return initial

    def is_default(self, value: Any, parent: Properties | None = None) -> bool:
        """Return whether a value equals the result of `get_default`."""
        return value is not ABSENT and bool(self.get_default(parent) == value)

    @property
    def has_applicable_default(self) -> bool:
        """Whether the default explains an undeclared value that equals it.

        The spec's default always does. The schema's `default` keyword counts only for a top-level scalar,
        because that of a nested field may apply only when its parent is declared. A create-only value
        outside a list or map needs no explanation, because it cannot have changed.
        """
        if self.spec.has_default:
            return True
        if self.create_only and WILDCARD not in self.schema_path:
            return False
        is_top_level_scalar = len(self.schema_path) == 1 and isinstance(self.shape.default, str | int | float)
        return is_top_level_scalar or self.shape.documented_default is not None


@cache
def get_root_context(type_name: str, *, by_service: bool = False) -> PropertyContext:
    """Return the context of a resource's top-level object. See `get_type_rules` for the arguments."""
    rules = get_type_rules(type_name, by_service=by_service)
    return PropertyContext(rules=rules, shape=rules.schema.root)


def get_record_context(record: ResourceState) -> PropertyContext:
    """Return the root context for the API through which a resource is read."""
    return get_root_context(record.resource_type, by_service=record.provisioned_by != "cc-api")


def to_wildcard_path(path: PropertyPath) -> SchemaPath:
    """Replace the list indexes of a path: `Rules.0.Id` becomes `Rules.*.Id`."""
    schema_path = []
    for step in path:
        if isinstance(step, int):
            schema_path.append(WILDCARD)
        else:
            schema_path.append(step)
    return tuple(schema_path)
