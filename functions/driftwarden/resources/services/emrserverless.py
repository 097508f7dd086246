"""Amazon EMR Serverless."""

from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_QUANTITY = Prop(kind=ComparisonKind.UNITS, evidence=SCHEMA_DESCRIPTION)

APPLICATION = ResourceType(
    name="AWS::EMRServerless::Application",
    properties={
        "InitialCapacity.*.Value.WorkerConfiguration.Cpu": _QUANTITY,
        "InitialCapacity.*.Value.WorkerConfiguration.Disk": _QUANTITY,
        "InitialCapacity.*.Value.WorkerConfiguration.Memory": _QUANTITY,
        "MaximumCapacity.Cpu": _QUANTITY,
        "MaximumCapacity.Disk": _QUANTITY,
        "MaximumCapacity.Memory": _QUANTITY,
        "Type": Prop(kind=ComparisonKind.CASELESS, evidence=RECORDED),
    },
    is_stateless=True,
)
