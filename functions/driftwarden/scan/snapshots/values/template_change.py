"""Tells which of a resource's values a stack update can have changed, from hashes of both templates.

An update should explain only the values that it touched, or it would cover up unrelated edits. So properties
are divided into parts that can change alone. For example, a new value of the environment variable A does not
explain a change of the variable B.

A template also sets values by omitting them. If it declares an access point's
`PublicAccessBlockConfiguration` for the first time, and only with `BlockPublicAcls`, the other three settings
are turned off.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.keyed_lists import index_entries
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.properties.rules.blocks import is_false_or_empty
from driftwarden.properties.rules.elements import get_property, has_elements
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.registry import get_declaration, list_watched_names
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.watched import CREATION_MARKER
from driftwarden.scan.snapshots.storage.document import DeploySnapshot
from driftwarden.secrets.by_path.aliases import get_aliases
from driftwarden.secrets.output.declaration_hashes import hash_value


class TemplateChange:
    """Tells which of a resource's values a stack update can have changed, from hashes of both templates.

    Attributes:
        changed_properties: The properties whose declaration changed, their aliases, and the properties that
            derive from them, as `CodeSha256` does from `Code`.
        overwritten_properties: The properties that the stack update removed from the template, or replaced
            as a whole, as it does a function's code.
    """

    def __init__(self, resource_type: str, old: DeploySnapshot, new: DeploySnapshot) -> None:
        spec = get_declaration(resource_type) or ResourceType(name=resource_type)
        redeclared = _find_changed_keys(old.declarations, new.declarations)
        derived = {name for name, inputs in spec.derived_from.items() if redeclared.intersection(inputs)}
        for name, field in spec.non_schema_fields.items():
            if redeclared.intersection((name, *field.derived_from)):
                derived.add(name)
        if redeclared & _list_replacing_properties(spec):
            derived.add(CREATION_MARKER)
        aliases = {alias for name in redeclared for alias in get_aliases(resource_type, name)}
        self.changed_properties = redeclared.union(derived, aliases)

        no_longer_declared = old.declarations.keys() - new.declarations.keys()
        self.overwritten_properties = no_longer_declared | derived.intersection(
            list_watched_names(resource_type)
        )

        self._resource_type = resource_type
        self._removed_hashes: dict[PropertyPath, str] = {
            (name,): old.declarations[name] for name in no_longer_declared
        }
        self._old_fields = old.declared_fields
        self._new_fields = new.declared_fields

        # `parts` is keyed by the hash of a path.
        self._parts = new.parts
        self._changed_parts = _find_changed_keys(old.parts, new.parts)
        whole = derived.union(spec.reset_whole)
        self._partly_changed_properties = {
            name for name in redeclared - whole if hash_value([name]) in new.parts
        }

    def restore_unchanged_parts(self, path: PropertyPath, earlier: Any, after_deploy: Any) -> Any:
        """Return the value to expect at an undeclared path after a stack update changed part of a property.

        For example, the update changes the environment variable A, and someone edits the undeclared variable
        B. B keeps its `earlier` value as the expected value, so the edit is still reported. A part that the
        update changed gets `after_deploy`. So does a value that has disappeared, because a stack update can
        overwrite the whole property.
        """
        if after_deploy is ABSENT or not self._is_part_unchanged(path):
            return after_deploy
        if hash_value(path) not in self._parts:
            return earlier  # The path is inside an unchanged part.

        # The path has parts of its own. In a keyed list, restore each element whose declaration is the same.
        before = index_entries(earlier)
        after = index_entries(after_deploy)
        if not (isinstance(after_deploy, list) and after):
            return after_deploy
        elements = dict(after)
        for key in after:
            if key in before and self._is_part_unchanged((*path, key)):
                elements[key] = before[key]
        return list(elements.values())

    def find_removed_boolean(self, path: PropertyPath) -> Any:
        """Return the boolean that the old template declared for a property that is now omitted, or ABSENT.

        Only its hash is stored, so both booleans are tried. Without this earlier value, a property whose
        default AWS chooses, such as `PubliclyAccessible`, could take any value unnoticed.
        """
        value_hash = self._removed_hashes.get(path)
        for value in (True, False):
            if value_hash in (hash_value(value), hash_value(str(value).lower())):
                return value
        return ABSENT

    def implies(self, change: Difference, live: Properties) -> bool:
        """Return whether a change is just the result of fields that the new template leaves out.

        Each changed field must be newly omitted: its declaration was removed, or the object around it was
        added to or removed from the template. The field must now be absent, off, or at its default. `live`
        has all live properties of the resource, because some defaults depend on them.
        """
        prop = get_property(self._resource_type, change.path)
        parent = get_property(self._resource_type, change.path[:-1])
        if has_elements(parent):
            prop = parent.element
        before = list(_iter_plain_fields(prop, change.expected))
        after = list(_iter_plain_fields(prop, change.live))
        removed = _subtract(before, after)
        added = _subtract(after, before)
        if not all(self._is_newly_omitted(field) for field, _ in (*removed, *added)):
            return False
        return all(_is_reset(field, value, live) for field, value in added)

    def _is_newly_omitted(self, prop: PropertyContext) -> bool:
        path = prop.schema_path
        keys = [hash_value(path[: depth + 1]) for depth in range(len(path))]
        own = keys[-1]
        if self._new_fields.get(own, 0) < self._old_fields.get(own, 0):
            return True
        return any((key in self._new_fields) != (key in self._old_fields) for key in keys[:-1])

    def _is_part_unchanged(self, path: PropertyPath) -> bool:
        """Return whether a stack update changed a path's property, but not the part that contains the path.

        For example, it changed the environment variable A, and the path is that of the variable B.
        """
        prefixes = (hash_value(path[: depth + 1]) for depth in range(len(path)))
        return path[0] in self._partly_changed_properties and self._changed_parts.isdisjoint(prefixes)


def count_declared_fields(record: ResourceState) -> dict[str, int]:
    """Return how often a template sets each field, by the hash of a schema path such as `Rules.*.Id`.

    Comparing the counts of two templates shows which fields a stack update stopped declaring.
    """
    fields = _iter_fields(get_root_context(record.resource_type), record.properties)
    return dict(Counter(hash_value(prop.schema_path) for prop, _ in fields if prop.path))


def _iter_fields(prop: PropertyContext, value: Any) -> Iterator[tuple[PropertyContext, Any]]:
    """Yield a value and everything in it. A document or a free-form map counts as one value."""
    if value is ABSENT:
        return
    yield prop, value
    if isinstance(value, list):
        for item in value:
            yield from _iter_fields(prop.element, item)
    elif _is_container(prop, value):
        for name, item in value.items():
            yield from _iter_fields(prop.get_child(name), item)


def _iter_plain_fields(prop: PropertyContext, value: Any) -> Iterator[tuple[PropertyContext, Any]]:
    return ((field, item) for field, item in _iter_fields(prop, value) if not _is_container(field, item))


def _is_container(prop: PropertyContext, value: Any) -> bool:
    return isinstance(value, list) or (isinstance(value, Mapping) and bool(prop.shape.properties))


def _subtract(
    fields: list[tuple[PropertyContext, Any]], others: list[tuple[PropertyContext, Any]]
) -> list[tuple[PropertyContext, Any]]:
    """Return `fields` minus `others`, as multisets of schema path and value."""
    unmatched = [(prop.schema_path, value) for prop, value in others]
    remaining = []
    for prop, value in fields:
        if (prop.schema_path, value) in unmatched:
            unmatched.remove((prop.schema_path, value))
        else:
            remaining.append((prop, value))
    return remaining


def _is_reset(prop: PropertyContext, value: Any, live: Properties) -> bool:
    """Return whether a field has the value that it gets if a template omits it."""
    default = prop.get_initial_value(resource=live)
    if default is ABSENT:
        return is_false_or_empty(value)
    return value in (default, prop.spec.reset_value)


def _list_replacing_properties(spec: ResourceType) -> set[str]:
    """Return the properties whose change can make a stack update replace the resource under the same id.

    Some Cloud Control handlers update a resource by creating a new version. So any property counts if the
    schema has a read-only version.
    """
    schema = get_type_rules(spec.name).schema
    is_versioned = any("Version" in path[0] or "Revision" in path[0] for path in schema.read_only)
    if is_versioned and not spec.has_reader:
        return set(schema.root.properties)
    paths = (*schema.create_only, *schema.conditional_create_only)
    return {*spec.cdkd_replaces, *(path[0] for path in paths)}


def _find_changed_keys(old: Mapping[str, str], new: Mapping[str, str]) -> set[str]:
    return {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}
