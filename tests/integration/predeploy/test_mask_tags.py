"""In `predeploy`, equal masked values have equal tags, and different ones have different tags."""

import json
from copy import deepcopy
from pathlib import Path

import pytest

from tests.support.cloudformation.account import Account

OLD, LIVE, THIRD = "maple9Lantern4quay", "heron7Quill2stone", "otter3Beacon8field"


@pytest.mark.parametrize("name", ["DB_PASSWORD", "GREETING"])
def test_new_value_has_the_tag_of_the_value_that_it_equals(
    account: Account, tmp_path: Path, name: str
) -> None:
    stack = account.deploy_function({name: OLD}, {name: LIVE})
    for new, equal in [(OLD, ["deployed"]), (LIVE, ["live"]), (THIRD, [])]:
        template = deepcopy(stack.template)
        template["Resources"]["Worker"]["Properties"]["Environment"]["Variables"][name] = new
        (file := tmp_path / "new.json").write_text(json.dumps(template))
        result = account.run("predeploy", str(file), "Shop", "--json")
        values = result.reports["stacks"][0]["findings"][0]["values"]
        assert [side for side in ("deployed", "live") if values[side] == values["new"]] == equal
        assert not any(secret in result.output for secret in (OLD, LIVE, THIRD))
