"""Keeps a critical value from becoming the expected value just because it was there at the first read.

Without a comparable earlier read, a scan normally *adopts* the undeclared live values: it stores them as
expected. That happens for a new or replaced resource, and after an upgrade of Driftwarden that reads more, or
reads in another format. But an edit can be older than that first read.

For example, the first scan of a secret finds that a function in a foreign account rotates it. That is
critical, so the snapshot expects no rotation, and the comparison that follows reports it. A harmless function
would be adopted.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath
from driftwarden.core.property_paths import get_value, overlaps, replace_value
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_element
from driftwarden.resources.spec.watched import CREATION_MARKER
from driftwarden.scan.resource.hashing import ValueEncoder, to_display_value
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.origin import DeploySignal, OriginFinder
from driftwarden.scan.snapshots.storage.document import DeploySnapshot
from driftwarden.scan.snapshots.values.undeclared_comparison import UndeclaredComparison
from driftwarden.secrets.text.references import MASK


@dataclass(frozen=True, kw_only=True)
class AdoptionFilter:
    """Removes from a resource's new snapshot the live values that must not become expected.

    Each method returns a copy of `deploy` that has the earlier value, or no value, wherever `find_origin`
    takes the live value for an edit. The comparison that follows then reports that value.

    Attributes:
        open_paths: The paths of the resource's open findings.
    """

    result: ComparedResource
    encoder: ValueEncoder
    context: ComparisonContext
    origins: OriginFinder
    open_paths: Sequence[PropertyPath]

    def filter_first_read(self, deploy: DeploySnapshot, replaced: DeploySnapshot | None) -> DeploySnapshot:
        """Return a new resource's undeclared values (`deploy`) without the critical ones, which are reported.

        If the resource replaces another, `replaced` has the old resource's values. A critical value that the
        old resource had too stays expected. If the old resource had another value, that value is expected
        instead.
        """
        old_values = _get_values(replaced)
        for item in self._compare_with(_drop_leaves(deploy.undeclared_values or {})):
            path = _find_stored_path(deploy, item.path)
            earlier = get_value(old_values, path)
            if earlier == MASK or (earlier is ABSENT and not _is_comparable(replaced, deploy, path)):
                deploy = self._filter(deploy, item, DeploySignal.FIRST_READ, ABSENT)
            elif earlier == get_value(deploy.undeclared_values, path):
                deploy = self._filter(deploy, item, DeploySignal.CORRECT_BEFORE, earlier)
            else:
                change = _replace_expected(
                    item, get_element(self.encoder.record.resource_type, old_values, item.path)
                )
                deploy = self._filter(deploy, change, DeploySignal.RESOURCE_REPLACED, earlier)
        return deploy

    def filter_new_formats(self, deploy: DeploySnapshot, stored: Properties) -> DeploySnapshot:
        """Keep a critical change from becoming expected when Driftwarden reads values in a new format.

        `deploy` has the undeclared values in the new format, and `stored` has those from before the upgrade.
        Returns `deploy` with the stored value wherever the change is critical.
        """
        for item in self._compare_with(stored):
            path = _find_stored_path(deploy, item.path)
            earlier = get_value(stored, path)
            if earlier != get_value(deploy.undeclared_values, path):
                deploy = self._filter(deploy, item, DeploySignal.NEWLY_READ, earlier)
        return deploy

    def filter_watched(
        self,
        deploy: DeploySnapshot,
        stored: DeploySnapshot | None,
        replaced: DeploySnapshot | None,
    ) -> DeploySnapshot:
        """Keep the critical value of a watched field from becoming expected when it is first read.

        A watched field is an editable field of an API response that has no template property. If `stored`
        lacks such a field and its live value is critical, the returned `deploy` expects it to be empty. If
        `stored` is None, the resource is new, and `replaced` has the values of the resource that it replaces,
        if any.
        """
        watched = self.result.watched
        if watched is None:
            return deploy
        known = {CREATION_MARKER, *_get_values(stored)}
        old_values = _get_values(replaced)

        for name, value in watched.values.items():
            if name in known or value is UNKNOWN:
                continue
            empty = watched.fields[name].empty
            # The comparison skips a field that the snapshot lacks, so None stands for one without a value.
            unedited = None if empty is ABSENT else empty
            if watched.merge(name, unedited) == value:
                continue
            signal = DeploySignal.FIRST_READ
            if stored:
                signal = DeploySignal.NEWLY_READ
            elif name in old_values and old_values[name] != _get_values(deploy).get(name):
                signal = DeploySignal.RESOURCE_REPLACED
            item = Difference(path=(name,), expected=empty, live=value)
            deploy = self._filter(deploy, item, signal, unedited)
        return deploy

    def _compare_with(self, stored: Properties) -> Iterable[Difference]:
        """Return the differences that a scan would report if the snapshot had exactly the `stored` values."""
        comparison = UndeclaredComparison(
            stored, self.encoder.record, self.result, self.encoder, self.context, is_adopted=lambda _: False
        )
        return comparison.iter_changes()

    def _filter(
        self, deploy: DeploySnapshot, item: Difference, signal: DeploySignal, earlier: Any
    ) -> DeploySnapshot:
        """Return `deploy` with `earlier` expected in place of a live value, if that value counts as an edit.

        `find_origin` decides that from `signal`. A path that is already reported is left alone, because a
        later step keeps its value out of the snapshot.
        """
        # A later step keeps the value of a finding out of the snapshot.
        reported = [*self.open_paths, *(other.path for other in self.result.differences)]
        if overlaps(item.path, reported) or self.origins.find(self.result, [item], signal).is_deploy:
            return deploy
        values = replace_value(deploy.undeclared_values, _find_stored_path(deploy, item.path), earlier)
        return deploy.model_copy(update={"undeclared_values": values})


def _get_values(deploy: DeploySnapshot | None) -> Properties:
    if deploy is None:
        return {}
    return deploy.undeclared_values or {}


def _is_comparable(old: DeploySnapshot | None, new: DeploySnapshot, path: PropertyPath) -> bool:
    """Return whether a value's absence from `old` means that the old resource did not have it.

    A snapshot omits declared values, so that holds only if the property's declaration is unchanged.
    """
    if old is None or old.undeclared_values is None:
        return False
    name = str(path[0])
    return old.declarations.get(name) == new.declarations.get(name)


def _replace_expected(item: Difference, stored: Any) -> Difference:
    unhashed = replace(item.unhashed or item, expected=to_display_value(stored))
    return replace(item, expected=stored, unhashed=unhashed)


def _find_stored_path(deploy: DeploySnapshot, path: PropertyPath) -> PropertyPath:
    """Return the path of the outermost list that contains a value, or `path` itself if there is none.

    A snapshot stores a list as a whole, so a value inside it cannot be replaced alone.
    """
    while len(path) > 1 and not isinstance(get_value(deploy.undeclared_values, path[:-1]), Mapping):
        path = path[:-1]
    return path


def _drop_leaves(values: Properties) -> dict[str, Any]:
    """Return the nested objects of `values` with all other values removed: `{A: {B: 1}}` becomes `{A: {}}`.

    Comparing the live values with that skeleton gives a difference per field, instead of one per object.
    """
    return {name: _drop_leaves(value) for name, value in values.items() if isinstance(value, Mapping)}
