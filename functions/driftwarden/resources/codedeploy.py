"""AWS CodeDeploy."""

from __future__ import annotations

from driftwarden.resources.comparing import Kind
from driftwarden.resources.sources import TERRAFORM, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

DEPLOYMENT_GROUP = ResourceType(
    name="AWS::CodeDeploy::DeploymentGroup",
    properties={
        "Deployment": Prop(unread="it starts a one-time deployment and is not stored", evidence=UNANSWERED),
        "Ec2TagFilters": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "Ec2TagSet.Ec2TagSetList": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "LoadBalancerInfo.ElbInfoList": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "LoadBalancerInfo.TargetGroupInfoList": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "OnPremisesInstanceTagFilters": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "TriggerConfigurations": Prop(kind=Kind.SET, evidence=TERRAFORM),
    },
)


TYPES = (DEPLOYMENT_GROUP,)
