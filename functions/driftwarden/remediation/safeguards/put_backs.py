"""Skip a removal if the declared value that it may have replaced could not be restored.

A put-back is a plan item that restores something missing. For example, a role's policy `app` was deleted and
a policy `fix` was added. If restoring `app` fails, removing `fix` would leave the role with neither policy,
so `fix` stays. `replacements.py` finds these pairs, and this module tracks them while the revert runs.

In the same way, a write that reopens access or restarts something waits for its `prerequisites.py`.
"""

from collections.abc import Collection, Iterable
from typing import TypeAlias

from driftwarden.core.formatting.names import join_names
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import overlaps
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.model.items import ItemKey, PlanItem
from driftwarden.remediation.model.plan import RefusedResource
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.safeguards.prerequisites import find_prerequisites
from driftwarden.remediation.safeguards.replacements import find_child_users, find_required_put_backs

_Items: TypeAlias = Iterable[tuple[str, PlanItem]]


def _merge(*orders: dict[ItemKey, list[ItemKey]]) -> dict[ItemKey, list[ItemKey]]:
    merged: dict[ItemKey, list[ItemKey]] = {}
    for order in orders:
        for key, earlier in order.items():
            merged[key] = list(dict.fromkeys([*merged.get(key, ()), *earlier]))
    return merged


class PutBackTracker:
    """Keeps a revert from removing an added value when the value that it may have replaced was not restored.

    For example, a role keeps its added policy if its deleted policy could not be recreated. A plan item that
    restores a missing value is called a put-back. A put-back that the plan refused counts as failed.

    Attributes:
        dependencies: For each removal, the put-backs that must succeed first.
    """

    def __init__(
        self, context: ComparisonContext, items: _Items, refused: Iterable[RefusedResource] = ()
    ) -> None:
        unwritten = [(entry.logical_id, item) for entry in refused for item in entry.changes]
        self._failed = {ItemKey(logical_id, item.path_segments) for logical_id, item in unwritten}
        written = list(items)
        self.dependencies = find_required_put_backs(context, [*written, *unwritten])
        self._users = find_child_users(context, written)
        self._prerequisites = find_prerequisites(context, written, _merge(self.dependencies, self._users))
        self._held: dict[ItemKey, str] = {}

    @property
    def order(self) -> dict[ItemKey, list[ItemKey]]:
        """For each item that waits, the items that are sent before it."""
        return _merge(self.dependencies, self._prerequisites, self._users)

    def hold(self, put_back: ItemKey, reason: str) -> None:
        """Skip a put-back that proved to be a separate edit. No removal waits for it any longer."""
        self._held[put_back] = f"{format_path(put_back.path)} was not restored, because {reason}"
        for put_backs in self.dependencies.values():
            put_backs[:] = (item for item in put_backs if item != put_back)

    def is_independent_removal(self, item: ItemKey) -> bool:
        """Return whether an item is a removal that need not wait for a missing value to be restored."""
        return self.dependencies.get(item) == []

    def record(self, logical_id: str, status: RevertStatus, remaining: Collection[PropertyPath]) -> None:
        """Record a resource's result, and note which of its missing values were not restored.

        A value counts as restored only if a read confirmed it. `remaining` has the paths that still differ.
        If it is empty although the status is not `REVERTED`, none of the resource's values count as restored.
        """
        if status is RevertStatus.REVERTED:
            return
        for put_backs in self.order.values():
            for name, path in put_backs:
                if name == logical_id and (not remaining or overlaps(path, remaining)):
                    self._failed.add(ItemKey(name, path))

    def find_blocked(self, logical_id: str) -> dict[PropertyPath, str]:
        """Return a resource's items to skip, such as a removal whose put-back has failed.

        The result maps each item's redacted path to the reason to show.
        """
        reasons = {path: reason for (name, path), reason in self._held.items() if name == logical_id}
        for (name, path), earlier in self._prerequisites.items():
            if name == logical_id and (others := {key.logical_id for key in earlier if key in self._failed}):
                names = join_names(sorted(others))
                reasons[path] = (
                    f"{format_path(path) or name} was not reverted, because that may reopen access or "
                    f"restart something while {names} still has drift. Revert that drift first, or select "
                    "only this finding"
                )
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
