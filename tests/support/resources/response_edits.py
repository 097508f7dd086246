"""Change one field of a reader's responses, and see whether the next scan has a finding.

A field is named by its operation and its path without list indexes: `DescribeVpcs.Vpcs.DhcpOptionsId`. A name
that ends with `[]` stands for an element that is added to that list.

Readers take other branches for other values, so a field is tried in several generated responses.
"""

import json
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import cached_property
from io import BytesIO
from typing import Any, Final, NamedTuple

from botocore.model import ListShape, MapShape, OperationModel, Shape, StructureShape

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import DriftPolicy
from driftwarden.core.model import ABSENT, UNKNOWN, LiveResource, PropertyPath, ResourceState, StackState
from driftwarden.core.property_paths import iter_leaves, prune
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_property
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import create_read_context, run_read
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.schema.types import SchemaPath
from driftwarden.resources.schema.types import Shape as SchemaShape
from driftwarden.resources.spec.deletion import is_deleted_status
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.resource.watched import WatchedValues
from driftwarden.secrets.resolve.resolvers import OfflineResolver
from scripts.generate.field_coverage import SPECIAL_TEXTS, build_full_template
from scripts.generate.service_models import get_operation_model
from scripts.generate.stub_reads import PROPERTIES, build_physical_id
from tests.support.resources.fixed_values import FIXED_VALUES, OMITTED, PHYSICAL_IDS
from tests.support.scan.captures import ScannerMemory

APPEND: Final = "[]"
_REGION: Final = "eu-central-1"
_ACCOUNT: Final = "123456789012"
_CLIENTS: Final = Clients(region=_REGION)
_CLIENTS.__dict__["account_id"] = _ACCOUNT

_STATEMENT: Final = {"Sid": "x", "Effect": "Allow", "Action": "s3:GetObject", "Principal": {"AWS": _ACCOUNT}}
_POLICY: Final = json.dumps({"Statement": [_STATEMENT]})
_OTHER_TEXTS: Final = {
    "1": "7",
    "true": "false",
    _POLICY: json.dumps({"Statement": [_STATEMENT | {"Principal": {"AWS": [_ACCOUNT, "999988887777"]}}]}),
}
"""The texts that fill the responses, and what an edit makes of each. The policy becomes wider."""
_USUAL_CHOICES: Final = ("active", "associated", "available", "enabled", "running")
_MAX_CHOICES: Final = 7
_SCALARS: Final = {
    "integer": 2,
    "long": 2,
    "float": 1.5,
    "double": 1.5,
    "timestamp": datetime(2024, 1, 2, tzinfo=UTC),
    "blob": b"x",
}
_MAP_KEYS: Final = {
    "GetStage.methodSettings": "x/x",
    "GetSubscriptionAttributes.Attributes": "ConfirmationWasAuthenticated DeliveryPolicy "
    "EffectiveDeliveryPolicy Endpoint FilterPolicy FilterPolicyScope Owner PendingConfirmation Protocol "
    "RawMessageDelivery RedrivePolicy ReplayPolicy SubscriptionArn SubscriptionRoleArn TopicArn",
    "GetTopicAttributes.Attributes": "ArchivePolicy BeginningArchiveTime ContentBasedDeduplication "
    "DeliveryPolicy DisplayName EffectiveDeliveryPolicy FifoThroughputScope FifoTopic KmsMasterKeyId Owner "
    "Policy SignatureVersion SubscriptionsConfirmed SubscriptionsDeleted SubscriptionsPending TopicArn "
    "TracingConfig",
}
"""The keys of the maps whose model does not list them, from the API reference."""


class Field(NamedTuple):
    """A scalar or a list in a response. `path` starts with the operation, and has 0 for a list index."""

    name: str
    path: PropertyPath
    shape: Shape


@dataclass(frozen=True, kw_only=True)
class _StubAccess(ReadAccess):
    responses: Mapping[str, Any]

    def request(self, service: str, operation: str, params: Mapping[str, Any], region: str) -> Any:
        response = dict(self.responses.get(operation, {}))
        if payload := get_operation_model(service, operation).get_streaming_output():
            name = get_operation_model(service, operation).output_shape.serialization["payload"]
            response[name] = BytesIO(response.get(name, payload.name.encode()))
        return response

    def paginate(self, service: str, operation: str, *_: Any, **__: Any) -> Iterator[Mapping[str, Any]]:
        yield dict(self.responses.get(operation, {}))


