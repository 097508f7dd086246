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
from driftwarden.remediation.approval.session_policy import WILDCARD, ArnScope, build_grants
from driftwarden.remediation.permissions import CLOUD_CONTROL_WRITES, list_write_actions
from driftwarden.state.schema import read_document
from infra.config.models import WatchedStack
from infra.config.state_file import read_state_file
from infra.iam.pass_role import list_service_principals
from infra.iam.scanner import GLOBAL_REGIONS, GLOBAL_SERVICES, compact_statements, get_resource_types

PASS_ROLE = "iam:PassRole"  # noqa: S105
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
    statements = (statement for watched in stacks for statement in _allow_stack_writes(watched))
    yield from compact_statements(statements, "Revert")


def _allow_stack_writes(watched: WatchedStack) -> Iterator[iam.PolicyStatement]:
    actions = {
        *list_write_actions(get_resource_types(watched)),
        *CLOUD_CONTROL_WRITES,
        *watched.extra_write_actions,
    }
    known = _derive_arns_by_action(watched)
    groups: defaultdict[tuple[tuple[str, ...], bool], list[str]] = defaultdict(list)
    for action in sorted(actions - {PASS_ROLE}):
        is_global = action.split(":")[0] in GLOBAL_SERVICES
        groups[tuple(known.get(action, (WILDCARD,))), is_global].append(action)
    for (resources, is_global), group_actions in groups.items():
        regions = sorted(GLOBAL_REGIONS) if is_global else [watched.region]
        yield iam.PolicyStatement(
            actions=group_actions,
            resources=list(resources),
            conditions={"StringEquals": {"aws:RequestedRegion": regions}},
        )
    if PASS_ROLE in actions:
        yield _allow_pass_role(watched)


def _derive_arns_by_action(watched: WatchedStack) -> Mapping[str, Sequence[str]]:
    """Derive resource ARNs per action from `state_file`.

    Only ARNs that follow from a resource's identity are used. ARNs found in properties can change with the
    next deployment.
    """
    if watched.state_file is None:
        return {}
    scope = ArnScope(partition="aws", region=watched.region, account=_PLACEHOLDER_ACCOUNT)
    arns_by_action: defaultdict[str, set[str]] = defaultdict(set)
    for record in _load_resources(watched):
        identity = replace(record, properties=_get_path_property(record), observed=None)
        granted, identity_grants = build_grants(record, scope), build_grants(identity, scope)
        for action in list_write_actions([record.resource_type]):
            arns = identity_grants.get(action, ())
            arns_by_action[action] |= {*arns} if arns and arns == granted.get(action) else {WILDCARD}
    bounded = {action: sorted(arns) for action, arns in arns_by_action.items() if WILDCARD not in arns}
    for action in watched.extra_write_actions:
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
    services = watched.pass_roles_to or list_service_principals(get_resource_types(watched))
    known = read_state_file(Path(watched.state_file)).roles if watched.state_file else ()
    arns = (role if ":" in role else f"{ANY_ROLE.removesuffix('*')}{role}" for role in known)
    roles = [*watched.pass_roles, *arns]
    return iam.PolicyStatement(
        actions=[PASS_ROLE],
        resources=roles or [ANY_ROLE],
        conditions={"StringEquals": {"iam:PassedToService": list(services)}},
    )
