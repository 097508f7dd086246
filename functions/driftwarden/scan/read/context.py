"""The state of one resource read, and rate-limited access to AWS.

A resource type declares its calls with placeholders, as in `{"QueueUrl": "{id}"}`. `ReadContext.fill` expands
them, `call` sends the request, and `get` looks up a value in the stored responses. The type's first call is
the main call, and the others are sub-calls.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from botocore import xform_name
from botocore.exceptions import BotoCoreError, ClientError
from botocore.paginate import Paginator

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import (
    THROTTLING_CODES,
    UNKNOWN_OPERATION_CODES,
    get_error_code,
    get_error_message,
)
from driftwarden.core.errors import ReadError
from driftwarden.core.model import ABSENT, Path, Properties, ResourceState
from driftwarden.resources.spec.partition import get_partition
from driftwarden.resources.spec.responses import (
    InconsistentNotFoundError,
    PhysicalId,
    ResourceDeletedError,
    get_path,
)
from driftwarden.resources.spec.types import Call, ResourceType
from driftwarden.scan.read.errors import wrap_botocore_error, wrap_client_error
from driftwarden.scan.read.prefetch_cache import PrefetchCache
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.read.scheduler import ReadScheduler

_PLACEHOLDER = re.compile(r"\{([^{}]+)\}")


_THROTTLE_RETRIES: Final = 6
"""Retries at a reduced rate after botocore gives up on a throttled call."""

ALL_LISTS: Final = "*"
"""Value of `paginate_path` that merges every top-level list across pages."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReadAccess:
    """Sends rate-limited read requests for one stack.

    `unsupported_operations` caches each (service, operation, region) that the endpoint rejected as unknown.
    """

    region: str
    clients: Clients
    rate_limiter: RateLimiter
    scheduler: ReadScheduler = field(default_factory=ReadScheduler)
    unsupported_operations: set[tuple[str, str, str]] = field(default_factory=set)

    def wait_for_quota(self, service: str, operation: str, region: str) -> None:
        """Block until the quota allows another request."""
        throttled = self.clients.get_throttle_count(service, operation, region)
        self.rate_limiter.wait(service, operation, region, throttled, sleep=self.scheduler.sleep)

    def request(self, service: str, operation: str, params: Mapping[str, Any], region: str) -> Any:
        """Send one rate-limited request and return the parsed response. botocore errors propagate.

        Args:
            service: boto3 service name.
            operation: API name, such as `GetQueueAttributes`.
            params: Request parameters, with placeholders already filled.
            region: Region of the endpoint.
        """
        self.wait_for_quota(service, operation, region)
        return getattr(self.clients.retrying_client(service, region), xform_name(operation))(**params)

    def paginate(
        self,
        service: str,
        operation: str,
        params: Mapping[str, Any],
        region: str,
        tokens: tuple[str, str] | None = None,
    ) -> Iterator[Mapping[str, Any]]:
        """Yield response pages lazily. botocore errors propagate.

        Args:
            service: boto3 service name.
            operation: API name, such as `ListRolePolicies`.
            params: Parameters of the first request.
            region: Region of the endpoint.
            tokens: The (request, response) token fields of an operation that has no botocore paginator.
        """
        if tokens:
            paginator = _create_paginator(self.clients.retrying_client(service, region), operation, *tokens)
        else:
            paginator = self.clients.get_paginator(service, xform_name(operation), region)
        self.wait_for_quota(service, operation, region)
        for number, page in enumerate(paginator.paginate(**params)):
            if number:
                # Whether another page exists is only known after fetching it, so charge the quota afterwards.
                self.wait_for_quota(service, operation, region)
            yield page


