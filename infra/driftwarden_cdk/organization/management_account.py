"""Template for the management account: the stack sets, a reader role, and a role that lists the accounts.

The stack sets' templates are part of it, so it is one file. The hub account administers nothing.
"""

import json
import textwrap
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path
from typing import Any, Final, cast

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.core.errors import ConfigurationError
from driftwarden.deployment.lookup import MEMBER_STACK, ORGANIZATION_STACK
from driftwarden.fleet.discovery.organization import ORGANIZATION_ROLE_NAME

from ..config.layout import is_whole_organization, list_stack_set_targets
from ..config.models import DeploymentConfig
from ..iam.fleet_reader import grant_security_hub_import
from ..iam.nag import suppress_all_resources
from ..iam.organization import LIST_ACTIONS
from ..shared.stack import apply_condition
from .forwarding import ForwardingStack
from .member_account import DEFAULT_STATE_BUCKETS, RoleTemplate, add_member_template

MAX_BODY_BYTES: Final = 51_200
"""Limit of a stack set's `TemplateBody`."""
MAX_PARAMETER_BYTES: Final = 4096
_OPERATION_PREFERENCES: Final = cdk.CfnStackSet.OperationPreferencesProperty(
    # One account must not roll back the roles of all others. An output shows how to list the failures.
    failure_tolerance_percentage=100,
    concurrency_mode="SOFT_FAILURE_TOLERANCE",
    max_concurrent_percentage=100,
    region_concurrency_type="PARALLEL",
)
_FAILURES_QUERY: Final = "Summaries[?Status!='CURRENT'].[Account,Region,StatusReason]"


class OrganizationStack(RoleTemplate):
    """What the fleets of an organization need from its management account.

    Settings are literal values, because an update of a stack keeps a parameter's previous value.

    The reader and revert roles are separate stack sets, because an account that joins a unit later does not
    get the unit's parameter overrides (CloudFormation API Reference, UpdateStackInstances).
    """

    def __init__(self, app: cdk.App, config: DeploymentConfig, forwarding: ForwardingStack | None) -> None:
        super().__init__(
            cdk.Stage(app, "organization"),
            ORGANIZATION_STACK,
            config=config,
            description="Driftwarden: stack sets and roles for the management account",
        )
        organization = str(config.organization_id)
        self._region = self.add_hub_region_parameter()
        self._trust_conditions = {
            "aws:PrincipalOrgID": organization,
            "sts:ExternalId": config.defaults.external_id,
        }
        self._create_organization_role()

        targets = list_stack_set_targets(config)
        hub = {"HubAccountId": self._hub}
        trust = hub | {"OrganizationId": organization}
        imports = any(fleet.security_hub for fleet in config.fleets if fleet.organization_id)
        principals = self._add_cli_principals_parameter()
        self._create_own_reader(principals, targets.readers, imports=imports)

        import_findings = "yes" if imports else "no"
        self._create_stack_set(
            "Reader",
            add_member_template(app, config, "reader"),
            targets.readers,
            trust | {"ImportFindings": import_findings, "CliPrincipalArns": principals},
        )
        if targets.reverters:
            reverter = add_member_template(app, config, "reverter")
            self._create_stack_set("Reverter", reverter, targets.reverters, trust | {"AllowReverts": "yes"})
        if forwarding and targets.forwarders:
            regions = self.add_parameter(
                "ForwardingRegions",
                "Comma-separated regions that forward CloudTrail events. IAM has its events in us-east-1.",
                r"^[a-z0-9-]+(,[a-z0-9-]+)*$",
            )
            parameters = hub | {"HubRegion": self._region}
            self._create_stack_set("Events", forwarding, targets.forwarders, parameters, regions)

    def _create_organization_role(self) -> None:
        """Grant the listings through a role. The organization's only resource policy may be in use."""
        role = self._create_role(ORGANIZATION_ROLE_NAME, "lists accounts and units", ("discover", "gate"))
        role.add_to_policy(iam.PolicyStatement(sid="ListAccounts", actions=[*LIST_ACTIONS], resources=["*"]))
        suppress_all_resources(role, {"ListAccounts": "The accounts and units are not known in advance."})

    def _create_own_reader(self, principals: str, parents: list[str], *, imports: bool) -> None:
        """Create the reader role of the management account, which stack sets skip."""
        role, policies = self._create_reader(DEFAULT_STATE_BUCKETS, principals)
        constructs: list[Construct] = [role, *policies]
        if imports:
            constructs.append(grant_security_hub_import(self, role))
        if not is_whole_organization(parents):
            description = "Whether the management account is in one of the scanned units."
            apply_condition(self._add_opt_in_condition("ScanManagementAccount", description), *constructs)

    def _create_stack_set(
        self,
        name: str,
        template: cdk.Stack,
        parents: list[str],
        parameters: Mapping[str, str],
        regions: str | None = None,
    ) -> None:
        """Deploy to the comma-separated `regions`, or else to the hub's only, because IAM is global."""
        path = Path(cast("cdk.Stage", cdk.Stage.of(template)).synth().directory, template.template_file)
        body, actions = fit_template_body(json.loads(path.read_text(encoding="utf-8")))

        units = parents
        if is_whole_organization(parents):
            units = [self._root_id]
        target_regions = [self._region]
        if regions:
            target_regions = cdk.Fn.split(",", regions)

        stack_set = f"{MEMBER_STACK}-{name.lower()}"
        cdk.CfnStackSet(
            self,
            name,
            stack_set_name=stack_set,
            permission_model="SERVICE_MANAGED",
            capabilities=["CAPABILITY_NAMED_IAM"],
            auto_deployment=cdk.CfnStackSet.AutoDeploymentProperty(
                enabled=True, retain_stacks_on_account_removal=False
            ),
            # Queues an update while an automatic deployment is running, instead of failing it.
            managed_execution={"Active": True},
            operation_preferences=_OPERATION_PREFERENCES,
            template_body=body,
            parameters=[
                cdk.CfnStackSet.ParameterProperty(parameter_key=key, parameter_value=value)
                for key, value in {**parameters, **actions}.items()
            ],
            stack_instances_group=[
                cdk.CfnStackSet.StackInstancesProperty(
                    deployment_targets=cdk.CfnStackSet.DeploymentTargetsProperty(
                        organizational_unit_ids=units
                    ),
                    regions=target_regions,
                )
            ],
            tags=[cdk.CfnTag(key=key, value=value) for key, value in self.tags.tag_values().items()],
        )
        cdk.CfnOutput(
            self,
            f"{name}Failures",
            description="Lists the accounts in which the stack set failed. Those do not fail this stack.",
            value=f"aws cloudformation list-stack-instances --region {self.region} --stack-set-name "
            f'{stack_set} --query "{_FAILURES_QUERY}" --output text',
        )

    @cached_property
    def _root_id(self) -> str:
        return self.add_parameter("RootId", "The id of the organization's root.", r"^r-[a-z0-9]{4,32}$")


