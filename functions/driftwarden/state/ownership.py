"""An index of the resources that every stack in a state bucket declares.

The bucket is listed on first use. A state file is downloaded only if the process has not seen its ETag.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Final

from driftwarden.core.errors import StateError
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.model import ForeignResource, OtherStacks, StackRef
from driftwarden.resources.spec.sdk_calls import SDK_CALL_TYPE
from driftwarden.state.bucket import StateBucket
from driftwarden.state.declarations import StackDeclarations, extract_declarations
from driftwarden.state.keys import StateKeys

_MAX_CONCURRENT_DOWNLOADS: Final = 16
_MAX_NAMED_FAILURES: Final = 10

_CROSS_REGION_TYPES: Final = (
    "AWS::Chatbot::",
    "AWS::CloudFront::",
    "AWS::EC2::VPCPeeringConnection",
    "AWS::IAM::",
    "AWS::Route53::",
    "AWS::S3::BucketPolicy",
    "AWS::SNS::Subscription",
    "Custom::CrossAccountZoneDelegation",
    "Custom::S3BucketNotifications",
    SDK_CALL_TYPE,
)
"""Prefixes of the types that can attach something to a resource of a stack in another region."""

_cache: Final[dict[tuple[str, str], dict[str, StackDeclarations]]] = {}
"""Declarations by (bucket, prefix) and object key. Reused by warm Lambda invocations."""


class OwnershipIndex:
    """A thread-safe view of a state bucket as of the first query. Create a new index to check again."""

    def __init__(self, bucket: StateBucket, keys: StateKeys) -> None:
        self._bucket = bucket
        self._keys = keys
        self._lock = threading.RLock()
        self._stacks: dict[str, StackDeclarations] | None = None
        self._listing_failure = ""
        self._by_type: dict[str, list[ForeignResource]] = {}

    def exclude(self, ref: StackRef) -> OtherStacks:
        """Return a lookup of all stacks except `ref`. Makes no request."""
        return _IndexedStacks(self, ref)

    def list_resources(self, type_name: str) -> list[ForeignResource]:
        """Return the resources of one type in all readable stacks."""
        with self._lock:
            if type_name not in self._by_type:
                self._by_type[type_name] = [
                    resource
                    for stack in self._load().values()
                    for resource in stack.list_resources(type_name)
                ]
            return self._by_type[type_name]

    def describe_failure(self, excluded: StackRef) -> str:
        """Return why a stack other than `excluded` could not be checked, or ""."""
        failures = {
            format_untrusted(f"s3://{self._bucket.name}/{key}"): stack.failure
            for key, stack in self._load().items()
            if stack.failure and stack.ref != excluded
        }
        if not failures:
            return self._listing_failure
        first, *others = failures
        text = failures[first] if first in failures[first] else f"{first}: {failures[first]}"
        if len(others) > _MAX_NAMED_FAILURES:
            others[_MAX_NAMED_FAILURES:] = [f"and {len(others) - _MAX_NAMED_FAILURES:,} more"]
        return f"{text} Also unreadable: {', '.join(others)}." if others else text

    def _load(self) -> dict[str, StackDeclarations]:
        with self._lock:
            if self._stacks is None:
                try:
                    self._stacks = self._refresh_cache()
                except StateError as error:
                    self._stacks, self._listing_failure = {}, str(error)
            return self._stacks

    def _refresh_cache(self) -> dict[str, StackDeclarations]:
        location = (self._bucket.name, self._keys.root)
        cached = _cache.get(location, {})
        etags = self._bucket.list_etags(self._keys.root)
        refs = {key: ref for key in etags if (ref := self._keys.parse(key))}
        stacks = {key: cached[key] for key in refs if key in cached and cached[key].etag == etags[key]}
        changed = [key for key in refs if key not in stacks]
        with ThreadPoolExecutor(_MAX_CONCURRENT_DOWNLOADS) as pool:
            stacks.update(pool.map(lambda key: (key, self._download(key, refs[key])), changed))
        _cache[location] = stacks
        # A regional key takes precedence over a leftover legacy key.
        superseded = {
            StackRef(r.name, region) for r in refs.values() if r.region for region in (r.region, "")
        }
        return {
            key: stacks[key] for key, ref in refs.items() if ref.region or stacks[key].ref not in superseded
        }

    def _download(self, key: str, ref: StackRef) -> StackDeclarations:
        try:
            stored = self._bucket.get(key)
        except StateError as error:
            return StackDeclarations(ref=ref, failure=str(error))
        return extract_declarations(stored, ref, self._bucket.name) if stored else StackDeclarations(ref=ref)


@dataclass(frozen=True, slots=True)
class _IndexedStacks(OtherStacks):
    index: OwnershipIndex
    ref: StackRef

    def find_by_type(self, *type_names: str) -> Iterator[ForeignResource]:
        for name in type_names:
            any_region = name.startswith(_CROSS_REGION_TYPES)
            for resource in self.index.list_resources(name):
                if resource.stack != self.ref and (
                    any_region or resource.stack.region in (self.ref.region, "")
                ):
                    yield resource

    def describe_failure(self) -> str:
        return self.index.describe_failure(self.ref)
