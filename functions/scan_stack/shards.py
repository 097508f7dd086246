"""Splits a large stack across concurrent Lambda invocations and merges their reports."""

from __future__ import annotations

import json
import logging
from collections.abc import Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError
from pydantic import ValidationError

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.model import StackReport, StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.reports.builder import build_scan_report
from driftwarden.reports.document import ScanMetadata, ScanReport
from driftwarden.reports.merge import merge_reports
from driftwarden.scan.attribution.attributor import Attributor
from driftwarden.scan.stack import PARTIAL_SCAN_WARNING, ScanSettings, build_unscanned_report, scan_stacks
from driftwarden.secrets.redact import Redactor
from driftwarden.state.store import StateStore
from runtime.scan_event import ScanEvent, Shard

log = logging.getLogger(__name__)

PUBLISH_MARGIN: Final = timedelta(seconds=60)
"""Time reserved for storing the report and publishing the alert."""
SHARD_FAILED_REASON: Final = "the shard containing this resource failed or timed out; see the scanner's log"
MAX_ATTEMPTS: Final = 3
STATE_CHANGED_REASON: Final = "the state changed while shards were being scanned"


@dataclass(frozen=True, slots=True, kw_only=True)
class ShardPlan:
    """The inputs for scanning a stack that is too large for one invocation."""

    event: ScanEvent
    state: StackState
    settings: ScanSettings
    store: StateStore
    clients: Clients

    def create_attributor(self, redactor: Redactor) -> Attributor:
        """Create the CloudTrail lookup of who made each change. It rescans resources on demand."""

        def scan_resources(logical_ids: Sequence[str]) -> StackReport:
            settings = replace(self.settings, only=ResourceSelector(paths=dict.fromkeys(logical_ids, ())))
            (report,) = scan_stacks([self.state], self.clients, settings=settings, redactor=redactor)
            return report

        return Attributor(state=self.state, scan_resources=scan_resources, clients=self.clients)

    @property
    def shards(self) -> list[Shard]:
        """The fewest shards that cover all resources."""
        shard_size = self.event.shard_resources or 1
        count = -(-len(_list_logical_ids(self.state)) // shard_size)
        return [Shard(number=index, of=count) for index in range(count)]


def needs_sharding(event: ScanEvent, state: StackState) -> bool:
    """Return whether a full scan exceeds `shard_resources`. Shards and partial scans are never split."""
    shard_size = event.shard_resources
    return bool(
        shard_size and not event.shard and not event.touched and len(_list_logical_ids(state)) > shard_size
    )


def select_shard_resources(shard: Shard, state: StackState) -> ResourceSelector:
    """Select every n-th resource by logical id, so that shards have similar sizes and resource types."""
    return ResourceSelector(paths=dict.fromkeys(_list_logical_ids(state)[shard.number :: shard.of], ()))


def _list_logical_ids(state: StackState) -> list[str]:
    return sorted({*state.records, *(row.logical_id for row in state.unreadable)})


@dataclass(frozen=True, slots=True, kw_only=True)
class ShardCoordinator:
    """Invokes the scanner (`function`, an ARN) for all shards concurrently, within `timeout`."""

    clients: Clients
    function: str
    timeout: timedelta
    scan: ScanMetadata
    redactor: Redactor

    def __call__(self, plan: ShardPlan) -> tuple[ScanReport, ShardPlan]:
        """Scan all shards and merge their reports.

        Resources of a failed shard are reported as not compared. If a deployment changes the state, all
        shards are rescanned; if time or attempts run out, the report is marked `during_deployment`.

        Returns:
            The merged report, and the plan with the most recently loaded state.
        """
        deadline = datetime.now(UTC) + self.timeout - PUBLISH_MARGIN
        for _ in range(MAX_ATTEMPTS):
            start = datetime.now(UTC)
            parts = self._scan_shards(plan, deadline)
            document = self._merge(parts)
            if not _has_state_changed(plan, parts):
                return document, plan
            now = datetime.now(UTC)
            if now + (now - start) > deadline:
                break
            plan = replace(plan, state=plan.store.load(plan.event.ref))
        return document.model_copy(update={"during_deployment": STATE_CHANGED_REASON}), plan

    def _merge(self, parts: Sequence[ScanReport]) -> ScanReport:
        warnings = [
            text
            for part in parts
            if part.report
            for text in part.report.warnings
            if text != PARTIAL_SCAN_WARNING
        ]
        return merge_reports(
            parts, scan=self.scan, finished=datetime.now(UTC), warnings=dict.fromkeys(warnings)
        )

    def _scan_shards(self, plan: ShardPlan, deadline: datetime) -> list[ScanReport]:
        pool = ThreadPoolExecutor(len(plan.shards))
        try:
            running = [(shard, pool.submit(self._invoke, plan.event, shard)) for shard in plan.shards]
            return list(self._collect_reports(plan, running, deadline))
        finally:
            # Waiting for late shards would leave no time to report the others.
            pool.shutdown(wait=False, cancel_futures=True)

    def _collect_reports(
        self, plan: ShardPlan, running: list[tuple[Shard, Future[ScanReport]]], deadline: datetime
    ) -> Iterator[ScanReport]:
        for shard, future in running:
            try:
                yield future.result(max((deadline - datetime.now(UTC)).total_seconds(), 0))
            except (DriftwardenError, BotoCoreError, ClientError, ValidationError, TimeoutError):
                log.exception("Shard %d of %d failed", shard.number + 1, shard.of)
                yield self._build_failed_shard_report(plan, shard)

    def _invoke(self, event: ScanEvent, shard: Shard) -> ScanReport:
        shard_event = event.model_copy(update={"shard": shard})
        payload = json.dumps(shard_event.model_dump(mode="json", by_alias=True, exclude_none=True))
        response = self.clients.long_running_client("lambda").invoke(
            FunctionName=self.function, Payload=payload.encode()
        )
        body: Any = json.loads(response["Payload"].read())
        if response.get("FunctionError") or not isinstance(body, dict):
            raise DriftwardenError("The shard invocation failed. See the scanner's log for details.")
        return ScanReport.model_validate(body.get("document"))

    def _build_failed_shard_report(self, plan: ShardPlan, shard: Shard) -> ScanReport:
        selector = select_shard_resources(shard, plan.state)
        report = build_unscanned_report(
            plan.state, replace(plan.settings, only=selector), SHARD_FAILED_REASON
        )
        return build_scan_report(report, scan=self.scan, finished=datetime.now(UTC), redactor=self.redactor)


def _has_state_changed(plan: ShardPlan, parts: Sequence[ScanReport]) -> bool:
    """Return whether a shard used another state version, or found drift against an outdated one."""
    etags = {part.state.etag for part in parts if part.state}
    has_drift = any(part.summary.drifted or part.summary.deleted for part in parts)
    return etags != {plan.state.origin.etag} or (has_drift and plan.store.is_stale(plan.state))
