"""`drift STACK --why RESOURCE` prints rules but no values."""

from __future__ import annotations

import json

from tests.unit.cli.conftest import CliRunner, build_queue_state, create_queue, put_state


def test_explains_each_path(run: CliRunner) -> None:
    url = create_queue("orders", VisibilityTimeout="77", DelaySeconds="5")
    put_state("Shop", {"Queue": build_queue_state(url, VisibilityTimeout=60, DelaySeconds="5")})
    result = run("drift", "Shop", "--why", "Queue")
    assert result.status == 0
    lines = result.out.splitlines()
    assert any(line.startswith("VisibilityTimeout: drift. No rule") for line in lines)
    assert "DelaySeconds: the same. A number, boolean or timestamp equals its string form." in result.out
    assert "[resources/services/sqs.py]" in result.out
    assert "77" not in result.out


def test_json_output(run: CliRunner) -> None:
    put_state(
        "Shop",
        {"Queue": build_queue_state(create_queue("orders", VisibilityTimeout="77"), VisibilityTimeout=60)},
    )
    rows = {row["path"]: row for row in json.loads(run("drift", "Shop", "--why", "Queue", "--json").out)}
    assert rows["VisibilityTimeout"]["accepted"] is False


def test_unknown_resource_is_error(run: CliRunner) -> None:
    put_state("Shop", {"Queue": build_queue_state(create_queue("orders"))})
    result = run("drift", "Shop", "--why", "Quue")
    assert result.status == 1
    assert "records no resource Quue" in result.err
