"""AWS CloudFormation's own resources."""

from __future__ import annotations

from typing import Any

from driftwarden.resources.contexts import Reading
from driftwarden.resources.spec import ResourceType


def _nothing(reading: Reading) -> dict[str, Any]:
    """Return no properties: a wait condition handle is only a URL, and no API describes it."""
    return {}


WAIT_CONDITION_HANDLE = ResourceType(
    name="AWS::CloudFormation::WaitConditionHandle", service="cloudformation", custom=_nothing
)


TYPES = (WAIT_CONDITION_HANDLE,)
