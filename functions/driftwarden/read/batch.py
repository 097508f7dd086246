"""Prefetch responses for many resources with the batch calls that their types declare.

A denied or malformed batch falls back to individual reads, as does any difference (see PrefetchCache).
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Any, Final, TypeAlias

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT
from driftwarden.read.hearsay import Told
from driftwarden.read.reading import Access, Reading
from driftwarden.resources.answers import dig
from driftwarden.resources.together import NAMES, Batch

log = logging.getLogger(__name__)

_FEWEST: Final = 2
"""A batch for one resource saves no calls."""

_CALLS_PER_PAGE: Final = 4
"""An unfiltered listing can be long, so read one page per this many calls that it could save."""

Named: TypeAlias = dict[str, list[tuple[Batch, Told]]]
"""The caches to fill, keyed by the resource name used in the batch response."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Fetch:
    """A batch request and the caches it fills. `params` still contains the NAMES placeholder."""

    service: str
    batch: Batch
    params: Mapping[str, Any]
    access: Access
    named: Named

    @property
    def tells(self) -> Iterator[Told]:
        """The per-resource caches that this request fills."""
        return (told for some in self.named.values() for _, told in some)

    def run(self) -> None:
        """Send the request and fill the caches. Errors are logged and leave the rest unfilled."""
        left = dict(self.named)
        try:
            for number, page in enumerate(self._pages(), 1):
                for name, item in self._items(page):
                    for batch, told in left.pop(name, ()):
                        told.update(_said(batch, item, told))
                if not left or number == self._most_pages:
                    break
        except (BotoCoreError, ClientError, AttributeError, LookupError, TypeError, ValueError) as error:
            log.debug("Batch call %s:%s failed: %r", self.service, self.batch.operation, error)

    def _pages(self) -> Iterator[Mapping[str, Any]]:
        operation, region = self.batch.operation, self.access.region
        params = _naming(list(self.named), self.params)
        if self.batch.pages:
            return self.access.pages(self.service, operation, params, region)
        return iter([self.access.answer(self.service, operation, params, region)])

    def _items(self, page: Mapping[str, Any]) -> Iterator[tuple[str, Any]]:
        if not self.batch.at:
            yield from ((name, page) for name in self.named)
            return
        by = self.batch.named
        for item in dig(page, self.batch.at):
            yield (by(item) if callable(by) else dig(item, by)), item

    @property
    def _most_pages(self) -> int:
        """Page limit for an unfiltered listing; 0 (no limit) for a request by name."""
        saved = sum(len(told) for told in self.named.values())
        return 0 if self.batch.most else max(1, saved // _CALLS_PER_PAGE)


def fetches(readings: Iterable[tuple[Reading, Told]]) -> Iterator[Fetch]:
    """Group reads, each paired with its cache, into batch requests."""
    found: dict[str, Fetch] = {}
    for reading, told in readings:
        for batch in reading.spec.batches:
            params, name = reading.fill(batch.params), reading.fill(batch.name)
            if ABSENT in (params, name):
                continue
            service = batch.service or reading.spec.service
            request = repr((service, batch.operation, params, batch.at, reading.region))
            fetch = found.get(request)
            if fetch is None:
                fetch = found[request] = Fetch(
                    service=service,
                    batch=batch,
                    params=params,
                    access=reading.access,
                    named=defaultdict(list),
                )
            fetch.named[str(name)].append((batch, told))
    for fetch in found.values():
        if sum(map(len, fetch.named.values())) >= _FEWEST:
            yield from _split(fetch)


def _split(whole: Fetch) -> Iterator[Fetch]:
    """Split a request to fit the operation's limit on names."""
    names = list(whole.named)
    size = whole.batch.most or len(names)
    for start in range(0, len(names), size):
        yield Fetch(
            service=whole.service,
            batch=whole.batch,
            params=whole.params,
            access=whole.access,
            named={name: whole.named[name] for name in names[start : start + size]},
        )


def _said(batch: Batch, item: Any, told: Told) -> Told:
    if not batch.answers:
        return {batch.operation: lambda _: {batch.at: [item]} if batch.at else item}

    def say(answer: Callable[[Any, Mapping[str, Any]], Any], request: Mapping[str, Any]) -> Any:
        whole = _whole(batch, item, told)
        return whole if whole is ABSENT else answer(whole, request)

    # Keep the raw item for batches that join with this one.
    answers = {operation: partial(say, answer) for operation, answer in batch.answers.items()}
    return {batch.operation: lambda _: item, **answers}


def _whole(batch: Batch, item: Any, told: Told) -> Any:
    """Merge in fields from joined batches; return ABSENT if one of them lacks the item."""
    for operation, members in batch.joined.items():
        if operation not in told:
            return ABSENT
        other = told[operation]({})
        item = {**item, **{name: other[name] for name in members if name in other}}
    return item


def _naming(names: list[str], template: Any) -> Any:
    if template is NAMES:
        return names
    if isinstance(template, Mapping):
        return {key: _naming(names, value) for key, value in template.items()}
    return [_naming(names, value) for value in template] if isinstance(template, list) else template
