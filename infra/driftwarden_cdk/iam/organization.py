"""IAM statements for assuming the roles of member accounts."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.core.deployment_settings import READER_ROLE_NAME
from driftwarden.fleet.discovery.organization import ORGANIZATION_ROLE_NAME

from ..config.tables import ScheduledFleet
from .nag import suppress_wildcard_arns

MEMBER_ROLE_JUSTIFICATION: Final = (
    "The role has one name in every account, and a condition names the organization."
)
FORWARDING_RULE: Final = "driftwarden-forward"
FORWARDER_ROLE_PREFIX: Final = "driftwarden-forwarder-"
"""Followed by the region."""
UNIT_ACTIONS: Final = (
    "organizations:ListAccountsForParent",
    "organizations:ListOrganizationalUnitsForParent",
)
LIST_ACTIONS: Final = ("organizations:ListAccounts", *UNIT_ACTIONS, "organizations:ListParents")
_TOKEN_CHARS: Final = 100
"""Room for the part of an ARN that CloudFormation resolves."""
_MAX_ARN_CHARS: Final = 5900
"""Budget for the ARNs of one statement, so that it fits a managed policy."""


def get_member_role_arn(role_name: str) -> str:
    """Return the ARN pattern of a role in any account."""
    return f"arn:{cdk.Aws.PARTITION}:iam::*:role/{role_name}"


def allow_member_role(role_name: str, organization_id: str, units: Sequence[str] = ()) -> iam.PolicyStatement:
    """Allow assuming a role in the accounts of an organization, or only in those below `units`."""
    conditions: dict[str, object] = {"StringEquals": {"aws:ResourceOrgID": organization_id}}
    if units:
        # An account's path is `{organization}/{root}/{unit}/.../{unit}/`.
        paths = [f"{organization_id}/*{unit}/*" for unit in sorted(set(units))]
        conditions["ForAnyValue:StringLike"] = {"aws:ResourceOrgPaths": paths}
    return iam.PolicyStatement(
        actions=["sts:AssumeRole"], resources=[get_member_role_arn(role_name)], conditions=conditions
    )


def grant_organization_role(role: iam.Role, organization_id: str) -> None:
    """Allow finding the management account, and assuming its role that lists the accounts and units."""
    role.add_to_policy(
        iam.PolicyStatement(
            sid="FindManagementAccount", actions=["organizations:DescribeOrganization"], resources=["*"]
        )
    )
    role.add_to_policy(allow_member_role(ORGANIZATION_ROLE_NAME, organization_id))
    reason = "The management account is looked up at run time, and a condition names the organization."
    suppress_wildcard_arns(role, reason, get_member_role_arn(ORGANIZATION_ROLE_NAME))


def allow_fleet_readers(
    fleets: Sequence[ScheduledFleet], own_reader_arn: str
) -> Iterator[iam.PolicyStatement]:
    """Yield the statements for assuming every reader role of the fleets."""
    for organization_id in sorted({fleet.organization_id for fleet in fleets if fleet.organization_id}):
        yield allow_member_role(READER_ROLE_NAME, organization_id)
    yield from allow_roles([*sorted({role for fleet in fleets for role in fleet.role_arns}), own_reader_arn])


def allow_roles(role_arns: Iterable[str], sid: str = "AssumeRoles") -> Iterator[iam.PolicyStatement]:
    """Allow assuming the roles, in statements that each fit one of the CDK's overflow policies.

    The Sids are numbered from the second statement on. They stop the CDK from merging the statements again.
    """
    chunks: list[list[str]] = []
    room = 0
    for arn in role_arns:
        size = len(f'"{arn}",')
        if cdk.Token.is_unresolved(arn):
            size += _TOKEN_CHARS
        if size > room:
            chunks.append([])
            room = _MAX_ARN_CHARS
        chunks[-1].append(arn)
        room -= size

    for number, chunk in enumerate(chunks):
        numbered_sid = None
        if number > 0:
            numbered_sid = f"{sid}{number}"
        yield iam.PolicyStatement(sid=numbered_sid, actions=["sts:AssumeRole"], resources=chunk)
