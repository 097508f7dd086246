"""Accept edits of a watched stack with the CLI, and read the stored acceptances."""

import json
from typing import Any

import pytest

from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.memory.watched_stack import WatchedCloudFormationStack, WatchedStack


def list_entries(stack: WatchedStack) -> list[Any]:
    documents = (json.loads(body) for key, body in stack.objects.items() if "acceptances/" in key)
    return [
        entry for document in documents for entries in document["resources"].values() for entry in entries
    ]


EDITS = [("Ssh", 1), ("Https", 0), ("Queue", 90), ("Cost", 1), ("Admin", 1), ("Own", 2), ("Function", 2)]


@pytest.fixture(params=[WatchedStack, WatchedCloudFormationStack], ids=["cdkd", "cloudformation"])
def watched(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    stack: WatchedStack = request.param(monkeypatch)
    assert not stack.scan()
    return stack


def drift(stack: WatchedStack, *options: str) -> CliResult:
    return invoke_cli_without_capsys("drift", "Shop", *stack.options, *options)


def list_drift(alerts: list[dict[str, Any]]) -> list[tuple[str, str]]:
    return [(entry["logicalId"], entry["path"]) for alert in alerts for entry in alert["findings"]]
