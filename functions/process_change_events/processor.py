"""Starts scans for a batch of change events."""

from __future__ import annotations

import json
import time
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any, Final

from driftwarden.aws.clients import get_default_clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.core.errors import PublishError
from driftwarden.core.model import StackId
from driftwarden.reports.storage.conditional import get_versioned
from driftwarden.reports.storage.keys import build_resource_index_key
from driftwarden.reports.storage.s3 import AWS_ERRORS, ReportBucket
from driftwarden.scan.change_events.matching import KnownPrincipals
from driftwarden.scan.change_events.resource_index import ResourceIndex, parse_resource_index
from process_change_events.environment import ChangeEventEnvironment
from process_change_events.requests import build_rescan_requests, parse_message_bodies
from runtime.function import logger

_CACHE_TTL_SECONDS: Final = 300.0
"""Resource indexes change only after a full scan, so they can be cached."""
_MAX_WORKERS: Final = 16

_index_cache: Final[dict[StackId, tuple[float, ResourceIndex]]] = {}


class ChangeEventProcessor:
    """Matches SQS messages to watched resources and invokes their scanners asynchronously."""

    def __init__(self, environment: ChangeEventEnvironment) -> None:
        self._environment = environment
        self._clients = get_default_clients()
        self._bucket = ReportBucket(
            self._clients, environment.reports_bucket, owner=environment.reports_bucket_owner
        )

    def __call__(self, event: Mapping[str, Any]) -> dict[str, Any]:
        """Process one SQS batch. Raises PublishError if loading an index or starting a scan fails."""
        messages = list(parse_message_bodies(event))
        watched = self._environment.stacks
        stacks = self._load_indexes(watched) if messages else {}
        # Sorted so that the nearest watched ancestor's setting wins.
        nested = {
            replace(parent, name=name): watched[parent]
            for parent in sorted(stacks)
            for name in stacks[parent].nested
        }
        stacks |= self._load_indexes(nested.keys() - watched.keys())
        watched = nested | watched
        principals = KnownPrincipals(
            deployers=self._environment.deployers, revert_roles=frozenset(self._environment.own_roles)
        )
        started = 0
        own_account = self._environment.reports_bucket_owner
        for stack, request in build_rescan_requests(messages, stacks, principals, own_account).items():
            for scan in request.build_events(stack, watched[stack]):
                started += self._start_scan(stacks[stack].scanner, scan)
        response = {"messages": len(messages), "scans": started}
        logger.info("Change events processed", extra={"result": response})
        return response

    def _load_indexes(self, stacks: Iterable[StackId]) -> dict[StackId, ResourceIndex]:
        """Load the resource indexes. Stacks that were never scanned have none and are omitted."""
        with ThreadPoolExecutor(_MAX_WORKERS) as pool:
            indexes = zip(stacks, pool.map(self._load_index, stacks), strict=True)
            return {stack: index for stack, index in indexes if index is not None}

    def _load_index(self, stack: StackId) -> ResourceIndex | None:
        cached_at, index = _index_cache.get(stack, (0.0, None))
        if index is not None and time.monotonic() - cached_at < _CACHE_TTL_SECONDS:
            return index
        body = get_versioned(self._bucket, build_resource_index_key(stack)).body
        if (index := parse_resource_index(body or b"", stack)) is None:
            return None
        _index_cache[stack] = (time.monotonic(), index)
        return index

    def _start_scan(self, scanner: str, scan: Mapping[str, Any]) -> int:
        """Return 1 if the scan was started, or 0 if its scanner function was deleted."""
        try:
            self._clients.retrying_client("lambda").invoke(
                FunctionName=scanner, InvocationType="Event", Payload=json.dumps(scan).encode()
            )
        except AWS_ERRORS as error:
            if get_error_code(error) == "ResourceNotFoundException":
                logger.warning("The scanner function of %s no longer exists", scan["stack"])
                return 0
            raise PublishError(
                f"Invoke of {scanner} failed ({format_aws_error(error)}), "
                f"so the scan of {scan['stack']} is delayed. "
                "Check that this function's role may invoke the deployment's scanners."
            ) from error
        return 1
