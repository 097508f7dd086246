"""Grouping of change events into one rescan request per stack.

The queue has two kinds of message. A CloudTrail record is matched with each stack's `ResourceIndex`, which
has hashes of its resources' names. A postponed scan is a `ScanEvent` that a scanner sent back to run later.
It already names its stack, and lists its writes in `touched`.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from aws_lambda_powertools.utilities.data_classes.sqs_event import SQSEvent, SQSRecord

from driftwarden.cloudtrail.attribution.events import ResourceWrite
from driftwarden.cloudtrail.change_events.matching import match_writes
from driftwarden.cloudtrail.change_events.queue import POSTPONED_KEY
from driftwarden.cloudtrail.change_events.resource_index import ResourceIndex
from driftwarden.cloudtrail.event_sources import is_global_source
from runtime.function import logger
from runtime.scan_event import ScanEvent

ChangeMessage: TypeAlias = ScanEvent | Mapping[str, Any]
"""A postponed scan or a CloudTrail record."""

MAX_WRITES_PER_SCAN: Final = 250
"""Keeps the event within Lambda's payload limit. Further scans of the stack wait for the first."""
_ACCOUNT_ID: Final = re.compile(r"\d{12}")


@dataclass(slots=True)
class RescanRequest:
    """The pending writes to one stack.

    Attributes:
        postponed: The number of times that its scan was postponed.
        has_new_urgent_write: An urgent write was not postponed yet. It must not inherit the long delays and
            the last attempt of an older request.
    """

    index: ResourceIndex
    writes: dict[tuple[object, ...], ResourceWrite] = field(default_factory=dict)
    postponed: int = 0
    has_new_urgent_write: bool = False

    def add(self, write: ResourceWrite) -> None:
        """Keep each identity's latest call of each operation, because each can explain another property."""
        key: tuple[object, ...] = (write.logical_id, write.is_urgent)
        if event := write.event:
            key += (event.identity, event.person, event.name)
        if key not in self.writes or write.at >= self.writes[key].at:
            self.writes[key] = write

    def build_events(self, full_scan: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
        """Yield copies of a full scan's event with at most `MAX_WRITES_PER_SCAN` writes each."""
        ordered = sorted(self.writes.values(), key=lambda write: (write.logical_id, write.at))
        writes = [write.model_dump(mode="json", by_alias=True, exclude_defaults=True) for write in ordered]
        postponed = self.postponed
        if self.has_new_urgent_write:
            postponed = min(postponed, 1)  # With 0, the scanner could delay the older writes again.
        for start in range(0, len(writes), MAX_WRITES_PER_SCAN):
            touched = writes[start : start + MAX_WRITES_PER_SCAN]
            yield {**full_scan, "postponed": postponed, "touched": touched}


def parse_message_bodies(event: Mapping[str, Any]) -> Iterator[ChangeMessage]:
    """Yield the CloudTrail events and postponed scans in an SQS batch.

    Other messages are logged by id and dropped. Bodies are never logged, because they can contain secrets.
    """
    for message in SQSEvent({"Records": [], **event}).records:
        try:
            body = _parse_body(message)
        except (KeyError, TypeError, ValueError, RecursionError) as error:
            logger.warning(
                "Dropped an invalid SQS message: expected a CloudTrail event or a postponed scan",
                extra={"messageId": message.get("messageId"), "error": type(error).__name__},
            )
        else:
            yield body


def _parse_body(message: SQSRecord) -> ChangeMessage:
    body = message.json_body
    if POSTPONED_KEY in body:
        return ScanEvent.from_request(body[POSTPONED_KEY])
    detail = {**body["detail"]}
    account = detail["recipientAccountId"]
    # EventBridge sets `account`, so one member account cannot send events about another.
    if body.get("account", account) != account or not _ACCOUNT_ID.fullmatch(account):
        raise ValueError("account")
    return detail


def list_regions(messages: Iterable[ChangeMessage], own_account: str) -> dict[str, set[str]]:
    """Return the regions whose stacks the messages can refer to, by account. `*` means all regions."""
    regions: dict[str, set[str]] = {}
    for message in messages:
        if isinstance(message, ScanEvent):
            account = message.get_stack_id(own_account).account
            region = message.region
        else:
            account = message["recipientAccountId"]
            region = str(message.get("awsRegion"))
            if is_global_source(str(message.get("eventSource"))):
                region = "*"
        regions.setdefault(account, set()).add(region)
    return regions


def build_rescan_requests(
    messages: Iterable[ChangeMessage],
    indexes: Mapping[str, list[ResourceIndex]],
    revert_roles: Collection[str],
    own_account: str,
) -> Iterable[RescanRequest]:
    """Group CloudTrail events and postponed scans by stack. `indexes` are by account id."""
    requests = {index.stack_id: RescanRequest(index) for found in indexes.values() for index in found}
    for message in messages:
        if not isinstance(message, ScanEvent):
            for index, write in match_writes(message, indexes[message["recipientAccountId"]], revert_roles):
                requests[index.stack_id].add(write)
                requests[index.stack_id].has_new_urgent_write |= write.is_urgent
            continue
        stack = message.get_stack_id(own_account)
        if (request := requests.get(stack)) is None:
            logger.warning("Dropped a postponed scan of %s, which is not watched or has no index", stack.name)
            continue
        request.postponed = max(request.postponed, message.postponed)
        for write in message.touched:
            request.add(write)
    return requests.values()
