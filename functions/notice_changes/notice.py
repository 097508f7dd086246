"""Starts scans for a batch of change events."""

from __future__ import annotations

import json
import time
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final

from pydantic import ValidationError

from driftwarden.clients import own_clients
from driftwarden.errors import PublishError
from driftwarden.model import StackId
from driftwarden.refusals import code_of, describe
from driftwarden.reports_bucket.bucket import AWS_FAILURES, ReportBucket
from driftwarden.reports_bucket.conditional import held
from driftwarden.reports_bucket.keys import names_key
from driftwarden.watching.names import Names
from driftwarden.watching.touches import Principals
from notice_changes.environment import ChangesEnvironment
from notice_changes.requests import bodies, requests_of
from runtime.function import logger

_FRESH: Final = 300.0
"""Resource indexes change only after a full scan, so they can be cached."""
_READERS: Final = 16

_known: Final[dict[StackId, tuple[float, Names]]] = {}


class Watcher:
    """Matches SQS messages to watched resources and invokes their scanners asynchronously."""

    def __init__(self, environment: ChangesEnvironment) -> None:
        self._environment = environment
        self._clients = own_clients()
        self._bucket = ReportBucket(
            self._clients, environment.reports_bucket, owner=environment.reports_bucket_owner
        )

    def __call__(self, event: Mapping[str, Any]) -> dict[str, Any]:
        """Process one SQS batch. Raises PublishError if loading an index or starting a scan fails."""
        messages = list(bodies(event))
        watched = self._environment.stacks
        stacks = self._names(watched) if messages else {}
        principals = Principals(
            deployers=self._environment.deployers, own=frozenset(self._environment.own_roles)
        )
        started = 0
        own = self._environment.reports_bucket_owner
        for stack, request in requests_of(messages, stacks, principals, own).items():
            for scan in request.events(stack, watched[stack]):
                started += self._start(stacks[stack].scanner, scan)
        answer = {"messages": len(messages), "scans": started}
        logger.info("Change events processed", extra={"result": answer})
        return answer

    def _names(self, wanted: Iterable[StackId]) -> dict[StackId, Names]:
        """Load the resource indexes. Stacks that were never scanned have none and are omitted."""
        with ThreadPoolExecutor(_READERS) as pool:
            found = zip(wanted, pool.map(self._names_of, wanted), strict=True)
            return {stack: names for stack, names in found if names is not None}

    def _names_of(self, stack: StackId) -> Names | None:
        read, names = _known.get(stack, (0.0, None))
        if names is not None and time.monotonic() - read < _FRESH:
            return names
        body = held(self._bucket, names_key(stack)).body
        try:
            names = Names.model_validate_json(body) if body is not None else None
        except ValidationError:
            names = None
        if names is None or names.stack_id != stack:
            return None
        _known[stack] = (time.monotonic(), names)
        return names

    def _start(self, scanner: str, scan: Mapping[str, Any]) -> int:
        """Return 1 if the scan was started, or 0 if its scanner function was deleted."""
        try:
            self._clients.reader("lambda").invoke(
                FunctionName=scanner, InvocationType="Event", Payload=json.dumps(scan).encode()
            )
        except AWS_FAILURES as error:
            if code_of(error) == "ResourceNotFoundException":
                logger.warning("The scanner function of %s no longer exists", scan["stack"])
                return 0
            raise PublishError(
                f"Invoke of {scanner} failed ({describe(error)}), so the scan of {scan['stack']} is delayed. "
                "Check that the watcher's role may invoke the deployment's scanners."
            ) from error
        return 1
