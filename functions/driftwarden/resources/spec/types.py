"""Data classes that declare how a resource type is read, compared and updated.

Paths are dotted, with a number for a list index (`Vpcs.0`). They start in the response of the type's main
call, unless the first segment is one of:

    id        the physical id; `id.0` and `id.1` are the parts of a pipe-separated composite id
    props     the template properties, for example `props.ApiId`
    region    the stack's region
    account   the account of the credentials
    partition the region's partition
    NAME      the result of the call declared with `result_key="NAME"`

In `params`, a path in braces is a placeholder: `"{id}"`. A string that is exactly one placeholder keeps the
value's type; otherwise the value is interpolated. Writes can refer to the responses of the preceding read.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from enum import Enum
from typing import Any, Literal, TypeAlias

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.comparison import ComparisonMode
from driftwarden.resources.spec.converters import tag_list
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.siblings import OwnedElementsFinder, ScalingRangesFinder
from driftwarden.resources.spec.warnings import RevertWarning


def as_is(value: Any) -> Any:
    """Return the value unchanged."""
    return value


@dataclass(frozen=True, slots=True)
class Call:
    """An API operation used to read a resource.

    Attributes:
        operation: API operation name, such as `GetQueueAttributes`.
        params: Request parameters with placeholders (see the module docstring). Callables receive the read
            context. A secondary call is skipped if a placeholder has no value.
        result_path: Part of the response to keep: a dotted path, or a function of (response, read context).
            In the main call, indexing an empty list or returning ABSENT means the resource is deleted.
        match: Selects the resource from the main call's result list. No match means it is deleted.
        status_path: Status field in the main result, for resources that AWS still describes after deletion.
        result_key: Name under which the result is stored. Empty for the main call.
        default: Result of a secondary call whose response has nothing at `result_path`.
        paginate: Follow all pages and join the list at `result_path`, or every list if it is not a path. If
            boto3 has no paginator, give the (request, response) token fields.
        not_configured_codes: Error codes that mean "not configured" and make the result ABSENT.
        detects_deletion: Whether the type's `not_found_codes` can mean deletion. Only the type's first call
            can prove deletion; in other calls these codes are a read failure.
        when: Condition for making the call.
        skip_if: Whether earlier responses show that nothing is configured.
        cached_path: Path of the same data in an earlier response. Like batch results, this and `skip_if` are
            trusted only while they show no drift.
        service: boto3 service name, if it differs from the type's.
        action: IAM action, if it is not `prefix:operation`.
    """

    operation: str
    params: Mapping[str, Any] | Callable[[ResourceRead], Any] = field(default_factory=dict)
    _: KW_ONLY
    result_path: str | Callable[[Any, ResourceRead], Any] = ""
    match: Callable[[Any, ResourceRead], bool] | None = None
    status_path: str = ""
    result_key: str = ""
    default: Any = ABSENT
    paginate: bool | tuple[str, str] = False
    not_configured_codes: tuple[str, ...] = ()
    detects_deletion: bool = True
    when: Callable[[ResourceRead], bool] | None = None
    skip_if: Callable[[ResourceRead], bool] | None = None
    cached_path: str = ""
    service: str = ""
    action: str = ""


@dataclass(frozen=True, slots=True, eq=False)
class Write:
    """An API operation that reverts properties, called only if one of them drifted.

    It sends the properties that name it as `write`. Used as a property's `remove`, it sends only `params`.
    `style` selects the request body:

        patch    only drifted properties; for APIs that keep omitted fields
        whole    also undrifted ones, with live values; for APIs that reset omitted or linked fields
        put      like `whole`, but omits unconfigured properties; for APIs that overwrite everything
        each     one request per drifted property; the value goes in its field or in `{value}`
        bare     only `params` and what `finalize_request` adds; for example start/stop operations
        changes  patch operations; `Prop.request_path` is a JSON pointer, `unset=None` removes it

    Attributes:
        operation: API operation name.
        params: Parameters that identify the resource, as in `Call`. Style `each` also provides `{member}` and
            `{value}`.
        style: See above.
        request_path: Dotted request field that wraps the properties or patch operations.
        when: Condition for sending the request.
        check: Raises UpdateFailed if the request must not be sent.
        finalize_request: Adds or removes dependent fields. An empty result is not sent.
        wait_until: After the request, the main call is polled until this returns true.
        already_applied_codes: Error codes that mean the change is already in effect.
        service: boto3 service name, if it differs from the type's.
        action: IAM action, if it is not `prefix:operation`.
    """

    operation: str
    params: Mapping[str, Any] | Callable[[ResourceRead], Any] = field(default_factory=dict)
    _: KW_ONLY
    style: Literal["patch", "whole", "put", "each", "bare", "changes"] = "patch"
    request_path: str = ""
    when: Callable[[ResourceUpdate], bool] | None = None
    check: Callable[[ResourceUpdate], None] | None = None
    finalize_request: Callable[[ResourceUpdate, dict[str, Any]], Mapping[str, Any]] | None = None
    wait_until: Callable[[ResourceUpdate], bool] | None = None
    already_applied_codes: tuple[str, ...] = ()
    service: str = ""
    action: str = ""


@dataclass(frozen=True, slots=True, eq=False)
class TagWrite:
    """The tag and untag operations of a resource type.

    Only the difference is sent, removals first. AWS-managed keys (`aws:...`) are never changed.

    Attributes:
        tag: Operation that sets tags.
        untag: Operation that removes tags.
        params: Parameters that identify the resource in both operations.
        tags_path: Dotted request field for the tags to set.
        keys_path: Dotted request field for the keys to remove.
        serialize_tags: Converts `[{Key, Value}]` to the request format.
        serialize_keys: Converts a list of keys to the request format.
        service: boto3 service name, if it differs from the type's.
        actions: IAM actions of both operations, if they are not `prefix:operation`.
    """

    tag: str
    untag: str
    params: Mapping[str, Any] | Callable[[ResourceRead], Any]
    _: KW_ONLY
    tags_path: str = "Tags"
    keys_path: str = "TagKeys"
    serialize_tags: Callable[[Any], Any] = tag_list
    serialize_keys: Callable[[list[str]], Any] = as_is
    service: str = ""
    actions: tuple[str, str] | None = None


@dataclass(frozen=True, slots=True, eq=False)
class ListWrite:
    """The operations that add and remove elements of a list property.

    Only the difference is sent, additions first.

    Attributes:
        add: Operation that adds elements. If equal to `remove`, one request carries all changes.
        remove: Operation that removes elements. If empty, extra live elements are kept.
        params: Parameters that identify the resource in both operations.
        key: Field that identifies an element. By default, whole elements are compared.
        add_path: Dotted request field for an added element. By default, its fields are sent directly.
        remove_path: Request field for a removed element or its key. Defaults to `key`, then `add_path`.
        batched: True to send all elements in one request, or the maximum number per request.
        check: Raises UpdateFailed if no request may be sent.
        already_removed_codes: Error codes that mean the element is already removed.
        limit_exceeded_code: Error code for a full list. An extra element is then removed first.
        wait_until: After each request, the main call is polled until this returns true.
    """

    add: str
    remove: str
    params: Mapping[str, Any] | Callable[[ResourceRead], Any]
    _: KW_ONLY
    key: str = ""
    add_path: str = ""
    remove_path: str = ""
    batched: bool | int = False
    check: Callable[[ResourceUpdate], None] | None = None
    already_removed_codes: tuple[str, ...] = ()
    limit_exceeded_code: str = ""
    wait_until: Callable[[ResourceUpdate], bool] | None = None


@dataclass(frozen=True, slots=True, eq=False)
class CustomWrite:
    """A function that reverts properties with several dependent requests.

    Use `Write` for a single request.

    Attributes:
        run: Called if one of its properties drifted. Sends requests with `ResourceUpdate.call`.
        calls: Operations it may call: names, or `Write`s with only operation, service and action.
        check: Raises UpdateFailed if it must not run.
        can_unset: Whether it can also unset its properties.
        writes_all_properties: Whether it handles every property, including those without a `Prop`.
    """

    run: Callable[[ResourceUpdate], None]
    calls: tuple[Write | str, ...] = ()
    _: KW_ONLY
    check: Callable[[ResourceUpdate], None] | None = None
    can_unset: bool = True
    writes_all_properties: bool = False


AnyWrite: TypeAlias = "Write | TagWrite | ListWrite | CustomWrite"


class Unset(Enum):
    """Sentinel for `Prop.unset`: reset the property to its `default`, or else its `empty` value."""

    AS_DECLARED = "the documented default, else what a read-back without it holds"


@dataclass(frozen=True, slots=True, eq=False)
class Prop:
    """How a property or nested field is read, compared and written.

    A nested field is keyed by its dotted path, with `*` for any index: `Volumes.*.Iops`. It is read with its
    property, but can be written separately. Declare only comparison rules that the registry schema lacks.

    Attributes:
        convert: Converts the API value to the property; ABSENT omits it. A `Converter` also serializes.
        response_path: Dotted path of the API value. Defaults to the property's name in the main response.
            None if no call returns it.
        read: Function of the read context that replaces `convert` and `response_path`.
        convert_uncaptured: Replaces `convert` if cdkd captured no properties. For properties whose template
            shape differs from the captured shape.
        empty: Value to report if the response omits the property.
        if_declared: Read this nested field only if the template declares it, because cdkd does not capture it
            or the service chooses a value. Not supported inside lists.
        kind: How values are compared.
        default: The AWS default, or a function of the live parent object that returns it (ABSENT if unknown).
        normalize: Returns the value that the service stores, given the parent object. Overrides the schema's
            property transform.
        never_defaulted: AWS never sets the property itself, so an undeclared value is drift.
        initial_value: Value that the service sets if none is declared; UNKNOWN matches any. Unlike a
            `default`, it is not equivalent to a missing value.
        unreadable_reason: Why no read returns the declared value. The property is then read only if
            `response_path` or `read` is set.
        partly_compared: The unreadable value is in effect, so a resource that declares it is reported as
            partly compared.
        rewritten_reason: Why the service changes the value at run time, unless the template declares it.
        alternate: Another property under which AWS may return the value.
        substitutions: The property that supplies values for `${name}` placeholders.
        successor: Maps a deprecated value to the fields that the service returns instead.
        owned_by: Yields the elements that other resources in the stack add.
        autoscaled_by: Yields the ranges within which auto scaling may change the number.
        write: The writes that send it. They run in the order of `ResourceType.writes`.
        remove: The delete call that unsets it.
        request_path: Dotted request field below `Write.request_path`. Defaults to the property's name.
        serialize: Converts the property to its request value. Defaults to `convert.write`.
        unset: Value to send if the baseline has none. Defaults to `default`, then `empty`. ABSENT refuses the
            revert, except that style `whole` omits the field (as `put` always does).
        dependent_actions: IAM actions that the service checks or calls as the caller when it is set.
        warn: Warning for a revert that destroys data or weakens security.
        refuse: Why this property is not reverted; the resource's other properties still are. Create-only
            properties are refused automatically.
        evidence: Source of the facts that no schema states (see `sources.py`). Not needed for an `empty`
            value that a cdkd recording confirms.
    """

    convert: Callable[[Any], Any] = as_is
    _: KW_ONLY
    response_path: str | None = ""
    read: Callable[[ResourceRead], Any] | None = None
    convert_uncaptured: Callable[[Any], Any] | None = None
    empty: Any = ABSENT
    if_declared: bool = False
    kind: ComparisonMode | None = None
    default: Any = ABSENT
    normalize: Callable[[Mapping[str, Any]], Any] | None = None
    never_defaulted: bool = False
    initial_value: Any = ABSENT
    unreadable_reason: str = ""
    partly_compared: bool = False
    rewritten_reason: str = ""
    alternate: str = ""
    substitutions: str = ""
    successor: Callable[[Any], Mapping[str, Any]] | None = None
    owned_by: OwnedElementsFinder | None = None
    autoscaled_by: ScalingRangesFinder | None = None
    write: AnyWrite | tuple[AnyWrite, ...] = ()
    remove: Write | None = None
    request_path: str = ""
    serialize: Callable[[Any], Any] | None = None
    unset: Any = Unset.AS_DECLARED
    dependent_actions: tuple[str, ...] = ()
    warn: str | RevertWarning = ""
    refuse: str | RevertWarning = ""
    evidence: str = ""

    @property
    def has_comparison_rules(self) -> bool:
        """Whether any comparison rule is declared."""
        rules = (
            self.kind,
            self.normalize,
            self.never_defaulted,
            self.unreadable_reason,
            self.rewritten_reason,
            self.successor,
            self.owned_by,
            self.autoscaled_by,
        )
        return (
            any(rules)
            or bool(self.alternate or self.substitutions)
            or (self.default is not ABSENT or self.initial_value is not ABSENT)
        )

    @property
    def writes(self) -> tuple[AnyWrite, ...]:
        """The `write` field as a tuple."""
        return self.write if isinstance(self.write, tuple) else (self.write,)

    @property
    def unconfigured_values(self) -> tuple[Any, ...]:
        """Values that mean "not configured": `empty`, and `unset` if it is explicit."""
        has_explicit_unset = not isinstance(self.unset, Unset) and self.unset is not ABSENT
        return (self.empty, self.unset) if has_explicit_unset else (self.empty,)

    @property
    def reset_value(self) -> Any:
        """The value that resets the property, or ABSENT if no value does."""
        if not isinstance(self.unset, Unset):
            return self.unset
        if self.remove is not None:
            return ABSENT
        return self.empty if self.default is ABSENT or callable(self.default) else self.default


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceType:
    """The declaration of one CloudFormation resource type.

    Types with neither `calls` nor `custom_reader` are read and updated through Cloud Control.

    Attributes:
        name: CloudFormation type name.
        service: boto3 service name.
        id_parts: Number of parts in a composite physical id. Ids with another count cannot be read.
        not_found_codes: Error codes that mean the resource does not exist. Write an ambiguous code as `Code:
            message prefix`.
        evidence: Source of the property defaults that name no source of their own.
        calls: The main call, then the secondary calls in order.
        extra_read_calls: Calls that reader functions make directly (operation, service and action only).
        update_read_calls: Read calls made only during updates. Scans need no permission for them.
        batches: Requests that read many resources of this type.
        custom_reader: Reads all properties, for types that `calls` cannot describe.
        camel_case_api: Whether request and response fields start with a lower-case letter.
        properties: Declarations by property name or dotted path, sorted.
        non_schema_fields: Response paths, by name, of fields that reveal changes but are not in the schema.
        derived_from: For an undeclared property, the properties whose deployment also changes it.
        to_capture_format: By property, converts `(declared, captured)` to the form that cdkd captures.
        implied: Defaults that count as declared, because cdkd can capture them before they take effect.
        writes: All writes, in execution order. Empty if the type cannot be updated in place.
        retryable_codes: Service-specific error codes that mean "busy, retry later".
        account_wide: Whether all resources of this type in a region manage the same setting.
    """

    name: str
    service: str = ""
    id_parts: int = 0
    not_found_codes: tuple[str, ...] = ()
    evidence: str = ""
    calls: tuple[Call, ...] = ()
    extra_read_calls: tuple[Call, ...] = ()
    update_read_calls: tuple[Call, ...] = ()
    batches: tuple[BatchRead, ...] = ()
    custom_reader: Callable[[ResourceRead], Mapping[str, Any]] | None = None
    camel_case_api: bool = False
    properties: Mapping[str, Prop] = field(default_factory=dict)
    non_schema_fields: Mapping[str, str] = field(default_factory=dict)
    derived_from: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    to_capture_format: Mapping[str, Callable[[Any, Any], Any]] = field(default_factory=dict)
    implied: Mapping[str, Any] = field(default_factory=dict)
    writes: tuple[AnyWrite, ...] = ()
    retryable_codes: tuple[str, ...] = ()
    account_wide: bool = False

    @property
    def has_reader(self) -> bool:
        """Whether the type is read through its service API instead of Cloud Control."""
        return bool(self.calls or self.custom_reader)

    @property
    def readable_properties(self) -> dict[str, Prop]:
        """The top-level properties that `calls` return."""
        if not self.calls:
            return {}
        return {
            name: prop
            for name, prop in self.properties.items()
            if "." not in name
            and prop.response_path is not None
            and (prop.response_path or prop.read or not prop.unreadable_reason)
        }

    def get_response_path(self, name: str) -> str:
        """Return the dotted response path of a property."""
        return self.properties[name].response_path or f"main.{self.to_api_name(name)}"

    def to_api_name(self, name: str) -> str:
        """Return a field name in the service's casing."""
        return f"{name[0].lower()}{name[1:]}" if self.camel_case_api else name
