"""AWS CodeDeploy."""

from driftwarden.resources.spec.citations import LIVE_REVERT
from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

DEPLOYMENT_GROUP = ResourceType(
    name="AWS::CodeDeploy::DeploymentGroup",
    deploy_inputs=("Deployment",),
    properties={
        "Ec2TagFilters": TERRAFORM_SET,
        "Ec2TagSet.Ec2TagSetList": TERRAFORM_SET,
        "LoadBalancerInfo.ElbInfoList": TERRAFORM_SET,
        "LoadBalancerInfo.TargetGroupInfoList": TERRAFORM_SET,
        "OnPremisesInstanceTagFilters": TERRAFORM_SET,
        "TriggerConfigurations": TERRAFORM_SET,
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
