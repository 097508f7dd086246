"""IAM statements that let the revert role update watched resources."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.core.model import ResourceState, StackRef, StateOrigin
from driftwarden.remediation.approval.permission_check import RevertGrants, digest_physical_id
from driftwarden.remediation.approval.resource_arns import WILDCARD, ArnScope
from driftwarden.remediation.approval.session_policy import build_grants
from driftwarden.remediation.permissions import MULTI_REGION_TYPES, list_removal_actions, list_write_actions
from driftwarden.remediation.write_permissions import PASS_ROLE, list_revert_role_actions
from driftwarden.state.schema import read_document
from infra.config.models import WatchedStack
from infra.config.state_file import read_state_file
from infra.iam.reads import get_configured_types, get_resource_types
from infra.iam.regions import GLOBAL_SERVICES, build_region_condition, get_global_regions
from infra.iam.statements import compact_statements

ANY_ROLE = f"arn:{cdk.Aws.PARTITION}:iam::{cdk.Aws.ACCOUNT_ID}:role/*"

WRITE_JUSTIFICATION = {
    "Revert": "Without state_file, the resources are known only at run time. The update actions are listed "
    "individually and restricted by region, and Driftwarden's own resources are denied."
}
"""Justification for `Resource: *`, by Sid prefix."""

MAX_ARN_CHARS = 20_000
"""Total ARN length that fits within IAM quotas. Larger stacks are scoped by session policies only."""

_PLACEHOLDER_ACCOUNT = "000000000000"


def build_write_statements(stacks: Sequence[WatchedStack]) -> Iterator[iam.PolicyStatement]:
    """Yield statements that allow updating the stacks' resource types in their regions."""
    regions: defaultdict[tuple[str, tuple[str, ...]], set[str]] = defaultdict(set)
    replica_actions: set[str] = set()
    for watched in stacks:
        types, known = get_resource_types(watched), _derive_arns_by_action(watched)
        granted = list_revert_role_actions(get_configured_types(watched))
        replica_actions.update(list_write_actions(MULTI_REGION_TYPES.intersection(types)))
        for action in {*granted, *watched.extra_write_actions} - {PASS_ROLE}:
            is_global = action.partition(":")[0] in GLOBAL_SERVICES
            regions[action, tuple(known.get(action, (WILDCARD,)))].update(
                get_global_regions(watched.region) if is_global else [watched.region]
            )
    groups: defaultdict[tuple[tuple[str, ...], frozenset[str]], list[str]] = defaultdict(list)
    for (action, arns), names in sorted(regions.items()):
        groups[arns, frozenset(() if action in replica_actions else names)].append(action)
    statements = [
        iam.PolicyStatement(actions=actions, resources=list(arns), conditions=build_region_condition(names))
        for (arns, names), actions in groups.items()
    ]
    statements += [
        _allow_pass_role(watched) for watched in stacks if PASS_ROLE in watched.extra_write_actions
    ]
    yield from compact_statements(statements, "Revert")


def build_member_write_statements(stacks: Sequence[WatchedStack]) -> Iterator[iam.PolicyStatement]:
    """Yield the `extra_write_actions` of stacks in other accounts, each valid only in its own account.

    Accounts with the same setting share a statement, because all of them must fit one inline policy.
    """
    groups: defaultdict[tuple[str, str], list[WatchedStack]] = defaultdict(list)
    for watched in stacks:
        for action in watched.extra_write_actions:
            limits = json.dumps(_allow_pass_role(watched).to_json()) if action == PASS_ROLE else ""
            groups[action, limits].append(watched)
    for (action, _), group in groups.items():
        statement = (
            _allow_pass_role(group[0])
            if action == PASS_ROLE
            else iam.PolicyStatement(actions=[action], resources=[WILDCARD])
        )
        accounts = sorted({watched.identity[0] for watched in group})
        statement.add_condition("StringEquals", {"aws:PrincipalAccount": accounts})
        yield statement


