"""Template for member accounts: a reader role and an optional revert role.

It has no assets and needs no bootstrapping, so StackSets can deploy it. Trust is one-way: member roles have
no access to the hub account.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import cast

import aws_cdk as cdk
import jsii
from aws_cdk import aws_iam as iam
from constructs import Construct, IConstruct

from driftwarden.fleet.deployment import MEMBER_STACK
from driftwarden.fleet.organization import READER_ROLE_NAME
from driftwarden.fleet.reverts import REVERT_ROLE_NAME
from infra.config.grants import ReadGrants
from infra.config.models import DeploymentConfig
from infra.config.tables import StackTable
from infra.iam.fleet_reader import grant_account_read, grant_security_hub_import
from infra.iam.principals import create_hub_principal
from infra.iam.reads import create_default_read_policies
from infra.iam.revert import grant_account_writes
from infra.iam.self_protection import deny_member_resources
from infra.stacks.quotas import DEFAULT_TOKEN_LENGTH


def add_member_template(app: cdk.App, config: DeploymentConfig, *, reverter_only: bool = False) -> cdk.Stack:
    """Add the member template in a separate stage, so that `cdk deploy --all` skips it."""
    stage = cdk.Stage(app, "reverter" if reverter_only else "member")
    return MemberStack(stage, MEMBER_STACK, config=config, reverter_only=reverter_only)


class MemberStack(cdk.Stack):
    """IAM roles of a member account. Template parameters identify the trusted hub account."""

    def __init__(
        self, scope: cdk.Stage, construct_id: str, *, config: DeploymentConfig, reverter_only: bool
    ) -> None:
        defaults = config.defaults
        super().__init__(
            scope,
            construct_id,
            description="Driftwarden: cross-account roles for a member account",
            suppress_template_indentation=True,
            synthesizer=cdk.DefaultStackSynthesizer(generate_bootstrap_version_rule=False),
            tags=defaults.resource_tags,
        )
        # With its own estimate of 150, the CDK moves statements that fit inline into one policy too many.
        self.node.set_context("@aws-cdk/aws-iam.arnSizeEstimate", DEFAULT_TOKEN_LENGTH)
        self._deployment = defaults.deployment
        self._hub = self._add_parameter(
            "HubAccountId", "The account that Driftwarden is deployed in.", r"^\d{12}$"
        )
        self._organization = self._add_organization_parameter()
        self._external_id = self._add_parameter(
            "ExternalId",
            "external_id in the deployment's configuration.",
            r"^[\w+=,.@:/-]{2,64}$",
            default=defaults.external_id,
        )
        self._trust_conditions = {
            "aws:PrincipalOrgID": self._organization,
            "sts:ExternalId": self._external_id,
        }
        self._state_bucket_arn = self._add_state_bucket_parameter()
        tables = [table for table in config.tables if table.is_remote]
        if not reverter_only:
            self._create_reader(tables)
        self._create_revert_role(tables)

    def _create_reader(self, grants: Sequence[ReadGrants]) -> None:
        reader = self._create_role(
            READER_ROLE_NAME, "reads stacks and their state", ("scan", "gate", "discover")
        )
        self._trust_cli_users(reader)
        grant_account_read(reader, create_default_read_policies(self), grants, self._state_bucket_arn)
        imports = self._add_opt_in_condition(
            "ImportFindings", "Whether findings are imported into Security Hub here."
        )
        apply_condition(imports, grant_security_hub_import(self, reader))

    def _add_organization_parameter(self) -> str:
        """Return the value of `aws:PrincipalOrgID`. An empty parameter omits that condition key."""
        organization = self._add_parameter(
            "OrganizationId",
            "The hub account's organization. This account need not belong to it. Empty if the hub has none.",
            r"^(o-[a-z0-9]{10,32})?$",
        )
        is_set = cdk.CfnCondition(
            self,
            "HasOrganization",
            expression=cdk.Fn.condition_not(cdk.Fn.condition_equals(organization, "")),
        )
        return cdk.Fn.condition_if(is_set.logical_id, organization, cdk.Aws.NO_VALUE).to_string()

    def _add_parameter(self, name: str, description: str, pattern: str, *, default: str | None = None) -> str:
        return cdk.CfnParameter(
            self, name, description=description, allowed_pattern=pattern, default=default
        ).value_as_string

    def _add_state_bucket_parameter(self) -> str:
        """Return an ARN pattern, so that one value works for all accounts of a stack set."""
        names = self._add_parameter(
            "StateBucket",
            "Name of the cdkd state bucket; * matches any text.",
            r"^[a-z0-9][a-z0-9.*-]{1,61}[a-z0-9*]$",
            default="cdkd-state-*",
        )
        return f"arn:{cdk.Aws.PARTITION}:s3:::{names}"

    def _create_role(self, name: str, description: str, purposes: Iterable[str]) -> iam.Role:
        """Create a role that only the deployment's roles can assume, with session names for `purposes`."""
        return iam.Role(
            self,
            name,
            role_name=name,
            description=f"Driftwarden: {description}",
            assumed_by=create_hub_principal(self._hub, self._deployment, purposes, self._trust_conditions),
        )

    def _trust_cli_users(self, role: iam.Role) -> None:
        """Also trust the principals in the `CliPrincipalArns` parameter, with any session name."""
        principals = self._add_parameter(
            "CliPrincipalArns",
            "Comma-separated ARN patterns of hub account roles and users that may assume the reader role "
            "from the CLI. Leave empty to allow none.",
            r"^$|^arn:[\w-]+:iam::\d{12}:(role|user)/[\w+=.@/*-]+(,arn:[\w-]+:iam::\d{12}:(role|user)/[\w+=.@/*-]+)*$",
            default="",
        )
        has_principals = cdk.CfnCondition(
            self, "HasCliPrincipals", expression=cdk.Fn.condition_not(cdk.Fn.condition_equals(principals, ""))
        )
        trust_statement = {
            "Effect": "Allow",
            "Action": "sts:AssumeRole",
            "Principal": {"AWS": f"arn:{cdk.Aws.PARTITION}:iam::{self._hub}:root"},
            "Condition": {
                "StringEquals": self._trust_conditions,
                "ArnLike": {"aws:PrincipalArn": cdk.Fn.split(",", principals)},
            },
        }
        cfn_role = role.node.default_child
        if isinstance(cfn_role, iam.CfnRole):
            statement = {"Fn::If": [has_principals.logical_id, trust_statement, {"Ref": "AWS::NoValue"}]}
            cfn_role.add_property_override("AssumeRolePolicyDocument.Statement.1", statement)

    def _add_opt_in_condition(self, name: str, description: str) -> cdk.CfnCondition:
        value = cdk.CfnParameter(
            self, name, description=description, allowed_values=["yes", "no"], default="no"
        ).value_as_string
        return cdk.CfnCondition(self, f"{name}Enabled", expression=cdk.Fn.condition_equals(value, "yes"))

    def _create_revert_role(self, tables: Sequence[StackTable]) -> None:
        requested = self._add_opt_in_condition(
            "AllowReverts", "Whether to create a role for approved reverts."
        )
        # In the hub, this role could change the gate. The hub has its own, which cannot.
        # With a plain Ref, the CDK's validation takes the condition to be always false and warns.
        is_member = cdk.Fn.condition_not(cdk.Fn.condition_equals(cdk.Fn.sub("${AWS::AccountId}"), self._hub))
        enabled = cdk.CfnCondition(
            self,
            "HasRevertRole",
            expression=cdk.Fn.condition_and(cast("cdk.ICfnConditionExpression", requested), is_member),
        )
        role = self._create_role(REVERT_ROLE_NAME, "applies approved reverts", ("gate", "revert"))
        writes = grant_account_writes(self, role, tables, self._state_bucket_arn)
        role.add_to_policy(deny_member_resources(writes))
        apply_condition(enabled, role, *writes)


def apply_condition(condition: cdk.CfnCondition, *constructs: Construct) -> None:
    """Create the resources of the constructs only if the condition holds."""
    # An aspect also reaches the overflow policies, which a role creates during synthesis.
    for construct in constructs:
        cdk.Aspects.of(construct).add(_ConditionAspect(condition))


@jsii.implements(cdk.IAspect)
class _ConditionAspect:
    def __init__(self, condition: cdk.CfnCondition) -> None:
        self._condition = condition

    def visit(self, node: IConstruct) -> None:
        if isinstance(node, cdk.CfnResource):
            node.cfn_options.condition = self._condition
