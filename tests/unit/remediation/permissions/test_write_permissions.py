"""The IAM actions of a revert, derived from the declared writes."""

import pytest

from driftwarden.remediation.permissions.actions import CLOUD_CONTROL_WRITES, list_write_actions
from driftwarden.resources.registry import list_types
from tests.support.resources.declarations import assert_iam_action_exists

TYPES = [declared.name for declared in list_types()]


def test_every_action_of_every_type_exists_and_none_is_a_pattern() -> None:
    derived = list_write_actions(TYPES)
    assert derived
    for action in derived:
        assert_iam_action_exists(action)


@pytest.mark.parametrize(
    ("name", "needs"),
    [
        ("AWS::SQS::Queue", {"sqs:SetQueueAttributes", "sqs:TagQueue", "sqs:UntagQueue"}),
        ("AWS::Unheard::Of", set(CLOUD_CONTROL_WRITES)),
        ("Custom::Thing", set()),
    ],
)
def test_a_type_needs_its_own_writes_and_no_others(name: str, needs: set[str]) -> None:
    assert set(list_write_actions([name])) == needs
