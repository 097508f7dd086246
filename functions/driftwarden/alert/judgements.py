"""Severity lookup for the findings in a report."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.model import Level
from driftwarden.report.document import ResourceEntry, SeverityEntry, StackObject
from driftwarden.wording.excerpt import shorten

_WORDS: Final = 255
_LAST: Final = len(Level)


class Judgements:
    """The severities in a report, indexed by logical id and dotted property path."""

    def __init__(self, report: StackObject) -> None:
        self._found: dict[tuple[str, str | None], SeverityEntry] = {}
        self._hidden: dict[str, Level] = {}
        for entry in report.severities:
            if entry.may_hide is not None:
                self._hidden[entry.logical_id] = entry.may_hide
            else:
                self._found.setdefault((entry.logical_id, entry.path), entry)

    def on(self, entry: ResourceEntry, path: str | None = None) -> SeverityEntry | None:
        """Return the severity of a change (or of a deletion, without `path`), or None if unclassified."""
        return self._found.get((entry.logical_id, path))

    def may_hide(self, entry: ResourceEntry) -> Level | None:
        """Return the highest severity that drift on an uncompared resource could have."""
        return self._hidden.get(entry.logical_id)

    def rank(self, entry: ResourceEntry, path: str | None = None) -> int:
        """Return a sort key that puts the most severe finding first."""
        found = self.on(entry, path)
        return found.level.rank if found and found.level else _LAST

    def rank_hidden(self, entry: ResourceEntry) -> int:
        """Return a sort key that puts the highest potential severity first."""
        found = self.may_hide(entry)
        return found.rank if found else _LAST

    def entries(self, places: Iterable[tuple[Mapping[str, str], str | None]]) -> Iterator[dict[str, Any]]:
        """Yield the alert's `severities` entries for `({logicalId, type}, path)` pairs."""
        for head, path in places:
            found = self._found.get((head["logicalId"], path))
            if found is not None and found.level is not None:
                yield {
                    **head,
                    **({"path": shorten(path, _WORDS)} if path is not None else {}),
                    "severity": found.level.value,
                    "why": shorten(found.reason, _WORDS),
                    "rule": found.rule,
                    **({"controls": found.controls} if found.controls else {}),
                }

    def hidden_entries(self, heads: Iterable[Mapping[str, str]]) -> Iterator[dict[str, str]]:
        """Yield the alert's potential-severity entries for uncompared resources."""
        for head in heads:
            if (found := self._hidden.get(head["logicalId"])) is not None:
                yield {**head, "mayHide": found.value}
