"""Keeps what AWS answered about one resource, so that a scan can compare it again without asking again."""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from driftwarden.core.errors import ReadError
from driftwarden.resources.spec.responses import ResourceDeletedError


class ResourceObservation:
    """The responses and errors of one resource's requests, including its child listings. Contains secrets.

    It has no response from a batch or an account-wide listing, which may be stale, and no error that a retry
    could clear. That includes a denial, which the check of a bucket's owner repeats to see whether it lasts.
    """

    def __init__(self, *, is_open: bool = False) -> None:
        self._answers: dict[str, Any] = {}
        self._is_open = is_open

    @contextmanager
    def open(self) -> Iterator[None]:
        """Record and replay within this block only, because a revert reuses a read and needs new answers."""
        self._is_open = True
        try:
            yield
        finally:
            self._is_open = False

    def fetch(self, request: object, send: Callable[[], Any]) -> Any:
        """Return or raise the recorded answer to a request. If there is none, call `send` to get it."""
        if not self._is_open:
            return send()
        key = json.dumps(request, default=repr)  # The `repr` of a resolved secret is a mask.
        if key not in self._answers:
            try:
                self._answers[key] = send()
            except (ReadError, ResourceDeletedError) as error:
                if isinstance(error, ResourceDeletedError) or (error.is_permanent and not error.action):
                    self._answers[key] = error
                raise
        if isinstance(answer := self._answers[key], Exception):
            raise answer
        return answer
