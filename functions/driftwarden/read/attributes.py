"""Read the live attributes that a template refers to with `Fn::GetAtt`."""

from dataclasses import replace
from typing import Any

from driftwarden.core.errors import ResourceMissing, ValueUnavailable
from driftwarden.core.model import ABSENT, DeletedResource, LiveResource, ReadFailure, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import run_read
from driftwarden.read.context import ReadContext
from driftwarden.resources.registry import get_declaration, select_reader
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType


def read_attribute(access: ReadAccess, record: ResourceState, name: str) -> Any:
    """Read one attribute with the call that the type declares, or else with Cloud Control.

    Args:
        access: Clients and rate limiter for the stack's region.
        record: The resource's type and id.
        name: The attribute, such as `Endpoint.Address`.

    Raises:
        ResourceMissing: The resource does not exist.
        ValueUnavailable: The read failed, or the response lacks the attribute.
    """
    reader, path = _select_attribute_reader(record, name)
    result = run_read(ReadContext(reader, replace(record, cdkd_capture={}), access, siblings={}))
    if isinstance(result, DeletedResource):
        raise ResourceMissing(f"{record.logical_id} was deleted")
    if isinstance(result, ReadFailure):
        raise ValueUnavailable(result.reason, fixable=True, fault=result.fault)
    if not isinstance(result, LiveResource):
        raise ValueUnavailable(result.reason)

    value = get_path(result.properties, path)
    if value is ABSENT:
        raise ValueUnavailable("AWS did not return the attribute")
    if isinstance(value, int):
        return str(value)
    return value


def _select_attribute_reader(record: ResourceState, name: str) -> tuple[ResourceType, str]:
    """Return the reader of an attribute, and the attribute's path in the properties that it returns."""
    if spec := get_declaration(record.resource_type):
        attribute = spec.attributes.get(name)
        if isinstance(attribute, LiveAttribute):
            return _build_reader(spec, attribute), "Value"
    return select_reader(record), name


def _build_reader(spec: ResourceType, attribute: LiveAttribute) -> ResourceType:
    """Declare a type with one call and one property, `Value`, which is the attribute."""
    return ResourceType(
        name=spec.name,
        service=spec.service,
        not_found_codes=spec.not_found_codes,
        calls=(attribute.call or spec.calls[0],),
        properties={"Value": Prop(response_path=f"main.{attribute.path}")},
    )
