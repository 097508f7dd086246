"""Resolve dynamic references, which are tokens such as `{{resolve:secretsmanager:db}}`, to their values."""

import json
import threading
from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from datetime import datetime
from functools import cache, partial
from typing import Any, Final, TypeAlias

from driftwarden.aws.clients import Clients
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import NotComparedCause, ResourceState, StackState
from driftwarden.core.stacks import StackRef
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.collect import register_recorded_secrets
from driftwarden.secrets.resolve.fetch import (
    Resolution,
    ResolvedReference,
    SecretLocation,
    UnresolvedReference,
    fetch_secrets,
    group_into_batches,
    list_earlier_versions,
)
from driftwarden.secrets.resolve.required_reads import (
    build_refusal,
    get_record_tokens,
    iter_stack_references,
    locate_secret,
)
from driftwarden.secrets.text.embedded import parse_json_document
from driftwarden.secrets.text.references import (
    REFERENCE_PATTERN,
    SECRETS_MANAGER,
    DynamicReference,
    get_name_hint,
    list_references,
    parse_reference,
)

_MAX_WORKERS: Final = 8


class OfflineResolver:
    """A resolver that makes no AWS calls, for offline comparisons."""

    def __init__(self) -> None:
        self.redactor = Redactor()

    def resolve_all(
        self, record: ResourceState, state: StackState, unneeded: Collection[str] = ()
    ) -> Mapping[str, Resolution]:
        """Return every needed token as unresolved."""
        return {
            token: UnresolvedReference(
                cause=NotComparedCause.UNRESOLVED_TOKEN,
                reason=f"{escape_controls(token)} is not resolved offline",
            )
            for token in get_record_tokens(record)
            if token not in unneeded
        }


