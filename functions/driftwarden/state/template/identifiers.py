"""Derive a resource's attributes, and the id with which it is read, from its physical id and properties.

CloudFormation's physical id is not always enough to read a resource. For example, a Glue table is also
identified by its database, so its type declares the `reader_id` pattern `{props.DatabaseName}|{id}`.

Cloud Control reads by a primary identifier, such as `my-api|prod`. The physical id is often only one of its
parts. The resource's properties supply the others.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Final

from driftwarden.core.errors import ResourceMissing, ValueUnavailable
from driftwarden.core.model import ABSENT, ResourceState, UnknownValue
from driftwarden.core.unknown_values import has_unknown
from driftwarden.resources.registry import get_declaration, list_recorded_id_forms
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.schema.types import Shape, TypeSchema
from driftwarden.resources.skipped import is_skipped
from driftwarden.resources.spec.identity import LiveAttribute, Pattern, classify_id
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType
from driftwarden.state.template.evaluator import Evaluator
from driftwarden.state.template.functions import to_text
from driftwarden.state.template.inputs import Lookups
from driftwarden.state.template.unknowns import has_secret

_ONLY_IN_EVENT: Final = "only a stack event can give its deployed value"
_PROPERTY_PLACEHOLDER: Final = re.compile(r"\{props\.(\w+)")
IMMUTABLE_NAME: Final = re.compile(
    r"(?!.*(version|revision|latest|current|last)).*(arn|id|name|url|uri|endpoint|address|port)",
    re.IGNORECASE,
)
"""The read-only properties that identify a resource. Only these are read with Cloud Control."""

_PLACEHOLDER: Final = re.compile(r"\{([\w.]+)(?:=([^{}]*))?\}")
"""Matches `{path}` and `{path=default}`."""
_PSEUDO_PARAMETERS: Final = {
    "account": "AWS::AccountId",
    "partition": "AWS::Partition",
    "region": "AWS::Region",
    "suffix": "AWS::URLSuffix",
}


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class _PatternFiller:
    """Fills in patterns for one resource.

    Attributes:
        id: CloudFormation's physical id, for `{id}`.
        get_property: Returns a top-level property or ABSENT, for `{props.Name}`.
        get_attribute: Returns the result of `Fn::GetAtt`, for `{attrs.Name}`.
        evaluator: Supplies pseudo parameters, such as `{region}`, and the reasons for unknown values.
    """

    id: str
    get_property: Callable[[str], Any]
    get_attribute: Callable[[str], Any]
    evaluator: Evaluator

    def fill(self, pattern: Pattern) -> str:
        """Expand a pattern (see `resources/spec/identity.py`), or raise `ValueUnavailable`."""
        if callable(pattern):
            return pattern(self)
        return _PLACEHOLDER.sub(self._fill_placeholder, pattern)

    def _fill_placeholder(self, match: re.Match[str]) -> str:
        path, default = match.groups()
        value = self._get_placeholder_value(path)
        if value is ABSENT and default is not None:
            return default
        if has_unknown(value) or has_secret(value):
            raise self.evaluator.reasons.explain(value)
        try:
            if isinstance(value, list):
                return ",".join(map(to_text, value))
            return to_text(value)
        except TypeError:
            raise ValueUnavailable(f"the resource has no valid {path.removeprefix('props.')}") from None

    def _get_placeholder_value(self, path: str) -> Any:
        root, _, rest = path.partition(".")
        if root == "id":
            if rest:
                return get_path(self.id.split("|"), rest)
            return self.id
        if root == "attrs":
            return self.get_attribute(rest)
        if root == "props":
            name, _, nested_path = rest.partition(".")
            return _get_nested(self.get_property(name), nested_path)
        return self.evaluator.parameters[_PSEUDO_PARAMETERS[root]]


def _get_nested(value: Any, path: str) -> Any:
    """Return the value at a dotted path in a map. Any other value, such as ABSENT, is returned as it is."""
    if isinstance(value, Mapping):
        return get_path(value, path)
    return value


class ResourceIdentity:
    """The ids and attributes of one resource.

    An id can contain an attribute, and reading an attribute from AWS needs the id. Cycles are not detected,
    so a live attribute in a `reader_id` must declare its own `call`, which is sent with CloudFormation's id.

    Args:
        record: The resource, with CloudFormation's id and no properties.
        get_property: Evaluates a top-level property. Returns ABSENT if it is not declared.
        evaluator: Supplies pseudo parameters and the reasons for unknown values.
        lookups: Reads live attributes.

    Attributes:
        identifying_properties: The properties from which ids and read requests were built so far.
    """

    def __init__(
        self,
        record: ResourceState,
        get_property: Callable[[str], Any],
        evaluator: Evaluator,
        lookups: Lookups,
    ) -> None:
        name = record.resource_type
        self.record = record
        self.id = record.physical_id
        self.spec = get_declaration(name) or ResourceType(name=name)
        self.schema = get_schema(name) or TypeSchema(name=name, root=Shape())
        self.identifying_properties: set[str] = set()
        self._get_property = get_property
        self._evaluator = evaluator
        self._lookups = lookups
        self._live_attributes: dict[str, Any] = {}
        self._patterns = _PatternFiller(
            id=self.id,
            get_property=self._use_identifying_property,
            get_attribute=self.get_attribute,
            evaluator=evaluator,
        )

    def locate(self) -> ResourceState:
        """Return the record with its reader's id, or with the reason why that id is unknown."""
        spec = self.spec
        uses_service_api = spec.has_reader and not self._declares_cloud_control_property()
        provisioned_by = "sdk" if uses_service_api else "cc-api"
        record = replace(self.record, provisioned_by=provisioned_by)
        if not self.id:
            error = UnknownValue(path=(), reason="CloudFormation reports no physical id")
            return replace(record, id_error=error)

        # The pattern of a type with a reader is for the service's API, so it does not fit Cloud Control.
        falls_back_to_cloud_control = spec.has_reader and not uses_service_api
        uses_declared_pattern = bool(spec.reader_id) and not falls_back_to_cloud_control
        try:
            if uses_declared_pattern:
                pattern = spec.reader_id
            elif uses_service_api:
                pattern = "{id}"
            else:
                pattern = _build_identifier_pattern(self.schema.identifier, self.id, self._is_declared)
            record = replace(record, physical_id=self._patterns.fill(pattern))
            if uses_service_api:
                self._check_request_properties()
        except ResourceMissing:
            return replace(record, is_missing=True)
        except ValueUnavailable as cause:
            return replace(
                record,
                id_error=UnknownValue(path=(), reason=str(cause), fixable=cause.fixable, fault=cause.fault),
            )
        return replace(record, id_verified=self._is_reader_id_certain(uses_declared_pattern))

    def _declares_cloud_control_property(self) -> bool:
        """Return whether the resource sets a property for which it must be read with Cloud Control."""
        return any(map(self._is_declared, self.spec.cloud_control_if))

    def _is_reader_id_certain(self, uses_declared_pattern: bool) -> bool:
        """Return whether the reader's id is certainly right, so that "not found" proves a deletion.

        The risk is a physical id in an unexpected form, such as an ARN in place of a name. So we trust only
        the forms that were checked against a real stack.
        """
        checked_forms = list_recorded_id_forms(self.spec.name)
        if uses_declared_pattern:
            pattern = self.spec.reader_id
            if callable(pattern):
                return bool(checked_forms)  # A function handles every form, so one check is enough.
            if "{id" not in pattern:
                return True  # The physical id is not part of the pattern, so its form does not matter.
        return classify_id(self.id) in checked_forms

    def list_arns(self) -> dict[str, str]:
        """Return the ARN attributes that need no request."""
        arns = {}
        for name, pattern in self.spec.attributes.items():
            if self.id and name.endswith("Arn") and not isinstance(pattern, LiveAttribute):
                with suppress(ValueUnavailable):
                    arns[name] = self._patterns.fill(pattern)
        return arns

    def get_attribute(self, name: str) -> Any:
        """Return the result of `Fn::GetAtt`, or raise `ValueUnavailable`.

        The sources are, in this order: the type's declaration of the attribute, a part of the primary
        identifier, a property of the same name, and Cloud Control for an attribute that never changes.
        """
        declared = self.spec.attributes.get(name)
        if declared is not None:
            if isinstance(declared, LiveAttribute):
                return self._read_live_attribute(name)
            return self._patterns.fill(declared)

        if is_skipped(self.spec.name):  # A custom resource's handler returns what it likes, even as `Id`.
            raise ValueUnavailable(_ONLY_IN_EVENT)

        part_names = self.schema.identifier
        if name in part_names and not self._is_declared(name):
            identifier = self._patterns.fill(
                _build_identifier_pattern(part_names, self.id, self._is_declared)
            )
            if part := _find_identifier_part(identifier, part_names, name):
                return part

        path = tuple(name.split("."))
        is_read_only = path in self.schema.read_only or path[:1] in self.schema.read_only
        if not is_read_only and name in self.schema.root.properties and self._is_declared(name):
            return self._get_property(name)
        if is_read_only and not self.spec.has_reader and IMMUTABLE_NAME.fullmatch(name):
            return self._read_live_attribute(name)
        raise ValueUnavailable(_ONLY_IN_EVENT)

    def _is_declared(self, path: str) -> bool:
        name, _, nested_path = path.partition(".")
        return _get_nested(self._get_property(name), nested_path) is not ABSENT

    def _use_identifying_property(self, name: str) -> Any:
        """Add a top-level property to `identifying_properties`, and return its value."""
        self.identifying_properties.add(name)
        return self._get_property(name)

    def _check_request_properties(self) -> None:
        """Reject unknown request parameters. Without them, a reader could take the resource for deleted."""
        for path in _list_request_properties(self.spec):
            name, _, field = path.partition(".*.")  # `List.*.Field` is that field of each element.
            value = self._use_identifying_property(name)
            if field and isinstance(value, list):
                value = [_get_field(item, field) for item in value]
            if has_unknown(value):
                raise self._evaluator.reasons.explain(value)

    def _read_live_attribute(self, name: str) -> Any:
        """Read an attribute from AWS at most once, even if that fails."""
        if name not in self._live_attributes:
            record = self._locate_for_attribute(name)
            try:
                self._live_attributes[name] = self._lookups.read_attribute(record, name)
            except ValueUnavailable as error:
                self._live_attributes[name] = error

        result = self._live_attributes[name]
        if isinstance(result, ValueUnavailable):
            raise result
        return result

    def _locate_for_attribute(self, name: str) -> ResourceState:
        """Return the record with the id that the request for a live attribute needs."""
        declared = self.spec.attributes.get(name)
        if isinstance(declared, LiveAttribute) and declared.call:
            record = self.record
        else:
            record = self.locate()
        if record.id_error:
            raise ValueUnavailable(
                record.id_error.reason, fixable=record.id_error.fixable, fault=record.id_error.fault
            )
        return record


