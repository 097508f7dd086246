"""`doctor` warns if `watch_events` is on and no CloudTrail trail logs the writes that it needs."""

from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.cli.commands.doctor.check import Check
from driftwarden.cli.commands.doctor.trail import check_trail
from tests.support.memory.memory_aws import build_client_error

ORGANIZATION = "arn:aws:cloudtrail:eu-west-1:444455556666:trail/organization"
OWN = "arn:aws:cloudtrail:us-east-1:123456789012:trail/own"
DENIED = build_client_error("AccessDeniedException")


def check(statuses: dict[str, bool | Exception], selectors: dict[str, Any] | None = None) -> Check:
    """Check trails that can be read only by ARN. `statuses` says whether each is logging."""

    def describe_trails(*, includeShadowTrails: bool) -> dict[str, Any]:
        arns = [arn for arn in statuses if includeShadowTrails or arn == OWN]
        custom = {"HasCustomEventSelectors": selectors is not None}
        return {"trailList": [{"Name": arn.partition("/")[2], "TrailARN": arn, **custom} for arn in arns]}

    def get_trail_status(**request: str) -> dict[str, Any]:
        if isinstance(status := statuses[request["Name"]], Exception):
            raise status
        return {"IsLogging": status}

    client = Mock(describe_trails=describe_trails, get_trail_status=get_trail_status)
    client.get_event_selectors.return_value = selectors
    return check_trail(Mock(retrying_client=lambda _: client, region="us-east-1", account_id="123456789012"))


def build_advanced(**fields: str) -> dict[str, Any]:
    selectors = [{"Field": name, "Equals": [value]} for name, value in fields.items()]
    return {"AdvancedEventSelectors": [{"FieldSelectors": selectors}]}


@pytest.mark.parametrize("statuses", [{}, {OWN: False}])
def test_warns_without_a_logging_trail(statuses: dict[str, bool | Exception]) -> None:
    result = check(statuses)
    assert result.status == "warn"
    assert result.message.startswith("No trail logs management writes in us-east-1 of account 123456789012.")


@pytest.mark.parametrize("own", [False, DENIED])
def test_organization_trail_counts(own: bool | Exception) -> None:
    result = check({OWN: own, ORGANIZATION: True})
    assert (result.status, result.message.split()[0]) == ("ok", "organization")


def test_says_that_it_cannot_tell_if_a_trail_is_unreadable() -> None:
    result = check({ORGANIZATION: DENIED, OWN: False})
    assert result.status == "warn"
    assert result.message.startswith("Could not tell whether a trail logs")
    assert "trail organization: AccessDeniedException" in result.message


def test_says_that_it_cannot_tell_if_the_trails_cannot_be_listed() -> None:
    result = check_trail(Mock(retrying_client=lambda _: Mock(describe_trails=Mock(side_effect=DENIED))))
    assert (result.status, result.message.startswith("Could not tell")) == ("warn", True)


@pytest.mark.parametrize(
    ("selectors", "status"),
    [
        ({"EventSelectors": [{"IncludeManagementEvents": True, "ReadWriteType": "WriteOnly"}]}, "ok"),
        ({"EventSelectors": [{"IncludeManagementEvents": True, "ReadWriteType": "ReadOnly"}]}, "warn"),
        ({"EventSelectors": [{"IncludeManagementEvents": False, "ReadWriteType": "All"}]}, "warn"),
        (build_advanced(eventCategory="Management"), "ok"),
        (build_advanced(eventCategory="Management", readOnly="true"), "warn"),
        (build_advanced(eventCategory="Data"), "warn"),
    ],
)
def test_trail_must_log_management_writes(selectors: dict[str, Any], status: str) -> None:
    assert check({OWN: True}, selectors).status == status
