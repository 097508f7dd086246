"""Compare a resource after a write with what the write should have produced.

That AWS accepted a request does not prove that it applied it. Suppose that a revert sets `DelaySeconds` from
9 to 1. If the next read returns 9, the difference remains, but AWS may only be slow. If it returns 5, which
is neither the old nor the new value, waiting will not help: the write is "contradicted". If a property that
was not written has changed, that is reported as a side effect.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from driftwarden.compare.split import find_differences
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.couplings import get_setting
from driftwarden.properties.rules.elements import get_element
from driftwarden.remediation.write.dependents import Dependent
from driftwarden.remediation.write.scope import find_side_effects, list_written_paths
from driftwarden.scan.resource.expected import ExpectedState
from driftwarden.secrets.output.findings import build_finding
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import unwrap_secrets


class WriteCheck(NamedTuple):
    """The result of comparing one read of a resource with the write before it.

    Attributes:
        remaining: The redacted differences that remain. Empty if the write has taken effect.
        side_effects: A message that names the properties that changed without being written, or "".
        is_contradicted: Whether a remaining value is neither the old value nor the value that was sent.
            Eventual consistency cannot explain that.
    """

    remaining: tuple[Finding, ...]
    side_effects: str
    is_contradicted: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class WriteVerifier:
    """Checks reads of a resource against the expected result of one write. Contains resolved secrets.

    Attributes:
        before: Live properties before the write.
        desired: All properties as they should be afterwards.
        drifted: Paths of all differences before the write, including those that are not reverted.
        sent: Names of the top-level properties that were sent.
        removed: Paths of the undeclared values that were removed.
        from_snapshot: The reverted differences whose expected value comes from the snapshot. A comparison
            with `baseline` cannot show them, so they are checked separately.
        dependents: The changes that AWS requires together with the reverted values, as the plan showed them.
    """

    record: ResourceState
    baseline: ResolvedBaseline
    context: ComparisonContext
    before: Properties = field(repr=False)
    desired: Properties = field(repr=False)
    drifted: frozenset[PropertyPath] = field(repr=False)
    sent: frozenset[str]
    removed: frozenset[PropertyPath] = field(repr=False)
    from_snapshot: tuple[Difference, ...] = ()
    dependents: Sequence[Dependent] = ()

    def verify(self, after: Properties) -> WriteCheck:
        """Compare the properties that were read after the write with the expected result.

        A side effect is a change to a value that was not written. It also counts as a remaining difference if
        it creates new drift, or changes a drifted value that was not selected for the revert.
        """
        remaining = self._list_unapplied_values(after)
        unapplied_paths = _list_paths(remaining)
        drift_after = self._find_drift(after)
        remaining += self._list_unapplied_removals(drift_after, unapplied_paths)
        for item in self._iter_unchanged_values(after, drift_after):
            if not overlaps(item.path, _list_paths(remaining)):
                remaining.append(item)

        written = list_written_paths(self.record, self.before, self.desired)
        before = self.before or after  # A recreated resource had no earlier values to compare with.
        effects = find_side_effects(self.record, self.context, before, after, written)
        drifted_paths = [*self.drifted, *_list_paths(drift_after)]
        for effect in effects:
            if overlaps(effect.path, drifted_paths) and not overlaps(effect.path, unapplied_paths):
                remaining.append(effect)

        return WriteCheck(
            side_effects=self._describe_side_effects(effects),
            remaining=tuple(map(self._redact, remaining)),
            is_contradicted=self._is_contradicted(after, remaining),
        )

    def _list_unapplied_values(self, after: Properties) -> list[Difference]:
        sent = {key: value for key, value in self.desired.items() if key in self.sent}
        differences = find_differences(self.record, sent, after, self.context)
        return [item for item in differences if item.kind is Kind.MODIFIED and item.path[0] in sent]

    def _list_unapplied_removals(
        self, drift_after: list[Difference], listed: list[PropertyPath]
    ) -> list[Difference]:
        left = [item for item in drift_after if item.path in self.removed and item.path not in listed]
        if not left:
            return []
        # A removal can write a value that also differs from the baseline, such as the one from the snapshot.
        # That difference is intended, so it does not count.
        intended = self._find_drift(self.desired)
        return [item for item in left if item not in intended]

    def _iter_unchanged_values(
        self, after: Properties, drift_after: list[Difference]
    ) -> Iterator[Difference]:
        """Yield the values that the write should have changed, but that the read `after` shows unchanged.

        This checks `from_snapshot` and `dependents`, which a comparison with `baseline` can miss.
        """
        for item in self.from_snapshot:
            if repr(self._get_element(self.before, item.path)) == repr(self._get_element(after, item.path)):
                yield item

        for dependent in self.dependents:
            current = get_setting(self.record.resource_type, after, dependent.path)
            if dependent.value is UNKNOWN or current != dependent.live:
                continue
            # AWS can go on returning a field that no longer applies, which matters only if it is drift.
            if dependent.value is not ABSENT or overlaps(dependent.path, _list_paths(drift_after)):
                yield dependent.to_difference()

    def _describe_side_effects(self, effects: Sequence[Difference]) -> str:
        if not effects:
            return ""
        names = ", ".join(format_path(self._redact(effect).path) for effect in effects)
        return f"these properties also changed during the update, outside the plan: {names}"

    def _is_contradicted(self, after: Properties, remaining: Sequence[Difference]) -> bool:
        if not remaining:
            return False

        paths = _list_paths(remaining)
        desired = unwrap_secrets(self.desired)
        # With no written paths to exclude, this lists every change between the two reads.
        for change in find_side_effects(self.record, self.context, self.before, after, ()):
            if not overlaps(change.path, paths):
                continue
            old_value = self._get_element(self.before, change.path)
            desired_value = self._get_element(desired, change.path)
            if not _is_between(old_value, desired_value, self._get_element(after, change.path)):
                return True
        return False

    def _get_element(self, properties: Properties, path: PropertyPath) -> Any:
        return get_element(self.record.resource_type, properties, path)

    def _find_drift(self, live: Properties) -> list[Difference]:
        """Compare `live` with the expected values as a scan would, and return the unsuppressed differences.

        Values that other stacks declare are suppressed, so they are left out.
        """
        expected = ExpectedState(record=self.record, baseline=self.baseline)
        return [item for item in expected.compare(live, self.context) if not item.suppression]

    def _redact(self, difference: Difference) -> Finding:
        return build_finding(difference, self.baseline, self.record)


def _list_paths(differences: Sequence[Difference]) -> list[PropertyPath]:
    return [item.path for item in differences]


def _is_between(before: Any, desired: Any, after: Any) -> bool:
    """Return whether `after` could be an update in progress: each part has its old or its desired value.

    For example, RDS lists both the old and the new security group while it switches between them.
    """
    sides = (before, desired, after)
    if all(isinstance(side, Mapping) for side in sides):
        return all(
            _is_between(before.get(key, ABSENT), desired.get(key, ABSENT), after.get(key, ABSENT))
            for key in {*before, *desired, *after}
        )
    if all(isinstance(side, list) for side in sides):
        keeps_shared = all(item in after for item in before if item in desired)
        return keeps_shared and all(item in before or item in desired for item in after)
    return after in (before, desired)
