"""Check a resource's properties after a write."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from driftwarden.compare import ComparisonContext
from driftwarden.compare.elements import get_element
from driftwarden.compare.split import find_differences
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, UNKNOWN, Path, Properties, ResourceState
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.remediation.write.dependents import Dependent
from driftwarden.remediation.write.scope import find_side_effects, list_written_paths
from driftwarden.secrets import ResolvedBaseline, build_finding
from driftwarden.secrets.resolve_baseline import unwrap_secrets


class WriteCheck(NamedTuple):
    """What one read shows about a write.

    Attributes:
        remaining: The masked differences that remain.
        side_effects: A message that names all side effects, or "".
        is_contradicted: Whether a remaining value changed to something that was not sent. A delay cannot
            explain that.
    """

    remaining: tuple[Finding, ...]
    side_effects: str
    is_contradicted: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class WriteVerifier:
    """The expected result of one write. Contains resolved secrets.

    Attributes:
        before: Live properties before the write.
        desired: All properties as they should be afterwards.
        drifted: Paths of all differences before the write.
        sent: Names of the top-level properties that were sent.
        removed: Paths of the undeclared values that were removed.
        from_snapshot: The undone differences that a comparison with `baseline` does not show.
        dependents: The other changes that the plan promised.
    """

    record: ResourceState
    baseline: ResolvedBaseline
    context: ComparisonContext
    before: Properties = field(repr=False)
    desired: Properties = field(repr=False)
    drifted: frozenset[Path] = field(repr=False)
    sent: frozenset[str]
    removed: frozenset[Path] = field(repr=False)
    from_snapshot: tuple[Difference, ...] = ()
    dependents: Sequence[Dependent] = ()

    def verify(self, after: Properties) -> WriteCheck:
        """Compare the properties that were read after the write with the expected result.

        A side effect also counts as a remaining difference if it is new drift or alters unselected drift.
        """
        values = {key: value for key, value in self.desired.items() if key in self.sent}
        remaining = [
            item
            for item in self._compare(values, after)
            if item.kind is Kind.MODIFIED and item.path[0] in values
        ]
        new = self._compare(self.baseline.values, after)
        listed = [item.path for item in remaining]
        if left := [item for item in new if item.path in self.removed and item.path not in listed]:
            # A removal can leave a value that differs too, such as the one from the snapshot.
            kept = self._compare(self.baseline.values, self.desired)
            remaining += [item for item in left if item not in kept]
        remaining += (
            item
            for item in self.from_snapshot
            if not overlaps(item.path, [other.path for other in remaining])
            and len(
                {
                    repr(get_element(self.record.resource_type, side, item.path))
                    for side in (self.before, after)
                }
            )
            == 1
        )
        # AWS can go on returning a field that no longer applies, which matters only if it is drift.
        remaining += (
            Difference(path=item.path, expected=item.value, live=item.live)
            for item in self.dependents
            if item.value is not UNKNOWN
            and get_value(after, item.path) == item.live
            and (item.value is not ABSENT or overlaps(item.path, [other.path for other in new]))
            and not overlaps(item.path, [other.path for other in remaining])
        )
        written = list_written_paths(self.record, self.before, self.desired)
        before = self.before or after  # An attachment that was put back had no values to change.
        effects = find_side_effects(self.record, self.context, before, after, written)
        drift = [*self.drifted, *(item.path for item in new)]
        remaining += [e for e in effects if overlaps(e.path, drift) and not overlaps(e.path, listed)]
        names = ", ".join(format_path(self._redact(effect).path) for effect in effects)
        message = f"also changed during the update, outside the plan: {names}" if effects else ""
        return WriteCheck(
            tuple(map(self._redact, remaining)), message, self._is_contradicted(after, remaining)
        )

    def _is_contradicted(self, after: Properties, remaining: Sequence[Difference]) -> bool:
        paths = [item.path for item in remaining]
        changes = find_side_effects(self.record, self.context, self.before, after, ()) if paths else ()
        sides = (self.before, unwrap_secrets(self.desired), after)
        return not all(
            _is_between(*(get_element(self.record.resource_type, side, change.path) for side in sides))
            for change in changes
            if overlaps(change.path, paths)
        )

    def _compare(self, expected: Properties, live: Properties) -> list[Difference]:
        return find_differences(self.record, expected, live, self.context)

    def _redact(self, difference: Difference) -> Finding:
        return build_finding(difference, self.baseline, self.record)


def _is_between(before: Any, desired: Any, after: Any) -> bool:
    """Return whether every part of `after` is old or desired, as when RDS lists both security groups."""
    sides = (before, desired, after)
    if all(isinstance(side, Mapping) for side in sides):
        return all(
            _is_between(*(side.get(key, ABSENT) for side in sides)) for key in {*before, *desired, *after}
        )
    if all(isinstance(side, list) for side in sides):
        keeps_shared = all(item in after for item in before if item in desired)
        return keeps_shared and all(item in before or item in desired for item in after)
    return after in (before, desired)
