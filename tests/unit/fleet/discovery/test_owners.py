"""Tests for deriving a stack's owner from tags."""

from typing import Any

import pytest

from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.fleet.discovery.owners import get_owner_from_tag

TEAM_TAGS = [{"Key": "team", "Value": "shop"}]


def get_owner(*resources: dict[str, Any]) -> str:
    """Return the owner of a stack whose resources have these properties."""
    records = {
        f"R{number}": ResourceState(
            logical_id=f"R{number}", resource_type="AWS::SQS::Queue", physical_id="q", properties=properties
        )
        for number, properties in enumerate(resources)
    }
    origin = StateOrigin(bucket="states", key="state.json", etag='"1"')
    state = StackState(
        ref=StackRef("Shop", "eu-west-1", SourceKind.CDKD), version=8, records=records, origin=origin
    )
    return get_owner_from_tag(state, "team")


@pytest.mark.parametrize(
    "resources",
    [
        [{"Tags": TEAM_TAGS}],
        [{"Tags": TEAM_TAGS}, {"Tags": [{"Key": "Name", "Value": "subnet-1"}, *TEAM_TAGS]}],
        [{"Tags": TEAM_TAGS}, {"UserPoolTags": {"team": "shop"}}, {"QueueName": "takes none"}],
        [{"Tags": TEAM_TAGS}, {"Tags": []}, {"CopyTagsToSnapshot": True, "EnableECSManagedTags": True}],
    ],
)
def test_consistent_tag_sets_owner(resources: list[dict[str, Any]]) -> None:
    assert get_owner(*resources) == "shop"


@pytest.mark.parametrize(
    "resources",
    [
        [],
        [{"Tags": TEAM_TAGS}, {"Tags": [{"Key": "team", "Value": "data"}]}],
        [{"Tags": TEAM_TAGS}, {"Tags": [{"Key": "Name", "Value": "somebody tagged the other one"}]}],
        [{"Tags": [{"Key": "team", "Value": "***"}]}],
        [{"Tags": [{"Key": "team", "Value": "{{resolve:ssm:team}}"}]}],
    ],
)
def test_inconsistent_or_masked_tag_gives_no_owner(resources: list[dict[str, Any]]) -> None:
    assert get_owner(*resources) == ""
