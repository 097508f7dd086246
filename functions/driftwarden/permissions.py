"""Derive the IAM actions for scans and reverts from the calls that resource types declare."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from typing import Final

from driftwarden.remedy.update import operations_of
from driftwarden.resources.actions import action_for
from driftwarden.resources.cloud_control import ANY_TYPE, PATCHED
from driftwarden.resources.registry import all_types, find
from driftwarden.resources.skipped import is_read
from driftwarden.resources.spec import Call, ResourceType, Write
from driftwarden.resources.together import Batch
from driftwarden.schema.store import schema_of

MOST_CHARACTERS: Final = 2048
"""Plaintext size limit of a session policy (AWS STS API Reference, AssumeRole)."""

_BESIDE_TYPES: Final = (
    "cloudtrail:LookupEvents",
    "kms:Decrypt",
    "secretsmanager:GetSecretValue",
    "securityhub:BatchImportFindings",
    "ssm:GetParameter",
    "ssm:GetParameters",
)
"""Actions for resolving dynamic references, attributing changes and publishing to Security Hub."""


def read_actions(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted IAM actions needed to read these CloudFormation types.

    An undeclared type needs `cloudformation:GetResource` plus the actions of its Cloud Control handler, which
    uses the caller's credentials.
    """
    types = tuple(resource_types)
    actions = {action for name in through_cloud_control(types) for action in handler_reads(name)}
    for spec in _readers(types):
        actions |= _reading(spec)
    return tuple(sorted(actions))


def handler_reads(resource_type: str) -> tuple[str, ...]:
    """Return the read handler's permissions from the type's registry schema, or () if unknown."""
    schema = schema_of(resource_type)
    return schema.reads if schema else ()


def batch_actions(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted additional IAM actions for batch reads of these types.

    They are optional: if one is denied, resources are read individually with the same results.
    """
    actions: set[str] = set()
    for spec in _readers(resource_types):
        actions |= _actions(spec, spec.batches) - _reading(spec)
    return tuple(sorted(actions))


def write_actions(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted IAM actions that a revert needs in addition to `list_read_actions`.

    Excludes `iam:PassRole` and the actions that Cloud Control handlers call with the caller's credentials.
    """
    actions: set[str] = set()
    for spec in _readers(resource_types):
        actions |= _pushing(spec)
    return tuple(sorted(actions))


def through_cloud_control(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted types that only Cloud Control can read."""
    return tuple(sorted({name for name in resource_types if find(name) is None and is_read(name)}))


def updated_by_cloud_control(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted types that are read through their service but updated through Cloud Control."""
    specs = {name: find(name) for name in resource_types}
    return tuple(sorted(name for name, spec in specs.items() if spec and PATCHED in spec.writes))


def reading_session(resource_types: Iterable[str], by_cloud_control: Iterable[str] = ()) -> str:
    """Build an STS session policy that limits a read-only role to these types.

    The longest action lists are replaced by `service:*` until the policy fits. This is safe because a session
    cannot exceed its role.

    Args:
        resource_types: CloudFormation type names.
        by_cloud_control: Types read through Cloud Control. Their handlers' services always get a wildcard,
            because the registry's permission lists can be outdated.

    Returns:
        The policy as JSON, or "" if it does not fit or a handler's permissions are unknown.
    """
    types, handled = tuple(resource_types), {name: handler_reads(name) for name in by_cloud_control}
    if not all(handled.values()):
        return ""
    services: dict[str, list[str]] = {}
    for action in {*read_actions(types), *batch_actions(types), *_BESIDE_TYPES, CLOUD_CONTROL_READ}:
        services.setdefault(action.partition(":")[0], []).append(action)
    for service in {action.partition(":")[0] for actions in handled.values() for action in actions}:
        services[service] = [f"{service}:*"]
    by_length = sorted(services, key=lambda name: sum(map(len, services[name])), reverse=True)
    for widest in [None, *by_length]:
        if widest:
            services[widest] = [f"{widest}:*"]
        named = sorted(action for actions in services.values() for action in actions)
        statement = {"Effect": "Allow", "Action": named, "Resource": "*"}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]}, separators=(",", ":"))
        if len(policy) <= MOST_CHARACTERS:
            return policy
    return ""


def services_called() -> frozenset[str]:
    """Return the boto3 names of all services that declared types may call."""
    return frozenset(
        one.service or spec.service for spec in all_types() if spec.has_reader for one in _requests(spec)
    )


def _requests(spec: ResourceType) -> tuple[Call | Batch | Write, ...]:
    return (*spec.calls, *spec.more, *spec.asks, *spec.batches, *_writes(spec))


def _writes(spec: ResourceType) -> list[Write]:
    return [one for write in spec.writes for one in operations_of(write)]


def _readers(resource_types: Iterable[str]) -> Iterator[ResourceType]:
    for name in resource_types:
        spec = find(name)
        if spec is not None or is_read(name):
            yield spec or ANY_TYPE


def _reading(spec: ResourceType) -> set[str]:
    return _actions(spec, (*spec.calls, *spec.more))


def _pushing(spec: ResourceType) -> set[str]:
    return _actions(spec, (*spec.asks, *_writes(spec)))


def _actions(spec: ResourceType, requests: Iterable[Call | Batch | Write]) -> set[str]:
    return {one.action or action_for(one.service or spec.service, one.operation) for one in requests}


(CLOUD_CONTROL_READ,) = _reading(ANY_TYPE)
CLOUD_CONTROL_WRITES = tuple(sorted(_pushing(ANY_TYPE)))
