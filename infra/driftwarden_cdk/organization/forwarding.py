"""Template that forwards the change events of one account and region to the deployment's event bus."""

from typing import cast

import aws_cdk as cdk
from aws_cdk import aws_events as events
from aws_cdk import aws_iam as iam

from driftwarden.deployment.lookup import MEMBER_STACK

from ..config.defaults import DeploymentDefaults
from ..iam.organization import FORWARDER_ROLE_PREFIX, FORWARDING_RULE
from ..iam.principals import create_service_principal
from ..iam.scanner import get_changes_queue_name
from ..scanner.event_pattern import build_event_pattern
from ..shared.stack import StandaloneTemplate, apply_condition


class ForwardingStack(StandaloneTemplate):
    """A rule and its role. Each region has its own role, so that no stack has to wait for another."""

    def __init__(self, app: cdk.App, defaults: DeploymentDefaults) -> None:
        super().__init__(
            cdk.Stage(app, "forwarding"),
            f"{MEMBER_STACK}-events",
            defaults=defaults,
            description="Driftwarden: forwards change events to the hub account",
        )
        self.apply_tags_and_boundary(defaults)
        region = self.add_hub_region_parameter()
        bus = get_changes_queue_name(defaults)
        bus_arn = f"arn:{cdk.Aws.PARTITION}:events:{region}:{self._hub}:event-bus/{bus}"
        statement = iam.PolicyStatement(actions=["events:PutEvents"], resources=[bus_arn])
        role = iam.Role(
            self,
            "Forwarder",
            role_name=f"{FORWARDER_ROLE_PREFIX}{cdk.Aws.REGION}",
            description="Driftwarden: forwards change events",
            assumed_by=create_service_principal("events"),
            inline_policies={"ForwardEvents": iam.PolicyDocument(statements=[statement])},
        )
        rule = events.Rule(
            self,
            "Rule",
            rule_name=FORWARDING_RULE,
            description="Driftwarden: forwards CloudTrail write events",
            event_pattern=build_event_pattern(),
        )
        target = {"Id": "Hub", "Arn": bus_arn, "RoleArn": role.role_arn}
        cast("events.CfnRule", rule.node.default_child).add_property_override("Targets", [target])
        # The deployment has its own rule for the events of its account and region.
        is_hub = cdk.Fn.condition_and(
            cdk.Fn.condition_equals(cdk.Aws.ACCOUNT_ID, self._hub),
            cdk.Fn.condition_equals(cdk.Aws.REGION, region),
        )
        apply_condition(
            cdk.CfnCondition(self, "IsRemote", expression=cdk.Fn.condition_not(is_hub)), role, rule
        )
