"""Determines why a scan no longer reports a finding. A finding closes only if the scan confirms it."""

from __future__ import annotations

import hashlib
import json
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final

from driftwarden.compare.siblings.other_stacks import find_foreign_attachments
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.ignore_rules import FileRule
from driftwarden.core.keyed_lists import index_entries, list_changed_keys
from driftwarden.core.model import (
    ABSENT,
    NO_OTHER_STACKS,
    Acceptance,
    NotComparedCause,
    OtherStacks,
    ResourceState,
)
from driftwarden.reports.document import ChangeEntry, ScanReport
from driftwarden.reports.history.model import (
    COVERAGE_GAP_ID,
    SCAN_FAILURE_ID,
    Expectation,
    FindingState,
    TrackedFinding,
)
from driftwarden.resources.registry import find_parent_type, get_declaration
from driftwarden.secrets import MASK
from driftwarden.secrets.credentials import mask_credentials
from driftwarden.secrets.redact import Redactor

_DIGEST_LENGTH: Final = 6
"""Long enough to detect a change. Secrets are redacted before hashing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ScanInputs:
    """The state and settings that a scan used. They are not redacted, so they must not be stored.

    Attributes:
        records: The stack's resources by logical id.
        rules: The rules of the ignore file; None if the scan failed before reading it.
        ignores_undeclared: Whether the `undeclared` setting is `ignore`.
        lacks_acceptances: Whether the accepted values could not be loaded.
    """

    records: Mapping[str, ResourceState] = field(default_factory=dict, repr=False)
    other_stacks: OtherStacks = NO_OTHER_STACKS
    rules: tuple[FileRule, ...] | None = None
    ignores_undeclared: bool = False
    lacks_acceptances: bool = False
    redactor: Redactor = field(default_factory=Redactor)


class ScanEvidence:
    """A scan's report and inputs, used to decide whether and why a tracked finding closed."""

    def __init__(self, document: ScanReport, inputs: ScanInputs | None = None) -> None:
        self.document = document
        self.inputs = inputs or ScanInputs()
        self._listed: set[str] = set()
        self._causes: dict[str, NotComparedCause] = {}
        self._ignored: dict[str, list[str]] = defaultdict(list)
        self._unproven: dict[str, list[str]] = defaultdict(list)
        self._changes: dict[tuple[str, str], ChangeEntry] = {}
        if (report := document.report) is None:
            return
        self._causes = {entry.logical_id: entry.cause for entry in report.not_compared}
        self._listed = {entry.logical_id for entry in (*report.clean, *report.drifted, *report.not_compared)}
        for entry in (*report.not_supported, *report.skipped, *report.deleted):
            self._unproven[entry.logical_id].append("")
        for group in (report.drifted, report.appeared):
            for changed in group:
                self._unproven[changed.logical_id] += [change.path for change in changed.changes]
                self._changes |= {(changed.logical_id, change.path): change for change in changed.changes}
        for masked in report.masked:
            self._unproven[masked.logical_id] += masked.paths
        for partly in report.partly_compared:
            self._unproven[partly.logical_id] += [item.path for item in partly.paths]
        for ignored in report.ignored:
            self._ignored[ignored.logical_id] += [change.path for change in ignored.changes]

    def was_compared(self, logical_id: str, path: str = "") -> bool:
        """Return whether the scan could have seen a difference at a dotted path of a resource."""
        document = self.document
        if document.report is None or not document.covers(logical_id):
            return False
        if logical_id not in self._listed:
            is_scan_health = logical_id in (SCAN_FAILURE_ID, COVERAGE_GAP_ID)
            return is_scan_health or NotComparedCause.UNREADABLE_MAP not in self._causes.values()
        cause, record = self._causes.get(logical_id), self.inputs.records.get(logical_id)
        if cause in (None, NotComparedCause.READ_FAILED) and logical_id in document.uncompared_paths:
            return not any(_overlaps(path, other) for other in document.uncompared_paths[logical_id])
        if cause is NotComparedCause.UNRESOLVED_TOKEN and record:
            return "{{resolve:" not in repr(_get_value(record.properties, path))
        return cause is None

    def is_in_scope(self, finding: TrackedFinding) -> bool:
        """Return whether this scan covered an open finding, or confirmed that a closed one is absent."""
        if not finding.is_open:
            # A closure is alerted late only if this scan confirms it.
            lacks_snapshot = finding.from_snapshot and self.document.snapshot_reset
            return self._is_absent(finding) and not lacks_snapshot and not self._is_ignored(finding)
        return (
            self.document.covers(finding.logical_id)
            or (finding.logical_id == SCAN_FAILURE_ID and self.document.error is not None)
            or (finding.logical_id == COVERAGE_GAP_ID and bool(self._causes))
        )

    def get_expectation(self, logical_id: str, path: str) -> Expectation | None:
        """Return digests of the sources of a path's expected value, or None for an unknown resource."""
        if (record := self.inputs.records.get(logical_id)) is None:
            return None
        declared = _get_declared(record, path)
        can_be_attached = bool(path) and (declared is ABSENT or isinstance(declared, list))
        entries, change = self._digest_entries(logical_id, path), self._changes.get((logical_id, path))
        keys = _list_differing_keys(change) if change else []
        return Expectation(
            resource=self._digest(record.physical_id),
            declared=self._digest(declared),
            entries={key: entries.get(key, "") for key in map(self._digest, keys)},
            attachments=self._digest(self._find_attachments(record, path) if can_be_attached else ABSENT),
            captured=self._digest(_get_masked_value(record, record.observed or {}, path)),
            accepted=self._digest(repr(found) if (found := _find_acceptances(record, path)) else ABSENT),
            snapshot=self.document.snapshot_id,
            ignores_undeclared=self.inputs.ignores_undeclared,
        )

    def get_accepting_principal(self, finding: TrackedFinding) -> str:
        """Return who last accepted a value at the path of an accepted finding, redacted."""
        acceptances = _find_acceptances(self.inputs.records[finding.logical_id], finding.path)
        return self.inputs.redactor.sanitize_text(max(acceptances, key=lambda a: a.accepted_at).accepted_by)

    def explain_absence(self, finding: TrackedFinding) -> FindingState:
        """Return the new state of an open or ignored finding that the scan did not report."""
        name, path = finding.logical_id, finding.path
        if self._is_ignored(finding):
            return FindingState.IGNORED
        if not self._is_absent(finding):
            return FindingState.UNKNOWN
        if not finding.type:
            return FindingState.RESOLVED
        if name not in self._listed:
            return FindingState.REMOVED
        now = self.get_expectation(name, path) or Expectation()
        return self._compare_expectations(finding, finding.expectation or now, now)

    def _is_ignored(self, finding: TrackedFinding) -> bool:
        return any(
            _is_related(finding.type, finding.path, other) for other in self._ignored[finding.logical_id]
        )

    def _is_absent(self, finding: TrackedFinding) -> bool:
        """Return whether the path was compared, and nothing around or inside it differs or is masked."""
        name, path = finding.logical_id, finding.path
        if self.inputs.lacks_acceptances and finding.expectation and finding.expectation.accepted:
            return False
        return self.was_compared(name, path) and not any(
            _is_related(finding.type, path, other) for other in self._unproven[name]
        )

    def _compare_expectations(
        self, finding: TrackedFinding, before: Expectation, now: Expectation
    ) -> FindingState:
        if now.resource != before.resource:
            return FindingState.REPLACED
        if now.accepted and now.accepted != before.accepted:
            return FindingState.ACCEPTED
        if (
            now.ignores_undeclared
            and not before.ignores_undeclared
            and (finding.from_snapshot or not now.declared)
        ):
            return FindingState.IGNORED
        # Once cdkd has captured an undeclared edit, only the snapshot knows the earlier value.
        needs_snapshot = finding.from_snapshot or (now.captured != before.captured and not now.declared)
        has_snapshot = not self.document.snapshot_reset and before.snapshot in ("", now.snapshot)
        if needs_snapshot and not has_snapshot and now.declared == before.declared:
            return FindingState.UNKNOWN
        is_declared = now.declared != before.declared
        if before.entries and (entries := self._digest_entries(finding.logical_id, finding.path)):
            is_declared = any(entries.get(key, "") != digest for key, digest in before.entries.items())
        is_declared = is_declared or now.attachments not in ("", before.attachments)
        return FindingState.DECLARED if is_declared else FindingState.RESOLVED

    def _digest_entries(self, logical_id: str, path: str) -> dict[str, str]:
        record = self.inputs.records.get(logical_id)
        entries = index_entries(_get_masked_value(record, record.properties, path)) if record else {}
        return {self._digest(key): self._digest(entry) for key, entry in entries.items()}

    def _find_attachments(self, record: ResourceState, path: str) -> Any:
        """Return the properties of the resources in any stack that attach to `record`, or ABSENT."""
        service = record.resource_type.rpartition("::")[0] + "::"
        foreign = find_foreign_attachments(record, path.partition(".")[0], self.inputs.other_stacks)
        own = {
            other.logical_id: other.properties
            for identifier in (record.physical_id, str(record.attributes.get("Arn")))
            for other in self._referrers.get(identifier, ())
            if other is not record and other.resource_type.startswith(service)
        }
        return (
            own | {f"{other.stack.name}/{other.logical_id}": other.properties for other in foreign} or ABSENT
        )

    @cached_property
    def _referrers(self) -> Mapping[str, list[ResourceState]]:
        referrers = defaultdict(list)
        for record in self.inputs.records.values():
            for text in _iter_top_level_strings(record):
                referrers[text].append(record)
        return referrers

    def _digest(self, value: Any) -> str:
        if value is ABSENT:
            return ""
        text = json.dumps(self.inputs.redactor.redact(value), sort_keys=True, default=repr)
        return hashlib.sha256(text.encode()).hexdigest()[:_DIGEST_LENGTH]


