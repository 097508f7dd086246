"""Each error that a successful response can contain is a `Prop.error_field`, or is listed with a reason.

The fields come from botocore's models, so a new one fails this test until someone has read its reference.
"""

import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from typing import Final

from botocore.model import ListShape, MapShape, Shape, StructureShape

from driftwarden.resources.registry import find_parent_type, list_types
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.service_models import get_operation_model

ERROR_NAME: Final = re.compile(
    r"\w*(Error|Exception|[Ff]ailures|[Ee]rrors|NotFound)|Un(processed|successful)\w*"
)

LISTED: Final = {
    "It describes an earlier operation on the resource, and replaces no value.": (
        "DescribeContributorInsights.FailureException",
        "DescribeFileSystems.*.OntapError",
        "DescribeVolumes.*.OntapError",
        "DescribeVpcEndpoints.VpcEndpoints.LastError",
        "GetBucketMetadata*Result.Error",
        "GetTable.Table.Status.*Error",
    ),
    "It stands for a whole resource, and the main call decides whether that was deleted.": (
        "BatchGetProjects.projectsNotFound",
        "DescribeClusters.failures",
        "DescribeServices.failures",
    ),
    "The value that it replaces is not compared.": (
        "GetFunction.Configuration.RuntimeVersionConfig.Error",
        "ListVersionsByFunction.Versions.*.Error",
    ),
    "The listing never has an encrypted filter, and only finds mappings that no stack declares.": (
        "ListEventSourceMappings.EventSourceMappings.FilterCriteriaError",
    ),
}
"""Patterns of `Operation.path`, by the reason why no value can look removed because of the field."""


def iter_error_paths(shape: Shape | None, path: str, ancestors: tuple[str, ...] = ()) -> Iterator[str]:
    """Yield the objects and lists that are named like errors. A scalar is a status or a setting."""
    if isinstance(shape, ListShape):
        yield from iter_error_paths(shape.member, path, ancestors)
    elif isinstance(shape, MapShape):
        yield from iter_error_paths(shape.value, path, ancestors)
    elif isinstance(shape, StructureShape) and shape.name not in ancestors:
        for name, member in shape.members.items():
            if ERROR_NAME.fullmatch(name) and isinstance(member, StructureShape | ListShape | MapShape):
                yield f"{path}.{name}"
            else:
                yield from iter_error_paths(member, f"{path}.{name}", (*ancestors, shape.name))


def iter_operations(spec: ResourceType) -> Iterator[tuple[str, str]]:
    """Yield the service and name of each operation with which a scan reads a type or its children."""
    calls = [*spec.calls, *spec.extra_read_calls, *spec.pending_reader.calls]
    if parent := find_parent_type(spec.name):
        calls += [call for collection in parent.children for call in collection.calls]
    for call in calls:
        yield call.service or spec.service, call.operation
    for batch in spec.batches:
        yield batch.service or spec.service, batch.operation
    if spec.supplement:
        reader = spec.supplement
        for call in (*reader.calls, *reader.extra_read_calls):
            yield call.service or reader.service, call.operation


def test_each_error_field_is_declared_or_listed() -> None:
    found: set[str] = set()
    for service, operation in {item for spec in list_types() for item in iter_operations(spec)}:
        found.update(iter_error_paths(get_operation_model(service, operation).output_shape, operation))

    patterns = [pattern for group in LISTED.values() for pattern in group]
    for spec in list_types():
        fields = [prop.error_field for prop in spec.properties.values() if prop.error_field]
        # The path of an error field starts in the call's result, which can be a part of the response.
        patterns += [f"{spec.calls[0].operation}.*{field.path}" for field in fields]

    assert {path for path in found if not any(fnmatchcase(path, pattern) for pattern in patterns)} == set()
    assert [pattern for pattern in patterns if not any(fnmatchcase(path, pattern) for path in found)] == []
