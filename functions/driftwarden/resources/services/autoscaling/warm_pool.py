"""Warm pools of Auto Scaling groups."""

from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

WARM_POOL = ResourceType(
    name="AWS::AutoScaling::WarmPool",
    evidence="PutWarmPool reference",
    properties={"MinSize": Prop(default=0), "PoolState": Prop(default="Stopped")},
)
