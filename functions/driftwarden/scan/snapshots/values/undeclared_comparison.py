"""Finds edits of undeclared values, by comparing a read with the snapshot of an earlier scan.

For example, the snapshot has a queue's undeclared `MaximumMessageSize` as 262144, and AWS now returns 1024.
Harmless changes, such as a default that AWS filled in, are first merged into the stored values
(`undeclared_merge.py`). The size still differs after that, so it is an edit. If we can only assume that AWS
filled in a value, `find_origin` decides, so that a critical value is still reported.

The snapshot has hashes in place of secrets. It has a mask where the expected value is not known: the mask
matches any value, and a later read replaces it.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import cache
from typing import Any

from driftwarden.compare.split import find_differences
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath, ResourceState
from driftwarden.core.pairing import ListIndex
from driftwarden.core.property_paths import get_value, iter_differing_paths, overlaps, replace_value
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.explain import PathDecision, Verdict
from driftwarden.properties.rules.properties import get_root_context
from driftwarden.resources.registry import list_watched_names
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.watched import WatchedValues
from driftwarden.scan.snapshots.origin import DeploySignal, OriginFinder
from driftwarden.scan.snapshots.values.undeclared_merge import UndeclaredMerger
from driftwarden.scan.snapshots.values.undeclared_values import (
    get_template_values,
    is_outside_capture,
    read_undeclared_values,
)
from driftwarden.secrets.text.references import MASK


class UndeclaredComparison:
    """Compares one read of a resource with the undeclared values in its snapshot.

    Properties that cdkd recorded after its last stack update (its capture) are skipped, because `result` has
    already compared them.

    Args:
        undeclared_values: The values from the snapshot.
        record: The resource's declared state.
        result: The comparison of `record` with its template and with cdkd's capture.
        encoder: Replaces secrets with hashes, and restores those that match a live value.
        context: The resource's stack.
        is_adopted: Gets the differences of one value that AWS may have filled in, and returns whether to
            expect that value from now on instead of reporting it.
    """

    def __init__(
        self,
        undeclared_values: Properties,
        record: ResourceState,
        result: ComparedResource,
        encoder: ValueEncoder,
        context: ComparisonContext,
        *,
        is_adopted: Callable[[Sequence[Difference]], bool],
    ) -> None:
        self._undeclared_values = undeclared_values
        self._record = record
        self._result = result
        self._encoder = encoder
        self._context = context
        self._stored = {
            name: value
            for name, value in undeclared_values.items()
            if name not in (record.cdkd_capture or ())
        }
        self._current = read_undeclared_values(result, record)
        self._expected = self._merge(makes_assumptions=False)
        self._watched_names: set[str] = set()
        if result.watched:
            self._merge_watched(result.watched)
        self._rejected: list[Difference] = []
        if self._expected != self._current:
            self._merge_assumed(is_adopted)

    def _merge(self, *, makes_assumptions: bool) -> Any:
        record = self._record
        merger = UndeclaredMerger(
            record, self._result.live or {}, self._encoder, self._context, makes_assumptions
        )
        root = get_root_context(record.resource_type)
        return merger.merge(root, self._stored, self._current, get_template_values(self._result, record))

    def _merge_assumed(self, is_adopted: Callable[[Sequence[Difference]], bool]) -> None:
        """Decide about each new field that AWS may have filled in, but that a person could also have set.

        Its live value becomes expected if `is_adopted` agrees. Otherwise its differences are kept in
        `_rejected`, to be reported.
        """
        assumed = self._merge(makes_assumptions=True)
        # The usual comparison passes over a field that is newer than the record's schemas.
        record = replace(self._record, schema_date=date.max)
        for path in list(iter_differing_paths(self._expected, assumed, ())):
            if path[0] in self._watched_names:
                continue
            changes = list(self._compare([path], record))
            if not changes:
                item = Difference(
                    path=path, expected=get_value(self._expected, path), live=get_value(assumed, path)
                )
                changes = [self._encoder.encode_difference(item)]
            if is_adopted(changes):
                self._expected = replace_value(self._expected, path, get_value(assumed, path))
            else:
                self._rejected += changes

    def _merge_watched(self, watched: WatchedValues) -> None:
        """Update the expected values of the API response fields that have no template property.

        The resource schema lacks these "watched" fields, so each one's `WatchedField` rules decide whether a
        change is harmless and becomes expected.
        """
        # What one reader watches can be an ordinary property in Cloud Control's response.
        self._watched_names = (
            list_watched_names(self._record.resource_type) - (self._result.live or {}).keys()
        )
        for name in sorted(self._watched_names):
            stored = self._encoder.restore(self._stored.get(name, ABSENT), self._current.get(name, ABSENT))
            merged = watched.merge(name, stored)
            self._expected = replace_value(self._expected, (name,), merged)

    def iter_changes(self) -> Iterator[Difference]:
        """Yield the differences from the snapshot. Their secrets are hashed."""
        if self._result.watched:
            yield from self._iter_watched_changes(self._result.watched)
        differing = iter_differing_paths(self._expected, self._current, ())
        # `find_unknown_value_changes` follows a value that became unknown, as when its S3 object expired.
        paths = [path for path in differing if get_value(self._current, path) is not UNKNOWN]
        paths = [path for path in paths if path[0] not in self._watched_names]
        yield from self._rejected
        if paths:
            rejected_paths = [item.path for item in self._rejected]
            changes = self._compare(paths, self._record)
            yield from (item for item in changes if not overlaps(item.path, rejected_paths))

    def _compare(self, paths: Sequence[PropertyPath], record: ResourceState) -> Iterator[Difference]:
        """Yield the differences between the snapshot and the live values at `paths`, with secrets hashed.

        It uses the same rules as the comparison with the template, so a mere change of format is no
        difference.
        """
        live = {**self._current, **(self._result.live or {})}
        expected = live
        for path in paths:
            expected = replace_value(expected, path, get_value(self._expected, path))
        # The comparison guesses whether a property without an expected value is a default. We know that it
        # was unset, and None tells it so.
        expected = dict.fromkeys(live) | expected
        record = replace(record, cdkd_capture=expected)
        for item in find_differences(record, expected, live, self._context):
            if overlaps(item.path, paths):
                before = item.expected
                if before is None:
                    before = ABSENT
                yield self._encoder.encode_difference(replace(item, expected=before))

    def _iter_watched_changes(self, watched: WatchedValues) -> Iterator[Difference]:
        for name in sorted(self._watched_names):
            expected = self._expected.get(name, ABSENT)
            live = self._current.get(name, ABSENT)
            if live is not UNKNOWN and expected != live:
                is_foreign = watched.check_other_stacks(name)
                item = Difference(path=(name,), expected=expected, live=live, is_foreign=is_foreign)
                yield self._encoder.encode_difference(item)

    def iter_decisions(self, earlier: Properties) -> Iterator[PathDecision]:
        """Yield, for `explain`, an "equal" verdict for each value that matches the `earlier` snapshot."""
        for path in _iter_unchanged((), earlier, self._encoder.encode(self._current)):
            yield PathDecision(path, Verdict.EQUAL, "The live value equals the one in the snapshot.")

    def update_undeclared_values(self) -> dict[str, Any]:
        """Return the undeclared values for the next snapshot: with harmless changes, but without edits."""
        values = self._stored
        if self._expected != self._stored:
            values = self._encoder.encode_again(self._expected, self._stored)

        get_kept = cache(self._get_kept_value)  # The edited elements of a list share one path.
        for item in self._result.differences:
            # A child or another stack's element is never compared with the snapshot.
            is_foreign_element = item.parent is not None and item.is_expected and item.expected is ABSENT
            if item.kind is not Kind.ADDITION and not is_foreign_element:
                values = self._exclude_reported(values, item, get_kept)
        captured_by_cdkd = {
            name: value for name, value in self._undeclared_values.items() if name not in self._stored
        }
        return captured_by_cdkd | values

    def _exclude_reported(
        self, values: dict[str, Any], item: Difference, get_kept: Callable[[PropertyPath], Any]
    ) -> Any:
        """Return the values for the next snapshot, such that a reported edit does not become expected."""
        path: PropertyPath = self._result.mask_path(item.parent or item)
        while len(path) > 1 and not isinstance(get_value(values, path[:-1]), Mapping):
            path = path[:-1]
        if not path or not is_outside_capture(self._record, path):
            return values
        return replace_value(values, path, get_kept(path))

    def _get_kept_value(self, path: PropertyPath) -> Any:
        """Return the stored value at the path of an edit.

        If that already is the edited value, as in a first scan, it is replaced with a mask, which matches
        anything. Otherwise undoing the edit would be a new finding.
        """
        stored = get_value(self._stored, path)
        current = get_value(self._current, path)
        is_read = current is not ABSENT or get_value(self._record.properties, path) is not ABSENT
        if is_read and self._encoder.restore(stored, current) == current:
            return MASK
        return stored


def is_filled_in(
    changes: Sequence[Difference],
    result: ComparedResource,
    origins: OriginFinder,
    open_paths: Sequence[PropertyPath],
) -> bool:
    """Return whether to assume that AWS, and not a person, set a new field, so that it is not reported.

    `changes` are the differences of a field that AWS introduced recently or whose value AWS chooses. The
    answer is yes unless the value is critical or already has an open finding.
    """
    # A finding about a list, or about one of its elements, can be about another field than the new one.
    is_reported = any(
        item.path in open_paths and not isinstance(item.live, list | Mapping) for item in changes
    )
    return origins.find(result, changes, DeploySignal.FILLED_IN_BY_AWS, is_reported=is_reported).is_deploy


def _iter_unchanged(path: PropertyPath, stored: Any, live: Any) -> Iterator[PropertyPath]:
    """Yield the paths of the innermost live values that are as stored. The order of lists is ignored."""
    if live and isinstance(live, Mapping):
        for name, item in live.items():
            yield from _iter_unchanged((*path, name), get_value(stored, (name,)), item)
    elif live and isinstance(live, list) and isinstance(stored, list):
        stored_elements = ListIndex(stored)
        for index, item in enumerate(live):
            if item in stored_elements:
                yield from _iter_unchanged((*path, index), item, item)
    elif path and stored == live and live != MASK:
        yield path