class ReadContext:
    """The state of one resource read.

    Attributes:
        responses: The main call's result under `main`, and each sub-call's under its `result_key`. The
            result of a denied sub-call is its ReadError, which `get` raises.
        child_responses: The results of the calls that read the resource's children, by request.
        called_operations: Every operation called so far, as `service:Operation`.
        unmodeled_paths: Expected properties that the installed botocore cannot read.
        policy_copies: The documents of a policy that has several targets, by target.
        skipped_targets: The targets whose copies a revert neither writes nor verifies.
        prefetch_cache: Responses from batch calls, if any.
        allows_partial_read: Whether a denied sub-call only makes its properties UNKNOWN.
        denials: The error message for each property that is UNKNOWN for that reason.
    """

    def __init__(
        self,
        spec: ResourceType,
        record: ResourceState,
        access: ReadAccess,
        siblings: Mapping[str, ResourceState],
        resolved_properties: Properties | None = None,
    ) -> None:
        self.spec = spec
        self.record = record
        self.siblings = siblings
        self.region = access.region
        self.id = record.physical_id
        self.parts = record.physical_id.split("|")
        self.properties = record.properties
        if resolved_properties is not None:
            self.properties = resolved_properties

        self.responses: dict[str, Any] = {}
        self.child_responses: dict[str, Any] = {}
        self.called_operations: list[str] = []
        self.prefetch_cache: PrefetchCache | None = None
        self.unmodeled_paths: set[Path] = set()
        self.policy_copies: Mapping[str, Any] = {}
        self.skipped_targets: frozenset[str] = frozenset()
        self.allows_partial_read = False
        self.denials: dict[str, str] = {}
        self.access = access

        read_calls = (*spec.calls, *spec.extra_read_calls)
        self._declared_calls = {call.operation: call for call in (*read_calls, *spec.update_read_calls)}
        self._main_operation = ""
        if read_calls:
            self._main_operation = read_calls[0].operation

    @property
    def account(self) -> str:
        """The caller's account id."""
        return self.access.clients.account_id

    def get(self, path: str, default: Any = ABSENT) -> Any:
        """Return the value at a dotted path, or `default`.

        A path starts with `id`, `props`, `region`, `partition`, `account` or a result key. Any other path is
        relative to the main response.
        """
        head, _, rest = path.partition(".")
        value = self._resolve_root(head)
        if value is ABSENT and head not in self.responses:
            value = self.responses.get("main", ABSENT)
            rest = path
        found = get_path(value, rest)
        if found is ABSENT:
            return default
        return found

    def _resolve_root(self, head: str) -> Any:
        if head == "id":
            return PhysicalId(self.id, self.parts)
        if head == "props":
            return self.properties
        if head == "region":
            return self.region
        if head == "partition":
            return get_partition(self.region)
        if head == "account":
            return self.account
        result = self.responses.get(head, ABSENT)
        if isinstance(result, ReadError):
            raise result
        return result

    def catch_denial(self, read: Callable[[], Any]) -> Any:
        """Return the result of `read`, or its ReadError if access was denied and the read may be partial."""
        try:
            return read()
        except ReadError as error:
            if self.allows_partial_read and error.action:  # Only a denial names an IAM action.
                return error
            raise

    def fill(self, template: Any) -> Any:
        """Expand `{path}` placeholders and callables in a request; return ABSENT if any has no value."""
        if callable(template):
            return template(self)
        if isinstance(template, Mapping):
            return _propagate_absent({k: self.fill(v) for k, v in template.items()})
        if isinstance(template, list | tuple):
            return _propagate_absent([self.fill(v) for v in template])
        if not isinstance(template, str):
            return template
        return self._fill_text(template)

    def _fill_text(self, template: str) -> Any:
        """Expand a string. If it is a single placeholder, the value keeps its type, such as a list."""
        full_match = _PLACEHOLDER.fullmatch(template)
        if full_match:
            return _unwrap_id(self.get(full_match.group(1)))
        values = [_unwrap_id(self.get(m.group(1))) for m in _PLACEHOLDER.finditer(template)]
        if ABSENT in values:
            return ABSENT
        return _PLACEHOLDER.sub(lambda _: str(values.pop(0)), template)

    def call(
        self,
        operation: str,
        params: Mapping[str, Any],
        *,
        not_configured_codes: tuple[str, ...] = (),
        paginate_path: str = "",
        region: str = "",
    ) -> Any:
        """Call an operation that the resource type declares.

        A not-found error from the main call ends the read and marks the resource as deleted.

        Args:
            operation: API name, such as `GetQueueAttributes`.
            params: Request parameters.
            not_configured_codes: Error codes that mean "not configured".
            paginate_path: Path of the list to merge across all pages, or ALL_LISTS.
            region: Overrides the stack's region.

        Returns:
            The parsed response, the merged list (a dict of lists for ALL_LISTS), or ABSENT for a code in
            `not_configured_codes`.

        Raises:
            ReadError: The call failed for any other reason.
        """
        send = partial(self._call, operation, params, not_configured_codes, paginate_path, region)
        if self.prefetch_cache is None:
            return send()

        prefetched = None
        if not region:  # Batch calls read only the stack's region.
            prefetched = self.prefetch_cache.get_prefetched(operation, params)
        if prefetched is None:
            return self.prefetch_cache.fetch_direct((operation, params, region), send)
        if paginate_path:
            return _merge_pages(iter([prefetched]), paginate_path)
        return prefetched

    def _call(
        self,
        operation: str,
        params: Mapping[str, Any],
        not_configured_codes: tuple[str, ...],
        paginate_path: str,
        region: str,
    ) -> Any:
        """Send a request. For an error response, the first rule that applies decides.

        1. "Not configured" returns ABSENT. If the endpoint lacks the operation, later reads skip it.
        2. "Not found" means deleted in the main call. In a sub-call, it contradicts the main call.
        3. Throttling is retried. The rate limiter supplies the delay.
        4. Anything else, or the last throttled attempt, raises ReadError.
        """
        declared = self._declared_calls[operation]
        service = declared.service or self.spec.service
        call_region = region or self.region
        if not_configured_codes and (service, operation, call_region) in self.access.unsupported_operations:
            return ABSENT

        self.called_operations.append(f"{service}:{operation}")
        for retries_left in range(_THROTTLE_RETRIES, -1, -1):
            try:
                return self._send(service, declared, params, paginate_path, call_region)
            except ClientError as error:
                code = get_error_code(error)
                if _matches_code(error, code, not_configured_codes):
                    if _matches_code(error, code, UNKNOWN_OPERATION_CODES):
                        self.access.unsupported_operations.add((service, operation, call_region))
                    return ABSENT
                if declared.detects_deletion and _matches_code(error, code, self.spec.not_found_codes):
                    if operation != self._main_operation:
                        raise InconsistentNotFoundError(f"{service}:{operation}", code) from error
                    raise ResourceDeletedError from error
                if code not in THROTTLING_CODES or not retries_left:
                    raise wrap_client_error(error, service, declared, code, self.record) from error
            except BotoCoreError as error:
                raise wrap_botocore_error(error, f"{service}:{operation}", self.record) from error
        raise AssertionError("unreachable: the last attempt returns or raises")

    def _send(
        self, service: str, declared: Call, params: Mapping[str, Any], paginate_path: str, region: str
    ) -> Any:
        if not hasattr(self.access.clients.retrying_client(service, region), xform_name(declared.operation)):
            operation = f"{service}:{declared.operation}"
            raise ReadError(
                f"the installed botocore does not know {operation}. Upgrade boto3 and botocore.",
                operation=operation,
                code="OutdatedBotocore",
            )
        if not paginate_path:
            return self.access.request(service, declared.operation, params, region)

        tokens = None
        if isinstance(declared.paginate, tuple):
            tokens = declared.paginate
        pages = self.access.paginate(service, declared.operation, params, region, tokens)
        merged = _merge_pages(pages, paginate_path)
        if merged is ABSENT:
            return declared.default
        return merged


