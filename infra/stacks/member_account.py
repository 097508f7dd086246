"""Template for member accounts: a reader role and an optional revert role.

It has no assets and needs no bootstrapping, so StackSets can deploy it. Trust is one-way: member roles have
no access to the hub account.
"""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Iterable, Sequence
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.fleet.deployment import MEMBER_STACK
from driftwarden.fleet.organization import READER_ROLE_NAME
from driftwarden.remediation.write_permissions import list_revert_role_actions
from infra.config.grants import ReadGrants
from infra.config.models import DeploymentConfig
from infra.iam.cloudformation import get_state_unconfirmed_arn
from infra.iam.fleet_reader import grant_account_read, grant_security_hub_import
from infra.iam.nag import suppress_wildcard_arns
from infra.iam.reads import abbreviate_actions, create_default_read_policies, list_default_actions
from infra.iam.revert import ANY_ROLE, build_member_write_statements
from infra.iam.self_protection import deny_bucket_changes
from infra.iam.statements import compact_statements, copy_inline, create_managed_policies
from infra.stacks.quotas import DEFAULT_TOKEN_LENGTH, MAX_POLICIES_PER_ROLE

_WRITE_JUSTIFICATION: Final = {
    "Revert": "The role updates every stack that may be reverted: the actions are those of the declared "
    "updates. Each update has a session of its own, and Driftwarden's own roles are denied.",
}
REVERT_ROLE_NAME: Final = "driftwarden-reverter"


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
        self._stacks = [watched for watched in config.stacks if watched.role_arn]
        reads = create_default_read_policies(self)
        if not reverter_only:
            self._create_reader([table for table in config.tables if table.is_remote], reads)
        self._create_revert_role(reads)

    def _create_reader(self, grants: Sequence[ReadGrants], reads: Sequence[iam.ManagedPolicy]) -> None:
        reader = self._create_role(
            READER_ROLE_NAME, "reads stacks and their state", ("scan", "gate", "discover")
        )
        self._trust_cli_users(reader)
        grant_account_read(reader, reads, grants, self._state_bucket_arn)
        imports = self._add_opt_in_condition(
            "ImportFindings", "Whether findings are imported into Security Hub here."
        )
        _apply_condition(imports, grant_security_hub_import(self, reader))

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
        hub = f"arn:{cdk.Aws.PARTITION}:iam::{self._hub}"
        return iam.Role(
            self,
            name,
            role_name=name,
            description=f"Driftwarden: {description}",
            assumed_by=iam.ArnPrincipal(f"{hub}:root").with_conditions(
                {
                    "StringEquals": self._trust_conditions,
                    "ArnLike": {"aws:PrincipalArn": f"{hub}:role/{self._deployment}-*"},
                    "StringLike": {
                        "sts:RoleSessionName": [f"driftwarden-{purpose}-*" for purpose in purposes]
                    },
                }
            ),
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

    def _create_revert_role(self, reads: Sequence[iam.ManagedPolicy]) -> None:
        enabled = self._add_opt_in_condition("AllowReverts", "Whether to create a role for approved reverts.")
        role = self._create_role(REVERT_ROLE_NAME, "applies approved reverts", ("gate", "revert"))
        readable = re.compile("|".join(map(fnmatch.translate, abbreviate_actions(list_default_actions()))))
        actions = {action for action in list_revert_role_actions(()) if not readable.match(action)}
        write_statement = iam.PolicyStatement(actions=sorted(actions), resources=["*"])
        writes = create_managed_policies(self, "Revert", [write_statement], _WRITE_JUSTIFICATION)
        # The read policies grow with the registry. Those beyond IAM's quota per role are copied inline.
        room = MAX_POLICIES_PER_ROLE - len(writes)
        grant_account_read(role, (*reads[:room], *writes), self._stacks, self._state_bucket_arn)
        for policy in reads[room:]:
            copy_inline(policy, role)
        locks = f"{self._state_bucket_arn}/*/lock.json"
        role.add_to_policy(
            iam.PolicyStatement(
                sid="LockStacks", actions=["s3:PutObject", "s3:DeleteObject"], resources=[locks]
            )
        )
        suppress_wildcard_arns(role, "A revert locks whichever stack it works on, as a deploy does.", locks)
        unconfirmed = get_state_unconfirmed_arn(self._state_bucket_arn)
        role.add_to_policy(
            iam.PolicyStatement(sid="RecordReverts", actions=["s3:PutObject"], resources=[unconfirmed])
        )
        suppress_wildcard_arns(role, "Records of unconfirmed reverts hide no finding.", unconfirmed)
        for statement in compact_statements(build_member_write_statements(self._stacks), "RevertExtra"):
            role.add_to_policy(statement)
        if any(watched.passes_any_role for watched in self._stacks):
            suppress_wildcard_arns(role, "The roles are unknown without pass_roles.", ANY_ROLE)
        role.add_to_policy(_deny_own_roles([*reads, *writes]))
        role.add_to_policy(deny_bucket_changes([self._state_bucket_arn]))
        _apply_condition(enabled, role, *writes)


def _apply_condition(condition: cdk.CfnCondition, *constructs: Construct) -> None:
    for construct in constructs:
        for part in construct.node.find_all():
            if isinstance(part, cdk.CfnResource):
                part.cfn_options.condition = condition


def _deny_own_roles(policies: Sequence[iam.ManagedPolicy]) -> iam.PolicyStatement:
    """Prevent privilege escalation through changes to Driftwarden's own roles and their policies."""
    arn_pattern = f"arn:{cdk.Aws.PARTITION}:iam::{cdk.Aws.ACCOUNT_ID}:role/driftwarden-*"
    return iam.PolicyStatement(
        sid="DenyOwnRoles",
        effect=iam.Effect.DENY,
        actions=["iam:*"],
        resources=[arn_pattern, *(policy.managed_policy_arn for policy in policies)],
    )
