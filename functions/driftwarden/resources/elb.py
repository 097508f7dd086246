"""Elastic Load Balancing, Classic Load Balancers."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from driftwarden.model import Record
from driftwarden.resources.comparing import Keyed
from driftwarden.resources.siblings import EVERYTHING, Stack, listed, refers
from driftwarden.resources.sources import DESCRIBED
from driftwarden.resources.spec import Prop, ResourceType


def _attached(record: Record, stack: Stack) -> Iterator[Any]:
    """Treat all instances as managed when an Auto Scaling group uses the load balancer."""
    for group in stack.of_type("AWS::AutoScaling::AutoScalingGroup"):
        if any(refers(name, record) for name in listed(group.properties.get("LoadBalancerNames"))):
            yield EVERYTHING


LOAD_BALANCER = ResourceType(
    name="AWS::ElasticLoadBalancing::LoadBalancer",
    properties={
        "Instances": Prop(owned_by=_attached),
        "Listeners": Prop(kind=Keyed(("LoadBalancerPort",)), evidence=DESCRIBED),
        "Policies": Prop(kind=Keyed(("PolicyName",)), evidence="CreateLoadBalancerPolicy reference"),
    },
)


TYPES = (LOAD_BALANCER,)
