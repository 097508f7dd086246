"""The revert role of the deployment's own account, for the fleets of an organization."""

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.deployment.reverts import REVERT_ROLE_NAME

from ..approval.stack_access import build_revert_denies
from ..config.layout import HUB_REVERTS_PARAMETER
from ..config.models import DeploymentConfig
from ..iam.fleet_reader import list_local_bucket_arns
from ..iam.principals import create_hub_principal
from ..iam.revert import grant_account_writes
from ..shared.context import DeploymentResources
from ..shared.stack import apply_condition


def add_hub_reverter(stack: cdk.Stack, config: DeploymentConfig, resources: DeploymentResources) -> None:
    """Add the role, and the parameter that enables it. Unlike the stack set's, it cannot change the gate."""
    defaults = config.defaults
    scope = Construct(stack, "HubReverter")
    external_id = {"sts:ExternalId": defaults.external_id}
    role = iam.Role(
        scope,
        "Role",
        role_name=REVERT_ROLE_NAME,
        description="Driftwarden: applies approved reverts",
        assumed_by=create_hub_principal(
            cdk.Aws.ACCOUNT_ID, defaults.deployment, ("gate", "revert"), external_id
        ),
    )
    fleets = [fleet for fleet in config.fleets if fleet.revert_units]
    grant_account_writes(scope, role, fleets, *list_local_bucket_arns(fleets))
    for statement in build_revert_denies(defaults.deployment, resources, config):
        role.add_to_policy(statement)
    parameter = cdk.CfnParameter(
        stack, HUB_REVERTS_PARAMETER, description="yes if this account is below revert_units.", default="no"
    )
    is_enabled = cdk.Fn.condition_equals(parameter.value_as_string, "yes")
    apply_condition(cdk.CfnCondition(stack, "HasHubReverter", expression=is_enabled), scope)
