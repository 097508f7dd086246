"""A scan has read nothing only if AWS returned no value, because the second such scan pages on-call."""

from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.core.findings import Gap, ResourceResult
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.findings.health.lost_watch import has_read_nothing


def build(name: str = "SQS::Queue", outcome: Outcome = Outcome.CLEAN, **fields: Any) -> ResourceResult:
    return ResourceResult(logical_id="It", resource_type=f"AWS::{name}", outcome=outcome, **fields)


def build_uncompared(cause: NotComparedCause, **fields: Any) -> ResourceResult:
    return build(outcome=Outcome.NOT_COMPARED, cause=cause, **fields)


FAILED = build_uncompared(NotComparedCause.READ_FAILED)
UNKNOWN_ID = build_uncompared(NotComparedCause.UNRESOLVED_TOKEN)


def is_outage(*resources: ResourceResult) -> bool:
    report: Any = SimpleNamespace(resources=resources)
    return has_read_nothing(report, min_resources=2)


@pytest.mark.parametrize(
    "read",
    [
        pytest.param(build(), id="service API"),
        pytest.param(build("ACMPCA::CertificateAuthority"), id="Cloud Control"),
        pytest.param(build("Example::Unknown"), id="undeclared type"),
        pytest.param(build("IAM::Policy"), id="custom reader"),
        pytest.param(
            build_uncompared(NotComparedCause.UNRESOLVED_TOKEN, references_unresolved=True),
            id="one unknown value",
        ),
        pytest.param(
            build_uncompared(
                NotComparedCause.READ_FAILED, gaps=(Gap(path=("Tags",), reason="denied", fixable=True),)
            ),
            id="one denied value",
        ),
    ],
)
def test_one_resource_that_was_read_is_no_outage(read: ResourceResult) -> None:
    assert not is_outage(FAILED, FAILED, read)


@pytest.mark.parametrize("other", [UNKNOWN_ID, build("CloudFormation::WaitConditionHandle")])
def test_resource_that_needs_no_request_is_neither_read_nor_failed(other: ResourceResult) -> None:
    assert is_outage(FAILED, FAILED, other)
    assert not is_outage(FAILED, other)
