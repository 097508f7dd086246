"""Template that forwards the change events of one account and region to the deployment's event bus."""

from __future__ import annotations

import json
from typing import Any, Final, cast

import aws_cdk as cdk
from aws_cdk import aws_events as events
from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.fleet.deployment import MEMBER_STACK
from driftwarden.scan.change_events.delivery import FORWARDING_RULE
from infra.config.models import DeploymentDefaults
from infra.iam.organization import FORWARDER_ROLE_PREFIX
from infra.iam.principals import create_service_principal
from infra.iam.scanner import get_changes_queue_name
from infra.scanner.event_pattern import build_event_pattern

FORWARDING_STACK: Final = f"{MEMBER_STACK}-events"


def add_forwarding_template(app: cdk.App, defaults: DeploymentDefaults) -> cdk.Stack:
    """Add the template in a separate stage, so that `cdk deploy --all` skips it."""
    return ForwardingStack(cdk.Stage(app, "forwarding"), defaults=defaults)


class ForwardingStack(cdk.Stack):
    """A rule and its role. Each region has its own role, so that no stack has to wait for another.

    It has no assets and needs no bootstrapping.
    """

    def __init__(self, scope: cdk.Stage, *, defaults: DeploymentDefaults) -> None:
        super().__init__(
            scope,
            FORWARDING_STACK,
            description="Driftwarden: forwards change events to the hub account",
            suppress_template_indentation=True,
            synthesizer=cdk.DefaultStackSynthesizer(generate_bootstrap_version_rule=False),
            tags=defaults.resource_tags,
        )
        hub = self._add_parameter("HubAccountId", "The account that Driftwarden is deployed in.", r"^\d{12}$")
        region = self._add_parameter("HubRegion", "The region that it is deployed in.", r"^[a-z0-9-]+$")
        # The hub account has its own stack set, so an organization's must not add a second rule.
        is_member = cdk.CfnCondition(
            self,
            "IsMember",
            expression=cdk.Fn.condition_not(cdk.Fn.condition_equals(cdk.Aws.ACCOUNT_ID, hub)),
        )
        bus_arn = get_changes_bus_arn(defaults, hub, region)
        role = create_forwarder_role(self, bus_arn, f"{FORWARDER_ROLE_PREFIX}{cdk.Aws.REGION}")
        rule = events.Rule(
            self,
            "Rule",
            rule_name=FORWARDING_RULE,
            description="Driftwarden: forwards CloudTrail write events",
            event_pattern=build_event_pattern(),
        )
        target = {"Id": "Hub", "Arn": bus_arn, "RoleArn": role.role_arn}
        _get_resource(rule).add_property_override("Targets", [target])
        for construct in (role, rule):
            _get_resource(construct).cfn_options.condition = is_member

    def _add_parameter(self, name: str, description: str, pattern: str) -> str:
        return cdk.CfnParameter(self, name, description=description, allowed_pattern=pattern).value_as_string


def build_hub_template(member_template: str, bus_arn: str, role_arn: str) -> dict[str, Any]:
    """Return a template with only the rule of the synthesized `ForwardingStack`, for an existing role."""
    resources = json.loads(member_template)["Resources"].values()
    (rule,) = (resource for resource in resources if resource["Type"] == "AWS::Events::Rule")
    properties = rule["Properties"] | {"Targets": [{"Id": "Hub", "Arn": bus_arn, "RoleArn": role_arn}]}
    return {"Resources": {"Rule": {"Type": rule["Type"], "Properties": properties}}}


def get_changes_bus_arn(defaults: DeploymentDefaults, account: str, region: str) -> str:
    """Return the ARN of the bus that receives forwarded events."""
    return f"arn:{cdk.Aws.PARTITION}:events:{region}:{account}:event-bus/{get_changes_queue_name(defaults)}"


def create_forwarder_role(scope: Construct, bus_arn: str, name: str | None = None) -> iam.Role:
    """Create the role with which EventBridge sends events to the bus."""
    statement = iam.PolicyStatement(actions=["events:PutEvents"], resources=[bus_arn])
    return iam.Role(
        scope,
        "Forwarder",
        role_name=name,
        description="Driftwarden: forwards change events",
        assumed_by=create_service_principal("events"),
        inline_policies={"ForwardEvents": iam.PolicyDocument(statements=[statement])},
    )


def _get_resource(construct: Construct) -> cdk.CfnResource:
    return cast("cdk.CfnResource", construct.node.default_child)