def _create_paginator(client: Any, operation: str, request_token: str, response_token: str) -> Paginator:
    model = client.meta.service_model.operation_model(operation)
    config = {"input_token": request_token, "output_token": response_token, "result_key": response_token}
    return Paginator(getattr(client, xform_name(operation)), config, model)


def _merge_pages(pages: Iterator[Mapping[str, Any]], list_path: str) -> Any:
    if list_path != ALL_LISTS:
        parts = [get_path(page, list_path) for page in pages]
        found = [part for part in parts if part is not ABSENT]
        if not found:
            return ABSENT
        return [item for part in found for item in part]

    lists: dict[str, list[Any]] = {}
    for page in pages:
        for name, value in page.items():
            if isinstance(value, list):
                lists.setdefault(name, []).extend(value)
    return lists


def _unwrap_id(value: Any) -> Any:
    if not isinstance(value, PhysicalId):
        return value
    return str(value)


def _propagate_absent(filled: Any) -> Any:
    """Return a list or dict, or ABSENT if one of its values is."""
    values = filled
    if isinstance(filled, dict):
        values = filled.values()
    if any(v is ABSENT for v in values):
        return ABSENT
    return filled


def _matches_code(error: ClientError, code: str, codes: tuple[str, ...]) -> bool:
    """Match an error against entries of the form `Code` or `Code: start of the message`."""
    message = f"{code}: {get_error_message(error)}"
    return any(code == pattern or (": " in pattern and message.startswith(pattern)) for pattern in codes)
