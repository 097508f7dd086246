"""Elastic Load Balancing, Classic Load Balancers."""

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import UNKNOWN, ResourceState
from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.siblings import ALL_ELEMENTS, SiblingLookup, list_or_empty, refers_to
from driftwarden.resources.spec.types import ResourceType


def _find_autoscaled_instances(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Treat all instances as managed when an Auto Scaling group uses the load balancer."""
    for group in stack.find_by_type("AWS::AutoScaling::AutoScalingGroup"):
        if any(refers_to(name, record) for name in list_or_empty(group.properties.get("LoadBalancerNames"))):
            yield ALL_ELEMENTS


LOAD_BALANCER = ResourceType(
    name="AWS::ElasticLoadBalancing::LoadBalancer",
    properties={
        "Instances": Prop(owned_by=_find_autoscaled_instances),
        "Listeners": Prop(kind=KeyedList(("LoadBalancerPort",)), evidence=SCHEMA_DESCRIPTION),
        "Policies": Prop(
            kind=KeyedList(("PolicyName",)),
            evidence="CreateLoadBalancerPolicy reference",
            initial_value=UNKNOWN,
        ),
    },
    is_stateless=True,
)
