"""Add to an update the fields that AWS requires to change together with the reverted fields.

Some values are valid only in combination, so reverting one alone would be rejected. For example, Alice
changes an RDS instance from gp2 to gp3 storage and sets `StorageThroughput`, which only gp3 supports. A
revert of `StorageType` must drop the throughput too. The resource type declares that constraint as a
`Dependency`. Each resulting change is a `Dependent`, which the plan shows with the item that causes it.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath
from driftwarden.core.property_paths import overlaps, replace_value
from driftwarden.properties.rules.couplings import get_setting, split_path
from driftwarden.properties.rules.elements import iter_differing_elements, replace_element
from driftwarden.remediation.model.items import PlanItem
from driftwarden.remediation.write.companions import choose_companion
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.scope import format_unplanned
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.dependencies import Dependency
from driftwarden.scan.resource.result import EvaluatedResource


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
        refusal: Why the update must not be sent, if the value of a companion cannot be written.
    """

    desired: DesiredProperties
    dependents: list[Dependent] = field(default_factory=list)
    omitted: frozenset[str] = frozenset()
    replaced: list[PropertyPath] = field(default_factory=list)
    refusal: str = ""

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


def complete_update(result: EvaluatedResource, desired: DesiredProperties) -> CompleteUpdate:
    """Like `add_dependents`, for a scanned resource."""
    return add_dependents(result.record.resource_type, desired, result.compared.live or {}, result)


def add_dependents(
    resource_type: str, desired: DesiredProperties, live: Properties, result: EvaluatedResource | None = None
) -> CompleteUpdate:
    """Return the update with the additional changes that the resource type's dependencies require.

    Dependencies are applied in the order of their declaration, so one change can trigger a later dependency.
    `result` supplies the values of companions (see `companions.py`).
    """
    update = CompleteUpdate(desired)
    declaration = get_declaration(resource_type)
    if declaration is None:
        return update

    collector = _DependentCollector(resource_type, update, live, result)
    for dependency in declaration.dependencies:
        collector.apply(dependency)
    return update


class _DependentCollector:
    """Adds the changes that dependencies require to `update`."""

    def __init__(
        self, resource_type: str, update: CompleteUpdate, live: Properties, result: EvaluatedResource | None
    ) -> None:
        self._type = resource_type
        self._update = update
        self._live = live
        self._result = result
        self._reverted = [
            path
            for name in sorted(update.desired.drifted)
            for path in iter_differing_elements(
                resource_type, live.get(name, ABSENT), update.desired.values.get(name, ABSENT), (name,)
            )
        ]

    def apply(self, dependency: Dependency) -> None:
        causes = self._find_causes(dependency)
        if not (causes and dependency.is_triggered_by(self._update.desired.values, self._live)):
            return
        for path in self._split(dependency.paths):
            if dependency.is_replaced:
                self._update.replaced.append(path)
            self._add(dependency, path, causes)

    def _find_causes(self, dependency: Dependency) -> tuple[PropertyPath, ...]:
        """Return the reverted paths that trigger a dependency, by changing a field that it lists in `on`.

        A path also counts if it changes that field indirectly, through an earlier dependent change. If
        `dependency.on` is empty, every reverted path counts.
        """
        if not dependency.on:
            return tuple(self._reverted)
        desired = self._update.desired.values
        changed = [p for p in self._split(dependency.on) if self._get(self._live, p) != self._get(desired, p)]
        causes = [path for path in self._reverted if overlaps(path, changed)]
        for earlier in self._update.dependents:
            if overlaps(earlier.path, changed):
                causes += earlier.causes
        return tuple(causes)

    def _add(self, dependency: Dependency, path: PropertyPath, causes: tuple[PropertyPath, ...]) -> None:
        """Add the change that `dependency` requires in the field at `path`.

        Nothing is added if an earlier dependency or the revert itself already sets the field, or if its value
        needs no change. A field that is removed, or that AWS sets itself, is also added to `omitted`.
        """
        update = self._update
        desired = update.desired
        before = self._get(self._live, path)
        planned = self._get(desired.values, path)
        is_repeated = any(dependent.path == path for dependent in update.dependents)
        if is_repeated or (planned != before and not is_unset(planned)):
            return

        value = dependency.value
        reason = dependency.reason
        if dependency.is_default:
            companion = choose_companion(self._result, dependency, path)
            update.refusal = update.refusal or companion.refusal
            if companion.value is ABSENT:
                return
            value = companion.value
            reason = f"{reason}. {companion.source}"
        elif callable(value):
            value = value(desired.values)

        # The request leaves out a field that is removed, or that AWS sets itself.
        if value is ABSENT or dependency.is_automatic:
            update.omitted |= {".".join(map(str, path))}
        # No change is needed if the field has the required value, or has none that could conflict.
        if planned == value or (is_unset(planned) and not (dependency.is_copy or dependency.is_default)):
            return
        update.dependents.append(Dependent(path=path, causes=causes, live=before, value=value, reason=reason))
        if value is not UNKNOWN:
            values = replace_element(self._type, desired.values, path, value)
            update.desired = replace(desired, values=values, drifted=desired.drifted | {str(path[0])})

    def _split(self, paths: Iterable[str]) -> list[PropertyPath]:
        return [split_path(self._type, path) for path in paths]

    def _get(self, values: Properties, path: PropertyPath) -> Any:
        return get_setting(self._type, values, path)


def list_known_changes(dependents: Sequence[Dependent]) -> list[Difference]:
    """Return the dependent changes, except for those whose new value AWS chooses."""
    return [dependent.to_difference() for dependent in dependents if dependent.value is not UNKNOWN]
