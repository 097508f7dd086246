"""Tags that AWS adds beside a declared tag of which a part is unknown."""

from typing import Any

import pytest

from tests.support.compare.deployed import Deployed

UNREADABLE = "{{resolve:ssm:unreadable}}"
TEAM = {"Key": "team", "Value": "web"}
LABEL = {"Key": "label", "Value": "blue"}
STACK = {"Key": "aws:cloudformation:stack-name", "Value": "Shop"}

pytestmark = pytest.mark.parametrize("kind", ["AutoScaling::AutoScalingGroup", "Athena::WorkGroup"])


@pytest.mark.parametrize("field", ["Key", "Value"])
@pytest.mark.parametrize(
    ("live", "changed"),
    [
        ([STACK, LABEL, TEAM], set()),
        ([STACK, TEAM], {"Tags"}),
        ([STACK, LABEL, TEAM | {"Value": "data"}], {"Tags"}),
        ([STACK, LABEL, TEAM, {"Key": "added", "Value": "blue"}], {"Tags"}),
    ],
    ids=["untouched", "removed", "changed", "added"],
)
def test_only_edits_are_found(kind: str, field: str, live: Any, changed: set[str]) -> None:
    resource = Deployed(kind, {"Tags": [TEAM, LABEL | {field: UNREADABLE}]})
    assert resource.scan(None, {"Tags": live})[0] == changed


def test_unknown_value_matches_in_another_tag_format(kind: str) -> None:
    resource = Deployed(kind, {"Tags": [TEAM, LABEL | {"Value": UNREADABLE}]})
    assert resource.scan(None, {"Tags": {"label": "blue", "team": "web"}})[0] == set()
