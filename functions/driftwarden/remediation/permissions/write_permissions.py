"""Decide which IAM actions the revert role is granted, including those that AWS calls on its behalf.

The actions of a revert's own API calls are not enough, because services and Cloud Control handlers make
further calls with the caller's credentials. For example, updating a CloudFront distribution can need
`cloudfront:GetVpcOrigin`. Such reads are granted by default. Indirect writes other than `HANDLER_ACTIONS` are
opt-in, and so is `iam:PassRole`.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.aws.denials import READ_ACTION_PATTERN
from driftwarden.core.model import ResourceState
from driftwarden.remediation.permissions.actions import (
    CLOUD_CONTROL_WRITES,
    list_default_types,
    list_removal_actions,
    list_write_actions,
)
from driftwarden.remediation.permissions.dependent_actions import list_dependent_actions
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE, SERVICE
from driftwarden.resources.handler_actions import HANDLER_ACTIONS
from driftwarden.resources.registry import get_update_handler, select_writer
from driftwarden.resources.schema.store import get_schema

PASS_ROLE: Final = "iam:PassRole"  # noqa: S105 - an IAM action

_ROLE_ARN: Final = re.compile(r"arn:[^:]+:iam::\d{12}:role/[^*?$]+")
_ROLE_FIELD: Final = re.compile(r"(role|credentials|caller)(arn)?s?$", re.IGNORECASE)
_DATA_ACTION: Final = re.compile(
    r"[\w-]+:Get(Object\w*|Item|SecretValue|\w*Token|DataAccess)"
    r"|ecr:(BatchGetImage|GetDownloadUrlForLayer)|s3express:CreateSession",
    re.IGNORECASE,
)


def is_read_action(action: str) -> bool:
    """Return whether an IAM action only reads configuration, and not data as `s3:GetObject` does."""
    if _DATA_ACTION.fullmatch(action):
        return False
    return bool(re.fullmatch(READ_ACTION_PATTERN, action, re.IGNORECASE))


def uses_cloud_control(record: ResourceState, name: str = "") -> bool:
    """Return whether a Cloud Control handler updates the resource, or its top-level property `name`."""
    spec = select_writer(record, name)
    return spec.service == SERVICE or CLOUD_CONTROL_WRITE in spec.writes


def list_handler_update_actions(resource_type: str) -> set[str]:
    """Return the actions that the type's Cloud Control handlers may call during an update.

    The registry schema lists the actions for all properties. One update usually needs only some of them.
    """
    schema = get_schema(resource_type)
    if not schema:
        return set()
    return {*schema.update_actions, *schema.read_actions, *get_update_handler(resource_type).unlisted_actions}


def list_indirect_reads(resource_type: str) -> set[str]:
    """Return the read actions that AWS calls with the caller's credentials during an update of this type.

    The reads of the type's Cloud Control handler are included even if the service's own API is used, because
    the service validates a request with the same reads, such as `cloudfront:GetVpcOrigin`.
    """
    indirect = list_dependent_actions(resource_type) | list_handler_update_actions(resource_type)
    return {*filter(is_read_action, indirect)}


def list_revert_role_actions(resource_types: Collection[str]) -> set[str]:
    """Return the actions that a revert role gets for these types without `extra_write_actions`.

    These are the declared updates and removals, `HANDLER_ACTIONS`, and the reads that services and Cloud
    Control handlers make on the caller's behalf. Other indirect writes, and `iam:PassRole`, are opt-in.

    Args:
        resource_types: The configured types. Without any, the default types and the common handlers apply.
    """
    declared = resource_types or list_default_types()
    types = resource_types or {*declared, *HANDLER_ACTIONS}
    actions = {*list_write_actions(declared), *list_removal_actions(declared), *CLOUD_CONTROL_WRITES}
    for name in types:
        actions.update(HANDLER_ACTIONS.get(name, ()))
        actions.update(list_indirect_reads(name))
    return actions


def find_passed_roles(values: Iterable[Mapping[str, Any]]) -> set[str]:
    """Return the role ARNs in fields such as `Role` or `CredentialsArn`. Policy principals do not count."""
    return {role for value in values for role in _iter_passed_roles(value, "")}


def _iter_passed_roles(value: Any, field: str) -> Iterator[str]:
    if isinstance(value, Mapping):
        for name, item in value.items():
            # Tags and environment variables can hold a role's ARN without passing the role.
            if not str(name).lower().endswith(("tags", "variables")):
                yield from _iter_passed_roles(item, str(name))
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _iter_passed_roles(item, field)
    elif isinstance(value, str) and _ROLE_FIELD.search(field) and _ROLE_ARN.fullmatch(value):
        yield value
