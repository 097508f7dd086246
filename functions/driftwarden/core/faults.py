"""Names the faults that can hit many stacks at once, such as `sqs is unavailable`.

Requests that fail for the same reason have the same name. It has no text from AWS, and so no secret.
"""

from typing import Final

ROLE_FAULT: Final = "the role cannot be assumed"
_DENIED_BY: Final = " is denied by "


def name_unavailability(service: str, *, is_throttled: bool) -> str:
    """Name throttling, or else a server error or network error."""
    if is_throttled:
        return f"{service} is throttled"
    return f"{service} is unavailable"


def name_denial(service: str, policy: str) -> str:
    """Name a denial. `policy` has its article, as in `a permissions boundary`."""
    return f"{service}{_DENIED_BY}{policy}"


def is_denial(fault: str) -> bool:
    """Return whether a name is from `name_denial`."""
    return _DENIED_BY in fault
