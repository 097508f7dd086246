"""Stack sets that deploy the member roles and event forwarding to other accounts and regions."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any, Final, cast

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_s3_assets as assets
from constructs import Construct

from driftwarden.fleet.deployment import MEMBER_STACK
from driftwarden.fleet.reverts import REVERT_ROLE_NAME
from driftwarden.scan.change_events.delivery import FORWARDING_RULE
from infra.approval.stack_access import build_revert_denies
from infra.config.layout import get_members_stack_name, is_whole_organization, list_stack_set_targets
from infra.config.models import DeploymentConfig
from infra.iam.fleet_reader import list_local_bucket_arns
from infra.iam.nag import suppress_all_resources, suppress_findings, suppress_wildcard_arns
from infra.iam.principals import create_hub_principal, create_service_principal
from infra.iam.revert import grant_account_writes
from infra.shared.context import DeploymentResources
from infra.stacks.base import DeploymentStack
from infra.stacks.forwarding import (
    FORWARDING_STACK,
    build_hub_template,
    create_forwarder_role,
    get_changes_bus_arn,
)
from infra.stacks.main import DriftwardenStack
from infra.stacks.member_account import add_member_template, apply_condition

_OPERATION_PREFERENCES: Final = cdk.CfnStackSet.OperationPreferencesProperty(
    # A suspended account or a denied region must not roll back all others. Fleet runs report both.
    failure_tolerance_percentage=100,
    concurrency_mode="SOFT_FAILURE_TOLERANCE",
    max_concurrent_percentage=100,
    region_concurrency_type="PARALLEL",
)
_RULE_ACTIONS: Final = (
    *("DeleteRule", "DescribeRule", "DisableRule", "EnableRule", "PutRule"),
    *("ListTargetsByRule", "PutTargets", "RemoveTargets"),
    *("ListTagsForResource", "TagResource", "UntagResource"),
)


class StackSetsStack(DeploymentStack):
    """The stack sets of a deployment. `make deploy` looks up the values of its parameters.

    The reader and revert roles are separate stack sets, because an account that joins a unit later does not
    get the unit's parameter overrides (CloudFormation API Reference, UpdateStackInstances).
    """

    def __init__(
        self,
        scope: cdk.App,
        *,
        config: DeploymentConfig,
        shared: DriftwardenStack,
        member: cdk.Stack | None,
        forwarding: cdk.Stack | None,
    ) -> None:
        """Create the stack sets from the member and forwarding templates, which must be complete."""
        super().__init__(
            scope,
            get_members_stack_name(config),
            defaults=config.defaults,
            description="Driftwarden: stack sets for other accounts and regions",
        )
        self._config = config
        self.add_stack_dependency(shared)
        targets = list_stack_set_targets(config)
        if member and targets.readers:
            self._add_readers(member, targets.readers)
        if targets.reverters:
            self._add_role_stack_set(
                "Reverter",
                add_member_template(scope, config, reverter_only=True),
                targets.reverters,
                AllowReverts="yes",
            )
            self._add_hub_reverter(shared.import_resources_into(self))
        if forwarding:
            self._add_forwarding(_synthesize(forwarding).read_text(encoding="utf-8"), targets.forwarders)

    def _add_readers(self, member: cdk.Stack, parents: list[str]) -> None:
        imports = any(fleet.security_hub for fleet in self._config.fleets if fleet.organization_id)
        principals = self._add_parameter(
            "CliPrincipalArns",
            "Comma-separated ARN patterns that may assume the reader role from the CLI.",
            "",
        )
        self._add_role_stack_set(
            "Reader", member, parents, ImportFindings="yes" if imports else "no", CliPrincipalArns=principals
        )

    def _add_hub_reverter(self, resources: DeploymentResources) -> None:
        """Create the revert role of this account, if it opted in. It cannot change the deployment."""
        defaults, scope = self._config.defaults, Construct(self, "HubReverter")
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
        fleets = [fleet for fleet in self._config.fleets if fleet.revert_units]
        grant_account_writes(scope, role, fleets, *list_local_bucket_arns(fleets))
        for statement in build_revert_denies(defaults.deployment, resources, self._config):
            role.add_to_policy(statement)
        value = self._add_parameter("HubReverts", "yes if this account is below revert_units.", "no")
        is_enabled = cdk.Fn.condition_equals(value, "yes")
        apply_condition(cdk.CfnCondition(self, "HasHubReverter", expression=is_enabled), scope)

    def _add_role_stack_set(
        self, name: str, template: cdk.Stack, parents: list[str], **parameters: str
    ) -> None:
        """Deploy a role in one region, because IAM is global. A template can exceed the limit of a body."""
        url = assets.Asset(self, f"{name}Template", path=str(_synthesize(template))).http_url
        self._create_stack_set(
            name,
            f"{MEMBER_STACK}-{name.lower()}",
            {
                "HubAccountId": cdk.Aws.ACCOUNT_ID,
                "OrganizationId": str(self._config.organization_id),
                **parameters,
            },
            template_url=url,
            **self._build_organization_properties(parents, [cdk.Aws.REGION]),
        )

    def _add_forwarding(self, template: str, parents: list[str]) -> None:
        if parents:
            hub = {"HubAccountId": cdk.Aws.ACCOUNT_ID, "HubRegion": cdk.Aws.REGION}
            regions = self._add_parameter(
                "MemberRegions", "Comma-separated regions in which members forward."
            )
            properties = self._build_organization_properties(parents, cdk.Fn.split(",", regions))
            self._create_stack_set("Events", FORWARDING_STACK, hub, template_body=template, **properties)
        if list_stack_set_targets(self._config).forwards_hub:
            self._add_hub_forwarding(template)

    def _add_hub_forwarding(self, template: str) -> None:
        """Forward this account's other regions. It need not be in an organization, or may manage one."""
        name = f"{FORWARDING_STACK}-{self._config.defaults.deployment}"
        regions = self._add_parameter(
            "HubRegions", "Comma-separated other regions that this account forwards.", ""
        )
        bus_arn = get_changes_bus_arn(self._config.defaults, cdk.Aws.ACCOUNT_ID, cdk.Aws.REGION)
        forwarder = create_forwarder_role(self, bus_arn)
        administration = iam.Role(
            self,
            "Administration",
            description="Driftwarden: administers the forwarding stack set",
            assumed_by=create_service_principal("cloudformation"),
        )
        execution = self._create_execution_role(name, administration, forwarder)
        administration.add_to_policy(
            iam.PolicyStatement(actions=["sts:AssumeRole"], resources=[execution.role_arn])
        )
        stack_set = self._create_stack_set(
            "HubEvents",
            name,
            {},
            template_body=self.to_json_string(build_hub_template(template, bus_arn, forwarder.role_arn)),
            permission_model="SELF_MANAGED",
            administration_role_arn=administration.role_arn,
            execution_role_name=execution.role_name,
            stack_instances_group=[
                _build_instances(cdk.Fn.split(",", regions), accounts=[cdk.Aws.ACCOUNT_ID])
            ],
        )
        stack_set.node.add_dependency(administration.node.find_child("DefaultPolicy"))
        stack_set.cfn_options.condition = cdk.CfnCondition(
            self, "HasHubRegions", expression=cdk.Fn.condition_not(cdk.Fn.condition_equals(regions, ""))
        )

    def _create_execution_role(
        self, stack_set: str, administration: iam.Role, forwarder: iam.Role
    ) -> iam.Role:
        """Create the role that deploys the forwarding rule. It can change no other stack, rule or role."""
        stacks = self.format_arn(
            service="cloudformation", region="*", resource="stack", resource_name=f"StackSet-{stack_set}-*"
        )
        rules = self.format_arn(service="events", region="*", resource="rule", resource_name=FORWARDING_RULE)
        statements = [
            iam.PolicyStatement(actions=["cloudformation:*"], resources=[stacks]),
            iam.PolicyStatement(actions=[f"events:{action}" for action in _RULE_ACTIONS], resources=[rules]),
            iam.PolicyStatement(actions=["iam:PassRole"], resources=[forwarder.role_arn]),
            iam.PolicyStatement(
                sid="NotifyStackSets",
                actions=["sns:Publish"],
                resources=["*"],
                conditions={"StringNotEquals": {"aws:ResourceAccount": cdk.Aws.ACCOUNT_ID}},
            ),
        ]
        role = iam.Role(
            self,
            "Execution",
            description="Driftwarden: deploys the forwarding rule to other regions",
            assumed_by=iam.ArnPrincipal(administration.role_arn),
            inline_policies={"DeployForwarding": iam.PolicyDocument(statements=statements)},
        )
        reason = (
            "StackSets requires all CloudFormation actions. They are limited to its stacks, in any region."
        )
        suppress_findings(role, reason, "AwsSolutions-IAM5[Action::cloudformation:*]")
        suppress_wildcard_arns(role, reason, stacks, rules)
        suppress_all_resources(role, {"NotifyStackSets": "The topics belong to the StackSets service."})
        return role

    def _build_organization_properties(self, parents: list[str], regions: list[str]) -> dict[str, Any]:
        units = [self._root_id] if is_whole_organization(parents) else parents
        return {
            "permission_model": "SERVICE_MANAGED",
            "call_as": self._call_as,
            "auto_deployment": cdk.CfnStackSet.AutoDeploymentProperty(
                enabled=True, retain_stacks_on_account_removal=False
            ),
            "stack_instances_group": [_build_instances(regions, organizational_unit_ids=units)],
        }

    def _create_stack_set(
        self, construct_id: str, name: str, parameters: Mapping[str, str], **properties: Any
    ) -> cdk.CfnStackSet:
        return cdk.CfnStackSet(
            self,
            construct_id,
            stack_set_name=name,
            capabilities=["CAPABILITY_NAMED_IAM"],
            # Queues an update while an automatic deployment is running, instead of failing it.
            managed_execution={"Active": True},
            operation_preferences=_OPERATION_PREFERENCES,
            parameters=[
                cdk.CfnStackSet.ParameterProperty(parameter_key=key, parameter_value=value)
                for key, value in parameters.items()
            ]
            or None,
            **properties,
        )

    @cached_property
    def _root_id(self) -> str:
        return self._add_parameter("RootId", "The id of the organization's root.")

    @cached_property
    def _call_as(self) -> str:
        description = "SELF in the management account, otherwise DELEGATED_ADMIN."
        return cdk.CfnParameter(
            self, "CallAs", description=description, allowed_values=["SELF", "DELEGATED_ADMIN"]
        ).value_as_string

    def _add_parameter(self, name: str, description: str, default: str | None = None) -> str:
        return cdk.CfnParameter(self, name, description=description, default=default).value_as_string


def _build_instances(regions: Iterable[str], **targets: Any) -> cdk.CfnStackSet.StackInstancesProperty:
    return cdk.CfnStackSet.StackInstancesProperty(
        deployment_targets=cdk.CfnStackSet.DeploymentTargetsProperty(**targets), regions=list(regions)
    )


def _synthesize(stack: cdk.Stack) -> Path:
    """Synthesize the stage of a stack, and return the path of its template."""
    stage = cast("cdk.Stage", cdk.Stage.of(stack))
    return Path(stage.synth().directory, stack.template_file)
