"""Amazon GuardDuty."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import UNDOCUMENTED
from driftwarden.resources.spec.types import Prop, ResourceType

DETECTOR = ResourceType(
    name="AWS::GuardDuty::Detector",
    properties={
        "Features": Prop(
            kind=ComparisonKind.AT_LEAST,
            evidence="CreateDetector reference: features that are not named are enabled too",
        ),
        "Features.*.AdditionalConfiguration": Prop(kind=ComparisonKind.AT_LEAST, evidence=UNDOCUMENTED),
    },
)


TYPES = (DETECTOR,)
