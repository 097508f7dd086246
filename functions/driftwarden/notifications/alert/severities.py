"""Severity lookup for the findings in a report."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.document import ResourceEntry, SeverityEntry, StackObject

_MAX_TEXT_LENGTH: Final = 255
_UNCLASSIFIED_RANK: Final = len(SeverityLevel)


class SeverityIndex:
    """The severities in a report, indexed by logical id and dotted property path."""

    def __init__(self, report: StackObject) -> None:
        self._severities: dict[tuple[str, str | None], SeverityEntry] = {}
        self._potential_levels: dict[str, SeverityLevel] = {}
        for entry in report.severities:
            if entry.potential_severity is not None:
                self._potential_levels[entry.logical_id] = entry.potential_severity
            else:
                self._severities.setdefault((entry.logical_id, entry.path), entry)

    def get(self, entry: ResourceEntry, path: str | None = None) -> SeverityEntry | None:
        """Return the severity of a change (or of a deletion, without `path`), or None if unclassified."""
        return self._severities.get((entry.logical_id, path))

    def get_potential_level(self, entry: ResourceEntry) -> SeverityLevel | None:
        """Return the highest severity that drift on an uncompared resource could have."""
        return self._potential_levels.get(entry.logical_id)

    def get_rank(self, entry: ResourceEntry, path: str | None = None) -> int:
        """Return a sort key that puts the most severe finding first."""
        severity = self.get(entry, path)
        return severity.level.rank if severity and severity.level else _UNCLASSIFIED_RANK

    def get_potential_rank(self, entry: ResourceEntry) -> int:
        """Return a sort key that puts the highest potential severity first."""
        severity = self.get_potential_level(entry)
        return severity.rank if severity else _UNCLASSIFIED_RANK

    def build_entries(
        self, locations: Iterable[tuple[Mapping[str, str], str | None]]
    ) -> Iterator[dict[str, Any]]:
        """Yield the alert's `severities` entries for `({logicalId, type}, path)` pairs."""
        for resource, path in locations:
            severity = self._severities.get((resource["logicalId"], path))
            if severity is not None and severity.level is not None:
                yield {
                    **resource,
                    **({"path": shorten(path, _MAX_TEXT_LENGTH)} if path is not None else {}),
                    "severity": severity.level.value,
                    "why": shorten(severity.reason, _MAX_TEXT_LENGTH),
                    "rule": severity.rule,
                    **({"controls": severity.controls} if severity.controls else {}),
                }

    def build_potential_entries(self, resources: Iterable[Mapping[str, str]]) -> Iterator[dict[str, str]]:
        """Yield the alert's potential-severity entries for uncompared resources."""
        for resource in resources:
            if (severity := self._potential_levels.get(resource["logicalId"])) is not None:
                yield {**resource, "potentialSeverity": severity.value}
