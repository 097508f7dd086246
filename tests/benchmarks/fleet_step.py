"""Run one step of the fleet function or the digest, and write its response, peak memory and CPU time.

Usage: python -m tests.benchmarks.fleet_step DIRECTORY

The directory has `request.json` and the objects of the reports bucket, and gets `result.json`. Objects stay
on disk and no test library is imported, so the memory is the function's own.
"""

import json
import os
import re
import sys
import time
from bisect import bisect_left, bisect_right, insort
from collections import Counter
from datetime import UTC, datetime, timedelta
from importlib import import_module
from io import BytesIO
from pathlib import Path
from threading import Lock
from types import SimpleNamespace
from typing import Any, Final
from urllib.parse import parse_qsl, quote, unquote, urlsplit

from botocore.awsrequest import AWSResponse
from botocore.client import BaseClient
from botocore.httpsession import URLLib3Session
from urllib3 import HTTPResponse

CONTEXT: Final[Any] = SimpleNamespace(
    function_name="driftwarden",
    memory_limit_in_mb=512,
    invoked_function_arn="arn:aws:lambda:us-east-1:123456789012:function:driftwarden",
    aws_request_id="0b6f3c1e-7d52-4a98-b1c4-5e2f8a9d6c30",
    get_remaining_time_in_millis=lambda: 900_000,
)
_PAGE_SIZE: Final = 1_000


class DiskBucket:
    """A bucket with one file per object. It answers HTTP requests, so botocore's work is measured too."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory / "objects"
        self._directory.mkdir(exist_ok=True)
        self._keys: list[str] = []
        self._listing_lock = Lock()

    def get_path(self, key: str) -> Path:
        return self._directory / quote(key, safe="")

    def list_keys(self, prefix: str) -> list[str]:
        return sorted(unquote(path.name) for path in self._directory.glob(f"{quote(prefix, safe='')}*"))

    def send(self, request: Any) -> AWSResponse:
        """Answer a GetObject, PutObject, DeleteObject or ListObjectsV2 request."""
        url = urlsplit(request.url)
        if not (key := unquote(url.path[1:])):
            return _build_response(200, self._list_page(dict(parse_qsl(url.query))))
        path = self.get_path(key)
        etag = get_etag(path) if path.exists() else None
        expected = request.headers.get("If-Match")
        if (expected and expected.decode() != etag) or (etag and "If-None-Match" in request.headers):
            return _build_response(412, b"<Error><Code>PreconditionFailed</Code></Error>")
        if request.method == "PUT" and etag is None and self._keys:
            insort(self._keys, key)
        if request.method == "DELETE":
            self._keys = []
            path.unlink()
            return _build_response(204, b"")
        if request.method == "PUT":
            with path.open("wb") as file:
                # The body has the `aws-chunked` encoding: a line with the size, and then the data.
                for size, _, data in (chunk.partition(b"\r\n") for chunk in request.body):
                    file.write(data[: int(size, 16)])
            return _build_response(200, b"", etag=get_etag(path))
        if etag is None:
            return _build_response(404, b"<Error><Code>NoSuchKey</Code></Error>")
        return _build_response(200, path.read_bytes(), etag=etag)

    def _list_page(self, query: dict[str, str]) -> bytes:
        # Reading the directory for each page or thread would count as the function's time and memory.
        with self._listing_lock:
            stored = self._keys = self._keys or self.list_keys("")
        prefix = query["prefix"]
        after = query.get("continuation-token") or query.get("start-after", "")
        start = max(bisect_left(stored, prefix), bisect_right(stored, after))
        keys = stored[start : bisect_left(stored, f"{prefix}\x7f")]
        if "delimiter" in query:
            folders = sorted({key[: key.find("/", len(prefix)) + 1] for key in keys} - {""})
            items = "".join(f"<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>" for name in folders)
            return f"<ListBucketResult>{items}<IsTruncated>false</IsTruncated></ListBucketResult>".encode()
        parts = []
        for key in keys[:_PAGE_SIZE]:
            path = self.get_path(key)
            modified = datetime.fromtimestamp(path.stat().st_mtime, UTC)
            parts.append(
                f"<Contents><Key>{key}</Key><LastModified>{modified:%Y-%m-%dT%H:%M:%S}.000Z</LastModified>"
                f"<ETag>{get_etag(path)}</ETag><ChecksumAlgorithm>CRC32</ChecksumAlgorithm>"
                f"<ChecksumType>FULL_OBJECT</ChecksumType><Size>{path.stat().st_size}</Size>"
                "<StorageClass>STANDARD</StorageClass></Contents>"
            )
        parts.append(f"<IsTruncated>{json.dumps(len(keys) > _PAGE_SIZE)}</IsTruncated>")
        if len(keys) > _PAGE_SIZE:
            parts.append(f"<NextContinuationToken>{keys[_PAGE_SIZE - 1]}</NextContinuationToken>")
        return f"<ListBucketResult>{''.join(parts)}</ListBucketResult>".encode()


def get_etag(path: Path) -> str:
    return f'"{path.stat().st_mtime_ns:032x}"'


def _build_response(status: int, body: bytes, **headers: str) -> AWSResponse:
    headers |= {"content-length": str(len(body)), "x-amz-request-id": "request"}
    return AWSResponse("", status, headers, HTTPResponse(BytesIO(body), preload_content=False))


def _build_responses(stacks: list[str]) -> dict[str, dict[str, Any]]:
    """Return the responses of the other services by operation. Every region has the same stack names."""
    now = datetime.now(UTC)
    keys = dict.fromkeys(("AccessKeyId", "SecretAccessKey", "SessionToken"), "testing")
    summaries = [
        {"StackName": name, "StackId": name, "StackStatus": "CREATE_COMPLETE", "CreationTime": now}
        for name in stacks
    ]
    return {
        "AssumeRole": {"Credentials": {**keys, "Expiration": now + timedelta(days=1)}},
        "GetCallerIdentity": {"Account": "123456789012"},
        "ListAccounts": {"Accounts": []},
        "ListBuckets": {"Buckets": []},
        "ListStacks": {"StackSummaries": summaries},
        "ListSubscriptionsByTopic": {"Subscriptions": [{"SubscriptionArn": "arn:aws:sns:::alerts:on-call"}]},
        "LookupEvents": {"Events": []},
        "Publish": {},
    }


def main(directory: Path) -> None:
    request = json.loads((directory / "request.json").read_bytes())
    responses, calls = _build_responses(request["stacks"]), Counter[str]()
    bucket, call_api = DiskBucket(directory), BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        calls[operation] += 1
        return call_api(client, operation, params) if "Bucket" in params else responses[operation]

    BaseClient._make_api_call = call
    URLLib3Session.send = lambda _, request: bucket.send(request)
    os.environ["AWS_LAMBDA_FUNCTION_NAME"] = CONTEXT.function_name
    if budget := request["cpuSeconds"]:
        CONTEXT.get_remaining_time_in_millis = lambda: 180_000 * (1 - time.process_time() / budget)
    handler = import_module(f"{request['function']}.handler").handler
    response = handler(request["event"], CONTEXT)
    # `ru_maxrss` would include the memory of the parent process at the time of the fork.
    (kilobytes,) = re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text(encoding="utf-8"))
    usage = {"megabytes": int(kilobytes) // 1024, "seconds": round(time.process_time(), 1), "calls": calls}
    (directory / "result.json").write_text(json.dumps({"response": response, **usage}), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
