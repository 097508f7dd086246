"""The state of one resource read.

A resource type declares its calls with placeholders, as in `{"QueueUrl": "{id}"}`. `ReadContext.fill` expands
them, `call` sends the request, and `get` looks up a value in the stored responses. The type's first call is
the main call, and the others are sub-calls.
"""

import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from driftwarden.core.errors import ReadError
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.calls import CallSender, merge_pages
from driftwarden.read.prefetch_cache import PrefetchCache
from driftwarden.resources.spec.partition import get_partition
from driftwarden.resources.spec.responses import PhysicalId, get_path
from driftwarden.resources.spec.types import ResourceType

_PLACEHOLDER = re.compile(r"\{([^{}]+)\}")


class ReadContext:
    """The state of one resource read.

    Attributes:
        responses: The main call's result under `main`, and each sub-call's under its `result_key`. The
            result of a denied sub-call is its ReadError, which `get` raises.
        child_responses: The results of the calls that read the resource's children, by request.
        unmodeled_paths: Expected properties that the installed botocore cannot read.
        policy_copies: The documents of a policy that has several targets, by target.
        skipped_targets: The targets whose copies a revert neither writes nor verifies.
        observation: Answers a repeated request, while it is open.
        prefetch_cache: Responses from batch calls, if any.
        allows_partial_read: Whether a denied sub-call only makes its properties UNKNOWN.
        failures: The error for each value that is UNKNOWN for that reason, or because of its `error_field`.
        undecrypted: The error for each response path that has no value because of `Call.without_key`.
        pending_values: The values that AWS has accepted but not applied, by dotted property path.
        is_changing: Whether the resource's status says that AWS is still creating or updating it.
        inherited_tags: The result of the type's `read_inherited_tags`, or None if it cannot be known.
        optional_failures: The error for each property that is UNKNOWN because its optional call failed.
        omits_costly_reads: Whether to leave out the calls that are `is_costly`.
        omitted_names: The watched fields that are UNKNOWN for that reason.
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
        self.id_parts = record.physical_id.split("|")
        self.properties = record.properties
        if resolved_properties is not None:
            self.properties = resolved_properties

        self.responses: dict[str, Any] = {}
        self.child_responses: dict[str, Any] = {}
        self.observation = access.observation
        self.prefetch_cache: PrefetchCache | None = None
        self.unmodeled_paths: set[PropertyPath] = set()
        self.policy_copies: Mapping[str, Any] = {}
        self.skipped_targets: frozenset[str] = frozenset()
        self.allows_partial_read = False
        self.failures: dict[PropertyPath, ReadError] = {}
        self.undecrypted: dict[str, ReadError] = {}
        self.pending_values: Mapping[str, Any] = {}
        self.is_changing = False
        self.inherited_tags: Mapping[str, str] | None = {}
        self.optional_failures: dict[str, ReadError] = {}
        self.omits_costly_reads = False
        self.omitted_names: set[str] = set()
        self._sender = CallSender(spec, access)

    @property
    def access(self) -> ReadAccess:
        """The access through which every call is sent."""
        return self._sender.access

    @access.setter
    def access(self, access: ReadAccess) -> None:
        self._sender.access = access

    @property
    def called_operations(self) -> list[str]:
        """Every operation called so far, as `service:Operation`."""
        return self._sender.called_operations

    @property
    def ambiguous_elements(self) -> dict[str, list[Any]]:
        """The result of each `Prop.read_ambiguous`, by the name of a property that was read."""
        return {
            name: prop.read_ambiguous(self)
            for name, prop in self.spec.properties.items()
            if prop.read_ambiguous and (name,) not in self.failures
        }

    @property
    def account(self) -> str:
        """The caller's account id."""
        return self.access.clients.account_id

    def get(self, path: str, default: Any = ABSENT) -> Any:
        """Return the value at a dotted path, or `default`.

        A path starts with `id`, `props`, `region`, `partition`, `account`, `owner_id` or a result key. Any
        other path is relative to the main response.
        """
        head, _, rest = path.partition(".")
        root = self._resolve_root(head)
        if root is ABSENT and head not in self.responses:
            found = get_path(self.responses.get("main", ABSENT), path)
        else:
            found = get_path(root, rest)
        if found is ABSENT:
            return default
        return found

    def _resolve_root(self, head: str) -> Any:
        if head == "id":
            return PhysicalId(self.id, self.id_parts)
        if head == "props":
            return self.properties
        if head == "region":
            return self.region
        if head == "partition":
            return get_partition(self.region)
        if head in ("account", "owner_id"):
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
            fields = {k: v for k, v in template.items() if self.access.expects_owner or v != "{owner_id}"}
            return _propagate_absent({k: self.fill(v) for k, v in fields.items()})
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
        values = {path: _unwrap_id(self.get(path)) for path in _PLACEHOLDER.findall(template)}
        if ABSENT in values.values():
            return ABSENT
        return _PLACEHOLDER.sub(lambda match: str(values[match.group(1)]), template)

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
            paginate_path: Path of the list to merge across all pages, or ALL_LISTS. By default, only the
                first page is read.
            region: Overrides the stack's region.

        Returns:
            The parsed response, the merged list (a dict of lists for ALL_LISTS), or ABSENT for a code in
            `not_configured_codes`.

        Raises:
            ReadError: The call failed for any other reason.
        """
        # Batch calls read only the stack's region.
        if self.prefetch_cache and not region:
            prefetched = self.prefetch_cache.get_prefetched(operation, params)
            if prefetched is not None and paginate_path:
                return merge_pages(iter([prefetched]), paginate_path)
            if prefetched is not None:
                return prefetched

        region = region or self.region
        send = partial(
            self._sender.send,
            operation,
            params,
            record=self.record,
            not_configured_codes=not_configured_codes,
            paginate_path=paginate_path,
            region=region,
        )
        request = (self.spec.service, operation, params, not_configured_codes, paginate_path, region)
        return self.observation.fetch(request, send)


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
