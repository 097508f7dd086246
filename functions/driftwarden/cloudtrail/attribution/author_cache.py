"""Shares one `AuthorFinder` among the rules with `by` that a scan of a stack evaluates."""

import threading
from collections.abc import Callable

from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.core.findings import Finding
from driftwarden.core.model import StackState
from driftwarden.core.stacks import StackRef
from driftwarden.findings.model.author import Author


class AuthorCache:
    """Provides `ScanSettings.find_author`, with one `AuthorFinder` for each scanned state. Thread-safe.

    Args:
        create_finder: Called when a rule first needs an author, which is after the stack was read.
    """

    def __init__(self, create_finder: Callable[[StackState], AuthorFinder]) -> None:
        self._create_finder = create_finder
        self._finders: dict[StackRef, AuthorFinder] = {}
        self._lock = threading.Lock()

    def find(self, state: StackState, finding: Finding) -> Author:
        """See `AuthorFinder.find`."""
        with self._lock:
            finder = self._finders.get(state.ref)
            if finder is None or finder.state is not state:
                finder = self._create_finder(state)
                self._finders[state.ref] = finder
            return finder.find(finding)