def describe_grants(watched: WatchedStack) -> RevertGrants:
    """Describe the stack's write permissions, so that the planner can check a plan against them."""
    roles = read_state_file(Path(watched.state_file)).roles if watched.state_file else ()
    records = _load_resources(watched) if _derive_arns_by_action(watched) else ()
    return RevertGrants(
        extra_actions=tuple(watched.extra_write_actions),
        resource_types=get_configured_types(watched),
        resource_digests=tuple(digest_physical_id(record.physical_id) for record in records),
        pass_roles=(*watched.pass_roles, *roles),
        pass_roles_to=tuple(watched.pass_roles_to),
    )


def _derive_arns_by_action(watched: WatchedStack) -> Mapping[str, Sequence[str]]:
    """Derive resource ARNs per action from `state_file`.

    Only ARNs that follow from a resource's identity are used. ARNs found in properties can change with the
    next deployment.
    """
    if watched.state_file is None or not get_configured_types(watched):
        return {}
    scope = ArnScope(partition="aws", region=watched.region, account=_PLACEHOLDER_ACCOUNT)
    arns_by_action: defaultdict[str, set[str]] = defaultdict(set)
    for record in _load_resources(watched):
        identity = replace(record, properties=_get_path_property(record), observed=None)
        granted, identity_grants = build_grants(record, scope), build_grants(identity, scope)
        for action in list_write_actions([record.resource_type]):
            arns = identity_grants.get(action, ())
            arns_by_action[action] |= {*arns} if arns and arns == granted.get(action) else {WILDCARD}
        for action in granted.keys() - {*list_write_actions([record.resource_type])}:
            arns_by_action[action].add(WILDCARD)
    bounded = {action: sorted(arns) for action, arns in arns_by_action.items() if WILDCARD not in arns}
    # The ARNs of added children are not in the state. Actions that also update the parent keep its ARN.
    removals = (
        action
        for name in get_resource_types(watched)
        for action in {*list_removal_actions([name])} - {*list_write_actions([name])}
    )
    for action in (*watched.extra_write_actions, *removals):
        bounded.pop(action, None)
    if len(json.dumps(sorted({arn for arns in bounded.values() for arn in arns}))) > MAX_ARN_CHARS:
        return {}
    return {action: [_localize_arn(arn) for arn in arns] for action, arns in bounded.items()}


def list_wildcard_arns(stacks: Sequence[WatchedStack]) -> list[str]:
    """Return the derived ARNs that contain a wildcard, for cdk-nag suppression."""
    known = (_derive_arns_by_action(watched) for watched in stacks)
    return sorted(
        {
            arn
            for arns_by_action in known
            for arns in arns_by_action.values()
            for arn in arns
            if WILDCARD in arn
        }
    )


def _load_resources(watched: WatchedStack) -> Iterator[ResourceState]:
    document = json.loads(Path(str(watched.state_file)).read_text(encoding="utf-8"))
    ref = StackRef(watched.name, watched.region)
    yield from read_document(document, ref, StateOrigin(bucket="", key="", etag="")).records.values()


def _get_path_property(record: ResourceState) -> dict[str, str]:
    """Keep only `Path`, which is part of IAM ARNs."""
    path = record.properties.get("Path")
    return {"Path": path} if isinstance(path, str) else {}


def _localize_arn(arn: str) -> str:
    """Substitute the deployment's partition and account."""
    return arn.replace("arn:aws:", f"arn:{cdk.Aws.PARTITION}:", 1).replace(
        f":{_PLACEHOLDER_ACCOUNT}:", f":{cdk.Aws.ACCOUNT_ID}:"
    )


def _allow_pass_role(watched: WatchedStack) -> iam.PolicyStatement:
    grants = describe_grants(watched)
    roles = [role if ":" in role else ANY_ROLE.removesuffix("*") + role for role in grants.pass_roles]
    return iam.PolicyStatement(
        actions=[PASS_ROLE],
        resources=roles or [ANY_ROLE],
        conditions={"StringEquals": {"iam:PassedToService": list(grants.service_principals)}},
    )
