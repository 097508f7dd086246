"""The object through which a resource type's code updates a live resource.

Every write goes through `UpdateContext.call`, so the safety checks and the dry run apply to all types alike.
For example, the code for a queue asks whether `DelaySeconds` `differs`, and then calls `SetQueueAttributes`.
If the request had the mask `***` in place of a secret, `call` would refuse to send it.

A type's "main call" is the request that reads the resource itself, such as `GetQueueAttributes`.
"""

import copy
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from driftwarden.core.advice import join_reasons
from driftwarden.core.errors import UpdateFailed, UpdateNotSupported, UpdateWithheld
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.read.context import ReadContext
from driftwarden.read.engine import refresh_main_response
from driftwarden.remediation.write.cloud_control.patch import build_patch
from driftwarden.remediation.write.desired import format_placeholder_refusal
from driftwarden.remediation.write.sender import DryRunSender, LiveSender, WriteOperation
from driftwarden.resources.spec.converters import tag_map
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.responses import EmptyResponseError, NotAddressableError, get_path
from driftwarden.resources.spec.tags import is_aws_managed_tag
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import UpdateWarning
from driftwarden.resources.spec.writes import AnyWrite, CustomWrite, ListWrite, Write
from driftwarden.scan.resource.update_values import UpdateValues
from driftwarden.secrets.by_path.placeholders import find_new_placeholder, find_request_placeholder