def _list_differing_keys(change: ChangeEntry) -> list[str]:
    """Return the keys of the differing entries, or [] unless the change is to a keyed list."""
    sides = change.state_value, change.aws_value
    is_keyed = all(isinstance(side, list) and index_entries(side) for side in sides if side)
    return list_changed_keys(*sides) if is_keyed else []


def _iter_top_level_strings(record: ResourceState) -> Iterator[str]:
    for value in record.properties.values():
        yield from (item for item in (value if isinstance(value, list) else [value]) if isinstance(item, str))


def _find_acceptances(record: ResourceState, path: str) -> list[Acceptance]:
    return [
        item for item in record.acceptances if _is_related(record.resource_type, path, format_path(item.path))
    ]


def _is_related(resource_type: str, path: str, other: str) -> bool:
    """Return whether two paths overlap, or are a property and a child collection with the same content."""
    parent, names = find_parent_type(resource_type), {path.partition(".")[0], other.partition(".")[0]}
    return _overlaps(path, other) or any(
        names == {collection.name, collection.unless_reported}
        for collection in (parent.children if parent else ())
        if collection.unless_reported
    )


def _overlaps(path: str, other: str) -> bool:
    """Return whether `other` contains `path` or is inside it. An empty `other` is the whole resource."""
    return not other or (bool(path) and (_contains(path, other) or _contains(other, path)))


