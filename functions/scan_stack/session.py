"""Creates least-privilege role sessions: one to read the state and one to read the resources."""

from __future__ import annotations

import json
from collections.abc import Collection
from typing import Final

from driftwarden.clients import Clients, session_name
from driftwarden.errors import ConfigurationError
from driftwarden.model import Record
from driftwarden.refusals import code_of
from driftwarden.resources.cloud_control import SERVICE
from driftwarden.resources.registry import reader_of
from driftwarden.resources.skipped import is_read
from scan_stack.event import ScanEvent

_RECORD: Final = json.dumps(
    {
        "Version": "2012-10-17",
        "Statement": [
            {
                "Effect": "Allow",
                "Action": ["s3:GetObject", "s3:ListBucket", "s3:GetBucketLocation", "kms:Decrypt"],
                "Resource": "*",
            }
        ],
    },
    separators=(",", ":"),
)
_TOO_LARGE: Final = "PackedPolicyTooLarge"
"""STS measures a session policy after compressing it, so the limit cannot be checked in advance."""


def for_record(event: ScanEvent, own: Clients | None = None) -> Clients:
    """Return clients for reading the state, limited to S3 reads and decryption if a role is assumed.

    `default_clients` is reused if the event has no role and names the same region.
    """
    if own and event.role_arn is None and event.region == own.region:
        return own
    return _clients(event, _RECORD)


def for_resources(event: ScanEvent, records: Collection[Record], record: Clients) -> Clients:
    """Return clients whose session policy allows only reading the stack's resource types.

    Without a role to assume, `state_clients` is reused. If STS rejects the policy as too large, the role is
    assumed without one.

    Raises:
        ConfigurationError: The role cannot be assumed.
    """
    if event.role_arn is None:
        return record
    # Imported lazily: only assumed roles need a session policy.
    from driftwarden.permissions import reading_session

    read = [each for each in records if is_read(each.resource_type)]
    types = {each.resource_type for each in read}
    by_cloud_control = {each.resource_type for each in read if reader_of(each).service == SERVICE}
    narrowed = _clients(event, reading_session(types, by_cloud_control))
    try:
        _ = narrowed.account_id
    except ConfigurationError as error:
        if code_of(error.__cause__) == _TOO_LARGE:
            return _clients(event, "")
        raise
    return narrowed


def _clients(event: ScanEvent, policy: str) -> Clients:
    return Clients(
        region=event.region,
        role_arn=event.role_arn,
        session_policy=policy or None,
        session_name=session_name("scan", event.stack),
    )
