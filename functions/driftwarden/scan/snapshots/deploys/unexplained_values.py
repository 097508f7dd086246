"""Finds the undeclared values that changed across a stack update, although the template does not explain it.

For example, an update changes a function's environment variable A, and the undeclared variable B has appeared
too. The update does not explain B, so the snapshot goes on expecting no B, and the edit is reported.

A value comes either from a scan's own read, or from what cdkd recorded after the update (its *capture*). The
two are returned separately, because later scans must be told where to override the capture (`absorbed.py`).
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Any, NamedTuple

from driftwarden.compare.comparison import compare
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, iter_differing_paths, overlaps, replace_value
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.registry import select_reader
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.origin import DeploySignal, OriginFinder
from driftwarden.scan.snapshots.storage.document import DeploySnapshot
from driftwarden.scan.snapshots.values.template_change import TemplateChange
from driftwarden.scan.snapshots.values.undeclared_comparison import UndeclaredComparison, is_filled_in
from driftwarden.scan.snapshots.values.undeclared_values import is_declared, is_outside_capture
from driftwarden.secrets.text.references import MASK


class EarlierValues(NamedTuple):
    """The values from before a stack update that stay expected, by path.

    Attributes:
        outside_capture: The values of the properties that cdkd does not record, which is all of
            them for CloudFormation.
        in_capture: The values that must override what cdkd recorded after the update.
    """

    outside_capture: dict[PropertyPath, Any]
    in_capture: dict[PropertyPath, Any]


@dataclass(frozen=True, kw_only=True)
class UnexplainedValueFinder:
    """Finds the undeclared values that changed across a stack update, but not because of that update.

    Those changes are edits, so their earlier values must stay expected. `old` and `new` describe the resource
    `encoder.record` before and after the update.
    """

    old: DeploySnapshot
    new: DeploySnapshot
    template: TemplateChange
    open_paths: Sequence[PropertyPath]
    encoder: ValueEncoder
    result: ComparedResource
    context: ComparisonContext
    origins: OriginFinder

    def find(self, template_paths: Sequence[PropertyPath]) -> EarlierValues:
        """Return the earlier value at each path whose change the stack update does not explain.

        cdkd's recorded values at `template_paths` are skipped, because the template already overrides them.
        """
        differing = self._list_differing()
        scanner_paths = [path for path in differing if is_outside_capture(self._record, path)]
        cdkd_paths = [path for path in differing if not is_outside_capture(self._record, path)]
        cdkd_paths += self._list_removed()

        scanner_values = dict(self._iter_unexplained(scanner_paths))
        cdkd_values = dict(
            self._iter_unexplained(path for path in cdkd_paths if not overlaps(path, template_paths))
        )
        return EarlierValues(scanner_values, self._drop_equivalent(cdkd_values))

    @property
    def _record(self) -> ResourceState:
        return self.encoder.record

    def _list_differing(self) -> list[PropertyPath]:
        """List the paths at which the old and new undeclared values differ."""
        old = self.old.undeclared_values
        new = self.new.undeclared_values
        paths = [path for path in iter_differing_paths(old, new, ()) if get_value(old, path) != MASK]
        if self.old.read_by == self.new.read_by:
            return paths

        # One read is cdkd's and the other the scanner's, so their formats and fields can differ. Keep only
        # the paths that both read alike, and those of open findings.
        props = select_reader(self._record).properties
        converted = {name for name, prop in props.items() if prop.convert_uncaptured}
        comparable = []
        for path in paths:
            is_in_both = ABSENT not in (get_value(old, path), get_value(new, path))
            has_same_format = is_in_both and path[0] not in converted and not is_declared(self._record, path)
            if has_same_format or self._has_open_finding(path):
                comparable.append(path)
        return comparable

    def _list_removed(self) -> list[PropertyPath]:
        """List the declared paths that are missing from the live values that cdkd recorded after this update.

        A path counts only if cdkd recorded it after the previous update, or if it has an open finding.
        Someone may have removed its value, which would otherwise pass for a value that AWS never returns.
        """
        if self.old.read_by != "cdkd":
            return []
        record = self._record
        paths = [*self.open_paths, *((name,) for name in self.old.baseline_names)]
        declared = [path for path in paths if get_value(record.properties, path) is not ABSENT]
        return [path for path in declared if get_value(record.baseline, path) is ABSENT]

    def _iter_unexplained(self, paths: Iterable[PropertyPath]) -> Iterator[tuple[PropertyPath, Any]]:
        """Yield the earlier value at each of the `paths` that the stack update did not set."""
        for path in paths:
            after_deploy = get_value(self.new.undeclared_values, path)
            expected = self._get_earlier_value(path)
            if path[0] in self.template.changed_properties:
                deployed = self.template.restore_unchanged_parts(path, expected, after_deploy)
                if deployed != expected and self._is_adopted(path):
                    expected = deployed
            if expected != after_deploy:
                yield path, expected

    def _is_adopted(self, path: PropertyPath) -> bool:
        """Return whether a stack update of a property explains a changed undeclared value inside it.

        If so, the new value becomes expected. A critical value needs proof: the new template must imply it,
        by omitting the field. A value with an open finding is explained only if the update wrote that very
        path.
        """
        changes = [item for item in self._changes if overlaps(item.path, [path])]
        signal = DeploySignal.PROPERTY_CHANGED
        # An update that writes this very path can replace the value of an open finding. If it leaves that
        # value, `DeployChange` takes it out of the snapshot.
        is_written = path[0] in self.template.overwritten_properties or is_declared(self._record, path)
        is_reported = self._has_open_finding(path) and not is_written
        is_implied = all(self.template.implies(item, self._values_after_deploy) for item in changes)
        # A failed update leaves its template, even for a resource that it did not reach.
        if is_implied and not is_reported and self.new.may_be_updated_since(self.old):
            signal = DeploySignal.IMPLIED_BY_TEMPLATE
        return self.origins.find(self.result, changes, signal, is_reported=is_reported).is_deploy

    @cached_property
    def _changes(self) -> list[Difference]:
        """The differences between the undeclared values from before and after the stack update.

        They are what a scan would report if the update explained none of them.
        """
        earlier = self.new.undeclared_values
        for path in self._list_differing():
            earlier = replace_value(earlier, path, self._get_earlier_value(path))
        record = replace(self._record, cdkd_capture=None, schema_date=self.old.schema_date)
        result = replace(self.result, live=self._values_after_deploy)
        is_adopted = partial(is_filled_in, result=result, origins=self.origins, open_paths=self.open_paths)
        comparison = UndeclaredComparison(
            earlier or {}, record, result, self.encoder, self.context, is_adopted=is_adopted
        )
        return list(comparison.iter_changes())

    @cached_property
    def _values_after_deploy(self) -> dict[str, Any]:
        """The unhashed values after the update: as cdkd recorded them, or else as this scan read them."""
        return {**(self.result.live or {}), **(self._record.cdkd_capture or {})}

    def _get_earlier_value(self, path: PropertyPath) -> Any:
        """Return the value to expect at a path if the stack update did not change it.

        That is the old snapshot's value, or else the current template's, or else a boolean that only the old
        template declared. Of the values that other resources attach, normally only those that remain count.
        """
        value = get_value(self.old.undeclared_values, path)
        if value in (ABSENT, MASK):
            value = self.encoder.encode_value(path, get_value(self._record.properties, path))
        if value is ABSENT:
            return self.template.find_removed_boolean(path)
        if not value:
            return value
        is_set_by_other_resources = overlaps(path, get_type_rules(self._record.resource_type).owned_by)
        if (
            not is_set_by_other_resources
            or is_outside_capture(self._record, path)
            or self._has_open_finding(path)
        ):
            return value

        # The stack update may have changed or deleted the resource that attached the earlier value, so expect
        # only what is still there.
        after_deploy = get_value(self.new.undeclared_values, path)
        if isinstance(value, list) and isinstance(after_deploy, list):
            return [item for item in value if item in after_deploy]
        return after_deploy

    def _drop_equivalent(self, values: Mapping[PropertyPath, Any]) -> dict[PropertyPath, Any]:
        """Drop the earlier values that differ only in format from what cdkd recorded after the update."""
        if not values:
            return {}
        capture = self._record.baseline
        earlier = capture
        for path, value in values.items():
            earlier = replace_value(earlier, path, self.encoder.restore(value, get_value(capture, path)))
        # None tells the comparison that a property was unset, so it does not guess whether it is a default.
        earlier = {**dict.fromkeys(capture), **earlier}
        record = replace(self._record, cdkd_capture=earlier, schema_date=self.old.schema_date)
        result = compare(record, earlier, capture, self.context)
        differing = [change.path for change in (*result.changes, *result.undeclared)]
        return {path: value for path, value in values.items() if overlaps(path, differing)}

    def _has_open_finding(self, path: PropertyPath) -> bool:
        return overlaps(path, self.open_paths)
