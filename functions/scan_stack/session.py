"""Creates least-privilege role sessions: one to read the state and one to read the resources."""

from __future__ import annotations

import json
import os
from collections.abc import Collection
from typing import Final

from driftwarden.aws.clients import Clients, build_session_name, get_default_clients
from driftwarden.aws.denials import EXTRA_READ_ACTIONS_ENV_VAR
from driftwarden.aws.error_codes import get_error_code
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.model import ResourceState, SourceKind
from driftwarden.resources.cloud_control import SERVICE
from driftwarden.resources.registry import select_reader
from driftwarden.resources.skipped import should_read
from driftwarden.state.cloudformation.api import STACK_LIST_ACTIONS, STACK_READ_ACTIONS
from runtime.scan_event import ScanEvent

_STATE_READ_ACTIONS: Final = (
    "s3:GetObject",
    "s3:GetObjectVersion",
    "s3:ListBucket",
    "s3:ListBucketVersions",
    "s3:GetBucketLocation",
    "kms:Decrypt",
    *STACK_READ_ACTIONS,
    *STACK_LIST_ACTIONS,
)
_NO_SESSION_POLICY: Final = ""
_POLICY_TOO_LARGE_CODE: Final = "PackedPolicyTooLarge"
"""STS measures a session policy after compressing it, so the limit cannot be checked in advance."""


def create_state_clients(event: ScanEvent) -> Clients:
    """Return clients for reading the state of this stack and of the others in its account.

    An assumed role is limited to that for a cdkd stack. A template can need an attribute of any type, so
    only the read-only role itself limits the session for a CloudFormation stack.
    """
    is_cdkd = event.ref.source == SourceKind.CDKD
    if is_cdkd:
        return create_action_clients(event, *_STATE_READ_ACTIONS)
    return _create_clients(event, _NO_SESSION_POLICY)


def create_resource_clients(
    event: ScanEvent, records: Collection[ResourceState], state_clients: Clients
) -> Clients:
    """Return clients whose session policy allows only reading the stack's resource types.

    Without a role to assume, `state_clients` is reused. If STS rejects the policy as too large, the role is
    assumed without one.

    Raises:
        ConfigurationError: The role cannot be assumed.
    """
    if event.role_arn is None:
        return state_clients
    # Imported lazily: only assumed roles need a session policy.
    from driftwarden.remediation.permissions.actions import build_read_session_policy

    readable = [resource for resource in records if should_read(resource.resource_type)]
    types = {resource.resource_type for resource in readable}
    by_cloud_control = {
        resource.resource_type for resource in readable if select_reader(resource).service == SERVICE
    }
    extra_actions = os.environ.get(EXTRA_READ_ACTIONS_ENV_VAR, "").split()
    scoped = _create_clients(event, build_read_session_policy(types, by_cloud_control, extra_actions))
    try:
        # The role is assumed on first use, so this shows whether STS accepts the policy.
        _ = scoped.account_id
    except ConfigurationError as error:
        if get_error_code(error.__cause__) == _POLICY_TOO_LARGE_CODE:
            return _create_clients(event, _NO_SESSION_POLICY)
        raise
    return scoped


def create_action_clients(event: ScanEvent, *actions: str) -> Clients:
    """Return clients whose session policy allows only these IAM actions."""
    statement = {"Effect": "Allow", "Action": actions, "Resource": "*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]}, separators=(",", ":"))
    return _create_clients(event, policy)


def _create_clients(event: ScanEvent, policy: str) -> Clients:
    own = get_default_clients(event.region)
    name = build_session_name("scan", event.stack)
    return own.assume_role(event.role_arn, session_policy=policy, session_name=name)
