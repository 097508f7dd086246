"""Describes the faults that can hit many stacks at once, such as `sqs is unavailable`."""

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class Fault:
    """Why a request failed, if other stacks can share the cause.

    A report stores only the name, so the other fields are known only to the scan that found the fault.

    Attributes:
        name: The same for requests that fail for the same reason. It has no text from AWS, and so no secret.
        is_denial: A policy of the caller denies the request.
        is_temporary: The request was throttled, or got a server error or no response.
    """

    name: str
    is_denial: bool = False
    is_temporary: bool = False


ROLE_FAULT: Final = Fault("the role cannot be assumed")
