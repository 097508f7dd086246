"""Grouping of change events into one rescan request per stack."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import field
from typing import Any, Final

from pydantic import ValidationError

from driftwarden.examine import Undeclared
from driftwarden.frozen import dataclass
from driftwarden.model import StackId
from driftwarden.watching.names import Names
from driftwarden.watching.queue import POSTPONED
from driftwarden.watching.touches import Principals, Touch, touched
from scan_stack.event import ScanEvent, account_of

MOST_TOUCHES: Final = 500
"""Keeps the event within Lambda's payload limit. Further scans of the stack wait for the first."""


@dataclass(slots=True)
class Request:
    """The pending writes to one stack, and the number of times that its scan was postponed."""

    touches: dict[tuple[str, bool], Touch] = field(default_factory=dict)
    postponed: int = 0

    def add(self, touch: Touch) -> None:
        """Keep the latest write per resource, separately for deployers and other principals."""
        key = (touch.logical_id, touch.deployer)
        self.touches[key] = max(touch, self.touches.get(key, touch))

    def events(self, stack: StackId, undeclared: Undeclared) -> Iterator[dict[str, Any]]:
        """Yield scanner events with at most `MAX_WRITES_PER_SCAN` writes each."""
        every = sorted(self.touches.values())
        for start in range(0, len(every), MOST_TOUCHES):
            yield {
                "stack": stack.name,
                "region": stack.region,
                "undeclared": undeclared,
                "postponed": self.postponed,
                "touched": [
                    {"logicalId": touch.logical_id, "at": touch.at, "deployer": touch.deployer}
                    for touch in every[start : start + MOST_TOUCHES]
                ],
            }


def bodies(event: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Yield the parsed bodies of an SQS batch, skipping any that are not JSON objects."""
    for message in event.get("Records", []):
        try:
            body = json.loads(message.get("body", ""))
        except ValueError:
            continue
        if isinstance(body, dict):
            yield body


def requests_of(
    messages: Iterable[Mapping[str, Any]],
    stacks: Mapping[StackId, Names],
    principals: Principals,
    account: str,
) -> dict[StackId, Request]:
    """Group CloudTrail events and postponed scans by stack. `account` is the function's own account id."""
    found: dict[StackId, Request] = {}
    for message in messages:
        if POSTPONED in message:
            _take_up(message[POSTPONED], stacks, account, found)
            continue
        record = message.get("detail")
        if isinstance(record, Mapping):
            for names, touch in touched(record, stacks.values(), principals):
                found.setdefault(names.stack_id, Request()).add(touch)
    return found


def _take_up(raw: Any, stacks: Mapping[StackId, Names], account: str, found: dict[StackId, Request]) -> None:
    try:
        event = ScanEvent.model_validate(raw)
    except ValidationError:
        return
    stack = StackId.of(event.ref, account_of(event.role_arn) or account)
    if stack not in stacks:
        return
    request = found.setdefault(stack, Request())
    request.postponed = max(request.postponed, event.postponed)
    for entry in event.touched:
        touch = Touch(logical_id=entry.logical_id, at=entry.at.isoformat(), deployer=entry.deployer)
        request.add(touch)
