"""A reports bucket in memory."""

import hashlib
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

from driftwarden.storage.s3 import ReportBucket
from tests.support.memory.memory_aws import build_client_error


class MemoryBucket(ReportBucket):
    """Supports reads, listings and conditional writes. The keys in `denied` are listed but not read."""

    def __init__(self) -> None:
        self.name = "reports"
        self.region = "eu-central-1"
        self.objects: dict[str, bytes] = {}
        self.denied: set[str] = set()

    def get(self, key: str, **condition: Any) -> tuple[bytes, str] | None:
        if key not in self.objects or key in self.denied:
            return None
        return self.objects[key], self._get_etag(key)

    def put(self, key: str, body: bytes, content_type: str = "application/json", **condition: Any) -> str:
        is_taken = "IfNoneMatch" in condition and key in self.objects
        is_changed = "IfMatch" in condition and condition["IfMatch"] != self._get_etag(key)
        if is_taken or is_changed:
            error = build_client_error("PreconditionFailed", "PutObject")
            raise self.build_error("PutObject", key, error) from error
        self.objects[key] = body
        return self._get_etag(key)

    def list_objects(self, prefix: str, start_after: str = "") -> Iterator[dict[str, Any]]:
        """Each new key is one second younger than the one before it."""
        for key, second in sorted((key, second) for second, key in enumerate(self.objects)):
            if key.startswith(prefix) and key > start_after:
                modified = datetime.fromtimestamp(second, UTC)
                yield {"Key": key, "Size": len(self.objects[key]), "LastModified": modified}

    def _get_etag(self, key: str) -> str:
        return hashlib.sha256(self.objects[key]).hexdigest()
