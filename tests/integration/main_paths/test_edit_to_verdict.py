"""The main path of `driftwarden predeploy`, which `make test` runs."""

import json
from copy import deepcopy
from pathlib import Path

from tests.support.cloudformation.account import Account


def test_deploy_that_overwrites_an_edit_fails_the_check(account: Account, tmp_path: Path) -> None:
    template = deepcopy(account.deploy_queue().template)
    template["Resources"]["Jobs"]["Properties"]["VisibilityTimeout"] = 45
    file = tmp_path / "template.json"
    file.write_text(json.dumps(template))
    account.set_timeout(90)

    result = account.run("predeploy", str(file), "Shop")

    assert result.status == 1
    assert "OVERWRITTEN: Jobs:VisibilityTimeout" in result.out
    assert "set VisibilityTimeout to: 90" in result.out
