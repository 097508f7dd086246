"""The main path of `driftwarden keep`, which `make test` runs."""

import json
from pathlib import Path

from tests.support.cloudformation.account import Account


def test_edit_is_written_to_the_template(account: Account, tmp_path: Path) -> None:
    text = json.dumps(account.deploy_queue().template, indent=2)
    file = tmp_path / "template.json"
    file.write_text(text)
    account.set_timeout(90)

    result = account.run("keep", "Shop", "--template", str(file), "--write")

    assert result.status == 0, result.output
    assert file.read_text() != text
    assert file.read_text() == text.replace('"VisibilityTimeout": 30', '"VisibilityTimeout": 90')
