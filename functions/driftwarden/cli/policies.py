"""Names the IAM policy that a command needs, after AWS has denied one of its requests."""

from __future__ import annotations

from typing import Final

from driftwarden.aws.error_codes import mentions_denial

_GUIDE: Final = "See docs/explanation/security.md#give-people-access."
_POLICIES: Final = {
    "viewer or responder": ("status", "history", "explain", "rules show"),
    "responder": ("scan", "accept", "ignore", "rules store"),
    "requester or responder": ("revert request", "revert cancel"),
    "approver": ("revert approve", "revert reject"),
    "viewer, responder, requester or approver": ("revert list", "revert show"),
}
_SCANNING_COMMANDS: Final = ("drift", "keep", "predeploy", "explain", "accept", "ignore")
_STACK_READS: Final = ("Allow the caller cloudformation:", "/state.json")
"""Parts of the errors of `state/`, which tell the read of a stack from a request to the deployment."""


def advise_on_denial(command: str, message: str, *, reverts: bool = False) -> str:
    """Return the sentences to print before an error, or "" if no policy explains it.

    Args:
        command: The command without its arguments, such as `rules store`.
        message: The error.
        reverts: Whether the command reverts with the caller's own permissions.
    """
    if not mentions_denial(message):
        return ""
    if reverts:
        return (
            "A revert with your own permissions needs read and write access to the stack's resources, which "
            "Driftwarden's IAM policies for people do not grant."
        )
    if command in _SCANNING_COMMANDS and any(text in message for text in _STACK_READS):
        return (
            "This needs read access to the stack, which Driftwarden's IAM policies for people do not grant."
        )
    for policy, commands in _POLICIES.items():
        if command in commands:
            return f"`{command}` needs Driftwarden's {policy} policy. {_GUIDE}"
    return ""
