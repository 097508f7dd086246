"""`revert show` and the plan's page in the UI say once why a value is hidden, and who can read it."""

from typing import Any

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import build_client_error
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment, empty

__all__ = ["empty", "memory_environment"]


def deny_values(operation: str, request: dict[str, Any]) -> Exception | None:
    if request.get("Key", "").startswith("values/"):
        return build_client_error("AccessDenied", operation)
    return None


@pytest.mark.parametrize("is_viewer", [False, True])
@pytest.mark.parametrize(("name", "is_showable"), [("GREETING", True), ("DB_PASS_PROD", False)])
def test_hidden_value_of_a_plan_is_explained_once(
    empty: MemoryDeployment, name: str, is_showable: bool, is_viewer: bool
) -> None:
    declared = {"Environment": {"Variables": {name: "Plum old"}}}
    empty.watch(Worker=("AWS::Lambda::Function", "worker", declared))
    empty.scan()
    empty.account.resources["worker"]["Environment"]["Variables"][name] = "Plum new"
    (finding,) = (item["id"] for item in empty.scan()[0]["findings"])
    invoke_cli_without_capsys("revert", "request", finding, "--reason", "undo")
    plan_id = empty.gate.last_plan["planId"]
    if is_viewer:
        empty.fail = deny_values

    shown = " ".join(invoke_cli_without_capsys("revert", "show", plan_id).output.split())
    page = Browser().open(f"/plans/{plan_id}").text
    for text in (shown, page):
        assert text.count("because it could be a password") == 1
        assert text.count("responder, approver or auditor policy") == 1
        assert text.count("[[show]]") == is_showable
    assert shown.count("--show-values") == 1
    assert ("add --show-values" in shown, "Plum new" in page) == (not is_viewer, not is_viewer)
    assert "could be a password" not in empty.gate_emails[-1]
