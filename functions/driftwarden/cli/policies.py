"""Names the IAM policy that a command needs, after AWS has denied one of its requests."""

from typing import Final

from driftwarden.aws.error_codes import is_denied
from driftwarden.core.errors import StateError, iter_causes

_GUIDE: Final = 'See "Give people access" in the guide "Set up for a team".'
_POLICIES: Final = {
    "viewer or responder": ("status", "history", "explain", "rules show"),
    "responder": ("scan", "accept", "ignore", "rules store"),
    "requester or responder": ("revert request", "revert cancel"),
    "approver": ("revert approve", "revert reject"),
    "viewer, responder, requester or approver": ("ui", "revert list", "revert show"),
}
_SCANNING_COMMANDS: Final = ("drift", "keep", "predeploy", "explain", "accept", "ignore")


def advise_on_denial(command: str, error: Exception, *, reverts: bool = False) -> str:
    """Return the sentences to print before an error, or "" if no policy explains it.

    Args:
        command: The command without its arguments, such as `rules store`.
        error: Why the command failed.
        reverts: Whether the command reverts with the caller's own permissions.
    """
    if not is_denied(error):
        return ""
    if reverts:
        return (
            "A revert with your own permissions needs read and write access to the stack's resources, which "
            "Driftwarden's IAM policies for people do not grant."
        )
    is_stack_denied = any(
        isinstance(item, StateError) and item.is_stack_denied for item in iter_causes(error)
    )
    if command in _SCANNING_COMMANDS and is_stack_denied:
        return (
            "This command needs read access to the stack, which Driftwarden's IAM policies for people do "
            "not grant."
        )
    for policy, commands in _POLICIES.items():
        if command in commands:
            return f"`{command}` needs Driftwarden's {policy} policy. {_GUIDE}"
    return ""
