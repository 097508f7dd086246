"""Amazon CloudFront: policies, keys, and the other types that Cloud Control reads."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

REALTIME_LOG_CONFIG = ResourceType(
    name="AWS::CloudFront::RealtimeLogConfig",
    properties={"Fields": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM)},
)


TYPES = (REALTIME_LOG_CONFIG,)
