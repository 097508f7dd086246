"""Ask CloudTrail who made the edits that a plan undoes.

CloudTrail is late, so the scan that found an edit may not have stored its author. For example, a responder
closes one source of a security group, and an intruder opens another. Until their records arrive, that looks
like one replaced rule.
"""

import time
from collections.abc import Callable, Collection
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.cloudtrail.attribution.removals import find_removers
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.core.errors import PublishError
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.findings.model.author import Author, Writer
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.remediation.model.items import ItemKey
from driftwarden.scan.stack import StackScanDetails
from driftwarden.secrets.by_value.redact import Redactor

_SEARCH_SECONDS: Final = 30


@dataclass(frozen=True)
class EditAuthors:
    """The authors of one scan's findings. CloudTrail is searched only for those that are not final."""

    scan: StackScanDetails
    load_history: Callable[[], FindingHistory]
    redactor: Redactor

    def differ(self, first: ItemKey, second: ItemKey) -> bool:
        """Return whether both edits have an author, and nobody may have made both."""
        own = self._list_principals(first)
        if not own:
            return False
        others = self._list_principals(second)
        return bool(others) and own.isdisjoint(others)

    def _list_principals(self, key: ItemKey) -> set[str]:
        if key not in self._principals:
            author = self.find(key)
            writers = author.writers if author else ()
            self._principals[key] = {writer.key for writer in writers}
        return self._principals[key]

    def find(self, key: ItemKey) -> Author | None:
        """Return the author of one edit, or None if neither the scan nor the history has it."""
        if finding := self._findings.get(key):
            return self._finder.find(finding)
        # Someone has undone the edit by hand since the request.
        for tracked in self._finder.history.findings:
            author = tracked.attribution.author
            if author and (tracked.logical_id, tracked.path) == (key.logical_id, format_path(key.path)):
                return self._finder.refresh(key.logical_id, key.path, author, tracked.timeline.last_seen)
        return None

    def find_removers(self, finding: Finding, lost: Collection[str]) -> dict[str, tuple[Writer, ...]]:
        """Return who may have removed each of a policy's lost grants, as far as that is known."""
        return find_removers(self._finder, finding, lost)

    @cached_property
    def tracked(self) -> dict[str, TrackedFinding]:
        """The history's findings by id. Raises PublishError."""
        return self.load_history().findings_by_id

    @cached_property
    def _principals(self) -> dict[ItemKey, set[str]]:
        return {}

    @cached_property
    def _findings(self) -> dict[ItemKey, Finding]:
        return {ItemKey(finding.logical_id, finding.path): finding for finding in self.scan.report.findings}

    @cached_property
    def _finder(self) -> AuthorFinder:
        try:
            history = self.load_history()
        except PublishError:
            history = FindingHistory.from_ref(self.scan.state.ref)
        return AuthorFinder(
            state=self.scan.state,
            events=EventHistory(self.scan.scanner.access.clients, time.monotonic() + _SEARCH_SECONDS),
            history=history,
            redact=self.redactor.sanitize_text,
            get_key=self.redactor.get_value_key,
        )