def _list_request_properties(spec: ResourceType) -> list[str]:
    """Return the properties in the reader's first request, and the others by which it finds the resource."""
    in_first_request = []
    if spec.calls:
        in_first_request = _PROPERTY_PLACEHOLDER.findall(str(spec.calls[0].params))
    return [*in_first_request, *spec.located_by]


def _get_field(element: Any, name: str) -> Any:
    if isinstance(element, Mapping):
        return element.get(name)
    return element  # It can be a token for the whole element.


def keeps_listed_id(type_name: str) -> bool:
    """Return whether the id from `ResourceIdentity.locate` always contains what CloudFormation lists."""
    spec = get_declaration(type_name) or ResourceType(name=type_name)
    if spec.reader_id and (callable(spec.reader_id) or "{id}" not in spec.reader_id):
        return False
    if spec.has_reader and not spec.cloud_control_if:
        return True
    schema = get_schema(type_name)
    return schema is not None and len(schema.identifier) == 1


def _build_identifier_pattern(
    part_names: Sequence[str], physical_id: str, is_declared: Callable[[str], bool]
) -> str:
    """Return a pattern such as `{props.RestApiId}|{id}`.

    Raises:
        ValueUnavailable: More than one part is not a declared property.
    """
    if len(part_names) <= len(physical_id.split("|")):
        return "{id}"

    parts = []
    for name in part_names:
        if is_declared(name):
            parts.append("{props." + name + "}")
        else:
            parts.append("{id}")
    if parts.count("{id}") > 1:
        raise ValueUnavailable(f"Cloud Control needs {', '.join(part_names)}, which are not all declared")
    return "|".join(parts)


def _find_identifier_part(identifier: str, part_names: Sequence[str], name: str) -> str | None:
    """Return the part `name` of a primary identifier, or None if it has the wrong form."""
    parts = identifier.split("|", len(part_names) - 1)
    part = parts[part_names.index(name)]
    # Some older types report a name where the schema has an ARN, or the reverse.
    if part.startswith("arn:"):
        is_mismatch = name.endswith("Name")
    else:
        is_mismatch = name.lower().endswith("arn")
    if is_mismatch:
        return None
    return part
