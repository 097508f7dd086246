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

The capture is what cdkd read from AWS after a deploy. The baseline holds the expected values: the capture, or
else the template. A gap is a value that a scan reports as not compared.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from enum import Enum
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.comparison import ComparisonKind, ComparisonMode
from driftwarden.resources.spec.controllers import Controller
from driftwarden.resources.spec.converters import to_camel_case
from driftwarden.resources.spec.dependencies import Dependency
from driftwarden.resources.spec.expansion import DefinedChildren, Expansion
from driftwarden.resources.spec.follow_ups import FollowUp
from driftwarden.resources.spec.identity import LiveAttribute, Pattern
from driftwarden.resources.spec.logged_values import LoggedValue
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import OwnedElementsFinder, ScalingRangesFinder
from driftwarden.resources.spec.sources import TERRAFORM, UNDOCUMENTED
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning
from driftwarden.resources.spec.writes import (
    AnyWrite,
    CustomWrite,
    ListWrite,
    Recreation,
    TagWrite,
    Write,
    as_is,
    order_writes,
)

__all__ = [
    "ASSUMED_SET",
    "TERRAFORM_SET",
    "AnyWrite",
    "Call",
    "CustomWrite",
    "ListWrite",
    "Prop",
    "Recreation",
    "ResourceType",
    "TagWrite",
    "Unset",
    "Write",
    "as_is",
]


class Unset(Enum):
    """Sentinel for `Prop.unset`: reset the property to its `default`, or else its `empty` value."""

    AS_DECLARED = "the documented default, or the value read when the property is unset"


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
            Unlike a default in the schema, it makes any other undeclared value a finding of the first scan.
        normalize: Returns the value that the service stores, given the parent object. Overrides the schema's
            property transform.
        never_defaulted: AWS never sets the property itself, so an undeclared value is drift.
        initial_value: Value that the service sets if none is declared; UNKNOWN matches any. Unlike a
            `default`, it is not equivalent to a missing value. May be a function of the live resource. For
            AT_LEAST and ATTRIBUTES lists: the known elements, each identified by its first field.
        earlier_defaults: Values that AWS set in earlier years. Only a snapshot shows that one is an edit.
        inherited_from: Properties that determine the value, such as the snapshot that a database restores.
            If the template has one, the default does not apply.
        unreadable_reason: Why no read returns the declared value, which is reported as a gap. The property is
            then read only if `response_path` or `read` is set.
        rewritten_reason: Why the service changes the value at run time, unless the template declares it.
        alternate: Another property under which AWS may return the value.
        substitutions: The property that supplies values for `${name}` placeholders.
        successor: Maps a deprecated value to the fields that the service returns instead.
        owned_by: Yields the elements that other resources in the stack add.
        detachable: Only users and stacks add to this `owned_by` list, apart from its `initial_value`. A
            captured element that no stack declares is not expected.
        element_key: Returns the key of a list element, which makes each element a finding of its own. Tags
            and attributes need none.
        autoscaled_by: Yields the ranges within which auto scaling may change the number.
        controlled_by: Updates the expected value with the changes of a declared controller.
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
    earlier_defaults: tuple[Any, ...] = ()
    inherited_from: tuple[str, ...] = ()
    unreadable_reason: str = ""
    rewritten_reason: str = ""
    alternate: str = ""
    substitutions: str = ""
    successor: Callable[[Any], Mapping[str, Any]] | None = None
    owned_by: OwnedElementsFinder | None = None
    detachable: bool = False
    element_key: Callable[[Any], str | None] | None = None
    autoscaled_by: ScalingRangesFinder | None = None
    controlled_by: Controller | None = None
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
            self.earlier_defaults,
            self.unreadable_reason,
            self.rewritten_reason,
            self.successor,
            self.owned_by,
            self.autoscaled_by,
            self.controlled_by,
        )
        return any(rules) or bool(self.alternate or self.substitutions) or self.has_default

    @property
    def has_default(self) -> bool:
        """Whether `default` or `initial_value` is declared. Read them with `PropertyContext.get_default`."""
        return self.default is not ABSENT or self.initial_value is not ABSENT

    @property
    def is_readable(self) -> bool:
        """Whether the type's calls return the value, or a part of it."""
        if self.response_path is None:
            return False
        if self.response_path or self.read:
            return True
        return not self.unreadable_reason

    def may_start_as(self, value: Any, template: Mapping[str, Any]) -> bool:
        """Return whether a resource's age or source explains an undeclared value that is not the default."""
        return value in self.earlier_defaults or any(template.get(name) for name in self.inherited_from)

    @property
    def writes(self) -> tuple[AnyWrite, ...]:
        """The `write` field as a tuple."""
        if isinstance(self.write, tuple):
            return self.write
        return (self.write,)

    @property
    def unconfigured_values(self) -> tuple[Any, ...]:
        """Values that mean "not configured": `empty` and an explicit `unset`, if `empty` is declared."""
        if self.empty is ABSENT:
            return ()
        has_explicit_unset = not isinstance(self.unset, Unset) and self.unset is not ABSENT
        if has_explicit_unset:
            return self.empty, self.unset
        return (self.empty,)

    @property
    def reset_value(self) -> Any:
        """The value that resets the property, or ABSENT if no value does."""
        if not isinstance(self.unset, Unset):
            return self.unset
        if self.remove is not None:
            return ABSENT
        if self.default is ABSENT or callable(self.default):
            return self.empty
        return self.default