class UpdateContext(UpdateValues):
    """The desired and live values of one resource, and the API access to update it.

    With a `DryRunSender`, reads are sent, writes are only validated, and nothing waits.

    Attributes:
        safe_after_failure: Names of the list properties that are still written after another write fails.
        withheld: The reason, by property name, for each property that is not sent because it has a mask or an
            unresolved reference in place of a real value.
        requests: The write requests so far. Copies of this object share the list.
        warnings: Side effects of the requests, which the plan shows. Copies share this list too.
        has_timed_out: Whether AWS was still applying a request when a wait timed out.
    """

    def __init__(
        self,
        read_context: ReadContext,
        *,
        sender: LiveSender | DryRunSender,
        desired: Properties,
        live: Properties,
        drifted: frozenset[str],
        omitted: frozenset[str] = frozenset(),
        safe_after_failure: frozenset[str] = frozenset(),
    ) -> None:
        self.withheld = _find_withheld(desired, live, drifted, read_context)
        # A withheld property keeps its live value, or stays absent.
        sendable = {**desired, **{name: live[name] for name in self.withheld if name in live}}
        for name in self.withheld.keys() - live.keys():
            del sendable[name]
        super().__init__(read_context, sendable, live, drifted - self.withheld.keys(), omitted)

        self.safe_after_failure = safe_after_failure
        self.spec = read_context.spec
        self.requests = sender.requests
        self.warnings: list[UpdateWarning] = []
        self.has_timed_out = False
        self._sender = sender
        self._declared_operations = _index_operations(self.spec)
        self._needs_main_call = False

    def switch_declaration(self, spec: ResourceType) -> UpdateContext:
        """Return a copy of this update that calls the service's own API, as `spec` declares it.

        This is for a resource that was read through Cloud Control, but has checks or writes that need the
        service's API. The resource is read with the main call of `spec` when `get` first needs that response.
        """
        own = self.read_context
        other = copy.copy(self)
        service_id = self.fill(spec.update_handler.service_id)
        record = self.record
        if service_id is not ABSENT:
            record = replace(record, physical_id=service_id)

        other.spec = spec
        other.read_context = ReadContext(spec, record, own.access, own.siblings, own.properties)
        other.read_context.observation = own.observation
        other.id = other.read_context.id
        other.id_parts = other.read_context.id_parts
        other._declared_operations = _index_operations(spec)
        other._needs_main_call = True
        return other

    def limit_to(self, names: frozenset[str]) -> UpdateContext:
        """Return a copy that writes only the properties in `names`."""
        other = copy.copy(self)
        other.drifted = names
        return other

    def get(self, path: str, default: Any = ABSENT) -> Any:
        """Return a value from the AWS responses that were received when the resource was read, or `default`.

        `path` is dotted, and `main.` selects the response of the main call. After `switch_declaration`,
        the first use of `main` sends that call.
        """
        if path.startswith("main.") and self._needs_main_call:
            self._needs_main_call = False
            try:
                refresh_main_response(self.read_context)
            except (EmptyResponseError, NotAddressableError) as error:
                raise UpdateFailed(f"Driftwarden cannot check that the update is safe: {error}") from error
        return self.read_context.get(path, default)

    def diff_entries(self, path: str, key: str) -> tuple[list[Any], list[Any]]:
        """Diff a list by `key`. Return (missing or changed desired entries, extra live entries)."""
        desired = index_by(key, get_path(self.desired, path))
        live = index_by(key, get_path(self.live, path))
        changed = [entry for name, entry in desired.items() if live.get(name) != entry]
        return changed, [entry for name, entry in live.items() if name not in desired]

    def diff_tags(self, property_name: str = "Tags") -> tuple[dict[str, str], list[str]]:
        """Return the tags to set and the keys to remove, excluding tags written by AWS."""
        desired = get_user_tags(self.desired.get(property_name), self.record)
        live = get_user_tags(self.live.get(property_name), self.record)
        changed = {key: value for key, value in desired.items() if live.get(key) != value}
        return changed, sorted(live.keys() - desired.keys())

    def build_patch(self, stored: Properties) -> Sequence[Mapping[str, Any]]:
        """Return the JSON Patch with which Cloud Control reverts the drifted properties.

        `stored` has the resource's properties as Cloud Control's `GetResource` returns them. Side effects of
        the patch are added to `warnings`.

        Raises:
            UpdateNotSupported: AWS would reject the resulting model, or it would lack a write-only value.
        """
        patch = build_patch(
            self.record,
            template=self.read_context.properties,
            live=self.live,
            desired=self.desired,
            drifted=self.drifted,
            omitted=self.omitted,
            stored=stored,
        )
        if patch.refused:
            raise UpdateNotSupported(join_reasons(dict.fromkeys(patch.refused.values())))
        self.warnings += patch.warnings
        return patch.operations

    def fill(self, template: Any, **extra: Any) -> Any:
        """Fill in the placeholders of a request template, such as `{id}`. Keyword arguments define more."""
        read_context = self.read_context
        if extra:
            read_context = copy.copy(read_context)
            read_context.responses = {**self.read_context.responses, **extra}
        return read_context.fill(template)

    def call_read(
        self, operation: str, params: Mapping[str, Any], *, not_configured_codes: tuple[str, ...] = ()
    ) -> Any:
        """Call a declared read operation. Return its response, or ABSENT on a listed error code."""
        return self.read_context.call(operation, params, not_configured_codes=not_configured_codes)

    def call(
        self,
        operation: str,
        params: Mapping[str, Any],
        *,
        already_applied_codes: tuple[str, ...] = (),
        region: str = "",
    ) -> Any:
        """Call a declared write operation, retrying only on retryable error codes.

        Returns:
            The response, or ABSENT on a listed error code that means the change is already applied. A dry
            run returns placeholders in the shape of the response, from which later requests can be built.

        Raises:
            UpdateWithheld: The request contains a mask or reference that is not in the live value. Nothing
                was sent.
            UpdateFailed: The request failed, or was not sent because an earlier wait timed out.
        """
        declared = self._declared_operations[operation]
        placeholder = find_request_placeholder(params, (self.live, *self.read_context.responses.values()))
        if placeholder is not None:
            raise UpdateWithheld(
                f"{declared.label} was not sent, because {format_path(placeholder.path)} would hold "
                f"{placeholder.kind} instead of the real value"
            )
        if self.has_timed_out:
            raise UpdateFailed(
                f"{declared.label} was not sent, because {self.id} was still being updated when the wait "
                "timed out. Revert again when AWS has finished"
            )
        if isinstance(self._sender, DryRunSender):
            return self._sender.simulate(self.read_context, declared, params, self.region)
        return self._sender.send(
            self.read_context, declared, params, region or self.region, already_applied_codes
        )

    def advise_on_denial(self, message: str) -> str:
        """Return advice for a write that AWS accepted, but later reported as denied with `message`.

        Cloud Control reports denials that way, because its updates are asynchronous. A dry run returns "".
        """
        if isinstance(self._sender, DryRunSender):
            return ""
        return self._sender.advise(self.requests[-1].action, message)

    def wait(self, condition: Callable[[UpdateContext], bool]) -> None:
        """Read the resource repeatedly until `condition` is true. A timeout is handled as in `poll`."""

        def refresh_and_check() -> bool:
            refresh_main_response(self.read_context)
            return condition(self)

        self.poll(refresh_and_check)

    def poll(self, condition: Callable[[], bool]) -> bool:
        """Call `condition` until it returns true. Return False on timeout, and in a dry run.

        A timeout only sets `has_timed_out`, because AWS may still finish the update. It becomes an error if
        another request must follow, in which case `call` raises.
        """
        if isinstance(self._sender, DryRunSender) or self.has_timed_out:
            return False
        for delay in self._sender.timeouts.poll_delays:
            if condition():
                return True
            self._sender.pause(delay)
        self.has_timed_out = True
        return False


