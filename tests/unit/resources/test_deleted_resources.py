"""Resources that AWS still describes after deletion are read as deleted."""

import pytest
from botocore.model import StructureShape

from driftwarden.resources.registry import list_types
from driftwarden.resources.spec.deletion import is_deleted_status
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.service_models import find_shape, get_operation_model

OTHER_STATUSES = {"cacheClusterStatus"}
"""Status fields that describe a feature of the resource, not the resource."""
TYPES = [
    spec
    for spec in list_types()
    if spec.calls and not spec.calls[0].match and not callable(spec.calls[0].result_path)
]


@pytest.mark.parametrize("spec", TYPES, ids=lambda spec: spec.name)
def test_status_that_can_mean_deleted_is_declared(spec: ResourceType) -> None:
    call = spec.calls[0]
    result = find_shape(
        get_operation_model(call.service or spec.service, call.operation).output_shape, str(call.result_path)
    )
    fields = result.members if isinstance(result, StructureShape) else {}
    statuses = {
        name for name, shape in fields.items() if any(map(is_deleted_status, getattr(shape, "enum", ())))
    }
    assert statuses - OTHER_STATUSES <= {call.status_path}
    assert not call.status_path or find_shape(result, call.status_path)


@pytest.mark.parametrize("status", ["DELETE_FAILED", "DELETING_FAILED", "delete-precheck", "Inactive", None])
def test_failed_deletion_and_idle_statuses_are_not_deleted(status: str | None) -> None:
    assert not is_deleted_status(status)
