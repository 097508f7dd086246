"""AWS CloudFormation's own resources."""

from __future__ import annotations

from typing import Any

from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.types import ResourceType


def _read_no_properties(context: ResourceRead) -> dict[str, Any]:
    """Return no properties: a wait condition handle is only a URL, and no API describes it."""
    return {}


WAIT_CONDITION_HANDLE = ResourceType(
    name="AWS::CloudFormation::WaitConditionHandle",
    service="cloudformation",
    custom_reader=_read_no_properties,
)


TYPES = (WAIT_CONDITION_HANDLE,)
