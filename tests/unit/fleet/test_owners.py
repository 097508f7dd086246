"""Tests for deriving a stack's owner from tags."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.fleet.owners import owner_by_tag
from driftwarden.model import Record, StackRef, StackState, StateOrigin

THEIRS = [{"Key": "team", "Value": "shop"}]


def owner(*resources: dict[str, Any]) -> str:
    """Return the owner of a stack whose resources have these properties."""
    records = {
        f"R{number}": Record(
            logical_id=f"R{number}", resource_type="AWS::SQS::Queue", physical_id="q", properties=properties
        )
        for number, properties in enumerate(resources)
    }
    origin = StateOrigin(bucket="states", key="state.json", etag='"1"')
    state = StackState(ref=StackRef("Shop", "eu-west-1"), version=8, records=records, origin=origin)
    return owner_by_tag(state, "team")


@pytest.mark.parametrize(
    "resources",
    [
        [{"Tags": THEIRS}],
        [{"Tags": THEIRS}, {"Tags": [{"Key": "Name", "Value": "subnet-1"}, *THEIRS]}],
        [{"Tags": THEIRS}, {"UserPoolTags": {"team": "shop"}}, {"QueueName": "takes none"}],
        [{"Tags": THEIRS}, {"Tags": []}, {"CopyTagsToSnapshot": True, "EnableECSManagedTags": True}],
    ],
)
def test_consistent_tag_sets_owner(resources: list[dict[str, Any]]) -> None:
    assert owner(*resources) == "shop"


@pytest.mark.parametrize(
    "resources",
    [
        [],
        [{"Tags": THEIRS}, {"Tags": [{"Key": "team", "Value": "data"}]}],
        [{"Tags": THEIRS}, {"Tags": [{"Key": "Name", "Value": "somebody tagged the other one"}]}],
        [{"Tags": [{"Key": "team", "Value": "***"}]}],
        [{"Tags": [{"Key": "team", "Value": "{{resolve:ssm:team}}"}]}],
    ],
)
def test_inconsistent_or_masked_tag_gives_no_owner(resources: list[dict[str, Any]]) -> None:
    assert owner(*resources) == ""
