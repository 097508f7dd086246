"""Tells which of a resource's values a deploy can have changed, from digests of its old and new template.

Some properties have parts that a deploy can change alone. For example, a new value of the environment
variable A explains nothing about the variable B.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.core.keyed_lists import index_entries
from driftwarden.core.model import ABSENT, Path
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.types import ResourceType
from driftwarden.scan.snapshots.document import DeploymentSnapshot
from driftwarden.secrets.aliases import get_aliases
from driftwarden.secrets.digests import digest_value


class TemplateChange:
    """The difference between two declarations of a resource.

    Attributes:
        changed_properties: Those with another declaration, their aliases, and those that derive from them,
            as `CodeSha256` does from `Code`.
        overwritten_properties: Those that the deploy removed, or replaced whole as it does with code.
    """

    def __init__(self, resource_type: str, old: DeploymentSnapshot, new: DeploymentSnapshot) -> None:
        spec = get_declaration(resource_type) or ResourceType(name=resource_type)
        redeclared = _find_changed_keys(old.declarations, new.declarations)
        derived = {name for name, sources in spec.derived_from.items() if redeclared.intersection(sources)}
        aliases = {alias for name in redeclared for alias in get_aliases(resource_type, name)}
        self.changed_properties = redeclared.union(derived, aliases)

        no_longer_declared = old.declarations.keys() - new.declarations.keys()
        self.overwritten_properties = no_longer_declared | derived.intersection(spec.non_schema_fields)

        # `parts` is keyed by the digest of a path.
        self._parts = new.parts
        self._changed_parts = _find_changed_keys(old.parts, new.parts)
        whole = derived.union(spec.reset_whole)
        self._partly_changed_properties = {
            name for name in redeclared - whole if digest_value([name]) in new.parts
        }

    def restore_unchanged_parts(self, path: Path, earlier: Any, captured: Any) -> Any:
        """Return the value `captured` after the deploy, with `earlier` where the declaration is the same.

        Removals are trusted, because a deploy can overwrite the whole property.
        """
        if captured is ABSENT or not self._is_part_unchanged(path):
            return captured
        if digest_value(path) not in self._parts:
            return earlier  # The path is inside an unchanged part.

        # The path has parts of its own. In a keyed list, restore each element whose declaration is the same.
        before = index_entries(earlier)
        after = index_entries(captured)
        if not (isinstance(captured, list) and after):
            return captured
        elements = dict(after)
        for key in after:
            if key in before and self._is_part_unchanged((*path, key)):
                elements[key] = before[key]
        return list(elements.values())

    def _is_part_unchanged(self, path: Path) -> bool:
        """Return whether a path is in a changed property, but in none of the parts that changed."""
        prefixes = (digest_value(path[: depth + 1]) for depth in range(len(path)))
        return path[0] in self._partly_changed_properties and self._changed_parts.isdisjoint(prefixes)


def _find_changed_keys(old: Mapping[str, str], new: Mapping[str, str]) -> set[str]:
    return {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}