def fit_template_body(template: dict[str, Any]) -> tuple[str, dict[str, str]]:
    """Move the actions of managed policies into parameters until the template fits a `TemplateBody`.

    A `TemplateURL` would need a second file in a bucket of the management account. A long value is joined
    from several parameters (CloudFormation User Guide, "Understand CloudFormation quotas").

    Returns:
        The template as JSON, and the values of the added parameters.

    Raises:
        ConfigurationError: The rest of the template is too large.
    """
    statements = _list_statements_with_action_lists(template)
    statements.sort(key=lambda statement: len(statement["Action"]))
    values: dict[str, str] = {}
    while len(_to_compact_json(template)) > MAX_BODY_BYTES:
        if not statements:
            raise ConfigurationError(
                f"The template of a stack set exceeds {MAX_BODY_BYTES} bytes. List fewer secrets, keys, "
                "buckets or pass_roles for other accounts, or use patterns."
            )
        longest = statements.pop()
        added = _split_into_parameters(longest["Action"], first_number=len(values) + 1)
        template["Parameters"] |= {name: {"Type": "String"} for name in added}
        references = [{"Ref": name} for name in added]
        longest["Action"] = {"Fn::Split": [",", {"Fn::Join": [",", references]}]}
        values |= added
    return _to_compact_json(template), values


def _list_statements_with_action_lists(template: dict[str, Any]) -> list[dict[str, Any]]:
    statements = []
    for resource in template["Resources"].values():
        if resource["Type"] == "AWS::IAM::ManagedPolicy":
            statements.extend(resource["Properties"]["PolicyDocument"]["Statement"])
    return [statement for statement in statements if isinstance(statement.get("Action"), list)]


def _split_into_parameters(actions: list[str], first_number: int) -> dict[str, str]:
    """Return values that each fit a parameter, such as `{"Actions1": "ec2:Describe*,iam:List*"}`."""
    lines = textwrap.wrap(" ".join(actions), MAX_PARAMETER_BYTES, break_on_hyphens=False)
    return {f"Actions{number}": line.replace(" ", ",") for number, line in enumerate(lines, first_number)}


def _to_compact_json(template: dict[str, Any]) -> str:
    return json.dumps(template, separators=(",", ":"))
