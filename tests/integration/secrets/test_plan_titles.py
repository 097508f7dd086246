"""A plan's heading, subject and list of other drift quote titles, which can contain a live value."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.gate.documents import PlanDocument
from driftwarden.gate.messages.approval import build_approval_notification
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.gate.builders import LINKS, make_request
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.shops import SECRET
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment, empty

__all__ = ["empty", "memory_environment"]


def test_planted_secret_is_in_no_title_of_a_plan(
    empty: MemoryDeployment, monkeypatch: pytest.MonkeyPatch, leaks: Callable[[str, str], bool]
) -> None:
    call = empty.account.call

    def respond(operation: str, request: dict[str, Any]) -> Any:
        if operation == "GetSecretValue":
            return {"SecretString": SECRET}
        return call(operation, request)

    monkeypatch.setattr(empty.account, "call", respond)
    declared = {"Environment": {"Variables": {"DB": "{{resolve:secretsmanager:db}}"}}}
    declared_texts = {"Description": "old", "Handler": "index.run"}
    empty.watch(Worker=("AWS::Lambda::Function", "worker", declared | declared_texts))
    live = empty.account.resources["worker"]
    live["Environment"]["Variables"]["DB"] = SECRET
    empty.scan()
    live |= {"Description": SECRET, "Handler": SECRET}
    live["Environment"]["Variables"][SECRET] = "as a name"
    (finding,) = (item["id"] for item in empty.scan()[0]["findings"] if item["path"] == "Description")

    requested = invoke_cli_without_capsys("revert", "request", finding, "--reason", "undo").out
    plan_id = empty.gate.last_plan["planId"]
    stored = invoke_cli_without_capsys("revert", "show", plan_id, "--json").out
    plan = PlanDocument.model_validate(json.loads(stored)["plan"])
    email = build_approval_notification(make_request(), plan, LINKS, {})
    outputs = [
        requested,
        stored,
        email.to_sns_message(),
        str(empty.gate.last_plan["review"]),
        invoke_cli_without_capsys("revert", "show", plan_id).out,
        Browser().open(f"/plans/{plan_id}").text,
    ]
    assert len(plan.plan.staying) == 2
    for text in outputs:
        assert "Handler" in text
        assert not leaks(text, SECRET)
