"""Look up which values of a resource only work together, as its type declares."""

from collections.abc import Collection, Iterator, Sequence
from typing import Any

from driftwarden.core.grouping import group_by
from driftwarden.core.model import UNKNOWN, Properties, PropertyPath
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.properties.rules.elements import get_element, get_property, has_pairs, unwrap_pair
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.types import ResourceType


def split_path(resource_type: str, dotted: str) -> PropertyPath:
    """Convert a dotted path of a declaration. An attribute's key is one segment, although it has dots."""
    name, _, rest = dotted.partition(".")
    if rest and has_pairs(get_property(resource_type, (name,))):
        return name, rest
    return tuple(dotted.split("."))


def get_setting(resource_type: str, values: Properties, path: PropertyPath) -> Any:
    """Return the value at a result of `split_path`, or ABSENT. For an attribute, that is its text."""
    if has_pairs(get_property(resource_type, path[:-1])):
        return unwrap_pair(get_element(resource_type, values, path))
    return get_value(values, path)


def list_unknown_companions(
    resource_type: str, live: Properties, edited: Collection[PropertyPath]
) -> list[PropertyPath]:
    """Return the paths of the companions that an edit at one of `edited` makes unknown (see `needs`)."""
    declaration = get_declaration(resource_type)
    if declaration is None:
        return []
    return [
        split_path(resource_type, path)
        for item in declaration.dependencies
        if item.is_default
        and any(overlaps(split_path(resource_type, cause), edited) for cause in item.on)
        and not item.when(live)
        for path in item.paths
    ]


def list_coupled_paths(resource_type: str, path: PropertyPath, live: Properties) -> list[PropertyPath]:
    """Return the paths whose values depend on the value at `path`, or on which that value depends."""
    declaration = get_declaration(resource_type)
    if declaration is None:
        return []
    return [
        split_path(resource_type, other)
        for own, coupled in _iter_couplings(declaration, live)
        if overlaps(path, (split_path(resource_type, item) for item in own))
        for other in coupled
    ]


def _iter_couplings(
    declaration: ResourceType, live: Properties
) -> Iterator[tuple[Sequence[str], Sequence[str]]]:
    """Yield pairs of dotted paths: some properties, and the properties that must be reverted with them."""
    # A value that AWS derives needs no write.
    dependencies = [item for item in declaration.dependencies if item.on and item.value is not UNKNOWN]
    for item in dependencies:
        yield item.on, item.paths
        yield item.paths, item.on

    in_force = [item for item in dependencies if item.when(live)]
    for same_switch in group_by(in_force, lambda item: item.on).values():
        taken_away = [path for item in same_switch for path in item.paths]
        yield taken_away, taken_away

    for group in declaration.reverted_together:
        for path in group:
            yield [path], [other for other in group if other != path] or group
