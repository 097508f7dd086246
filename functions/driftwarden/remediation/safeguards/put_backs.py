"""Hold back a removal if the value that it may replace could not be put back.

For example, a role's policy `app` is deleted and `fix` is added. If `app` cannot be put back, `fix` stays.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import TypeAlias

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import overlaps
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.model.items import ItemKey, PlanItem
from driftwarden.remediation.model.plan import RefusedResource
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.safeguards.replacements import find_required_put_backs

_Items: TypeAlias = Iterable[tuple[str, PlanItem]]


class PutBackTracker:
    """Tracks the put-backs on which the removals of one revert depend. A refused one counts as failed.

    Attributes:
        dependencies: By removal, its put-backs.
    """

    def __init__(
        self, context: ComparisonContext, items: _Items, refused: Iterable[RefusedResource] = ()
    ) -> None:
        unwritten = [(entry.logical_id, item) for entry in refused for item in entry.changes]
        self._failed = {ItemKey(logical_id, item.path_segments) for logical_id, item in unwritten}
        self.dependencies = find_required_put_backs(context, [*items, *unwritten])

    def is_independent_removal(self, item: ItemKey) -> bool:
        """Return whether an item is a removal that waits for no put-back."""
        return self.dependencies.get(item) == []

    def record(self, logical_id: str, status: RevertStatus, remaining: Collection[PropertyPath]) -> None:
        """Record a resource's result. A put-back has succeeded only if a read confirmed it.

        `remaining` has the paths that still differ. If a failed result has none, all its put-backs failed.
        """
        if status is RevertStatus.REVERTED:
            return
        for put_backs in self.dependencies.values():
            for name, path in put_backs:
                if name == logical_id and (not remaining or overlaps(path, remaining)):
                    self._failed.add(ItemKey(name, path))

    def find_blocked(self, logical_id: str) -> dict[PropertyPath, str]:
        """Return a reason, by printed path, for each removal of a resource whose put-back has failed."""
        reasons = {}
        for (name, path), put_backs in self.dependencies.items():
            if name != logical_id:
                continue
            if failed := [put_back for put_back in put_backs if put_back in self._failed]:
                replaced = " and ".join(format_path((other, *other_path)) for other, other_path in failed)
                reasons[path] = (
                    f"{format_path(path)} was kept, because it may have replaced {replaced}, which was not "
                    "restored. Restore the missing value first, or select only this finding to remove the "
                    "kept value anyway"
                )
        return reasons
