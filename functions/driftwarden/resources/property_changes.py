"""Pairs the desired and live values of the properties for which a type declares consequences."""

from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.core.keyed_lists import pair_by_name
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.resources.registry import get_declared_properties
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.warnings import DeclaredWarning, RevertWarning, list_cases, select_case

ANY_ELEMENT: Final = ".*."


@dataclass(frozen=True, slots=True, repr=False)
class PropertyChange:
    """The declared property at a dotted `path` goes from `current` to `target`."""

    path: str
    prop: Prop
    target: Any
    current: Any

    def select(self, declared: DeclaredWarning) -> RevertWarning | None:
        """Return a declared warning or effect if it applies to this change."""
        return select_case(declared, self.target, self.current)


def describe_data_losses(changes: Iterable[PropertyChange]) -> tuple[str, ...]:
    """Return a description of each data loss that these changes would cause."""
    losses = []
    for change in changes:
        for warning in list_cases(change.prop.warn):
            if warning.loses_data and warning.is_triggered_by(change.target, change.current):
                losses.append(warning.text)
    return tuple(losses)


def iter_changes(
    record: ResourceState, names: Container[str], desired: Properties, live: Properties
) -> Iterator[PropertyChange]:
    """Yield the changes within the top-level `names`, where a warning, effect or refusal is declared."""
    for path, prop in get_declared_properties(record.resource_type).items():
        if path.partition(".")[0] not in names or not (prop.warn or prop.effect or prop.refuse):
            continue
        for written, current in _iter_values(desired, live, path):
            target = prop.reset_value if written is ABSENT else written
            if target != current:
                yield PropertyChange(path, prop, target, current)


def _iter_values(desired: Any, live: Any, path: str) -> Iterator[tuple[Any, Any]]:
    """Yield the desired and the live value at a dotted path. `*` stands for each live element, by name."""
    list_path, _, field = path.partition(ANY_ELEMENT)
    target = get_path(desired, list_path)
    current = get_path(live, list_path)
    if not field:
        yield target, current
        return
    for before, after in pair_by_name(list_or_empty(current), list_or_empty(target)):
        yield from _iter_values(after, before, field)
