"""Template for member accounts: a reader role and an optional revert role.

Trust is one-way: member roles have no access to the hub account.
"""

from collections.abc import Iterable, Mapping
from typing import Final, Literal, cast

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.core.deployment_settings import READER_ROLE_NAME
from driftwarden.deployment.lookup import MEMBER_STACK
from driftwarden.deployment.reverts import REVERT_ROLE_NAME

from ..config.models import DeploymentConfig
from ..iam.fleet_reader import grant_account_read, grant_security_hub_import
from ..iam.nag import suppress_wildcard_arns
from ..iam.principals import create_hub_principal
from ..iam.reads import create_default_read_policies
from ..iam.revert import grant_account_writes
from ..iam.self_protection import deny_admin_roles, deny_member_resources
from ..shared.quotas import DEFAULT_TOKEN_LENGTH
from ..shared.stack import StandaloneTemplate, apply_condition

DEFAULT_STATE_BUCKETS: Final = "cdkd-state-*"
Variant = Literal["member", "reader", "reverter"]
"""`member` has both roles. The others have one each, for the stack sets."""


def add_member_template(app: cdk.App, config: DeploymentConfig, variant: Variant = "member") -> cdk.Stack:
    """Add the template, which is written to `assembly-{variant}`."""
    return MemberStack(cdk.Stage(app, variant), config=config, variant=variant)


class RoleTemplate(StandaloneTemplate):
    """Base of the templates whose roles trust the hub account. Subclasses set `_trust_conditions`."""

    _trust_conditions: Mapping[str, str]

    def __init__(
        self, scope: cdk.Stage, construct_id: str, *, config: DeploymentConfig, description: str
    ) -> None:
        # With its own estimate of 150, the CDK moves statements that fit inline into one policy too many.
        scope.node.set_context("@aws-cdk/aws-iam.arnSizeEstimate", DEFAULT_TOKEN_LENGTH)
        super().__init__(scope, construct_id, defaults=config.defaults, description=description)
        self._deployment = config.defaults.deployment
        self._tables = [table for table in config.tables if table.is_remote]

    def _create_reader(self, buckets: str, cli_principals: str) -> tuple[iam.Role, list[iam.ManagedPolicy]]:
        """Return the reader role and its read policies. `buckets` matches the name of the state bucket."""
        reader = self._create_role(
            READER_ROLE_NAME, "reads stacks and their state", ("scan", "gate", "discover")
        )
        self._trust_cli_users(reader, cli_principals)
        policies = create_default_read_policies(self)
        arn = f"arn:{cdk.Aws.PARTITION}:s3:::{buckets}"
        grant_account_read(reader, policies, self._tables, arn)
        suppress_wildcard_arns(reader, "The name of a state bucket contains the account id.", arn)
        return reader, policies

    def _create_role(self, name: str, description: str, purposes: Iterable[str]) -> iam.Role:
        """Create a role that only the deployment's roles can assume, with session names for `purposes`."""
        return iam.Role(
            self,
            name,
            role_name=name,
            description=f"Driftwarden: {description}",
            assumed_by=create_hub_principal(self._hub, self._deployment, purposes, self._trust_conditions),
        )

    def _add_cli_principals_parameter(self) -> str:
        return self.add_parameter(
            "CliPrincipalArns",
            "Comma-separated ARN patterns of the roles and users, in Driftwarden's account, that may "
            "assume this stack's read-only role from the CLI. Leave empty to allow none.",
            r"^$|^arn:[\w-]+:iam::\d{12}:(role|user)/[\w+=.@/*-]+(,arn:[\w-]+:iam::\d{12}:(role|user)/[\w+=.@/*-]+)*$",
            default="",
        )

    def _trust_cli_users(self, role: iam.Role, principals: str) -> None:
        """Also trust the comma-separated ARN patterns in `principals`, with any session name."""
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


class MemberStack(RoleTemplate):
    """IAM roles of a member account. Template parameters identify the trusted hub account."""

    def __init__(self, scope: cdk.Stage, *, config: DeploymentConfig, variant: Variant) -> None:
        super().__init__(
            scope,
            MEMBER_STACK,
            config=config,
            description="Driftwarden: cross-account roles for a member account",
        )
        self.apply_tags_and_boundary(config.defaults)
        self._trust_conditions = {
            "aws:PrincipalOrgID": self._add_organization_parameter(),
            "sts:ExternalId": self.add_parameter(
                "ExternalId",
                "The external_id of the configuration file.",
                r"^[\w+=,.@:/-]{2,64}$",
                default=config.defaults.external_id,
            ),
        }
        buckets = self.add_parameter(
            "StateBucket",
            "Name of the cdkd state bucket; * matches any text.",
            r"^[a-z0-9][a-z0-9.*-]{1,61}[a-z0-9*]$",
            default=DEFAULT_STATE_BUCKETS,
        )
        if variant != "reverter":
            reader, _ = self._create_reader(buckets, self._add_cli_principals_parameter())
            imports = self._add_opt_in_condition(
                "ImportFindings", "Whether findings are imported into Security Hub here."
            )
            apply_condition(imports, grant_security_hub_import(self, reader))
        if variant != "reader":
            self._create_revert_role(buckets)

    def _add_organization_parameter(self) -> str:
        """Return the value of `aws:PrincipalOrgID`. An empty parameter omits that condition key."""
        organization = self.add_parameter(
            "OrganizationId",
            "The organization of the account where Driftwarden is installed. This account need not "
            "belong to it. Empty if that account has none.",
            r"^(o-[a-z0-9]{10,32})?$",
        )
        is_set = cdk.CfnCondition(
            self,
            "HasOrganization",
            expression=cdk.Fn.condition_not(cdk.Fn.condition_equals(organization, "")),
        )
        return cdk.Fn.condition_if(is_set.logical_id, organization, cdk.Aws.NO_VALUE).to_string()

    def _create_revert_role(self, buckets: str) -> None:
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
        writes = grant_account_writes(self, role, self._tables, f"arn:{cdk.Aws.PARTITION}:s3:::{buckets}")
        role.add_to_policy(deny_member_resources(writes))
        role.add_to_policy(deny_admin_roles())
        apply_condition(enabled, role, *writes)
