"""The parameter groups of DB instances and clusters."""

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.services.rds.reboots import REBOOT
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty
from driftwarden.resources.spec.types import ResourceType

_SWITCH_VALUES = {"on": "1", "true": "1", "off": "0", "false": "0"}


def _resolve_parameters(value: ControlledValue) -> Any:
    """Return the parameters to expect, spelled as RDS returns them.

    RDS can return a switch that was set to `ON` as `1`, as cdk-real-drift observed on Aurora MySQL.

    A parameter that only the template has may be at its default, which Cloud Control omits. That proves no
    reset. A scan gets the value from `build_default_reader`, so it compares every parameter.
    """
    if not isinstance(value.expected, Mapping):
        return value.expected
    actual = mapping_or_empty(value.actual)
    parameters = {}
    for name, expected in value.expected.items():
        if name in actual and _SWITCH_VALUES.get(str(expected).lower()) == str(actual[name]):
            parameters[name] = actual[name]
        elif name in actual or value.record.cdkd_capture is not None:
            parameters[name] = expected
    return parameters


def build_default_reader(type_name: str) -> ResourceType:
    """Declare the `supplement` that reads the declared parameters that Cloud Control omits.

    It omits one that has the family's default value, whether the template sets it so or someone has reset it
    (cloudformation-coverage-roadmap#1699). A parameter without a value is None.
    """
    kind = type_name.rpartition("::")[2].removesuffix("ParameterGroup")
    call = Call(f"Describe{kind}Parameters", paginate=True)

    def read_defaults(context: ResourceRead) -> dict[str, Any]:
        returned = mapping_or_empty(context.get("model.Parameters"))
        omitted = [name for name in mapping_or_empty(context.get("props.Parameters")) if name not in returned]
        if not omitted:
            return {}
        request = {f"{kind}ParameterGroupName": context.id}
        listed = list_or_empty(context.call(call.operation, request, paginate_path="Parameters"))
        values = {item.get("ParameterName"): item.get("ParameterValue") for item in listed}
        return {"Parameters": {**returned, **{name: values.get(name) for name in omitted}}}

    return ResourceType(name=type_name, custom_reader=read_defaults, extra_read_calls=(call,))


def _build_type(type_name: str) -> ResourceType:
    parameters = Prop(
        never_defaulted=True,
        controlled_by=_resolve_parameters,
        survives_deploy=True,
        evidence="DescribeDBParameters reference: the source is user",
    )
    return ResourceType(
        name=type_name,
        properties={"Parameters": parameters},
        supplement=build_default_reader(type_name),
        read_formats={"Parameters": 1},
        follow_up=REBOOT,
    )


DB_PARAMETER_GROUP = _build_type("AWS::RDS::DBParameterGroup")
DB_CLUSTER_PARAMETER_GROUP = _build_type("AWS::RDS::DBClusterParameterGroup")
