"""Prevent privilege escalation through a resource import followed by a revert.

A CloudFormation import records a template without applying it, so the importer needs no permission to change
the resource. Source: https://docs.aws.amazon.com/AWSCloudFormation/latest/UserGuide/resource-import.html

For example, someone imports a role with a template that adds an admin policy. A scan reports the policy as
missing, and a revert would attach it with Driftwarden's permissions. Such a write is therefore refused unless
the stack's events show that CloudFormation really applied the value.
"""

import logging
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final, TypeAlias, TypeGuard

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.difference import Difference
from driftwarden.core.errors import StateError, log_internal_error
from driftwarden.core.model import ABSENT, LiveResource, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import has_masked
from driftwarden.properties.rules.elements import get_element
from driftwarden.read.api import read_resource
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.scan.resource.scanner import ResourceScanner

log = logging.getLogger(__name__)

_Origin: TypeAlias = tuple[ResourceState, PropertyPath]
"""A declaration from which a written value comes."""
_REFUSAL: Final = (
    "the revert would grant access that may never have been deployed, because a resource import records a "
    "template without applying it. {}. To grant the access, change the value in the template and deploy the "
    "stack"
)


def find_import_refusal(
    scanner: ResourceScanner, record: ResourceState, write: Difference, grants: Callable[[Difference], bool]
) -> str:
    """Return a refusal if a write may grant access that only an imported template declares, or else "".

    A value counts as deployed if CloudFormation created the resource, or if a stack update after the import
    changed the value. If the stack's events cannot be read, the write is refused too.

    Args:
        scanner: The scanner of the resource's stack.
        record: The resource to write to.
        write: The difference whose `expected` value would be written.
        grants: Returns whether a write may grant access. The events are read only if it returns True.
    """
    origins = [*_iter_own_origins(record, write), *_iter_attribute_origins(scanner, record, write)]
    try:
        if not origins or not grants(write):
            return ""
        for imported, path in origins:
            if not _was_deployed(scanner, imported, path, write.live):
                return _REFUSAL.format(
                    f"CloudFormation imported {imported.logical_id}, and the stack's events show no later "
                    f"update of this value of {path[0]}"
                )
    except StateError as error:
        return _REFUSAL.format(f"An import cannot be ruled out ({error})")
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        fault = log_internal_error(log, f"checking the history of {record.logical_id} failed", error)
        return _REFUSAL.format(
            f"The check for an import failed on a value with an unexpected shape ({fault})"
        )
    return ""


def _iter_own_origins(record: ResourceState, write: Difference) -> Iterator[_Origin]:
    if not record.may_be_imported:
        return
    if write.path:
        yield from ((record, path) for path in write.property_paths)
        return

    # Without a path, a deleted attachment is put back. An import confirms only its identifier, so check the
    # other properties, or all of them if there are no others.
    unconfirmed = set(record.properties)
    if schema := get_schema(record.resource_type):
        unconfirmed.difference_update(schema.identifier)
    for name in sorted(unconfirmed) or record.properties:
        yield record, (name,)


def _iter_attribute_origins(
    scanner: ResourceScanner, record: ResourceState, write: Difference
) -> Iterator[_Origin]:
    """Yield (resource, path) for each property of a possibly imported resource whose value the write copies.

    `Fn::GetAtt` can resolve to a value that an imported resource declares but never had, such as a
    `CidrBlock`, so the caller must check that the value was deployed. A value is skipped if that resource's
    physical id or a live read confirms it.
    """
    added = {*iter_strings(write.expected)} - {*iter_strings(write.live)}
    records = scanner.state.records
    for other in filter(None, map(records.get, record.dependencies)):
        if not other.may_be_imported:
            continue
        for name, value in other.properties.items():
            if isinstance(value, str) and value in added and value not in other.physical_id:
                read = read_resource(other, scanner.access, records)
                if not (isinstance(read, LiveResource) and read.properties.get(name) == value):
                    yield other, (name,)


def _was_deployed(scanner: ResourceScanner, record: ResourceState, path: PropertyPath, live: Any) -> bool:
    """Search the resource's versions, newest first, for its creation or for an update of the value.

    A version is the properties in one stack event, or ABSENT for the time before CloudFormation created the
    resource. An older version with another value shows that an update sent the latest one. In a list, each
    element to restore must be missing from some older version.
    """
    versions = iter(scanner.state.iter_versions(record.logical_id))
    latest: Any = next(versions, None)
    if latest is ABSENT:
        return True
    if not _shows_value(latest, path):
        return any(version is ABSENT for version in versions)

    def list_elements(version: Properties) -> list[Any]:
        return list_or_empty(get_element(record.resource_type, version, path))

    # An update of a list, such as a policy's `Roles`, can send only the elements that changed.
    unproven = [item for item in list_elements(latest) if item not in list_or_empty(live)]
    for version in versions:
        if version is ABSENT:
            return True
        if _shows_value(version, path) and _is_changed(scanner, record, path, version, latest):
            unproven = [item for item in unproven if item in list_elements(version)]
            if not unproven:
                return True
    return False


def _shows_value(version: Any, path: PropertyPath) -> TypeGuard[Properties]:
    """Return whether a stack event shows the whole top-level property of `path`, with no part masked.

    A masked part could equal any value, so such an event cannot prove that the value changed.
    """
    return isinstance(version, Mapping) and not has_masked(version.get(str(path[0])))


def _is_changed(
    scanner: ResourceScanner, record: ResourceState, path: PropertyPath, before: Properties, after: Properties
) -> bool:
    """Return whether the value at `path` differs in meaning between `before` and `after`.

    A changed description does not count. Nor does another notation that a scan treats as the same value.
    """
    old = _clear_description(get_element(record.resource_type, before, path))
    new = _clear_description(get_element(record.resource_type, after, path))
    if old == new or ABSENT in (old, new):
        return bool(old != new)
    name = str(path[0])
    differ = ResourceDiffer.from_record(replace(record, cdkd_capture=before), before, scanner.context)
    return bool(differ.diff_property(name, before[name], after[name]))


def _clear_description(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {**value, "Description": ""}
    return value
