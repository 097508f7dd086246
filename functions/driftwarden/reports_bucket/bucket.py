"""Reads and writes the reports bucket, relying on its default encryption.

Requests are retried, because writing a report is idempotent.
"""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from typing import Any, Final, Protocol

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.clients import Clients
from driftwarden.errors import PublishError
from driftwarden.model import StackId
from driftwarden.refusals import NO_OBJECT_TO_SEE, code_of, describe
from driftwarden.report.document import Document
from driftwarden.reports_bucket.keys import html_key, latest_key, report_key, stack_of
from driftwarden.reports_bucket.location import ReportLocation

AWS_FAILURES: Final = (BotoCoreError, ClientError)


class Reports(Protocol):
    """Read access to the reports bucket or to a directory with the same layout."""

    def stacks(self, kind: str) -> dict[StackId, datetime]:
        """Return the last-modified time of each stack's object under `HISTORIES` or `LATEST`."""

    def get(self, key: str) -> tuple[bytes, str] | None:
        """Return an object's `(body, ETag)`, or None if it is missing or access is denied."""


class ReportBucket:
    """The S3 reports bucket. `owner` is sent as `ExpectedBucketOwner`.

    Methods raise `PublishError` when an S3 request fails.
    """

    def __init__(self, clients: Clients, name: str, *, owner: str | None = None) -> None:
        self.name = name
        self.region = clients.region
        self.client: Any = clients.reader("s3")
        self.where = {"Bucket": name} | ({"ExpectedBucketOwner": owner} if owner else {})

    def store(self, document: Document, page: bytes | None = None) -> ReportLocation:
        """Upload the JSON report and the optional HTML page concurrently; return the report's location."""
        key = report_key(document.stack_id, document.finished_at, document.scan_id)
        with ThreadPoolExecutor(1) as aside:
            other = aside.submit(self.put, html_key(key), page, "text/html; charset=utf-8") if page else None
            self.put(key, document.json_bytes())
            if other:
                other.result()
        return self.location(key)

    def location(self, key: str) -> ReportLocation:
        """Return the location of an object, for use in links."""
        return ReportLocation(bucket=self.name, key=key, region=self.region)

    def store_latest(self, document: Document) -> None:
        """Overwrite the stack's report under `latest/`."""
        self.put(latest_key(document.stack_id), document.json_bytes())

    def stacks(self, kind: str) -> dict[StackId, datetime]:
        """Return the last-modified time of each stack's object under `prefix`."""
        return {
            stack: entry["LastModified"]
            for entry in self.entries(kind)
            if (stack := stack_of(entry["Key"], kind)) is not None
        }

    def entries(self, prefix: str) -> Iterator[dict[str, Any]]:
        """Yield the `Contents` entries from all ListObjectsV2 pages for a prefix."""
        try:
            for page in self.client.get_paginator("list_objects_v2").paginate(**self.where, Prefix=prefix):
                yield from page.get("Contents", [])
        except AWS_FAILURES as error:
            raise self.failure("ListObjectsV2", prefix, error) from error

    def get(self, key: str) -> tuple[bytes, str] | None:
        """Return an object's `(body, ETag)`, or None if it is missing or access is denied."""
        try:
            answer = self.client.get_object(**self.where, Key=key)
            return answer["Body"].read(), answer["ETag"]
        except AWS_FAILURES as error:
            if code_of(error) in NO_OBJECT_TO_SEE:
                return None
            raise self.failure("GetObject", key, error) from error

    def put(self, key: str, body: bytes, content_type: str = "application/json", **condition: str) -> None:
        """Call s3:PutObject, with `IfMatch` or `IfNoneMatch` as an optional `condition`."""
        try:
            self.client.put_object(**self.where, Key=key, Body=body, ContentType=content_type, **condition)
        except AWS_FAILURES as error:
            raise self.failure("PutObject", key, error) from error

    def failure(self, operation: str, key: str, error: BotoCoreError | ClientError) -> PublishError:
        """Wrap an S3 error in a `PublishError` that names the object and what to check."""
        return PublishError(
            f"{operation} on s3://{self.name}/{key} failed ({describe(error)}). Check that the bucket exists "
            f"in {self.region} and belongs to the expected account, and that the role may use it and its key."
        )