TERRAFORM_SET: Final = Prop(kind=ComparisonKind.SET, evidence=TERRAFORM)
"""A list that is unordered according to Terraform's AWS provider, but not to its registry schema."""

ASSUMED_SET: Final = Prop(kind=ComparisonKind.SET, evidence=UNDOCUMENTED)
"""A list whose meaning suggests that it is unordered."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceType:
    """The declaration of one CloudFormation resource type.

    Types with neither `calls` nor `custom_reader` are read and updated through Cloud Control.

    Attributes:
        name: CloudFormation type name.
        service: boto3 service name. With a reader, it defaults to the middle part of `name` in lower case.
        id_parts: Number of parts in a composite physical id. Ids with another count cannot be read.
        reader_id: Builds the reader's id for a CloudFormation resource (see `identity.py`). By default, a
            service reader gets CloudFormation's id, and Cloud Control gets the primary identifier.
        located_by: Properties or `List.*.Field` paths that readers need to find the resource. None may be
            unknown.
        cloud_control_if: Properties with which a CloudFormation resource needs Cloud Control to be read.
        secret_id: Whether the id contains a secret, so that `Ref` and all attributes are secrets.
        attributes: The results of `Fn::GetAtt`, except for the primary identifier and declared properties.
        not_found_codes: Error codes that mean the resource does not exist. Write an ambiguous code as `Code:
            message prefix`.
        evidence: Source of the property defaults that name no source of their own.
        calls: The main call, then the secondary calls in order.
        extra_read_calls: Calls that reader functions make directly (operation, service and action only).
        update_read_calls: Read calls made only during updates. Scans need no permission for them.
        batches: Requests that read many resources of this type.
        custom_reader: Reads all properties, for types that `calls` cannot describe.
        supplement: For a type that Cloud Control reads, a reader of properties that it does not return.
        camel_case_api: Whether request and response fields start with a lower-case letter.
        properties: Declarations by property name or dotted path, sorted.
        deploy_inputs: Dotted paths that only control a deployment or deletion, or address the resource. AWS
            keeps nothing of them that could be edited, so they are no gap.
        immutable: Dotted paths that no API can change, where the schema or `editable.json` says otherwise.
        optional_read: Why a denied read is a permanent gap rather than a failure.
        non_schema_fields: Response paths, by name, of fields that reveal changes but are not in the schema.
            With Cloud Control, the properties are under `model`.
        read_formats: Format numbers by property, or `*` for all. Raise one when the reader's output changes
            for the same responses, so that snapshots capture that property again. The default is 0.
        expansions: Replace the properties that define other values indirectly with those values.
        derived_from: For an undeclared property, the properties whose deployment also changes it. What the
            `expansions` define is added.
        cdkd_replaces: Properties whose change makes cdkd replace the resource, although the schema does not
            mark them create-only (cdkd 0.284, `analyzer/replacement-rules.ts`).
        reset_whole: Properties in which AWS derives some parts from others, so a deploy resets all parts.
        to_capture_format: By property, converts `(declared, captured)` to the form that cdkd captures.
        uncaptured: Removable properties that cdkd's reader never captures. If one is declared and AWS lacks
            it, that is drift. For other properties it is a template mismatch.
        implied: Defaults that count as declared, because cdkd can capture them before they take effect.
        dependencies: The fields that must change when others are reverted, in order of evaluation.
        writes: The writes in execution order. Needed only if that is not the default of `order_writes`.
        alternatives: Groups of properties and child collections whose elements can replace each other, such
            as inline and managed policies. `writes` must add to all of a group before it removes from any.
        recreation: How a revert puts back a deleted resource of this type, if it can.
        follow_up: The step that reverted values need to take effect, whichever API writes them.
        update_handler: What a Cloud Control update must take into account, if the resource gets one.
        logged_id_fields: The fields of a logged request that name the resource's parents, and last the
            resource. A write to another resource can contain the same name elsewhere, as in a role's ARN.
        logged_values: Where CloudTrail shows written values that a request does not have by name.
        retryable_codes: Service-specific error codes that mean "busy, retry later".
        account_wide: Whether all resources of this type in a region manage the same setting.
        console_page: Console path with `{id}`, `{id.N}` and `{props.NAME}` placeholders. Without it, the link
            is built from the resource's ARN.
        undelete: The operation that cancels a deletion, and when it is available.
        restore: The operation that recovers a deleted resource's data, and what it requires.
    """

    name: str
    service: str = ""
    id_parts: int = 0
    reader_id: Pattern = ""
    located_by: tuple[str, ...] = ()
    cloud_control_if: tuple[str, ...] = ()
    secret_id: bool = False
    attributes: Mapping[str, Pattern | LiveAttribute] = field(default_factory=dict)
    not_found_codes: tuple[str, ...] = ()
    evidence: str = ""
    calls: tuple[Call, ...] = ()
    extra_read_calls: tuple[Call, ...] = ()
    update_read_calls: tuple[Call, ...] = ()
    batches: tuple[BatchRead, ...] = ()
    custom_reader: Callable[[ResourceRead], Mapping[str, Any]] | None = None
    supplement: ResourceType | None = None
    camel_case_api: bool = False
    properties: Mapping[str, Prop] = field(default_factory=dict)
    deploy_inputs: tuple[str, ...] = ()
    immutable: tuple[str, ...] = ()
    optional_read: str = ""
    non_schema_fields: Mapping[str, str] = field(default_factory=dict)
    read_formats: Mapping[str, int] = field(default_factory=dict)
    expansions: tuple[Expansion, ...] = ()
    derived_from: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    cdkd_replaces: tuple[str, ...] = ()
    reset_whole: tuple[str, ...] = ()
    to_capture_format: Mapping[str, Callable[[Any, Any], Any]] = field(default_factory=dict)
    uncaptured: tuple[str, ...] = ()
    implied: Mapping[str, Any] = field(default_factory=dict)
    dependencies: tuple[Dependency, ...] = ()
    writes: tuple[AnyWrite, ...] = ()
    alternatives: tuple[tuple[str, ...], ...] = ()
    recreation: Recreation | None = None
    follow_up: FollowUp | None = None
    update_handler: UpdateHandler = field(default_factory=UpdateHandler)
    logged_id_fields: tuple[str, ...] = ()
    logged_values: tuple[LoggedValue, ...] = ()
    retryable_codes: tuple[str, ...] = ()
    account_wide: bool = False
    console_page: str = ""
    undelete: str = ""
    restore: str = ""

    def __post_init__(self) -> None:
        if self.has_reader and not self.service:
            object.__setattr__(self, "service", self.name.split("::")[1].lower())

        derived = {}
        for expansion in self.expansions:
            for name in (*expansion.targets, *expansion.children):
                derived[name] = expansion.inputs

        object.__setattr__(self, "derived_from", {**derived, **self.derived_from})
        object.__setattr__(self, "writes", order_writes(self.writes, self.properties.values()))

        added: list[Call] = []
        for write in self.writes:
            if isinstance(write, CustomWrite):
                added.extend(call for call in write.reads if call not in self.update_read_calls)

        object.__setattr__(self, "update_read_calls", (*self.update_read_calls, *added))

    @property
    def defined_children(self) -> dict[str, DefinedChildren]:
        """The children of all `expansions`, by the first segment of their path."""
        return {name: children for item in self.expansions for name, children in item.children.items()}

    @property
    def all_writes(self) -> tuple[AnyWrite, ...]:
        """The writes of updates and of the `recreation`."""
        if self.recreation:
            return (*self.writes, *self.recreation.writes)
        return self.writes

    @property
    def has_reader(self) -> bool:
        """Whether the type is read through its service API instead of Cloud Control."""
        return bool(self.calls or self.custom_reader)

    @property
    def readable_properties(self) -> dict[str, Prop]:
        """The top-level properties that `calls` return."""
        if not self.calls:
            return {}
        return {name: prop for name, prop in self.properties.items() if "." not in name and prop.is_readable}

    def get_response_path(self, name: str) -> str:
        """Return the dotted response path of a property."""
        return self.properties[name].response_path or f"main.{self.to_api_name(name)}"

    def to_api_name(self, name: str) -> str:
        """Return a field name in the service's casing."""
        if not self.camel_case_api:
            return name
        return to_camel_case(name)
