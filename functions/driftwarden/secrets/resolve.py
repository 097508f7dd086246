"""Resolve dynamic references to their current values."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import field
from typing import Any, Final, Protocol, TypeAlias

from driftwarden.clients import Clients
from driftwarden.frozen import dataclass
from driftwarden.model import Cause, Record, StackRef, StackState
from driftwarden.secrets.fetch import Fetched, Missing, Referent, batches, fetch
from driftwarden.secrets.known import recorded_credentials
from driftwarden.secrets.redact import Redactor
from driftwarden.secrets.references import (
    Elsewhere,
    Reference,
    called,
    mentions_secrets,
    parse,
    region_of,
    tokens_of,
)
from driftwarden.wording.plain_text import escape_controls

_WORKERS: Final = 8


@dataclass(frozen=True, slots=True, kw_only=True)
class Resolved:
    """The current value of a reference. `secret` is false for String and StringList parameters."""

    text: str = field(repr=False)
    secret: bool = True


@dataclass(frozen=True, slots=True, kw_only=True)
class Unresolved:
    """A reference that could not be resolved. `reason` is user-facing and contains no secret."""

    cause: Cause
    reason: str


Answer: TypeAlias = Resolved | Unresolved


class Resolver(Protocol):
    """Resolves a resource's dynamic references and registers the secrets with its redactor."""

    @property
    def redactor(self) -> Redactor:
        """The redactor that contains every secret resolved so far."""
        ...

    def resolve_all(self, record: Record, state: StackState) -> Mapping[str, Answer]:
        """Return a resolution for each of the resource's tokens. Failures are returned, not raised."""
        ...


class Offline:
    """A resolver that makes no AWS calls, for offline comparisons."""

    def __init__(self, redactor: Redactor | None = None) -> None:
        self.redactor = redactor or Redactor()

    def resolve_all(self, record: Record, state: StackState) -> Mapping[str, Answer]:
        """Return every token as unresolved."""
        return {
            token: Unresolved(
                cause=Cause.UNRESOLVED_TOKEN, reason=f"{escape_controls(token)} is not resolved offline"
            )
            for token in record_tokens(record)
        }


class LiveResolver:
    """Resolves references through Secrets Manager and Parameter Store. Thread-safe.

    The first lookup for a stack prefetches all of its secrets in batches. Each secret is fetched once, and a
    caller waits only for those that its resource needs.
    """

    def __init__(self, clients: Clients, redactor: Redactor | None = None) -> None:
        self.redactor = redactor or Redactor()
        self._clients = clients
        self._lock = threading.Lock()
        self._pool: ThreadPoolExecutor | None = None
        self._fetches: dict[Referent, Future[dict[Referent, Fetched | Missing]]] = {}
        self._seen: set[StackRef] = set()

    def resolve_all(self, record: Record, state: StackState) -> Mapping[str, Answer]:
        """Fetch the resource's referenced values and return a resolution for each token."""
        references = [parse(token) for token in record_tokens(record)]
        if not references:
            return {}
        self._start(references, state)
        return {reference.text: self._answer(reference, state) for reference in references}

    def learn(self, state: StackState) -> None:
        """Register all of a stack's secrets with the redactor, even for resources that were not compared.

        Call this before redacting a report: a read error can contain a name derived from a secret.
        """
        for record in state.records.values():
            for credential in recorded_credentials(record):
                self.redactor.add(credential)
        references = list(_stack_references(state))
        self._start(references, state)
        self.redactor.add_references(reference.text for reference in references)
        for reference in references:
            self._answer(reference, state)

    def forget(self) -> None:
        """Discard fetched values and stop the thread pool. The redactor must be cleared separately."""
        with self._lock:
            self._fetches.clear()
            self._seen.clear()
            if self._pool is not None:
                self._pool.shutdown(wait=False)
                self._pool = None

    def _start(self, references: list[Reference], state: StackState) -> None:
        with self._lock:
            if state.ref not in self._seen:
                self._seen.add(state.ref)
                references = [*references, *_stack_references(state)]
            placed = (_placed(reference, state) for reference in references)
            new = {source for source in placed if isinstance(source, Referent)} - self._fetches.keys()
            for group in batches(new):
                if self._pool is None:
                    self._pool = ThreadPoolExecutor(max_workers=_WORKERS, thread_name_prefix="secrets")
                self._fetches.update(dict.fromkeys(group, self._pool.submit(fetch, self._clients, group)))

    def _answer(self, reference: Reference, state: StackState) -> Answer:
        source = _placed(reference, state)
        if isinstance(source, Unresolved):
            return source
        with self._lock:
            fetching = self._fetches[source]
        fetched = fetching.result()[source]
        if isinstance(fetched, Missing):
            return _refused(reference, fetched.reason)
        if fetched.secret:
            self.redactor.add(fetched.text, called(reference))
        return _select(reference, fetched)


def record_tokens(record: Record) -> tuple[str, ...]:
    """Return the distinct dynamic references in a resource's template and observed properties."""
    if not mentions_secrets(record):
        return ()
    bags = (record.properties, record.observed or {})
    return tuple(dict.fromkeys(token for bag in bags for token in tokens_of(bag)))


def _stack_references(state: StackState) -> Iterator[Reference]:
    tokens = {token for record in state.records.values() for token in record_tokens(record)}
    return map(parse, tokens)


def _placed(reference: Reference, state: StackState) -> Referent | Unresolved:
    if not reference.resolvable:
        return Unresolved(
            cause=Cause.UNRESOLVED_TOKEN,
            reason=f"{escape_controls(reference.text)} can only be resolved by CloudFormation: use "
            "a secretsmanager or ssm reference to have it compared",
        )
    region = region_of(reference, state)
    if region is Elsewhere.AMBIGUOUS:
        return _refused(
            reference,
            "is ambiguous because it has no region and this stack reads from other regions: "
            "spell the reference as a full ARN",
        )
    if region is Elsewhere.MALFORMED:
        return _refused(reference, "contains an ARN without a valid region: fix the reference")
    stage = "" if reference.stage == "AWSCURRENT" and not reference.version else reference.stage
    return Referent(reference.service, region, reference.name, stage, reference.version)


def _refused(reference: Reference, why: str) -> Unresolved:
    return Unresolved(cause=Cause.REFUSED, reason=f"{escape_controls(reference.text)} {why}")


def _select(reference: Reference, fetched: Fetched) -> Answer:
    """Return the whole value or the referenced JSON key. Error reasons must not quote the secret."""
    if not reference.json_key:
        return Resolved(text=fetched.text, secret=fetched.secret)
    try:
        document = json.loads(fetched.text)
    except ValueError:
        document = None
    if not isinstance(document, dict):
        return _refused(
            reference,
            "selects a JSON key, but the secret is not a JSON object: fix the secret or the reference",
        )
    if reference.json_key not in document:
        return _refused(
            reference, "selects a JSON key that the secret does not have: fix the secret or the reference"
        )
    return Resolved(text=_as_text(document[reference.json_key]))


def _as_text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False, separators=(",", ":"))
