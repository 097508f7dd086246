"""Replaces a stack's page, unless a later scan has written it.

Two scans of a stack can overlap, and the earlier scan can be the last to write. Each page therefore ends with
an HTML comment that says when its scan started.
"""

import re
from datetime import UTC, datetime
from typing import Final

from driftwarden.core.formatting.timestamps import format_precise_timestamp
from driftwarden.core.stacks import StackId
from driftwarden.storage.conditional import put_or_resolve
from driftwarden.storage.keys import build_stack_page_key
from driftwarden.storage.s3 import HTML, ReportBucket

_START: Final = re.compile(rb"<!-- The scan started at ([0-9TZ:.+-]+) -->\n\Z")


def store_stack_page(bucket: ReportBucket, stack: StackId, page: bytes, started: datetime) -> None:
    """Store the page of the scan that started at a time. Raises `PublishError` if an S3 request fails."""
    key = build_stack_page_key(stack)
    start = format_precise_timestamp(started)
    body = page + f"\n<!-- The scan started at {start} -->\n".encode()

    def resolve(stored: bytes) -> bytes | None:
        found = _START.search(stored)
        # A time in the future is wrong, and must not block every scan.
        if found and start < found[1].decode() <= format_precise_timestamp(datetime.now(UTC)):
            return None
        return body

    stored, etag = bucket.get(key) or (b"", None)
    if resolve(stored):
        put_or_resolve(bucket, key, body, etag, resolve, HTML)
