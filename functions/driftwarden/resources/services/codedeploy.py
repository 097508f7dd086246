"""AWS CodeDeploy."""

import re

from driftwarden.resources.spec.citations import BUG_REPORT, LIVE_REVERT
from driftwarden.resources.spec.controllers import ControlledValue, accept_if, get_setting
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler


def _is_copied_by_release(value: ControlledValue) -> bool:
    """Match the Auto Scaling group that a blue/green release puts in place of the declared one."""
    action = get_setting(value.record, "BlueGreenDeploymentConfiguration.GreenFleetProvisioningOption.Action")
    groups = list_or_empty(value.actual)
    if action != "COPY_AUTO_SCALING_GROUP" or len(groups) != 1:
        return False
    name = re.escape(str(value.live.get("DeploymentGroupName")))
    return re.fullmatch(f"CodeDeploy_{name}_d-[A-Z0-9]+", str(groups[0])) is not None


DEPLOYMENT_GROUP = ResourceType(
    name="AWS::CodeDeploy::DeploymentGroup",
    deploy_inputs=("Deployment",),
    properties={
        "AutoScalingGroups": Prop(
            controlled_by=accept_if(_is_copied_by_release), evidence="GreenFleetProvisioningOption reference"
        ),
        # A template names the first release here, and Cloud Control returns the latest.
        "Deployment": Prop(
            controlled_by=lambda value: value.actual, survives_deploy=True, evidence=BUG_REPORT
        ),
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
