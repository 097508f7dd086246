"""IAM statements that let the revert role update watched resources."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.gate.session_policy import EVERYTHING, Premises, grants
from driftwarden.model import Record, StackRef, StateOrigin
from driftwarden.permissions import CLOUD_CONTROL_WRITES, write_actions
from driftwarden.state.schema import read_document
from infra.config import WatchedStack
from infra.passing import taken_by
from infra.permissions import GLOBAL_REGIONS, GLOBAL_SERVICES, compact, types_of
from infra.recorded import recorded

PASSING = "iam:PassRole"
ANY_ROLE = f"arn:{cdk.Aws.PARTITION}:iam::{cdk.Aws.ACCOUNT_ID}:role/*"

OPEN_WRITES = {
    "Revert": "Without state_file, the resources are known only at run time. The update actions are listed "
    "individually and restricted by region, and Driftwarden's own resources are denied."
}
"""Justification for `Resource: *`, by Sid prefix."""

MOST_KNOWN = 20_000
"""Total ARN length that fits within IAM quotas. Larger stacks are scoped by session policies only."""

_ACCOUNT = "000000000000"


def writing_statements(stacks: Sequence[WatchedStack]) -> Iterator[iam.PolicyStatement]:
    """Yield statements that allow updating the stacks' resource types in their regions."""
    found = (statement for watched in stacks for statement in _writes(watched))
    yield from compact(found, "Revert")


def _writes(watched: WatchedStack) -> Iterator[iam.PolicyStatement]:
    actions = {*write_actions(types_of(watched)), *CLOUD_CONTROL_WRITES, *watched.extra_write_actions}
    known = _known_resources(watched)
    alike: defaultdict[tuple[tuple[str, ...], bool], list[str]] = defaultdict(list)
    for action in sorted(actions - {PASSING}):
        everywhere = action.split(":")[0] in GLOBAL_SERVICES
        alike[tuple(known.get(action, (EVERYTHING,))), everywhere].append(action)
    for (resources, everywhere), some in alike.items():
        regions = sorted(GLOBAL_REGIONS) if everywhere else [watched.region]
        yield iam.PolicyStatement(
            actions=some,
            resources=list(resources),
            conditions={"StringEquals": {"aws:RequestedRegion": regions}},
        )
    if PASSING in actions:
        yield _passing(watched)


def _known_resources(watched: WatchedStack) -> Mapping[str, Sequence[str]]:
    """Derive resource ARNs per action from `state_file`.

    Only ARNs that follow from a resource's identity are used. ARNs found in properties can change with the
    next deployment.
    """
    if watched.state_file is None:
        return {}
    premises = Premises(partition="aws", region=watched.region, account=_ACCOUNT)
    found: defaultdict[str, set[str]] = defaultdict(set)
    for record in _records(watched):
        identity = replace(record, properties=_path_of(record), observed=None)
        granted, sure = grants(record, premises), grants(identity, premises)
        for action in write_actions([record.resource_type]):
            arns = sure.get(action, ())
            found[action] |= {*arns} if arns and arns == granted.get(action) else {EVERYTHING}
    bounded = {action: sorted(arns) for action, arns in found.items() if EVERYTHING not in arns}
    for action in watched.extra_write_actions:
        bounded.pop(action, None)
    if len(json.dumps(sorted({arn for arns in bounded.values() for arn in arns}))) > MOST_KNOWN:
        return {}
    return {action: [_here(arn) for arn in arns] for action, arns in bounded.items()}


def beside(stacks: Sequence[WatchedStack]) -> list[str]:
    """Return the derived ARNs that contain a wildcard, for cdk-nag suppression."""
    known = (_known_resources(watched) for watched in stacks)
    return sorted({arn for found in known for arns in found.values() for arn in arns if EVERYTHING in arn})


def _records(watched: WatchedStack) -> Iterator[Record]:
    document = json.loads(Path(str(watched.state_file)).read_text(encoding="utf-8"))
    ref = StackRef(watched.name, watched.region)
    yield from read_document(document, ref, StateOrigin(bucket="", key="", etag="")).records.values()


def _path_of(record: Record) -> dict[str, str]:
    """Keep only `Path`, which is part of IAM ARNs."""
    path = record.properties.get("Path")
    return {"Path": path} if isinstance(path, str) else {}


def _here(arn: str) -> str:
    """Substitute the deployment's partition and account."""
    return arn.replace("arn:aws:", f"arn:{cdk.Aws.PARTITION}:", 1).replace(
        f":{_ACCOUNT}:", f":{cdk.Aws.ACCOUNT_ID}:"
    )


def _passing(watched: WatchedStack) -> iam.PolicyStatement:
    services = watched.pass_roles_to or taken_by(types_of(watched))
    known = recorded(Path(watched.state_file)).roles if watched.state_file else ()
    arns = (role if ":" in role else f"{ANY_ROLE.removesuffix('*')}{role}" for role in known)
    roles = [*watched.pass_roles, *arns]
    return iam.PolicyStatement(
        actions=[PASSING],
        resources=roles or [ANY_ROLE],
        conditions={"StringEquals": {"iam:PassedToService": list(services)}},
    )
