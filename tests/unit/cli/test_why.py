"""`drift STACK --why RESOURCE` prints rules but no values."""

from __future__ import annotations

import json

from tests.unit.cli.conftest import Run, put_state, queue, record


def test_explains_each_path(run: Run) -> None:
    url = queue("orders", VisibilityTimeout="77", DelaySeconds="5")
    put_state("Shop", {"Queue": record(url, VisibilityTimeout=60, DelaySeconds="5")})
    done = run("drift", "Shop", "--why", "Queue")
    assert done.status == 0
    lines = done.out.splitlines()
    assert any(line.startswith("VisibilityTimeout: drift. No rule") for line in lines)
    assert "DelaySeconds: the same. A number, boolean or timestamp equals its string form." in done.out
    assert "[resources/sqs.py]" in done.out
    assert "77" not in done.out


def test_json_output(run: Run) -> None:
    put_state("Shop", {"Queue": record(queue("orders", VisibilityTimeout="77"), VisibilityTimeout=60)})
    rows = {row["path"]: row for row in json.loads(run("drift", "Shop", "--why", "Queue", "--json").out)}
    assert rows["VisibilityTimeout"]["accepted"] is False


def test_unknown_resource_is_error(run: Run) -> None:
    put_state("Shop", {"Queue": record(queue("orders"))})
    done = run("drift", "Shop", "--why", "Quue")
    assert done.status == 1
    assert "records no resource Quue" in done.err
