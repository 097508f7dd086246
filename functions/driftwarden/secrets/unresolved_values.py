"""Record which expected values could not be resolved, so that a scan reports them as not compared.

Each such path is a gap. It is fixable if its cause is `REFUSED`, as when the scanner may not read a secret.
"""

from __future__ import annotations

from collections.abc import Iterable

from driftwarden.compare.coverage import is_editable
from driftwarden.core.findings import Gap
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import (
    NotComparedCause,
    Path,
    UnknownValue,
)
from driftwarden.secrets.fetch import UnresolvedReference


class UnresolvedValues:
    """The values of one resource that could not be resolved.

    Attributes:
        problems: Why values could not be resolved, in order and without duplicates.
        gaps: The values that cannot be compared, by path.
        unavailable: For each gap that a user can fix, whether all of its references are denied or deleted.
    """

    def __init__(self, resource_type: str) -> None:
        self._type = resource_type
        self.problems: dict[UnresolvedReference, None] = {}
        self.gaps: dict[Path, Gap] = {}
        self.unavailable: dict[Path, bool] = {}

    def add_unknown_values(self, values: Iterable[UnknownValue]) -> None:
        """Record the template's unknown values."""
        for value in values:
            reason = f"{format_path(value.path)}: {value.reason}"
            self.add(UnresolvedReference(cause=value.cause, reason=reason), value.path)

    def add(self, problem: UnresolvedReference, path: Path) -> None:
        """Record why a path cannot be compared, unless nobody can edit its value.

        A path keeps its first reason, but one that the user can fix replaces it.
        """
        if not is_editable(self._type, path):
            return
        self.problems[problem] = None
        fixable = problem.cause is NotComparedCause.REFUSED
        if fixable or path not in self.gaps:
            reason = problem.reason.removeprefix(f"{format_path(path)}: ")
            self.gaps[path] = Gap(path=path, reason=reason, fixable=fixable)
        if fixable:
            self.unavailable[path] = problem.is_unavailable and self.unavailable.get(path, True)

    def add_missing_substitution(self, path: Path) -> None:
        """Record that a document uses a `${name}` variable whose value is not in the state."""
        reason = (
            f"{path[0]} needs a substitution that is missing or masked in the state, so the "
            "document is only partly compared"
        )
        self.add(UnresolvedReference(cause=NotComparedCause.UNRESOLVED_TOKEN, reason=reason), path)
