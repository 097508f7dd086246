"""Template for member accounts: a reader role and an optional revert role.

It has no assets and needs no bootstrapping, so StackSets can deploy it. Trust is one-way: member roles have
no access to the hub account.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.permissions import CLOUD_CONTROL_WRITES, write_actions
from infra.accepted import accept_wildcards
from infra.config import Defaults
from infra.reader import allow_importing, allow_reading, of_all_types, policies, reading_policies

READER: Final = "driftwarden-reader"
REVERTER: Final = "driftwarden-reverter"


def member_template(app: cdk.App, defaults: Defaults) -> None:
    """Add the member template in a separate stage, so that `cdk deploy --all` skips it."""
    MemberStack(cdk.Stage(app, "member"), "driftwarden-member", defaults=defaults)


class MemberStack(cdk.Stack):
    """IAM roles of a member account. Template parameters identify the trusted hub account."""

    def __init__(self, scope: cdk.Stage, construct_id: str, *, defaults: Defaults) -> None:
        super().__init__(
            scope,
            construct_id,
            description="Driftwarden: cross-account roles for a member account",
            suppress_template_indentation=True,
            synthesizer=cdk.DefaultStackSynthesizer(generate_bootstrap_version_rule=False),
            tags=defaults.tags_of_everything,
        )
        self._deployment = defaults.deployment
        self._hub = self._given("HubAccountId", "The account that Driftwarden is deployed in.", r"^\d{12}$")
        self._organization = self._given(
            "OrganizationId", "The organization that both accounts belong to.", r"^o-[a-z0-9]{10,32}$"
        )
        self._external_id = self._given(
            "ExternalId",
            "external_id in the deployment's configuration.",
            r"^[\w+=,.@:/-]{2,64}$",
            default=defaults.external_id,
        )
        self._whose = {"aws:PrincipalOrgID": self._organization, "sts:ExternalId": self._external_id}
        self._states = self._state_buckets()
        reads = reading_policies(self, defaults.extra_types)
        reader = self._role(READER, "reads stacks and their state", ("scan", "gate", "discover"))
        self._let_people_in(reader)
        allow_reading(reader, reads, self._states)
        imports = self._wanted("ImportFindings", "Whether findings are imported into Security Hub here.")
        _only_if(imports, allow_importing(self, reader))
        self._reverter(reads)

    def _given(self, name: str, what: str, pattern: str, *, default: str | None = None) -> str:
        return cdk.CfnParameter(
            self, name, description=what, allowed_pattern=pattern, default=default
        ).value_as_string

    def _state_buckets(self) -> str:
        """Return an ARN pattern, so that one value works for all accounts of a stack set."""
        names = self._given(
            "StateBucket",
            "Name of the cdkd state bucket; * matches any text.",
            r"^[a-z0-9][a-z0-9.*-]{1,61}[a-z0-9*]$",
            default="cdkd-state-*",
        )
        return f"arn:{cdk.Aws.PARTITION}:s3:::{names}"

    def _role(self, name: str, what: str, works: Iterable[str]) -> iam.Role:
        """Create a role that only the deployment's roles can assume, with session names for `purposes`."""
        hub = f"arn:{cdk.Aws.PARTITION}:iam::{self._hub}"
        return iam.Role(
            self,
            name,
            role_name=name,
            description=f"Driftwarden: {what}",
            assumed_by=iam.ArnPrincipal(f"{hub}:root").with_conditions(
                {
                    "StringEquals": self._whose,
                    "ArnLike": {"aws:PrincipalArn": f"{hub}:role/{self._deployment}-*"},
                    "StringLike": {"sts:RoleSessionName": [f"driftwarden-{work}-*" for work in works]},
                }
            ),
        )

    def _let_people_in(self, role: iam.Role) -> None:
        """Also trust the principals in the `People` parameter, with any session name."""
        people = self._given(
            "People",
            "Comma-separated ARN patterns of hub account roles and users that may assume the reader role "
            "from the CLI. Leave empty to allow none.",
            r"^$|^arn:[\w-]+:iam::\d{12}:(role|user)/[\w+=.@/*-]+(,arn:[\w-]+:iam::\d{12}:(role|user)/[\w+=.@/*-]+)*$",
            default="",
        )
        named = cdk.CfnCondition(
            self, "PeopleNamed", expression=cdk.Fn.condition_not(cdk.Fn.condition_equals(people, ""))
        )
        theirs = {
            "Effect": "Allow",
            "Action": "sts:AssumeRole",
            "Principal": {"AWS": f"arn:{cdk.Aws.PARTITION}:iam::{self._hub}:root"},
            "Condition": {
                "StringEquals": self._whose,
                "ArnLike": {"aws:PrincipalArn": cdk.Fn.split(",", people)},
            },
        }
        made = role.node.default_child
        if isinstance(made, iam.CfnRole):
            statement = {"Fn::If": [named.logical_id, theirs, {"Ref": "AWS::NoValue"}]}
            made.add_property_override("AssumeRolePolicyDocument.Statement.1", statement)

    def _wanted(self, name: str, what: str) -> cdk.CfnCondition:
        answer = cdk.CfnParameter(
            self, name, description=what, allowed_values=["yes", "no"], default="no"
        ).value_as_string
        return cdk.CfnCondition(self, f"{name}Wanted", expression=cdk.Fn.condition_equals(answer, "yes"))

    def _reverter(self, reads: Sequence[iam.ManagedPolicy]) -> None:
        wanted = self._wanted("AllowReverts", "Whether to create a role for approved reverts.")
        role = self._role(REVERTER, "applies approved reverts", ("gate", "revert"))
        actions = {*of_all_types(write_actions), *CLOUD_CONTROL_WRITES} - {"iam:PassRole"}
        writing = iam.PolicyStatement(actions=sorted(actions), resources=["*"])
        writes = policies(self, "Revert", [writing])
        allow_reading(role, (*reads, *writes), self._states)
        locks = f"{self._states}/*/lock.json"
        role.add_to_policy(
            iam.PolicyStatement(
                sid="LockStacks", actions=["s3:PutObject", "s3:DeleteObject"], resources=[locks]
            )
        )
        accept_wildcards(role, "A revert locks whichever stack it works on, as a deploy does.", locks)
        role.add_to_policy(_hands_off_own_roles())
        _only_if(wanted, role, *writes)


def _only_if(condition: cdk.CfnCondition, *constructs: Construct) -> None:
    for construct in constructs:
        for part in construct.node.find_all():
            if isinstance(part, cdk.CfnResource):
                part.cfn_options.condition = condition


def _hands_off_own_roles() -> iam.PolicyStatement:
    """Prevent privilege escalation through changes to Driftwarden's own roles."""
    own = f"arn:{cdk.Aws.PARTITION}:iam::{cdk.Aws.ACCOUNT_ID}:role/driftwarden-*"
    return iam.PolicyStatement(sid="OwnRoles", effect=iam.Effect.DENY, actions=["iam:*"], resources=[own])
