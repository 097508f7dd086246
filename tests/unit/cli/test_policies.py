"""Which policy the error of a denied command names."""

from __future__ import annotations

import pytest

from driftwarden.cli.policies import advise_on_denial

WRITE = "Writing s3://control/ignore.toml was denied: Access Denied. Allow the caller s3:PutObject."
STACK = "It failed (AccessDenied: no). Allow the caller cloudformation:DescribeStacks."


@pytest.mark.parametrize(
    ("command", "error", "advice"),
    [
        ("accept", WRITE, "Driftwarden's responder policy"),
        ("rules store", WRITE, "Driftwarden's responder policy"),
        ("revert approve", WRITE, "Driftwarden's approver policy"),
        ("accept", STACK, "read access to the stack"),
    ],
)
def test_denial_names_the_policy(command: str, error: str, advice: str) -> None:
    assert advice in advise_on_denial(command, error)


def test_other_error_names_none() -> None:
    assert advise_on_denial("accept", "The bucket does not exist.") == ""
