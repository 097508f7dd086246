"""Add to an update the fields that AWS requires to change together with the reverted fields.

Some values are valid only in combination, so reverting one alone would be rejected. For example, Alice
changes an RDS instance from gp2 to gp3 storage and sets `StorageThroughput`, which only gp3 supports. A
revert of `StorageType` must drop the throughput too. The resource type declares that constraint as a
`Dependency`. Each resulting change is a `Dependent`, which the plan shows with the item that causes it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath
from driftwarden.core.property_paths import get_value, iter_differing_paths, overlaps, replace_value
from driftwarden.remediation.model.items import PlanItem
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.scope import format_unplanned
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.dependencies import Dependency


@dataclass(frozen=True, slots=True, kw_only=True)
class Dependent:
    """An additional change that AWS requires because another value is reverted. Its values are not redacted.

    Attributes:
        causes: Paths of the reverted values that cause it.
        value: The new value, ABSENT, or UNKNOWN if AWS chooses it.
    """

    path: PropertyPath
    causes: tuple[PropertyPath, ...] = field(repr=False)
    live: Any = field(repr=False)
    value: Any = field(repr=False)
    reason: str

    def to_difference(self) -> Difference:
        """Return the change as a difference whose expected value is the new one."""
        return Difference(path=self.path, expected=self.value, live=self.live)


@dataclass(slots=True)
class CompleteUpdate:
    """The update of one resource: the reverted values, and the changes that AWS requires along with them.

    Attributes:
        desired: The properties to write. A field whose new value AWS chooses still has its live value here.
        dependents: The additional changes, except those that the revert makes anyway.
        omitted: Dotted paths of the fields that requests must leave out, because they are removed or AWS sets
            them itself.
        replaced: Paths of the settings whose job another setting takes over, as when one kind of encryption
            replaces another. Turning them off weakens nothing (`Dependency.is_replaced`).
    """

    desired: DesiredProperties
    dependents: list[Dependent] = field(default_factory=list)
    omitted: frozenset[str] = frozenset()
    replaced: list[PropertyPath] = field(default_factory=list)

    @property
    def expected(self) -> Properties:
        """The properties after the update, without the values that AWS chooses."""
        values = self.desired.values
        for dependent in self.dependents:
            if dependent.value is UNKNOWN:
                values = replace_value(values, dependent.path, ABSENT)
        return values

    def find_plan_mismatch(self, selected: Iterable[PlanItem]) -> str:
        """Return a refusal if the update has a dependent change that no selected plan item shows, or else "".

        The approver has not seen such a change, so the update must not be sent.
        """
        shown = {dependent.path for item in selected for dependent in item.dependents}
        extra = sorted({format_path(dependent.path) for dependent in self.dependents} - shown)
        if not extra:
            return ""
        return format_unplanned(extra)

    def list_caused_by(self, path: PropertyPath) -> list[Dependent]:
        """Return the dependent changes that the revert of one path causes."""
        return [dependent for dependent in self.dependents if overlaps(path, dependent.causes)]


def add_dependents(resource_type: str, desired: DesiredProperties, live: Properties) -> CompleteUpdate:
    """Return the update with the additional changes that the resource type's dependencies require.

    Dependencies are applied in the order of their declaration, so one change can trigger a later dependency.
    """
    update = CompleteUpdate(desired)
    declaration = get_declaration(resource_type)
    if declaration is None:
        return update

    reverted = [
        path
        for name in sorted(desired.drifted)
        for path in iter_differing_paths(live.get(name, ABSENT), desired.values.get(name, ABSENT), (name,))
    ]
    for dependency in declaration.dependencies:
        causes = _find_causes(dependency, update, reverted, live)
        if causes and dependency.is_triggered_by(update.desired.values, live):
            if dependency.is_replaced:
                update.replaced += map(_split, dependency.paths)
            for dotted in dependency.paths:
                _add_dependent(update, dependency, _split(dotted), causes, live)
    return update


def _find_causes(
    dependency: Dependency, update: CompleteUpdate, reverted: list[PropertyPath], live: Properties
) -> tuple[PropertyPath, ...]:
    """Return the reverted paths that trigger a dependency, by changing a field that it lists in `on`.

    A path also counts if it changes that field indirectly, through an earlier dependent change. If
    `dependency.on` is empty, every reverted path counts.
    """
    if not dependency.on:
        return tuple(reverted)
    changed = [
        p for p in map(_split, dependency.on) if get_value(live, p) != get_value(update.desired.values, p)
    ]
    causes = [path for path in reverted if overlaps(path, changed)]
    for earlier in update.dependents:
        if overlaps(earlier.path, changed):
            causes += earlier.causes
    return tuple(causes)


def _add_dependent(
    update: CompleteUpdate,
    dependency: Dependency,
    path: PropertyPath,
    causes: tuple[PropertyPath, ...],
    live: Properties,
) -> None:
    """Add to `update` the change that `dependency` requires in the field at `path`.

    Nothing is added if an earlier dependency or the revert itself already sets the field, or if its value
    needs no change. A field that is removed, or that AWS sets itself, is also added to `update.omitted`.
    """
    desired = update.desired
    value = dependency.value
    if callable(value):
        value = value(desired.values)

    before = get_value(live, path)
    planned = get_value(desired.values, path)
    is_repeated = any(dependent.path == path for dependent in update.dependents)
    if is_repeated or (planned != before and not is_unset(planned)):
        return
    # The request leaves out a field that is removed, or that AWS sets itself.
    if value is ABSENT or dependency.is_automatic:
        update.omitted |= {".".join(map(str, path))}
    # No change is needed if the field has the required value, or has none that could conflict.
    if planned == value or (is_unset(planned) and not dependency.is_copy):
        return
    update.dependents.append(
        Dependent(path=path, causes=causes, live=before, value=value, reason=dependency.reason)
    )
    if value is not UNKNOWN:
        values = replace_value(desired.values, path, value)
        update.desired = replace(desired, values=values, drifted=desired.drifted | {str(path[0])})


def _split(dotted: str) -> PropertyPath:
    return tuple(dotted.split("."))


def list_known_changes(dependents: Sequence[Dependent]) -> list[Difference]:
    """Return the dependent changes, except for those whose new value AWS chooses."""
    return [dependent.to_difference() for dependent in dependents if dependent.value is not UNKNOWN]