@dataclass(frozen=True, eq=False)
class _Values:
    """The values that fill a response. `choice` selects each boolean and enum member.

    `fixed` has the values of single fields, by the end of their names.
    """

    text: str
    choice: int = 0
    fixed: tuple[tuple[str, Any], ...] = ()

    def build(self, shape: Shape, name: str, ancestors: tuple[str, ...] = ()) -> Any:
        """Return a value with every field and one element in each list. Recursion ends with ABSENT."""
        if shape.name in ancestors:
            return ABSENT
        for suffix, value in self.fixed:
            if name.endswith(f".{suffix}"):
                return value
        if isinstance(shape, ListShape):
            element = self.build(shape.member, name, ancestors)
            if element is ABSENT:
                return ABSENT
            return [element]
        if members := _get_members(shape, name):
            inner = (*ancestors, shape.name)
            fields = {key: self.build(item, f"{name}.{key}", inner) for key, item in members.items()}
            return {key: value for key, value in fields.items() if value is not ABSENT}
        if isinstance(shape, StructureShape):
            return {}
        if choices := [item for item in _list_choices(shape) if not is_deleted_status(item)]:
            choices.sort(key=lambda item: item.lower() not in _USUAL_CHOICES)
            return choices[self.choice % len(choices)]
        if shape.type_name == "boolean":
            return self.choice % 2 == 0
        return _SCALARS.get(shape.type_name, self.text)


def _get_members(shape: Shape, name: str) -> Mapping[str, Shape]:
    if isinstance(shape, StructureShape):
        return dict(shape.members)
    if isinstance(shape, MapShape):
        keys = _list_choices(shape.key) or _MAP_KEYS.get(name, "Key").split()
        return dict.fromkeys(keys, shape.value)
    return {}


def _list_choices(shape: Shape) -> list[str]:
    return list(getattr(shape, "enum", ()))


def _iter_fields(shape: Shape, value: Any, name: str, path: PropertyPath) -> Iterator[Field]:
    if isinstance(shape, ListShape):
        yield Field(name + APPEND, path, shape)
        yield from _iter_fields(shape.member, value[0], name, (*path, 0))
    elif members := _get_members(shape, name):
        for key, item in value.items():
            yield from _iter_fields(members[key], item, f"{name}.{key}", (*path, key))
    elif not isinstance(shape, StructureShape) and len(_list_choices(shape)) != 1:
        # An empty object and an enum with one member have no other value.
        yield Field(name, path, shape)


def _change(value: Any, shape: Shape | None = None) -> Any:
    """Return another value of the same type. A list gains an element in which everything differs."""
    if isinstance(value, list):
        return [*value, _change(value[0], getattr(shape, "member", None))]
    if isinstance(value, dict):
        members = getattr(shape, "members", {})
        changed = {key: _change(item, members.get(key)) for key, item in value.items()}
        return changed or ABSENT
    if isinstance(value, bool):
        return not value
    if isinstance(value, datetime):
        return value + timedelta(days=40)
    if isinstance(value, int | float | bytes):
        return value * 4
    choices = getattr(shape, "enum", ())
    return next((item for item in choices if item != value), _OTHER_TEXTS.get(value, f"{value}z"))


def _list_changes(value: Any, shape: Shape) -> list[Any]:
    if value is ABSENT:
        return []
    if choices := _list_choices(shape):
        return [item for item in choices[:_MAX_CHOICES] if item != value]
    return [_change(value, shape)]


def _get(root: Any, path: PropertyPath) -> Any:
    return get_path(root, ".".join(map(str, path)))


def _put(root: Any, path: PropertyPath, value: Any) -> Any:
    """Return a copy with another value at a path. ABSENT removes it."""
    if not path:
        return value
    item = _put(root[path[0]], path[1:], value)
    if isinstance(root, list):
        return _drop_absent([item])
    return _drop_absent({**root, path[0]: item})


def _drop_absent(value: Any) -> Any:
    if isinstance(value, list):
        return [_drop_absent(item) for item in value if item is not ABSENT]
    if isinstance(value, dict):
        return {key: item for key, item in value.items() if item is not ABSENT}
    return value


