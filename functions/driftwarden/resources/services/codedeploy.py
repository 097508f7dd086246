"""AWS CodeDeploy."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import LIVE_REVERT, TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

DEPLOYMENT_GROUP = ResourceType(
    name="AWS::CodeDeploy::DeploymentGroup",
    deploy_inputs=("Deployment",),
    properties={
        "Ec2TagFilters": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "Ec2TagSet.Ec2TagSetList": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "LoadBalancerInfo.ElbInfoList": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "LoadBalancerInfo.TargetGroupInfoList": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "OnPremisesInstanceTagFilters": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "TriggerConfigurations": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
    update_handler=UpdateHandler(
        reset_values={
            "DeploymentConfigName": "CodeDeployDefault.OneAtATime",
            "DeploymentStyle": {"DeploymentOption": "WITHOUT_TRAFFIC_CONTROL", "DeploymentType": "IN_PLACE"},
            "LoadBalancerInfo": {"TargetGroupInfoList": []},
        },
        evidence=LIVE_REVERT,
    ),
)
