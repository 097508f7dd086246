"""Checks on reverts of discovered stacks that the approval gate and the fleet scanner share."""

from collections.abc import Callable
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.core.errors import GateError, RoleNotAssumed
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.stacks import StackRef
from driftwarden.deployment.lookup import has_own_name
from driftwarden.fleet.discovery.organization import SETUP_ADVICE, assume_organization_role
from driftwarden.storage.s3 import AWS_ERRORS

REVERT_ROLE_NAME: Final = "driftwarden-reverter"
"""Name of the revert role in the member account template."""


def is_protected(ref: StackRef, deployment: str) -> bool:
    """Return whether no fleet may revert the stack, whatever its patterns select."""
    return find_managing_tool(ref) is not None or has_own_name(ref, deployment)


def is_role_missing(clients: Clients, name: str = REVERT_ROLE_NAME) -> bool:
    """Return whether iam:GetRole shows that the account of `clients` has no such role.

    A failed request gives False, because a custom reader role may lack this action. A revert then fails when
    the executor assumes the role.
    """
    try:
        clients.retrying_client("iam").get_role(RoleName=name)
    except (*AWS_ERRORS, RoleNotAssumed) as error:
        return get_error_code(error) == "NoSuchEntity"
    return False


def list_parents(clients: Clients, account: str, warn: Callable[[str], None]) -> set[str]:
    """Return the ids of the units and the root above an account; none if it is not in the organization.

    Raises:
        GateError: organizations:ListParents failed.
    """
    clients = assume_organization_role("driftwarden-gate-units", warn) or clients
    parents = set[str]()
    child = account
    try:
        while not child.startswith("r-"):
            child = clients.retrying_client("organizations").list_parents(ChildId=child)["Parents"][0]["Id"]
            parents.add(child)
    except AWS_ERRORS as error:
        if get_error_code(error) == "ChildNotFoundException":
            return set()
        raise GateError(
            f"Could not look up the organizational units of account {account} "
            f"({format_aws_error(error)}). {SETUP_ADVICE}"
        ) from error
    return parents
