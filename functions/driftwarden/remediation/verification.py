"""Check a resource's properties after a write."""

from __future__ import annotations

from dataclasses import dataclass, field

from driftwarden.compare import ComparisonContext, compare
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Change, Path, Properties, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.remediation.scope import find_side_effects, list_written_paths, mask_path
from driftwarden.secrets import ResolvedBaseline, mask_changes


@dataclass(frozen=True, slots=True, kw_only=True)
class WriteVerifier:
    """The expected result of one write. Contains resolved secrets.

    Attributes:
        before: Live properties before the write.
        desired: All properties as they should be afterwards.
        sent: Names of the top-level properties that were sent.
        removed: Paths of the undeclared values that were removed.
    """

    record: ResourceState
    baseline: ResolvedBaseline
    context: ComparisonContext
    before: Properties = field(repr=False)
    desired: Properties = field(repr=False)
    sent: frozenset[str]
    removed: frozenset[Path]

    def verify(self, after: Properties) -> tuple[tuple[Change, ...], str]:
        """Return the masked differences that remain, and a message that names all side effects, or "".

        A side effect also counts as a remaining difference if it is new drift or alters unselected drift.
        """
        values = {key: value for key, value in self.desired.items() if key in self.sent}
        differences = compare(self.record, values, after, self.context).changes
        remaining = [change for change in differences if change.path[0] in values]
        old, new = (
            compare(self.record, self.baseline.values, live, self.context) for live in (self.before, after)
        )
        if left := [change for change in new.undeclared if change.path in self.removed]:
            # A removal leaves the parts that ignore rules protect.
            kept = compare(self.record, self.baseline.values, self.desired, self.context).undeclared
            remaining += [change for change in left if change not in kept]

        written = list_written_paths(self.record, self.before, self.desired)
        effects = find_side_effects(self.record, self.context, self.before, after, written)
        drift = [change.path for change in (*old.changes, *old.undeclared, *new.changes, *new.undeclared)]
        listed = [change.path for change in remaining]
        harmful = [
            self._mask_side_effect(effect)
            for effect in effects
            if overlaps(effect.path, drift) and not overlaps(effect.path, listed)
        ]
        names = ", ".join(
            format_path(mask_path(effect.path, self.record, self.baseline)) for effect in effects
        )
        message = f"also changed during the update, outside the plan: {names}" if effects else ""
        return (*mask_changes(remaining, self.baseline, self.record), *harmful), message

    def _mask_side_effect(self, effect: Change) -> Change:
        # Both sides were read from AWS, so both are masked as live values.
        sides = [Change(path=effect.path, aws=value) for value in (effect.state, effect.aws)]
        old, new = mask_changes(sides, self.baseline, self.record)
        return Change(path=new.path, state=old.aws, aws=new.aws)
