"""Carries a resource's capture across a deploy.

Suppose that someone changes a queue's undeclared `MaximumMessageSize`, and a deploy then changes only its
`DelaySeconds`. The new capture has the edited size: it has absorbed the edit. No change to the template
explains that difference between the two captures, so the earlier size stays expected.

The rule: trust the new capture only where the deploy explains it, and keep the values of open findings out of
it.

Terms:
    capture: The live values that were recorded after a deploy, and that later scans expect. cdkd captures
        some properties in its state (`record.observed`), and the scanner the others. `old.observed` and
        `new.observed` have the undeclared values of both.
    affected: The deploy changed the declaration of a property, or of one that it derives from, as
        `CodeSha256` does from `Code`. That explains a new value.
    partly affected: The property has parts that a deploy can change alone, such as environment variables.
        Only the changed parts are explained.
    rewritten: The deploy removed an affected property or replaced it whole, as it does with code. That
        explains a new value even where a finding is open.
    open finding: An edit that an earlier scan reported, and that has not ended.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from driftwarden.compare import ComparisonContext, compare
from driftwarden.compare.elements import (
    get_element,
    get_property,
    has_elements,
    replace_element,
)
from driftwarden.compare.type_rules import get_type_rules
from driftwarden.core.keyed_lists import index_entries
from driftwarden.core.model import (
    ABSENT,
    Path,
)
from driftwarden.core.property_paths import get_value, iter_differing_paths, overlaps, replace_value
from driftwarden.resources.registry import get_declaration, select_reader
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.types import ResourceType
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.snapshots.document import DeploymentSnapshot, OpenFinding
from driftwarden.scan.snapshots.redeclared import exclude_open_finding, restore_open_elements
from driftwarden.secrets import MASK
from driftwarden.secrets.aliases import get_aliases
from driftwarden.secrets.digests import digest_value


class DeploymentChange:
    """The difference between a resource's deployment in the snapshot and its current deployment."""

    def __init__(
        self,
        open_findings: Sequence[OpenFinding],
        old: DeploymentSnapshot,
        new: DeploymentSnapshot,
        encoder: ValueEncoder,
    ) -> None:
        self._open_findings = open_findings
        self._old = old
        self._new = new
        self._open_paths = [finding.path for finding in open_findings]
        self._encoder = encoder
        self._record = encoder.record

        resource_type = encoder.record.resource_type
        spec = get_declaration(resource_type) or ResourceType(name=resource_type)
        redeclared = _find_changed_keys(old.declarations, new.declarations)
        derived = {name for name, sources in spec.derived_from.items() if redeclared.intersection(sources)}
        aliases = {alias for name in redeclared for alias in get_aliases(resource_type, name)}
        self._affected_names = redeclared.union(derived, aliases)

        # `parts` is keyed by the digest of a path.
        self._changed_parts = _find_changed_keys(old.parts, new.parts)
        whole = derived.union(spec.reset_whole)
        self._partly_affected_names = {
            name for name in redeclared - whole if digest_value([name]) in new.parts
        }

        no_longer_declared = old.declarations.keys() - new.declarations.keys()
        self._rewritten_names = no_longer_declared | derived.intersection(spec.non_schema_fields)

    def apply(self, result: ResourceScanResult, context: ComparisonContext) -> DeploymentSnapshot:
        """Return the new deployment, with the earlier values that the deploy does not explain.

        Args:
            result: The scan of the new deployment.
            context: The resource's stack.
        """
        template_paths = self._list_template_paths(result)
        differing = self._list_differing()
        scanner_paths = [path for path in differing if self._is_captured_by_scanner(path)]
        cdkd_paths = [path for path in differing if not self._is_captured_by_scanner(path)]
        cdkd_paths += self._list_removed()

        # 1. Keep the earlier values that the deploy did not set. A scan cannot correct cdkd's own capture, so
        # `absorbed_paths` tells later scans where to override it.
        scanner_values = dict(self._iter_unexplained(scanner_paths, skipped=()))
        cdkd_values = dict(self._iter_unexplained(cdkd_paths, skipped=template_paths))
        absorbed = self._find_absorbed(cdkd_values, context)
        observed = self._new.observed
        for path, value in (scanner_values | absorbed).items():
            observed = replace_value(observed, path, value)

        # 2. Remove the values of open findings that the capture still has.
        reported = [item.path for item in result.differences if self._is_captured_by_scanner(item.path)]
        observed, still_open = self._keep_open_findings(observed, result, [*template_paths, *reported])
        absorbed_paths = [*absorbed, *(path for path in still_open if not self._is_captured_by_scanner(path))]

        # A field that AWS introduced after this date is no edit. The date moves only with an update.
        schema_date = self._old.schema_date
        if (
            self._affected_names or self._old.deployed_at != self._new.deployed_at
        ):  # This resource was updated.
            schema_date = self._new.schema_date
        return self._new.model_copy(
            update={
                "observed": observed,
                "schema_date": schema_date,
                "absorbed_paths": tuple(dict.fromkeys(absorbed_paths)),
                "ended_acceptances": self._old.ended_acceptances,
            }
        )

    def _list_template_paths(self, result: ResourceScanResult) -> list[Path]:
        """List the paths at which the template, and no capture, supplies the expected value."""
        record = self._record
        # A list of attributes, such as a load balancer's, declares only some of them. An open finding at
        # another attribute needs the capture's value, so leave out its list.
        parents = {path[:-1] for path in self._open_paths if not self._is_declared(path)}
        attribute_lists = {
            path
            for path in parents
            if get_property(record.resource_type, path).spec.kind is ComparisonKind.ATTRIBUTES
        }
        paths = [path for path in result.record.template_paths if path not in attribute_lists]

        # An omitted list of attachments, such as a role's policies, means that the template attaches none.
        attachments = get_type_rules(record.resource_type).detachable
        paths += [path for path in attachments if get_value(record.properties, path) is ABSENT]
        return paths

    def _keep_open_findings(
        self, observed: Any, result: ResourceScanResult, skipped: Sequence[Path]
    ) -> tuple[Any, list[Path]]:
        """Take the edits of open findings out of `observed`, so that they are still reported.

        Returns:
            The corrected capture, and the corrected paths. For a list element, that is its list's path.
        """
        resource_type = self._record.resource_type
        paths = []
        # Both captures before hashing: cdkd's values, and the live ones for the other properties.
        record = replace(self._record, observed={**(result.live or {}), **(self._record.observed or {})})
        encoder = replace(self._encoder, record=record)
        for finding in self._open_findings:
            path = finding.path
            captured = get_element(resource_type, self._new.observed, path)
            if captured is ABSENT:
                continue
            is_already_corrected = get_element(resource_type, observed, path) != captured
            if is_already_corrected or overlaps(path, skipped):
                continue

            if not self._is_declared(path):
                value = exclude_open_finding(finding, captured, encoder)
            elif self._is_captured_by_scanner(path):
                earlier = self._get_earlier_element(path, encoder)
                value = restore_open_elements(finding, captured, earlier, encoder)
            else:
                continue  # The scan checks cdkd's capture of a declared value against the template.
            if value != captured:
                observed = replace_element(resource_type, observed, path, value)
                if has_elements(get_property(resource_type, path[:-1])):
                    paths.append(path[:-1])
                else:
                    paths.append(path)
        return observed, paths

    def _get_earlier_element(self, path: Path, encoder: ValueEncoder) -> Any:
        """Return the old capture's value, or else the template's. The path can name a list element by key."""
        resource_type = self._record.resource_type
        earlier = get_element(resource_type, self._old.observed, path)
        declared = encoder.encode_value(path, get_element(resource_type, self._record.properties, path))
        if earlier is ABSENT:
            return declared
        return earlier

    def _is_captured_by_scanner(self, path: Path) -> bool:
        """Return whether the scanner, rather than cdkd, captures a path."""
        return path[0] not in (self._record.observed or ())

    def _has_open_finding(self, path: Path) -> bool:
        return overlaps(path, self._open_paths)

    def _is_declared(self, path: Path) -> bool:
        return get_element(self._record.resource_type, self._record.properties, path) is not ABSENT

    def _is_affected(self, path: Path) -> bool:
        """Return whether a changed declaration explains a new value at a path.

        For an open finding, a change elsewhere in its property is not enough. The template must declare the
        path itself, or the deploy must have rewritten the whole property.
        """
        if path[0] not in self._affected_names:
            return False
        return path[0] in self._rewritten_names or self._is_declared(path) or not self._has_open_finding(path)

    def _is_part_unchanged(self, path: Path) -> bool:
        """Return whether a path is in an affected property, but in none of the parts that changed."""
        prefixes = (digest_value(path[: depth + 1]) for depth in range(len(path)))
        return path[0] in self._partly_affected_names and self._changed_parts.isdisjoint(prefixes)

    def _keep_unchanged_parts(self, path: Path, earlier: Any) -> Any:
        """Return the captured value at an affected path, with `earlier` where the declaration did not change.

        Removals are trusted, because a deploy can overwrite the whole property.
        """
        captured = get_value(self._new.observed, path)
        if captured is ABSENT or not self._is_part_unchanged(path):
            return captured
        if digest_value(path) not in self._new.parts:
            return earlier  # The path is inside an unchanged part.

        # The path has parts of its own. In a keyed list, restore each element whose declaration is the same.
        before = index_entries(earlier)
        after = index_entries(captured)
        if not (isinstance(captured, list) and after):
            return captured
        elements = dict(after)
        for key in after:
            if key in before and self._is_part_unchanged((*path, key)):
                elements[key] = before[key]
        return list(elements.values())

    def _list_differing(self) -> list[Path]:
        """List the paths at which the two captures differ."""
        old = self._old.observed
        new = self._new.observed
        paths = [path for path in iter_differing_paths(old, new, ()) if get_value(old, path) != MASK]
        if self._old.captured_by == self._new.captured_by:
            return paths

        # One capture is cdkd's and the other the scanner's, so their formats and fields can differ. Keep only
        # the paths that both read alike, and those of open findings.
        props = select_reader(self._record).properties
        converted = {name for name, prop in props.items() if prop.convert_uncaptured}
        comparable = []
        for path in paths:
            is_in_both = ABSENT not in (get_value(old, path), get_value(new, path))
            has_same_format = is_in_both and path[0] not in converted and not self._is_declared(path)
            if has_same_format or self._has_open_finding(path):
                comparable.append(path)
        return comparable

    def _list_removed(self) -> list[Path]:
        """List the declared values that cdkd's new capture lacks, if they were captured or reported before.

        Someone may have removed them. The new capture alone would suggest that AWS never returns them.
        """
        if self._old.captured_by != "cdkd":
            return []
        record = self._record
        paths = [*self._open_paths, *((name,) for name in self._old.captured_names)]
        declared = [path for path in paths if get_value(record.properties, path) is not ABSENT]
        return [path for path in declared if get_value(record.baseline, path) is ABSENT]

    def _iter_unexplained(self, paths: Iterable[Path], skipped: Sequence[Path]) -> Iterator[tuple[Path, Any]]:
        """Yield the earlier value at each of the `paths` that the deploy did not set."""
        for path in paths:
            value = self._get_earlier_value(path)
            if self._is_affected(path):
                value = self._keep_unchanged_parts(path, value)
            if value != get_value(self._new.observed, path) and not overlaps(path, skipped):
                yield path, value

    def _find_absorbed(self, values: Mapping[Path, Any], context: ComparisonContext) -> dict[Path, Any]:
        """Keep the earlier values that differ in meaning from cdkd's new capture."""
        if not values:
            return {}
        capture = self._record.baseline
        earlier = capture
        for path, value in values.items():
            earlier = replace_value(earlier, path, self._encoder.restore(value, get_value(capture, path)))
        # None tells the comparison that a property was unset, so it does not guess whether it is a default.
        earlier = {**dict.fromkeys(capture), **earlier}
        record = replace(self._record, observed=earlier, schema_date=self._old.schema_date)
        result = compare(record, earlier, capture, context)
        differing = [change.path for change in (*result.changes, *result.undeclared)]
        return {path: value for path, value in values.items() if overlaps(path, differing)}

    def _get_earlier_value(self, path: Path) -> Any:
        """Return the value that was expected before the deploy: the old capture's, or else the template's."""
        value = get_value(self._old.observed, path)
        if value in (ABSENT, MASK):
            value = self._encoder.encode_value(path, get_value(self._record.properties, path))
        if value is ABSENT or not value:
            return value
        is_set_by_other_resources = overlaps(path, get_type_rules(self._record.resource_type).owned_by)
        if (
            not is_set_by_other_resources
            or self._is_captured_by_scanner(path)
            or self._has_open_finding(path)
        ):
            return value

        # The deploy may have changed or deleted the resource that attached the earlier value, so expect
        # only what is still there.
        captured = get_value(self._new.observed, path)
        if isinstance(value, list) and isinstance(captured, list):
            return [item for item in value if item in captured]
        return captured


def _find_changed_keys(old: Mapping[str, str], new: Mapping[str, str]) -> set[str]:
    return {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}
