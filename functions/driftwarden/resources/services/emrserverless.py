"""Amazon EMR Serverless."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.types import Prop, ResourceType

APPLICATION = ResourceType(
    name="AWS::EMRServerless::Application",
    properties={
        "InitialCapacity.*.Value.WorkerConfiguration.Cpu": Prop(
            kind=ComparisonKind.UNITS, evidence=SCHEMA_DESCRIPTION
        ),
        "InitialCapacity.*.Value.WorkerConfiguration.Disk": Prop(
            kind=ComparisonKind.UNITS, evidence=SCHEMA_DESCRIPTION
        ),
        "InitialCapacity.*.Value.WorkerConfiguration.Memory": Prop(
            kind=ComparisonKind.UNITS, evidence=SCHEMA_DESCRIPTION
        ),
        "MaximumCapacity.Cpu": Prop(kind=ComparisonKind.UNITS, evidence=SCHEMA_DESCRIPTION),
        "MaximumCapacity.Disk": Prop(kind=ComparisonKind.UNITS, evidence=SCHEMA_DESCRIPTION),
        "MaximumCapacity.Memory": Prop(kind=ComparisonKind.UNITS, evidence=SCHEMA_DESCRIPTION),
        "Type": Prop(kind=ComparisonKind.CASELESS, evidence=RECORDED),
    },
)
