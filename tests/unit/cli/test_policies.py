"""Which policy the error of a denied command names."""

import pytest
from botocore.exceptions import ClientError

from driftwarden.cli.policies import advise_on_denial
from driftwarden.core.errors import StateError

WRITE = StateError("The rule file cannot be written.")
STACK = StateError("The stack cannot be read.", is_stack_denied=True)
WRITE.__cause__ = STACK.__cause__ = ClientError({"Error": {"Code": "AccessDenied"}}, "Request")


@pytest.mark.parametrize(
    ("command", "error", "advice"),
    [
        ("accept", WRITE, "Driftwarden's responder policy"),
        ("rules store", WRITE, "Driftwarden's responder policy"),
        ("revert approve", WRITE, "Driftwarden's approver policy"),
        ("accept", STACK, "read access to the stack"),
    ],
)
def test_denial_names_the_policy(command: str, error: StateError, advice: str) -> None:
    assert advice in advise_on_denial(command, error)


def test_other_error_names_none() -> None:
    assert advise_on_denial("accept", StateError('No stack is named "x was denied: y".')) == ""
