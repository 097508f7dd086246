"""Tracks the defaults that AWS fills in because of an edit, so that undoing the edit causes no new finding.

For example, someone switches a TCP health check to HTTP, and AWS starts to return a default matcher. The
snapshot stores that matcher as expected, so that a later edit of it is found. But when the health check goes
back to TCP, AWS drops the matcher, which would look like another edit.

So the snapshot also notes which paths had drifted when the default appeared. Once one of those paths is
restored and the matcher is gone, the snapshot expects no matcher again.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties, PropertyPath
from driftwarden.core.property_paths import get_value, iter_differing_paths, overlaps, replace_value
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.properties.rules.blocks import is_deeply_empty
from driftwarden.resources.registry import list_watched_names
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.storage.document import DeploySnapshot, EditDefault, ResourceSnapshot
from driftwarden.scan.snapshots.values.undeclared_values import (
    is_declared,
    is_outside_capture,
    read_undeclared_values,
)
from driftwarden.secrets.text.references import MASK


@dataclass(frozen=True)
class EditDefaultTracker:
    """Tracks the defaults that AWS filled in because of an edit, so that undoing the edit is no new finding.

    For example, Alice switches a health check from TCP to HTTP, and AWS adds a default matcher, which
    disappears when she switches back. `result` must already include the changes since the snapshot.
    """

    result: ComparedResource
    encoder: ValueEncoder

    def drop_undone(self, snapshot: ResourceSnapshot, deploy: DeploySnapshot) -> ResourceSnapshot | None:
        """Stop expecting the defaults that AWS removed when the edit that caused them was undone.

        Returns:
            The changed snapshot, or None if there is no such default.
        """
        own_paths = [default.path for default in snapshot.edit_defaults]
        others = [item for item in self.result.differences if not overlaps(item.path, own_paths)]
        undone = [default for default in snapshot.edit_defaults if self._is_undone(default, others)]
        if not undone:
            return None

        values = deploy.undeclared_values
        absorbed = dict.fromkeys(deploy.absorbed_paths)
        for default in undone:
            values = replace_value(values, default.path, _get_before(default))
            if not is_outside_capture(self.encoder.record, default.path):
                absorbed[default.path] = None  # cdkd has since recorded the default, so override that.
        deploy = deploy.model_copy(update={"undeclared_values": values, "absorbed_paths": (*absorbed,)})
        kept = tuple(default for default in snapshot.edit_defaults if default not in undone)
        return snapshot.model_copy(update={"deployment": deploy, "edit_defaults": kept})

    def track(
        self,
        earlier: DeploySnapshot | None,
        snapshot: ResourceSnapshot,
        side_effects: Sequence[PropertyPath],
    ) -> ResourceSnapshot:
        """Return `snapshot` with an updated list of the defaults that AWS may have added after an edit.

        A value is added to the list if it became expected since the last scan (`earlier`) while the resource
        has differences. It stays listed while one of those differences remains. The paths in `side_effects`
        are skipped, because a stack update, and not an edit, changed them.
        """
        remaining = self._list_possible_edits(self.result.differences)
        tracked = {}
        for default in snapshot.edit_defaults:
            if default.before is not None and self.encoder.is_secret(default.path, default.before):
                continue  # A stack update has made it a secret.
            if edits := tuple(path for path in default.edits if overlaps(path, remaining)):
                tracked[default.path] = default.model_copy(update={"edits": edits})

        edits = tuple(self.result.mask_path(item) for item in self.result.differences if item.path)
        if edits and earlier and snapshot.deployment:
            for path, before in self._iter_filled_in(earlier, snapshot.deployment):
                if not overlaps(path, side_effects):
                    tracked.setdefault(path, EditDefault(path=path, before=before, edits=edits))
        return snapshot.model_copy(update={"edit_defaults": tuple(tracked.values())})

    def _is_undone(self, default: EditDefault, differences: Sequence[Difference]) -> bool:
        record = self.encoder.record
        if is_declared(record, default.path) and not is_outside_capture(record, default.path):
            return False  # Dropping it from cdkd's capture would hide the removal of a declared value.
        remaining = self._list_possible_edits(differences)
        if all(overlaps(path, remaining) for path in default.edits):
            return False
        return self._is_live(default.path, _get_before(default))

    def _iter_filled_in(self, old: DeploySnapshot, new: DeploySnapshot) -> Iterator[tuple[PropertyPath, Any]]:
        """Yield (path, old value) for each expected value that AWS seems to have filled in between two scans.

        Such a value differs between the snapshots `old` and `new` and is live now, although its property's
        declaration is unchanged. The old value is None if there was none.
        """
        if old.identity != new.identity or old.undeclared_values is None:
            return
        watched_names = list_watched_names(self.encoder.record.resource_type)
        for path in iter_differing_paths(old.undeclared_values, new.undeclared_values, ()):
            name = str(path[0])
            if name in watched_names or old.declarations.get(name) != new.declarations.get(name):
                continue
            before = get_value(old.undeclared_values, path)
            after = get_value(new.undeclared_values, path)
            if MASK in (before, after) or not self._is_live(path, after):
                continue
            if before is ABSENT:
                before = None
            yield path, before

    def _list_possible_edits(self, differences: Iterable[Difference]) -> list[PropertyPath]:
        """List the paths at which an edit may still be live: those that differ or were not read."""
        unread = [gap.path for gap in self.result.resource.gaps if gap.fixable]
        return [*map(self.result.mask_path, differences), *unread]

    def _is_live(self, path: PropertyPath, stored: Any) -> bool:
        live = get_value(self._live_values, path)
        if contains_unknown(get_value(self._live_values, path[:1])):
            return False
        if stored is ABSENT:
            return live is ABSENT or is_deeply_empty(live)
        return bool(self.encoder.restore(stored, live) == live)

    @cached_property
    def _live_values(self) -> Properties:
        """The live values that the template omits, even of properties that cdkd's state file records."""
        return read_undeclared_values(self.result, replace(self.encoder.record, cdkd_capture=None))


def _get_before(default: EditDefault) -> Any:
    if default.before is None:
        return ABSENT
    return default.before
