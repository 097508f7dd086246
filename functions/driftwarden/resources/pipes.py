"""Amazon EventBridge Pipes."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import TERRAFORM, UNDOCUMENTED
from driftwarden.resources.spec import Prop, ResourceType

PIPE = ResourceType(
    name="AWS::Pipes::Pipe",
    properties={
        "SourceParameters.FilterCriteria.Filters": Prop(kind=ComparisonKind.SET, evidence=UNDOCUMENTED),
        "TargetParameters.EcsTaskParameters.PlacementConstraints": Prop(
            kind=ComparisonKind.SET, evidence=TERRAFORM
        ),
        "TargetParameters.EcsTaskParameters.PlatformVersion": Prop(
            kind=ComparisonKind.CHOSEN, evidence="Amazon ECS, RunTask: LATEST where none is given"
        ),
    },
)


TYPES = (PIPE,)
