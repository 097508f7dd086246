"""AWS CloudFormation's own resources."""

from typing import Any

from driftwarden.core.model import Properties
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.types import ResourceType


def _read_no_properties(context: ResourceRead) -> dict[str, Any]:
    """Return no properties: a wait condition handle is only a URL, and no API describes it."""
    return {}


WAIT_CONDITION_HANDLE = ResourceType(
    name="AWS::CloudFormation::WaitConditionHandle",
    custom_reader=_read_no_properties,
)


def _get_default_administration_role(live: Properties) -> str:
    """Return the role of the default name in the account of the live one. No other account is possible."""
    account = str(live.get("AdministrationRoleARN")).partition(":role/")[0]
    return f"{account}:role/AWSCloudFormationStackSetAdministrationRole"


STACK_SET = ResourceType(
    name="AWS::CloudFormation::StackSet",
    properties={
        "AdministrationRoleARN": Prop(
            initial_value=_get_default_administration_role, evidence="CreateStackSet reference"
        ),
    },
)
