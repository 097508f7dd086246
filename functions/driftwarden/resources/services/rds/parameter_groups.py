"""The parameter groups of DB instances and clusters."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.services.rds.reboots import REBOOT
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_SWITCH_VALUES = {"on": "1", "true": "1", "off": "0", "false": "0"}


def _accept_switch_spellings(value: ControlledValue) -> Any:
    """RDS can return a switch that was set to `ON` as `1`, as cdk-real-drift observed on Aurora MySQL."""
    if not (isinstance(value.expected, Mapping) and isinstance(value.actual, Mapping)):
        return value.expected
    parameters = dict(value.expected)
    for name, live in value.actual.items():
        switch = _SWITCH_VALUES.get(str(parameters.get(name)).lower())
        if switch is not None and switch == str(live):
            parameters[name] = live
    return parameters


_PARAMETERS = {
    "Parameters": Prop(
        never_defaulted=True,
        controlled_by=_accept_switch_spellings,
        survives_deploy=True,
        evidence="DescribeDBParameters reference: the source is user",
    )
}
DB_PARAMETER_GROUP = ResourceType(
    name="AWS::RDS::DBParameterGroup",
    properties=_PARAMETERS,
    follow_up=REBOOT,
)
DB_CLUSTER_PARAMETER_GROUP = ResourceType(
    name="AWS::RDS::DBClusterParameterGroup",
    properties=_PARAMETERS,
    follow_up=REBOOT,
)
