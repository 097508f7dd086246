"""Runs a scan from event to alert. A failure is reported and alerted before it is raised."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from driftwarden.attribution.inquiry import Inquiry
from driftwarden.clients import own_clients
from driftwarden.delivery.courier import Courier, Delivery, Mute
from driftwarden.errors import DriftwardenError, PublishError, RoleNotAssumed
from driftwarden.fleet.owners import owner_by_tag
from driftwarden.frozen import dataclass
from driftwarden.memory import Keeper
from driftwarden.model import StackId, StackRef, StackState
from driftwarden.report.document import Document, ScanId, completed, crashed
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.reports_bucket.keys import names_key
from driftwarden.reports_bucket.running import Mine, Theirs, claim, release
from driftwarden.watching.queue import postpone
from runtime.function import Environment, emit_scan_metrics, logger, redactor
from scan_stack import pipeline
from scan_stack.connected import relay_of
from scan_stack.event import (
    ScanEvent,
    TouchEntry,
    account_of,
    asks_for_a_part,
    asks_for_a_shard,
    named_stack,
    parse_event,
)
from scan_stack.part import MOST_PAUSES, Left
from scan_stack.shards import Large, Shards

_GRACE: Final = timedelta(seconds=5)
_LAST_WORDS: Final = timedelta(seconds=20)


@dataclass(frozen=True, slots=True, kw_only=True)
class Invocation:
    """Details from the Lambda context. `function` is an ARN; `remaining` is the time until timeout."""

    request_id: str
    account: str
    function: str
    remaining: timedelta


class Run:
    """One invocation of the scanner for one stack."""

    def __init__(
        self, stack: StackId, invocation: Invocation, environment: Environment, role_arn: str | None = None
    ) -> None:
        self._clients = clients = own_clients()
        self._stack = stack
        self._role_arn = role_arn
        self._part = False
        self._digest = False
        self._invocation = invocation
        self._environment = environment
        self._scan = ScanId(scan_id=invocation.request_id, account=stack.account, started=datetime.now(UTC))
        self._bucket = ReportBucket(
            clients, environment.reports_bucket, owner=environment.reports_bucket_owner
        )
        self._keeper = Keeper(clients, self._bucket, environment.memory_key)
        self._inquiry: Inquiry | None = None
        topic, owners = environment.alerts_topic_arn, environment.owner_topics
        self._courier = Courier(clients, self._bucket, topic, redactor, owners=owners)

    def __call__(self, raw: object) -> dict[str, Any]:
        """Scan the stack and publish the results. Raises `DriftwardenError` if either step fails."""
        logger.append_keys(account=self._stack.account, region=self._stack.region, stack=self._stack.name)
        self._part = asks_for_a_part(raw)
        if self._part and not self._environment.changes_queue:
            return self._leave(raw, Left(why="change events are disabled for this stack"))
        marker = self._claim()
        if isinstance(marker, Theirs):
            why = f"scan {marker.scan_id} of this stack is running; its lease expires at {marker.expires}"
            return self._leave(raw, Left(why=why, later=self._part))
        try:
            with self._last_words():
                document = self._document(raw)
            if isinstance(document, Left):
                return self._leave(raw, document)
            ask = self._inquiry.ask if self._inquiry and self._environment.attribution else None
            relay = relay_of(self._environment, self._clients, self._inquiry)
            shut = self._role_arn and document.error and document.error.error_class == RoleNotAssumed.__name__
            mute: Mute = "account" if shut else "digest" if self._digest else ""
            delivery = self._courier.deliver(document, ask, relay, mute=mute)
            if self._role_arn and (shut or delivery.recovered):
                self._tell_of_account(self._role_arn, document)
            if shut and not delivery.lost:
                return self._leave(raw, Left(why="the account is inaccessible; an alert has been sent"))
            self._remember(document)
            self._look_after_the_deploy(raw, delivery.held)
        finally:
            self._release(marker)
        return _result(document, delivery)

    def _leave(self, raw: object, left: Left) -> dict[str, Any]:
        """Build the response for a skipped scan, queueing the request again if it should be retried."""
        logger.info("Scan skipped: %s", left.why)
        answer = {
            "stack": self._stack.name,
            "region": self._stack.region,
            "skipped": redactor.safe_text(left.why),
        }
        event = parse_event(raw, self._environment) if left.later else None
        if event is None or event.postponed >= MOST_PAUSES or self._environment.changes_queue is None:
            return answer
        self._postpone(event, event.touched, self._environment.changes_queue)
        return answer | {"postponed": event.postponed + 1}

    def _postpone(self, event: ScanEvent, touched: Sequence[TouchEntry], queue: str) -> None:
        again = event.model_copy(update={"touched": touched, "postponed": event.postponed + 1})
        postpone(self._clients, queue, again.model_dump(mode="json", by_alias=True, exclude_none=True))

    def _look_after_the_deploy(self, raw: object, held: Iterable[str]) -> None:
        """Queue a rescan of deferred findings. Without a queue, the next scheduled scan covers them."""
        queue = self._environment.changes_queue
        touched = [TouchEntry.model_validate({"logicalId": each, "at": self._scan.started}) for each in held]
        if queue is None or self._part or not touched:
            return
        try:
            self._postpone(parse_event(raw, self._environment), touched, queue)
        except PublishError as error:
            logger.warning("%s", error)

    def _document(self, raw: object) -> Document | Left:
        try:
            event = parse_event(raw, self._environment)
            self._scan = replace(self._scan, looked_at=event.looked_at)
            self._courier.owner = None if event.owner_tag else event.owner
            self._digest = event.digest
            if event.connections:
                self._environment = self._environment.model_copy(update=dict(event.connections))
            scanned = pipeline.scan_one(event, redactor, self._keeper, self._clients)
            if isinstance(scanned, Left):
                return scanned
            if isinstance(scanned, Large):
                self._belongs(event, scanned.state)
                return self._in_shards(scanned)
            self._inquiry = scanned.inquiry
            if self._inquiry and not self._part:
                self._belongs(event, self._inquiry.state)
            if self._part:
                looked_at = tuple(finding.logical_id for finding in scanned.report.findings)
                self._scan = replace(self._scan, looked_at=looked_at)
            document = completed(
                scanned.report, scan=self._scan, finished=datetime.now(UTC), redactor=redactor
            )
        except Exception as error:
            logger.exception("Scan failed")
            return self._crash(error)
        if not self._part:
            self._emit_metrics(document)
        return document

    def _belongs(self, event: ScanEvent, state: StackState) -> None:
        tagged = owner_by_tag(state, event.owner_tag) if event.owner_tag else ""
        self._courier.owner = tagged or event.owner or ""

    def _in_shards(self, large: Large) -> Document:
        logger.info("Scanning the stack in %d shards", len(large.shards))
        shards = Shards(
            clients=self._clients,
            function=self._invocation.function,
            time=self._invocation.remaining,
            scan=self._scan,
            redactor=redactor,
        )
        document, large = shards(large)
        self._inquiry = large.inquiry(redactor)
        self._emit_metrics(document)
        return document

    def shard(self, raw: object) -> dict[str, Any]:
        """Scan one shard and return `{"document": report}`. Raises `DriftwardenError` on failure."""
        self._part = True
        document = self._document(raw)
        if isinstance(document, Left) or document.error:
            raise DriftwardenError("The shard scan failed. See the scanner's log for details.")
        if not document.during_deployment:
            self._write(self._keeper.remember)
        return {"document": document.model_dump(mode="json", by_alias=True, exclude_unset=True)}

    def _tell_of_account(self, role_arn: str, document: Document) -> None:
        # Imported lazily: role failures are rare.
        from driftwarden.delivery.closed import Door

        topic = self._environment.alerts_topic_arn
        door = Door(clients=self._clients, bucket=self._bucket, topic_arn=topic, role_arn=role_arn)
        if document.error is None:
            door.found_open()
            return
        door.found_shut(document.error.message, datetime.now(UTC))
        self._emit_metrics(document)

    def _emit_metrics(self, document: Document) -> None:
        seconds = (datetime.now(UTC) - self._scan.started).total_seconds()
        emit_scan_metrics(document, seconds, self._environment.metrics)

    def _remember(self, document: Document) -> None:
        """Save only after a full scan outside a deployment, when live values are a reliable baseline."""
        if document.error or document.during_deployment or document.is_part:
            return
        self._write(self._keeper.remember)
        self._write(self._tell_names)

    def _write(self, what: Callable[[], None]) -> None:
        """Log a failed write instead of raising, because the next scan repeats it."""
        try:
            what()
        except PublishError as error:
            logger.warning("%s", error)

    def _tell_names(self) -> None:
        if self._environment.changes_queue is None or self._inquiry is None:
            return
        # Imported lazily: most stacks are only scanned on a schedule.
        from driftwarden.watching.names import names_of

        names = names_of(self._inquiry.state, account=self._scan.account, scanner=self._invocation.function)
        self._bucket.put(names_key(self._stack), names.json_bytes())

    def _crash(self, error: Exception) -> Document:
        ref = StackRef(self._stack.name, self._stack.region)
        return crashed(ref, error, scan=self._scan, finished=datetime.now(UTC), redactor=redactor)

    @contextmanager
    def _last_words(self) -> Iterator[None]:
        """Publish a failure alert shortly before Lambda terminates the function."""
        margin = min(_LAST_WORDS, self._invocation.remaining / 2)
        timer = threading.Timer((self._invocation.remaining - margin).total_seconds(), self._out_of_time)
        timer.daemon = True
        timer.start()
        try:
            yield
        finally:
            timer.cancel()

    def _out_of_time(self) -> None:
        logger.error("Scan is about to time out")
        error = TimeoutError(
            "The scan did not finish before the Lambda timeout. Raise the function's timeout, or look "
            "for throttling in its log."
        )
        self._courier.deliver(self._crash(error), mute="digest" if self._digest else "")

    def _claim(self) -> Mine | Theirs | None:
        """Return None if S3 fails, because a duplicate scan is better than no scan."""
        now = datetime.now(UTC)
        try:
            return claim(
                self._bucket,
                self._stack,
                scan_id=self._scan.scan_id,
                now=now,
                expires=now + self._invocation.remaining + _GRACE,
                part=self._part,
            )
        except PublishError as error:
            logger.warning("%s", error)
            return None

    def _release(self, marker: Mine | None) -> None:
        if marker is None:
            return
        try:
            release(self._bucket, self._stack, marker)
        except PublishError as error:
            logger.warning("%s", error)


def run(raw: object, invocation: Invocation, environment: Environment) -> dict[str, Any]:
    """Handle a scan request. Raises `UsageError`, without a report, if the event names no stack."""
    ref = named_stack(raw) or parse_event(raw, environment).ref
    role = environment.role_arn or (raw.get("roleArn") if isinstance(raw, dict) else None)
    stack = StackId.of(ref, account_of(role) or invocation.account)
    made = Run(stack, invocation, environment, role if account_of(role) else None)
    return made.shard(raw) if asks_for_a_shard(raw) else made(raw)


def _result(document: Document, delivery: Delivery) -> dict[str, Any]:
    if document.error:
        told = f"{document.error.error_class}: {document.error.message}"
        raise DriftwardenError("; ".join((redactor.safe_text(told), *delivery.problems)))
    if delivery.lost:
        raise PublishError("; ".join(delivery.problems))
    answer = {
        "stack": document.stack,
        "region": document.region,
        "scanId": document.scan_id,
        "exitStatus": document.exit_status,
        "summary": document.summary.model_dump(by_alias=True),
        "report": delivery.location.key if delivery.location else None,
        "alerted": bool(delivery.alerted),
        "repeat": delivery.repeat,
        "problems": list(delivery.problems),
    }
    logger.info("Scan completed", extra={"result": answer})
    return answer