def _isolate(root: Any, path: PropertyPath, depth: int) -> Any:
    """Remove the objects next to a path, below `depth`. A reader may use only one of several alternatives."""
    if not path:
        return root
    item = _isolate(root[path[0]], path[1:], depth - 1)
    if isinstance(root, list):
        return [item]
    kept = {key: value for key, value in root.items() if depth > 0 or not isinstance(value, dict)}
    return kept | {path[0]: item}


class _Stack:
    """A stack with one resource, which AWS describes with `responses`, after its first scan."""

    def __init__(self, record: ResourceState, responses: Mapping[str, Any]) -> None:
        self.record = record
        self.responses = responses

    def read(self, responses: Mapping[str, Any]) -> tuple[Any, Any]:
        """Return the result of a read, and the watched values."""
        context = create_read_context(self.record, _create_access(responses), {})
        result = run_read(context)
        if not isinstance(result, LiveResource):
            return result, None
        stack = ComparisonContext(region=_REGION, account_id=_ACCOUNT, siblings={})
        return result, WatchedValues(context, stack).values

    @cached_property
    def first_read(self) -> tuple[Any, Any]:
        return self.read(self.responses)

    @cached_property
    def _first_scan(self) -> tuple[Any, set[str]]:
        memory = ScannerMemory()
        found = self._scan(memory, self.responses)
        return memory.snapshot, found

    def has_new_finding(self, responses: Mapping[str, Any]) -> bool:
        """Return whether a second scan with these responses reports something that the first did not."""
        if not isinstance(self.first_read[0], LiveResource) or self.read(responses) == self.first_read:
            return False
        memory = ScannerMemory()
        memory.snapshot, before = self._first_scan
        return self._scan(memory, responses) != before

    def _scan(self, memory: ScannerMemory, responses: Mapping[str, Any]) -> set[str]:
        records = {self.record.logical_id: self.record}
        origin = StateOrigin(etag="1", stack_arn="arn")
        scanner = ResourceScanner(
            state=StackState(
                ref=StackRef("Shop", _REGION, SourceKind.CDKD), version=8, records=records, origin=origin
            ),
            access=_create_access(responses),
            resolver=OfflineResolver(),
            policy=DriftPolicy(strict=True, undeclared="drift"),
            context=ComparisonContext(region=_REGION, account_id=_ACCOUNT, siblings=records),
        )
        result = scanner.scan_resource(self.record)
        if result.live is not None:
            result = memory.compare(scanner, result)
        return {repr((item.path, item.live)) for item in result.differences if not item.suppression}


def _create_access(responses: Mapping[str, Any]) -> ReadAccess:
    return _StubAccess(region=_REGION, clients=_CLIENTS, rate_limiter=RateLimiter(), responses=responses)


