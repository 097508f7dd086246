"""Which errors stacks share. Formats: IAM User Guide, "Troubleshoot access denied error messages"."""

import pytest
from botocore.exceptions import ClientError, EndpointConnectionError

from driftwarden.aws.errors import find_fault
from driftwarden.core.errors import StateError
from driftwarden.core.faults import Fault


@pytest.mark.parametrize(
    ("message", "fault"),
    [
        ("with an explicit deny in a service control policy", "sqs is denied by a service control policy"),
        ("because no identity-based policy allows the action", "sqs is denied by an identity-based policy"),
        ("with an explicit deny in a permissions boundary", "sqs is denied by a permissions boundary"),
        ("with an explicit deny in a resource-based policy", ""),
        ("with an explicit deny in a resource control policy", ""),
        ("because no VPC endpoint policy allows the action", ""),
        ("because no session policy allows the action", ""),
        ("on resource: because no permissions boundary with an explicit deny in a resource-based policy", ""),
        ("with an explicit deny", ""),
    ],
)
def test_denial_is_shared_only_if_aws_blames_a_policy_of_the_caller(message: str, fault: str) -> None:
    error = ClientError({"Error": {"Code": "AccessDenied", "Message": message}}, "Read")
    if fault:
        assert find_fault(error, "sqs") == Fault(fault, is_denial=True)
    else:
        assert find_fault(error, "sqs") is None


@pytest.mark.parametrize(
    ("cause", "fault"),
    [
        (
            ClientError({"Error": {"Code": "Throttling"}}, "Read"),
            Fault("sqs is throttled", is_temporary=True),
        ),
        (EndpointConnectionError(endpoint_url="sqs"), Fault("sqs is unavailable", is_temporary=True)),
        (KeyError(), None),
    ],
)
def test_wrapped_error_has_the_fault_of_its_cause(cause: Exception, fault: Fault | None) -> None:
    error = StateError("It failed.")
    error.__cause__ = cause
    assert find_fault(error, "sqs") == fault