class LiveResolver:
    """Resolves references through Secrets Manager and Parameter Store. Thread-safe.

    The first lookup for a stack prefetches the secrets that it needs in batches. Each secret is fetched once,
    and a caller waits only for those that its resource needs.

    With `for_writes`, it also tries the secrets at write-only paths, which an update may have to send again.
    """

    def __init__(
        self, clients: Clients, redactor: Redactor | None = None, *, for_writes: bool = False
    ) -> None:
        self._for_writes = for_writes
        self.redactor = redactor or Redactor()
        self._clients = clients
        self._lock = threading.Lock()
        self._pool = ThreadPoolExecutor(_MAX_WORKERS, thread_name_prefix="secrets")
        self._fetches: dict[SecretLocation, Future[dict[SecretLocation, Resolution]]] = {}
        self._prefetched_stacks: set[StackRef] = set()
        self._list_versions = cache(partial(list_earlier_versions, clients))
        self._fetch_version = cache(lambda location: fetch_secrets(clients, (location,))[location])

    def resolve_all(
        self, record: ResourceState, state: StackState, unneeded: Collection[str] = ()
    ) -> Mapping[str, Resolution]:
        """Fetch the resource's referenced values and return a resolution for each needed token."""
        tokens = get_record_tokens(record)
        if not self._for_writes:
            tokens = tuple(token for token in tokens if token not in unneeded)
        references = list_references(record, tokens)
        if not references:
            return {}
        self._start_fetches(references, state)

        resolutions = {}
        for reference in references:
            resolution = self._await_resolution(reference, state, record.resolved_at)
            # A failure counts only if the comparison needs the value.
            if reference.text not in unneeded or isinstance(resolution, ResolvedReference):
                resolutions[reference.text] = resolution
        return resolutions

    def resolve_token(self, token: str, state: StackState, resolved_at: datetime | None = None) -> Resolution:
        """Resolve any token. A value that changed after the deploy time `resolved_at` is unresolved."""
        if not REFERENCE_PATTERN.fullmatch(token):
            return UnresolvedReference(reason="the name in the dynamic reference is not valid")
        reference = parse_reference(token)
        self._start_fetches([reference], state)
        return self._await_resolution(reference, state, resolved_at)

    def find_earlier_versions(
        self, record: ResourceState, state: StackState, values: Sequence[str]
    ) -> dict[str, ResolvedReference]:
        """Return, by token, an earlier version of a secret that one of the live `values` contains.

        The versions that cdkd recorded are tried first, then the newest. References that
        select a version, or whose current value is in `values`, are left out.
        """
        found = {}
        for token, current in self.resolve_all(record, state).items():
            if isinstance(current, ResolvedReference) and current.text not in values:
                (reference,) = list_references(record, [token])
                for version in self._iter_earlier_versions(reference, state):
                    if any(version.text in value for value in values):
                        found[token] = version
                        break
        return found

    def _iter_earlier_versions(
        self, reference: DynamicReference, state: StackState
    ) -> Iterator[ResolvedReference]:
        location = locate_secret(reference, state)
        if not (isinstance(location, SecretLocation) and location.batchable):
            return
        versions = [location.select_version(version) for version in reference.provenance.versions]
        if location.service == SECRETS_MANAGER:
            versions += self._list_versions(location)
        for fetched in map(self._fetch_version, versions):
            if isinstance(fetched, ResolvedReference) and fetched.secret:
                self.redactor.add(fetched.text, get_name_hint(reference))
                value = _select_value(reference, fetched)
                if isinstance(value, ResolvedReference):
                    yield value

    def register_stack_secrets(self, state: StackState, *, only_needed: bool = False) -> None:
        """Register all of a stack's secrets with the redactor, even for resources that were not compared.

        Call this before redacting a report: a read error can contain a name derived from a secret.
        `only_needed` omits the secrets that no comparison needs. It is safe if no live text is reported.
        """
        register_recorded_secrets(state.records.values(), self.redactor)
        references = list(dict.fromkeys(iter_stack_references(state, only_needed=only_needed)))
        self._start_fetches(references, state)
        self.redactor.add_references(reference.text for reference in references)
        for reference in references:
            self._await_resolution(reference, state)

    def _start_fetches(self, references: list[DynamicReference], state: StackState) -> None:
        with self._lock:
            if state.ref not in self._prefetched_stacks:
                self._prefetched_stacks.add(state.ref)
                references = [*references, *iter_stack_references(state, only_needed=True)]
            locations = (locate_secret(reference, state) for reference in references)
            readable = {location for location in locations if isinstance(location, SecretLocation)}
            for group in group_into_batches(readable - self._fetches.keys()):
                future = self._pool.submit(fetch_secrets, self._clients, group)
                for location in group:
                    self._fetches[location] = future

    def _await_resolution(
        self, reference: DynamicReference, state: StackState, resolved_at: datetime | None = None
    ) -> Resolution:
        location = locate_secret(reference, state)
        if isinstance(location, UnresolvedReference):
            return location
        with self._lock:
            future = self._fetches[location]
        fetched = future.result()[location]
        if isinstance(fetched, UnresolvedReference):
            return replace(fetched, reason=build_refusal(reference, fetched.reason).reason)
        if fetched.secret:
            self.redactor.add(fetched.text, get_name_hint(reference))
        if resolved_at and fetched.modified_at and fetched.modified_at > resolved_at:
            return UnresolvedReference(
                cause=NotComparedCause.UNRESOLVED_TOKEN,
                reason=f"{escape_controls(reference.text)} changed after the resource was deployed, so the "
                "deployed value is unknown. A revert keeps the live value",
            )
        return _select_value(reference, fetched)


ReferenceResolver: TypeAlias = LiveResolver | OfflineResolver
"""Resolves a resource's dynamic references and registers the secrets with its `redactor`.

`resolve_all` may leave out only the `unneeded` tokens. Failures are returned, not raised.
"""


def _select_value(reference: DynamicReference, fetched: ResolvedReference) -> Resolution:
    """Return the whole value or the referenced JSON key. Error reasons must not quote the secret."""
    if not reference.json_key:
        return fetched
    document = parse_json_document(fetched.text)
    if not isinstance(document, dict):
        return build_refusal(
            reference,
            "selects a JSON key, but the secret is not a JSON object. Fix the secret or the reference",
        )
    if reference.json_key not in document:
        return build_refusal(
            reference, "selects a JSON key that the secret does not have. Fix the secret or the reference"
        )
    return ResolvedReference(text=_stringify(document[reference.json_key]))


def _stringify(value: Any) -> str:
    if isinstance(value, str):
        return value
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