class ResponseEditor:
    """Edits the responses of one type's reader. The caller must turn off the listing of children."""

    def __init__(self, spec: ResourceType) -> None:
        self._spec = spec
        self._models: dict[str, OperationModel] = {
            call.operation: get_operation_model(call.service or spec.service, call.operation)
            for call in (*spec.calls, *spec.extra_read_calls)
        }
        texts = ("x", build_physical_id(spec), *_OTHER_TEXTS, *SPECIAL_TEXTS.get(spec.name, ()))
        self._values = [_Values(text, choice, OMITTED) for choice, text in enumerate(texts)]
        self._values += [
            _Values("x", 0, (*OMITTED, *fixed.items())) for fixed in FIXED_VALUES.get(spec.name, ())
        ]
        self._responses = {values: self._build_responses(values) for values in self._values}
        self._stacks: dict[tuple[Any, ...], _Stack] = {}

    def list_fields(self) -> list[Field]:
        """Return every field of every response."""
        responses = self._build_responses(_Values("x"))
        return [
            field
            for name, model in self._models.items()
            for field in _iter_fields(model.output_shape, responses[name], name, (name,))
        ]

    def is_reported(self, field: Field, *, is_declared: bool) -> bool:
        """Return whether a change of the field gives a finding in any of the generated responses.

        Args:
            field: One of `list_fields`.
            is_declared: Whether the template declares all live values, or only the fields that it must.
        """
        for stack in self._iter_stacks(field, is_declared=is_declared):
            for changed in _list_changes(_get(stack.responses, field.path), field.shape):
                edited = _put(stack.responses, field.path, changed)
                if stack.has_new_finding(edited):
                    return self._is_addition_reported(field, stack, edited)
        return False

    def _is_addition_reported(self, field: Field, stack: _Stack, edited: Mapping[str, Any]) -> bool:
        """Check that a field outside the schema is also reported when it first appears.

        It can appear in its parent, or together with each enclosing object that has only such fields.
        """
        if field.name.endswith(APPEND) or not any(self._iter_unknown_flags(stack, edited)):
            return True
        declared = self._create_stack(stack.responses, self._values[0], is_declared=True)
        for length in range(len(field.path), 1, -1):
            responses = _put(stack.responses, field.path[:length], ABSENT)
            if length < len(field.path) and not all(self._iter_unknown_flags(declared, responses)):
                break
            earlier = self._create_stack(responses, self._values[0], is_declared=True)
            if not (earlier.has_new_finding(edited) or earlier.has_new_finding(stack.responses)):
                return False
        return True

    def _iter_unknown_flags(self, stack: _Stack, responses: Mapping[str, Any]) -> Iterator[bool]:
        """Yield whether the schema lacks it, for each value that is read differently from `responses`."""
        result, _ = stack.read(responses)
        if not isinstance(result, LiveResource):
            yield False
            return
        after = dict(iter_leaves(result.properties))
        for path, value in iter_leaves(stack.first_read[0].properties):
            if after.get(path) != value:
                yield get_property(self._spec.name, path).is_unknown_field

    def _iter_stacks(self, field: Field, *, is_declared: bool) -> Iterator[_Stack]:
        for depth in (None, 3):
            for values in self._values:
                if _get(self._responses[values], field.path) is ABSENT:
                    continue
                key: tuple[Any, ...] = (values, is_declared)
                if depth:
                    key = (*key, depth, field.path[:-1])
                if key not in self._stacks:
                    responses = self._responses[values]
                    if depth:
                        responses = _isolate(responses, field.path, depth)
                    self._stacks[key] = self._create_stack(responses, values, is_declared=is_declared)
                yield self._stacks[key]

    def _build_responses(self, values: _Values) -> dict[str, Any]:
        return {name: values.build(model.output_shape, name) for name, model in self._models.items()}

    def _create_stack(self, responses: Mapping[str, Any], values: _Values, *, is_declared: bool) -> _Stack:
        """Return a stack whose template agrees with the responses."""
        spec = self._spec
        schema = get_schema(spec.name)
        assert schema
        full = build_full_template(schema.root, values.text) | PROPERTIES.get(spec.name, {})
        for expansion in spec.expansions:
            full = {name: value for name, value in full.items() if name not in expansion.inputs}
        record = ResourceState(
            logical_id="Subject",
            resource_type=spec.name,
            physical_id=PHYSICAL_IDS.get(spec.name) or build_physical_id(spec),
            properties=full,
        )
        result, _ = _Stack(record, responses).read(responses)
        if not isinstance(result, LiveResource):
            return _Stack(record, responses)

        needed = {path.partition(".")[0] for path in spec.located_by}
        needed |= {
            name for name in full if schema.root.get_field(name).required or (name,) in schema.create_only
        }
        template = {name: value for name, value in full.items() if name in needed}
        for name, value in values.fixed:
            if value is ABSENT:
                template.pop(name, None)
        for name, value in result.properties.items():
            if name in full and value is not UNKNOWN and (is_declared or name in needed):
                template[name] = prune(value, lambda item: item is not UNKNOWN)
        if not is_declared:
            fixed = {*schema.create_only, *(tuple(path.split(".")) for path in spec.located_by)}
            template = _minimize(template, schema.root, fixed)
        return _Stack(replace(record, properties=template), responses)


def _minimize(value: Any, shape: SchemaShape, fixed: Collection[SchemaPath], path: SchemaPath = ()) -> Any:
    """Remove the optional fields at every depth, except those that are or contain a `fixed` path."""
    if path in fixed:
        return value
    if isinstance(value, list):
        return [_minimize(item, shape.element, fixed, (*path, "*")) for item in value]
    if not (isinstance(value, dict) and shape.properties):
        return value
    kept = {}
    for name, item in value.items():
        inner = (*path, name)
        if shape.get_field(name).required or any(other[: len(inner)] == inner for other in fixed):
            kept[name] = _minimize(item, shape.get_field(name), fixed, inner)
    return kept