def _contains(parent: str, path: str) -> bool:
    return path == parent or path.startswith((f"{parent}.", f"{parent}["))


def _get_declared(record: ResourceState, path: str) -> Any:
    """Return the template's value at a path, or what it derives from, such as `Code` for `CodeSha256`."""
    if (value := _get_masked_value(record, record.properties, path)) is not ABSENT:
        return value
    spec = get_declaration(record.resource_type)
    return {
        source: record.properties[source]
        for name, sources in (spec.derived_from.items() if spec else ())
        for source in sources
        if _contains(name, path) and source in record.properties
    } or ABSENT


def _get_masked_value(record: ResourceState, values: Mapping[str, Any], path: str) -> Any:
    """Mask credentials by name: the redactor skips short ones, which a digest would reveal to guessing."""
    relevant = {name: value for name, value in values.items() if _contains(name, path)}
    return _get_value(mask_credentials(relevant, (), record.resource_type, lambda _: MASK), path)


def _get_value(value: Any, path: str) -> Any:
    """Return the value at a dotted path, or the list or text that the path leads into, or ABSENT."""
    if not isinstance(value, Mapping):
        return ABSENT if value is None else value
    # Keys can contain dots, so the path cannot be split.
    key = max((key for key in value if _contains(key, path)), key=len, default=None)
    if key is None:
        return ABSENT
    return value[key] if key == path else _get_value(value[key], path[len(key) + 1 :])
