"""Select resources or property paths to scan, accept or revert."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import field, replace
from typing import Final

from driftwarden.errors import UsageError
from driftwarden.frozen import dataclass
from driftwarden.ignore import path_of
from driftwarden.model import Change, Finding, IgnoredChange, Outcome, Path
from driftwarden.wording.paths import dotted

NOT_CHOSEN: Final = "not selected"


@dataclass(frozen=True, slots=True, kw_only=True)
class Choice:
    """Selected paths by logical id. No paths selects the whole resource; no ids selects all resources."""

    paths: Mapping[str, tuple[Path, ...]] = field(default_factory=dict)

    @classmethod
    def of(cls, texts: Iterable[str]) -> Choice:
        """Parse `LOGICAL_ID` and `LOGICAL_ID:PATH` arguments. Raises UsageError for any other form."""
        found: dict[str, tuple[Path, ...]] = {}
        whole: set[str] = set()
        for text in texts:
            name, colon, path = text.partition(":")
            if not name or (colon and not path):
                raise UsageError(f"{text!r} is not a valid selector: use LOGICAL_ID or LOGICAL_ID:PATH.")
            if not colon:
                whole.add(name)
            found[name] = (*found.get(name, ()), *([read_path(path)] if colon else []))
        return cls(paths={name: () if name in whole else paths for name, paths in found.items()})

    def __bool__(self) -> bool:
        return bool(self.paths)

    def takes(self, logical_id: str) -> bool:
        """Return whether any part of a resource is selected."""
        return not self.paths or logical_id in self.paths

    def covers(self, logical_id: str, path: Path) -> bool:
        """Return whether a path or one of its ancestors is selected."""
        if not self.paths:
            return True
        chosen = self.paths.get(logical_id)
        return chosen is not None and (not chosen or any(path[: len(one)] == one for one in chosen))

    def narrowed(self, finding: Finding) -> Finding:
        """Move a finding's unselected changes to `ignored`, so that remediation skips them."""
        aside = [
            IgnoredChange(change=change, reason=NOT_CHOSEN)
            for change in (*finding.changes, *finding.appeared)
            if not self.covers(finding.logical_id, change.path)
        ]
        if not aside:
            return finding
        changes = self._kept(finding, finding.changes)
        outcome = finding.outcome
        if outcome is Outcome.DRIFTED and not changes:
            outcome = Outcome.CLEAN if finding.cause is None else Outcome.NOT_COMPARED
        return replace(
            finding,
            outcome=outcome,
            changes=changes,
            appeared=self._kept(finding, finding.appeared),
            ignored=(*finding.ignored, *aside),
        )

    def missed(self, findings: Iterable[Finding]) -> Iterator[str]:
        """Yield a message for each selected path without a change, suggesting a changed ancestor."""
        for finding in findings:
            differing = [change.path for change in (*finding.changes, *finding.appeared)]
            differing += [one.change.path for one in finding.ignored]
            for path in self.paths.get(finding.logical_id, ()):
                if any(found[: len(path)] == path for found in differing):
                    continue
                above = [dotted(found) for found in differing if path[: len(found)] == found]
                near = f"; the change is reported at {above[0]}: select that path" if above else ""
                yield f"nothing differs at {finding.logical_id}:{dotted(path)}{near}"

    def _kept(self, finding: Finding, changes: Iterable[Change]) -> tuple[Change, ...]:
        return tuple(change for change in changes if self.covers(finding.logical_id, change.path))


EVERYTHING: Final = Choice()


def read_path(text: str) -> Path:
    """Parse a property path in report notation. Raises UsageError if it is invalid."""
    found = path_of(text)
    if not found:
        raise UsageError(f"The path {text!r} is invalid; quote segments that contain dots or brackets.")
    return found
