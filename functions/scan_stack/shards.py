"""Splits a large stack across concurrent Lambda invocations and merges their reports."""

from __future__ import annotations

import json
import logging
from collections.abc import Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError
from pydantic import ValidationError

from driftwarden.attribution.inquiry import Inquiry
from driftwarden.choice import Choice
from driftwarden.clients import Clients
from driftwarden.errors import DriftwardenError
from driftwarden.frozen import dataclass
from driftwarden.model import StackReport, StackState
from driftwarden.report.document import Document, ScanId, completed
from driftwarden.report.merge import merged
from driftwarden.scan import ONLY_A_PART, ScanSettings, scan, unread
from driftwarden.secrets.redact import Redactor
from driftwarden.state.store import StateStore
from scan_stack.event import ScanEvent, Shard

log = logging.getLogger(__name__)

MARGIN: Final = timedelta(seconds=60)
"""Time reserved for storing the report and publishing the alert."""
LOST: Final = "the shard containing this resource failed or timed out; see the scanner's log"
LOOKS: Final = 3
REPLACED: Final = "the state changed while shards were being scanned"


@dataclass(frozen=True, slots=True, kw_only=True)
class Large:
    """The inputs for scanning a stack that is too large for one invocation."""

    event: ScanEvent
    state: StackState
    settings: ScanSettings
    store: StateStore
    clients: Clients

    def inquiry(self, redactor: Redactor) -> Inquiry:
        """Create an attributor that rescans the few resources it needs to attribute."""

        def look(logical_ids: Sequence[str]) -> StackReport:
            only = replace(self.settings, only=Choice(paths=dict.fromkeys(logical_ids, ())))
            (report,) = scan([self.state], self.clients, settings=only, redactor=redactor)
            return report

        return Inquiry(state=self.state, look=look, clients=self.clients)

    @property
    def shards(self) -> list[Shard]:
        """The fewest shards that cover all resources."""
        most = self.event.shard_resources or 1
        number = -(-len(_names(self.state)) // most)
        return [Shard(number=each, of=number) for each in range(number)]


def is_large(event: ScanEvent, state: StackState) -> bool:
    """Return whether a full scan exceeds `shard_resources`. Shards and partial scans are never split."""
    most = event.shard_resources
    return bool(most and not event.shard and not event.touched and len(_names(state)) > most)


def resources_of(shard: Shard, state: StackState) -> Choice:
    """Select every n-th resource by logical id, so that shards have similar sizes and resource types."""
    return Choice(paths=dict.fromkeys(_names(state)[shard.number :: shard.of], ()))


def _names(state: StackState) -> list[str]:
    return sorted({*state.records, *(row.logical_id for row in state.unreadable)})


@dataclass(frozen=True, slots=True, kw_only=True)
class Shards:
    """Invokes the scanner (`function`, an ARN) for all shards concurrently, within `timeout`."""

    clients: Clients
    function: str
    time: timedelta
    scan: ScanId
    redactor: Redactor

    def __call__(self, large: Large) -> tuple[Document, Large]:
        """Scan all shards and merge their reports.

        Resources of a failed shard are reported as not compared. If a deployment changes the state, all
        shards are rescanned; if time or attempts run out, the report is marked `during_deployment`.

        Returns:
            The merged report, and the plan with the most recently loaded state.
        """
        end = datetime.now(UTC) + self.time - MARGIN
        for _ in range(LOOKS):
            start = datetime.now(UTC)
            parts = self._looked_at(large, end)
            document = self._merged(parts)
            if not _replaced(large, parts):
                return document, large
            now = datetime.now(UTC)
            if now + (now - start) > end:
                break
            large = replace(large, state=large.store.load(large.event.ref))
        return document.model_copy(update={"during_deployment": REPLACED}), large

    def _merged(self, parts: Sequence[Document]) -> Document:
        told = [text for part in parts if part.report for text in part.report.warnings if text != ONLY_A_PART]
        return merged(parts, scan=self.scan, finished=datetime.now(UTC), warnings=dict.fromkeys(told))

    def _looked_at(self, large: Large, end: datetime) -> list[Document]:
        pool = ThreadPoolExecutor(len(large.shards))
        try:
            running = [(shard, pool.submit(self._invoke, large.event, shard)) for shard in large.shards]
            return list(self._parts(large, running, end))
        finally:
            # Waiting for late shards would leave no time to report the others.
            pool.shutdown(wait=False, cancel_futures=True)

    def _parts(
        self, large: Large, running: list[tuple[Shard, Future[Document]]], end: datetime
    ) -> Iterator[Document]:
        for shard, future in running:
            try:
                yield future.result(max((end - datetime.now(UTC)).total_seconds(), 0))
            except (DriftwardenError, BotoCoreError, ClientError, ValidationError, TimeoutError):
                log.exception("Shard %d of %d failed", shard.number + 1, shard.of)
                yield self._lost(large, shard)

    def _invoke(self, event: ScanEvent, shard: Shard) -> Document:
        asked = event.model_copy(update={"shard": shard})
        payload = json.dumps(asked.model_dump(mode="json", by_alias=True, exclude_none=True))
        answer = self.clients.caller("lambda").invoke(FunctionName=self.function, Payload=payload.encode())
        body: Any = json.loads(answer["Payload"].read())
        if answer.get("FunctionError") or not isinstance(body, dict):
            raise DriftwardenError("The shard invocation failed. See the scanner's log for details.")
        return Document.model_validate(body.get("document"))

    def _lost(self, large: Large, shard: Shard) -> Document:
        only = resources_of(shard, large.state)
        report = unread(large.state, replace(large.settings, only=only), LOST)
        return completed(report, scan=self.scan, finished=datetime.now(UTC), redactor=self.redactor)


def _replaced(large: Large, parts: Sequence[Document]) -> bool:
    """Return whether a shard used another state version, or found drift against an outdated one."""
    known = {part.state.etag for part in parts if part.state}
    found = any(part.summary.drifted or part.summary.deleted for part in parts)
    return known != {large.state.origin.etag} or (found and large.store.replaced(large.state))
