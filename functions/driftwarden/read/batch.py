"""Prefetch responses for many resources with the batch calls that their types declare.

A denied or malformed batch falls back to individual reads, as does any difference (see PrefetchCache).

For example, one `DescribeAlarms` request returns many alarms. Each alarm's cache gets a responder: a function
that builds the response to that alarm's own request from its item in the batch response.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, TypeAlias

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.failures import log_failure
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import map_leaves
from driftwarden.read.access import ReadAccess
from driftwarden.read.context import ReadContext
from driftwarden.read.prefetch_cache import PrefetchedResponses
from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.responses import get_path

_CALLS_PER_PAGE: Final = 4
"""An unfiltered listing can be long, so read one page per this many calls that it could save."""

BatchTargets: TypeAlias = dict[str, list[tuple[BatchRead, PrefetchedResponses]]]
"""The caches to fill, keyed by the resource name used in the batch response."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class BatchRequest:
    """A batch request and the caches it fills. `params` still contains the RESOURCE_NAMES placeholder."""

    service: str
    batch: BatchRead
    params: Mapping[str, Any]
    access: ReadAccess
    targets: BatchTargets

    @property
    def caches(self) -> Iterator[PrefetchedResponses]:
        """The per-resource caches that this request fills."""
        return (prefetched for targets in self.targets.values() for _, prefetched in targets)

    def run(self) -> None:
        """Send the request and fill the caches. Errors are logged and leave the rest unfilled."""
        remaining = dict(self.targets)
        try:
            for number, page in enumerate(self._fetch_pages(), 1):
                for name, item in self._iter_items(page):
                    for batch, prefetched in remaining.pop(name, ()):
                        prefetched.update(_build_responders(batch, item, prefetched))
                if not remaining or number == self._page_limit:
                    break
        except (BotoCoreError, ClientError, AttributeError, LookupError, TypeError, ValueError) as error:
            log_failure(f"{self.service}:{self.batch.operation}", error)

    def _fetch_pages(self) -> Iterator[Mapping[str, Any]]:
        operation = self.batch.operation
        region = self.access.region
        params = map_leaves(self.params, self._insert_names)
        if self.batch.paginate:
            return self.access.paginate(self.service, operation, params, region)
        return iter([self.access.request(self.service, operation, params, region)])

    def _insert_names(self, parameter: Any) -> Any:
        if parameter is RESOURCE_NAMES:
            return list(self.targets)
        return parameter

    def _iter_items(self, page: Mapping[str, Any]) -> Iterator[tuple[str, Any]]:
        """Yield the name of each resource in a page, and its part of the page."""
        if not self.batch.items_path:
            # The response has no list of items, so all of it applies to every resource.
            yield from ((name, page) for name in self.targets)
            return
        item_name = self.batch.item_name
        for item in get_path(page, self.batch.items_path):
            if callable(item_name):
                yield item_name(item), item
            else:
                yield get_path(item, item_name), item

    @property
    def _page_limit(self) -> int | None:
        """Page limit for an unfiltered listing. A request by name has none."""
        is_request_by_name = bool(self.batch.max_names)
        if is_request_by_name:
            return None
        saved_calls = sum(len(targets) for targets in self.targets.values())
        return max(1, saved_calls // _CALLS_PER_PAGE)


def plan_batch_requests(
    contexts: Iterable[tuple[ReadContext, PrefetchedResponses]],
) -> Iterator[BatchRequest]:
    """Group reads, each paired with its cache, into batch requests."""
    requests: dict[str, BatchRequest] = {}
    for context, prefetched in contexts:
        for batch in context.spec.batches:
            params = context.fill(batch.params)
            name = context.fill(batch.name)
            if ABSENT in (params, name):
                continue
            service = batch.service or context.spec.service
            # Resources share a request if it differs only in their names.
            key = repr((service, batch.operation, params, batch.items_path, context.region))
            if key not in requests:
                requests[key] = BatchRequest(
                    service=service, batch=batch, params=params, access=context.access, targets={}
                )
            requests[key].targets.setdefault(str(name), []).append((batch, prefetched))

    for batch_request in requests.values():
        if sum(map(len, batch_request.targets.values())) >= batch_request.batch.min_resources:
            yield from _split(batch_request)


def _split(request: BatchRequest) -> Iterator[BatchRequest]:
    """Split a request to fit the operation's limit on names."""
    names = list(request.targets)
    size = request.batch.max_names or len(names)
    for start in range(0, len(names), size):
        yield replace(request, targets={name: request.targets[name] for name in names[start : start + size]})


def _build_responders(batch: BatchRead, item: Any, prefetched: PrefetchedResponses) -> PrefetchedResponses:
    """Return the functions that answer one resource's own calls from its item in a batch response.

    Without `response_builders`, the resource calls the batch's own operation, and gets a response with only
    its item. With them, each builder converts the item to the response of another operation.
    """
    if not batch.response_builders:
        if batch.items_path:
            return {batch.operation: lambda _: {batch.items_path: [item]}}
        return {batch.operation: lambda _: item}

    def respond(build_response: Callable[[Any, Mapping[str, Any]], Any], request: Mapping[str, Any]) -> Any:
        joined = _join_item(batch, item, prefetched)
        if joined is ABSENT:
            return joined
        return build_response(joined, request)

    responders = {
        operation: partial(respond, build_response)
        for operation, build_response in batch.response_builders.items()
    }
    # Also keep the raw item, because `_join_item` can need it for another batch.
    return {batch.operation: lambda _: item, **responders}


def _join_item(batch: BatchRead, item: Any, prefetched: PrefetchedResponses) -> Any:
    """Merge in fields from joined batches; return ABSENT if one of them lacks the item."""
    for operation, fields in batch.joined_fields.items():
        if operation not in prefetched:
            return ABSENT
        # This responder ignores the request, and returns the other batch's raw item.
        other = prefetched[operation]({})
        item = {**item, **{name: other[name] for name in fields if name in other}}
    return item
