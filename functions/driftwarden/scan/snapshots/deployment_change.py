"""Carries a resource's capture across a deploy.

Suppose that someone changes a queue's undeclared `MaximumMessageSize`, and a deploy then changes only its
`DelaySeconds`. The new capture has the edited size: it has absorbed the edit. No change to the template
explains that difference between the two captures, so the earlier size stays expected.

A property is "reset" if the deploy changed its declaration, or one that it derives from. Its new value is
trusted. If it has several parts (see `deployments.py`), that applies only to the parts that changed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import filterfalse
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
        self._record = record = encoder.record
        redeclared = {name for name, _ in old.declarations.items() ^ new.declarations.items()}
        spec = get_declaration(record.resource_type)
        derived = {k for k, sources in (spec.derived_from if spec else {}).items() if redeclared & {*sources}}
        aliases = {alias for name in redeclared for alias in get_aliases(record.resource_type, name)}
        self._reset = redeclared.union(derived, aliases)
        self._changed_parts = {part for part, _ in old.parts.items() ^ new.parts.items()}
        whole = derived.union(spec.reset_whole if spec else ())
        self._partly_reset = {name for name in redeclared - whole if digest_value([name]) in new.parts}
        # The deploy wrote these values, so they end even a finding that is open.
        self._rewritten = (old.declarations.keys() - new.declarations.keys()) | (
            derived & set(spec.non_schema_fields if spec else ())
        )

    def apply(self, result: ResourceScanResult, context: ComparisonContext) -> DeploymentSnapshot:
        """Return the new deployment, with the earlier values that the deploy does not explain.

        Args:
            result: The scan of the new deployment.
            context: The resource's stack.
        """
        record = self._record
        name = self._record.resource_type
        attachments = get_type_rules(name).detachable
        omitted = {path[:-1] for path in self._open_paths if not self._is_declared(path)}
        partial = {p for p in omitted if get_property(name, p).declared_kind is ComparisonKind.ATTRIBUTES}
        # At these paths, the template supplies the expected value. It has none for an omitted attribute.
        contradicted = [
            *(path for path in result.record.template_paths if path not in partial),
            *(path for path in attachments if get_value(record.properties, path) is ABSENT),
        ]
        read = dict(self._iter_unexplained(filter(self._is_read, self._list_differing()), ()))
        captured = [*filterfalse(self._is_read, self._list_differing()), *self._list_removed()]
        absorbed = self._find_absorbed(dict(self._iter_unexplained(captured, contradicted)), context)
        observed = self._new.observed
        for path, value in (read | absorbed).items():
            observed = replace_value(observed, path, value)
        reported = [item.path for item in result.differences if self._is_read(item.path)]
        observed, still_open = self._keep_open_findings(observed, result, [*contradicted, *reported])
        is_deployed = self._reset or self._old.deployed_at != self._new.deployed_at
        return self._new.model_copy(
            update={
                "observed": observed,
                "schema_date": (self._new if is_deployed else self._old).schema_date,
                "absorbed_paths": tuple(dict.fromkeys((*absorbed, *filterfalse(self._is_read, still_open)))),
                "ended_acceptances": self._old.ended_acceptances,
            }
        )

    def _keep_open_findings(
        self, observed: Any, result: ResourceScanResult, skipped: Sequence[Path]
    ) -> tuple[Any, list[Path]]:
        """Return `observed` without the findings that the deploy captured but did not declare, and where."""
        name = self._record.resource_type
        paths = []
        record = replace(self._record, observed={**(result.live or {}), **(self._record.observed or {})})
        encoder = replace(self._encoder, record=record)
        for finding in self._open_findings:
            path = finding.path
            captured = get_element(name, self._new.observed, path)
            if captured is ABSENT or get_element(name, observed, path) != captured or overlaps(path, skipped):
                continue
            if not self._is_declared(path):
                value = exclude_open_finding(finding, captured, encoder)
            elif self._is_read(path):
                earlier = get_element(name, self._old.observed, path)
                declared = encoder.encode_value(path, get_element(name, record.properties, path))
                value = restore_open_elements(
                    finding, captured, declared if earlier is ABSENT else earlier, encoder
                )
            else:
                continue
            if value != captured:
                observed = replace_element(name, observed, path, value)
                paths.append(path[:-1] if has_elements(get_property(name, path[:-1])) else path)
        return observed, paths

    def _is_read(self, path: Path) -> bool:
        """Return whether the scanner, rather than cdkd, captures a path."""
        return path[0] not in (self._record.observed or ())

    def _is_open(self, path: Path) -> bool:
        return overlaps(path, self._open_paths)

    def _is_declared(self, path: Path) -> bool:
        return get_element(self._record.resource_type, self._record.properties, path) is not ABSENT

    def _is_reset(self, path: Path) -> bool:
        if path[0] not in self._reset:
            return False
        return path[0] in self._rewritten or self._is_declared(path) or not self._is_open(path)

    def _is_part_unchanged(self, path: Path) -> bool:
        prefixes = (digest_value(path[: depth + 1]) for depth in range(len(path)))
        return path[0] in self._partly_reset and self._changed_parts.isdisjoint(prefixes)

    def _keep_unchanged_parts(self, path: Path, earlier: Any) -> Any:
        """Return the captured value at a reset path, with `earlier` where the declaration did not change.

        Removals are trusted, because a deploy can overwrite the whole property.
        """
        captured = get_value(self._new.observed, path)
        if captured is ABSENT or not self._is_part_unchanged(path):
            return captured
        if digest_value(path) not in self._new.parts:
            return earlier
        before = index_entries(earlier)
        after = index_entries(captured)
        if not (isinstance(captured, list) and after):
            return captured
        return [
            before.get(key, item) if self._is_part_unchanged((*path, key)) else item
            for key, item in after.items()
        ]

    def _list_differing(self) -> list[Path]:
        old = self._old.observed
        new = self._new.observed
        paths = [path for path in iter_differing_paths(old, new, ()) if get_value(old, path) != MASK]
        if self._old.captured_by == self._new.captured_by:
            return paths
        # Some properties are read in another format, or with other fields, once cdkd has captured them.
        props = select_reader(self._record).properties
        converted = {name for name, prop in props.items() if prop.convert_uncaptured}
        return [
            path
            for path in paths
            if self._is_open(path)
            or not (
                path[0] in converted
                or self._is_declared(path)
                or ABSENT in (get_value(old, path), get_value(new, path))
            )
        ]

    def _list_removed(self) -> list[Path]:
        """A declared value that was removed would otherwise look like one that cdkd does not capture."""
        record = self._record
        return [
            path
            for path in (*self._open_paths, *((name,) for name in self._old.captured_names))
            if self._old.captured_by == "cdkd"
            and get_value(record.properties, path) is not ABSENT is get_value(record.baseline, path)
        ]

    def _iter_unexplained(self, paths: Iterable[Path], skipped: Sequence[Path]) -> Iterator[tuple[Path, Any]]:
        """Yield the earlier value at each of the `paths` that the deploy did not set."""
        for path in paths:
            value = self._get_earlier_value(path)
            if self._is_reset(path):
                value = self._keep_unchanged_parts(path, value)
            if value != get_value(self._new.observed, path) and not overlaps(path, skipped):
                yield path, value

    def _find_absorbed(self, values: Mapping[Path, Any], context: ComparisonContext) -> dict[Path, Any]:
        """Keep the earlier values that differ in meaning from cdkd's new capture."""
        if not values:
            return {}
        earlier = capture = self._record.baseline
        for path, value in values.items():
            earlier = replace_value(earlier, path, self._encoder.restore(value, get_value(capture, path)))
        # See `CaptureComparison.iter_changes`.
        earlier = {**dict.fromkeys(capture), **earlier}
        record = replace(self._record, observed=earlier, schema_date=self._old.schema_date)
        result = compare(record, earlier, capture, context)
        differing = [change.path for change in (*result.changes, *result.undeclared)]
        return {path: value for path, value in values.items() if overlaps(path, differing)}

    def _get_earlier_value(self, path: Path) -> Any:
        value = get_value(self._old.observed, path)
        if value in (ABSENT, MASK):
            value = self._encoder.encode_value(path, get_value(self._record.properties, path))
        is_shared = overlaps(path, get_type_rules(self._record.resource_type).owned_by)
        if not is_shared or self._is_read(path) or self._is_open(path) or value is ABSENT or not value:
            return value
        # The deploy may have changed or deleted the resource that attached the earlier value.
        captured = get_value(self._new.observed, path)
        if isinstance(value, list) and isinstance(captured, list):
            return [item for item in value if item in captured]
        return captured
