"""Which writes in event history turn a side effect of a deploy into drift."""

from typing import Any
from unittest.mock import Mock

from driftwarden.core.difference import Difference
from driftwarden.scan.snapshots.other_writers import WriterSearch
from driftwarden.scan.snapshots.storage.document import SideEffects
from tests.support.scan.snapshots import NOW, TIMEOUT, Scan
from tests.support.tables import table

LAST_SCAN = "2026-01-01T10:00:00Z"


@table(
    "source, request_parameters, is_writer",
    {
        "the resource": ("sqs", {"queueUrl": "it"}, True),
        "no named resource": ("sqs", {}, True),
        "another resource": ("sqs", {"queueUrl": "other"}, False),
        "the same name in another service": ("sns", {"name": "it"}, False),
        "no named resource in another service": ("sns", {}, False),
    },
)
def test_write_after_the_last_scan(source: str, request_parameters: Any, is_writer: bool) -> None:
    record = {
        "eventSource": f"{source}.amazonaws.com",
        "eventName": "SetAttributes",
        "eventTime": NOW,
        "requestParameters": request_parameters,
    }
    scan = Scan({}, {})
    search = WriterSearch(scan.scanner.state, Mock(list_writes=lambda *_: ([record], True)))
    changes = [Difference(path=(TIMEOUT,), expected=30, live=60)]
    effects = SideEffects(since=LAST_SCAN, seen_at=NOW, operations=())
    assert search.has_other_writer(scan.record, changes, effects, (LAST_SCAN, NOW)) is is_writer