def _find_withheld(
    desired: Properties, live: Properties, drifted: frozenset[str], read_context: ReadContext
) -> dict[str, str]:
    """Return the reason, by name, for each drifted property that must not be sent to AWS.

    Such a property has a mask (`***`) or an unresolved reference that its live value lacks. Sending it would
    overwrite a real value with the placeholder.
    """
    alternates = get_type_rules(read_context.record.resource_type).alternate_names
    reasons: dict[str, str] = {}
    for name in sorted(drifted & desired.keys()):
        live_value = live.get(name, live.get(alternates.get(name, ""), ABSENT))
        placeholder = find_new_placeholder(desired[name], live_value)
        if placeholder is not None:
            reasons[name] = format_placeholder_refusal(name, placeholder)
    return reasons


def is_unset(value: Any) -> bool:
    """Return whether a value is absent, null or empty."""
    return value is ABSENT or value is None or value in ("", [], {})


def get_user_tags(value: Any, record: ResourceState) -> dict[str, str]:
    """Convert a tag list or map to a dict, excluding tags written by AWS."""
    if value in (None, ABSENT):
        return {}
    pairs: dict[str, str] = tag_map.read(value)
    return {key: text for key, text in pairs.items() if not is_aws_managed_tag(key, record)}


def _index_operations(spec: ResourceType) -> dict[str, WriteOperation]:
    operations = {}
    for write in spec.all_writes:
        for call in list_write_operations(write):
            service = call.service or spec.service
            action = call.action or get_iam_action(service, call.operation)
            operations[call.operation] = WriteOperation(service, call.operation, action)
    return operations


def list_write_operations(write: AnyWrite) -> tuple[Write, ...]:
    """Return one `Write` for each API operation that a write declaration may call."""
    if isinstance(write, CustomWrite):
        return tuple(map(_to_write, write.calls))
    if isinstance(write, Write):
        return (write,)
    if isinstance(write, ListWrite):
        return tuple(Write(operation) for operation in dict.fromkeys((write.add, write.remove)) if operation)
    tag_action, untag_action = write.actions or ("", "")
    return Write(write.untag, action=untag_action), Write(write.tag, action=tag_action)


def _to_write(call: str | Write) -> Write:
    if isinstance(call, str):
        return Write(call)
    return call
