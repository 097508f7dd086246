"""IAM session policies that limit a revert to one approved resource and its update actions.

A session's permissions are the intersection of its role and its policy (IAM User Guide, "Session policies"),
so these policies can only restrict. If a resource's ARN cannot be derived from its state, the action is
allowed on `*` and only the role limits it.
"""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final, TypeAlias

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from driftwarden.gate.iam.arn_formats import WILDCARD
from driftwarden.gate.iam.resource_arns import ArnScope, resolve_arns
from driftwarden.remediation.permissions.actions import (
    CLOUD_CONTROL_WRITES,
    list_write_actions,
)
from driftwarden.remediation.permissions.dependent_actions import (
    iter_dependent_actions,
    list_dependent_actions,
)
from driftwarden.remediation.permissions.write_permissions import (
    PASS_ROLE,
    find_passed_roles,
    is_read_action,
    list_handler_update_actions,
    list_indirect_reads,
    uses_cloud_control,
)
from driftwarden.resources.handler_actions import HANDLER_ACTIONS

MAX_SESSION_POLICY_CHARS: Final = 2048
"""Plaintext size limit of a session policy (AWS STS API Reference, AssumeRole)."""

Grants: TypeAlias = dict[str, tuple[str, ...]]
"""Resource ARNs, or `*`, by IAM action."""


def build_session_policy(record: ResourceState, scope: ArnScope, extra_actions: Iterable[str] = ()) -> str:
    """Return the narrowest policy for updating one resource that fits the STS size limit, as JSON.

    Args:
        record: The resource, with the values to write in `properties` and the live ones in `cdkd_capture`.
        scope: Location of the resource.
        extra_actions: The configured `extra_write_actions`.

    Raises:
        UpdateFailed: Even the shortest form exceeds the limit.
    """
    for grants in _iter_shorter_forms(build_grants(record, scope, extra_actions)):
        policy = _serialize(grants)
        if len(policy) <= MAX_SESSION_POLICY_CHARS:
            return policy
    raise UpdateFailed(
        f"the session policy is too long for AWS STS, whose limit is {MAX_SESSION_POLICY_CHARS} characters. "
        "List fewer actions in the stack's setting extra_write_actions"
    )


def build_removal_policy(actions: Sequence[str], arns: Sequence[str]) -> str:
    """Return the policy for removing one added child, as JSON."""
    return _serialize(dict.fromkeys(actions, tuple(arns)))


def build_grants(record: ResourceState, scope: ArnScope, extra_actions: Iterable[str] = ()) -> Grants:
    """Map each IAM action that an update of the resource may need to its ARNs.

    Args:
        record: The resource's state.
        scope: Values from which the ARNs are built.
        extra_actions: Additional IAM actions to allow.

    Returns:
        Sorted ARNs by action. Indirect and extra actions get `*`, except that iam:PassRole is limited to the
        roles that the resource names, where possible.
    """
    name = record.resource_type
    extra = {*extra_actions}
    # Indirect actions are those that a service or a Cloud Control handler calls or checks on the caller's
    # behalf. Their resources are unknown.
    indirect = {*list_indirect_reads(name), *HANDLER_ACTIONS.get(name, ()), *extra}
    if uses_cloud_control(record):
        indirect |= {*CLOUD_CONTROL_WRITES, *list_handler_update_actions(name)}
    indirect |= _list_dependent_writes(record)

    grants: Grants = dict.fromkeys(indirect - {PASS_ROLE}, (WILDCARD,))
    for action in {*list_write_actions([name])} - {*CLOUD_CONTROL_WRITES}:
        grants[action] = tuple(sorted(resolve_arns(action, record, scope)))

    if PASS_ROLE in extra:
        # If the type declares PassRole as a dependent action, another resource names the roles, such as an
        # ECS task definition. They are unknown here, so any role is allowed.
        roles = set()
        if PASS_ROLE not in list_dependent_actions(name):
            roles = find_passed_roles([record.properties, record.cdkd_capture or {}])
        grants[PASS_ROLE] = tuple(sorted(roles)) or (WILDCARD,)
    return {action: arns for action, arns in grants.items() if arns}


def _list_dependent_writes(record: ResourceState) -> set[str]:
    """Return the dependent actions of the properties that differ.

    The session needs them even if a key's policy allows them: a session policy also limits what a resource
    policy grants to the role (IAM User Guide, "Session policies").
    """
    desired = record.properties
    live = record.cdkd_capture or {}
    written = [name for name in desired.keys() | live.keys() if desired.get(name) != live.get(name)]
    found = iter_dependent_actions(record.resource_type, desired, live, written)
    return {action for item in found for action in item.actions}


def _iter_shorter_forms(grants: Grants) -> Iterator[Grants]:
    """Yield the grants, then shorter and broader versions. Resource ARNs are replaced by wildcards last."""
    yield grants

    for prefix in _list_prefixes(grants):
        grants = {name: arns for name, arns in grants.items() if not name.startswith(prefix)}
        grants[f"{prefix}*"] = (WILDCARD,)
        yield grants

    for longest in sorted({*grants.values()}, key=lambda arns: (-len(str(arns)), arns)):
        widened = {action: (WILDCARD,) for action, arns in grants.items() if arns == longest}
        grants = {**grants, **widened}
        yield grants


def _list_prefixes(grants: Grants) -> list[str]:
    """Return the prefixes, such as `ec2:Describe`, that may replace actions on `*`, safest first."""
    unscoped = {action for action, arns in grants.items() if WILDCARD in arns}
    scoped = grants.keys() - unscoped

    def rank(action: str) -> tuple[bool, bool, int, str]:
        # `s3:Put*` would also allow `s3:PutBucketPolicy`, which was limited to one bucket, on all buckets.
        lifts_limit = any(name.startswith(_get_prefix(action)) for name in scoped)
        is_write = not is_read_action(action)
        return is_write, lifts_limit, -len(action), action

    candidates = [action for action in unscoped if is_read_action(action) or not action.startswith("iam:")]
    return list(dict.fromkeys(_get_prefix(action) for action in sorted(candidates, key=rank)))


def _get_prefix(action: str) -> str:
    return re.sub(r"(:[A-Z][a-z]+).*", r"\1", action)


def _serialize(grants: Grants) -> str:
    actions_by_arns: dict[tuple[str, ...], list[str]] = {}
    for action, arns in sorted(grants.items()):
        actions_by_arns.setdefault(arns, []).append(action)
    statements = [
        {"Effect": "Allow", "Action": _unwrap_single(actions), "Resource": _unwrap_single(arns)}
        for arns, actions in sorted(actions_by_arns.items())
    ]
    return json.dumps({"Version": "2012-10-17", "Statement": statements}, separators=(",", ":"))


def _unwrap_single(values: Sequence[str]) -> Any:
    if len(values) == 1:
        return values[0]
    return list(values)
