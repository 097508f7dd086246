"""Tests of the deployed state machine definitions in moto's interpreter."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from types import SimpleNamespace
from typing import Any

import pytest

import execute_revert.handler
import plan_revert.handler
import record_decision.handler
import request_approval.handler
from driftwarden import errors
from tests.handlers.gate.interpreter import Interpreter, machine_arn

REQUEST = {"stack": "Shop", "region": "us-east-1", "reason": "undo what was changed"}
PLANNED = {
    "outcome": "planned",
    "planId": "p" * 64,
    "number": 1,
    "name": f"{'p' * 64}-1",
    "plan": "s3://reports/plans/p.json",
    "resources": 2,
    "removals": 0,
    "refused": 0,
    "requestedBy": None,
    "why": "",
}


class Script:
    """Fake functions that return or raise scripted values per step. The last value repeats."""

    def __init__(self, interpreter: Interpreter) -> None:
        self.interpreter = interpreter
        counts = {"resources": 2, "removals": 0, "missing": 0}
        self.answers: dict[str, list[Any]] = {
            "plan": [PLANNED],
            "verify": [{"inSync": 2}],
            "execute": [{"results": {"reverted": 2}}],
            "wait": [{"told": True}],
            "remind": [{"reminded": True}],
            "tell": [{"ending": "reverted", "outcome": "s3://o", "cause": "Orders: failed: s3://o"}],
            "decide": [{"planId": "p", "decision": "approve", **counts, "revert": "arn"}],
            "cancel": [{"planId": "p", "decision": "cancel", **counts, "revert": "arn"}],
        }
        self.answer = "approve"
        interpreter.functions = dict.fromkeys(("plan", "ask", "decide", "execute"), self.call)

    def call(self, event: dict[str, Any]) -> Any:
        answers = self.answers.get(event["step"])
        if answers:
            given = answers.pop(0) if len(answers) > 1 else answers[0]
            if isinstance(given, Exception):
                raise given
            return given
        if self.answer:
            output = json.dumps({"decision": self.answer, "execution": "d", "digest": "x"})
            self.interpreter.client.send_task_success(taskToken=event["taskToken"], output=output)
        return {}

    def run(self) -> tuple[dict[str, Any], list[str]]:
        """Execute `run` and return its final description and the states that it entered."""
        execution = self.interpreter.start("run", {**REQUEST, "planId": "p", "number": 1})
        return self.interpreter.finished(execution), self.interpreter.states(execution)

    def request(self, **given: Any) -> tuple[dict[str, Any], list[str]]:
        execution = self.interpreter.start("revert", given or REQUEST)
        return self.interpreter.finished(execution), self.interpreter.states(execution)


@pytest.fixture
def script(world: Any, monkeypatch: pytest.MonkeyPatch) -> Iterator[Script]:
    made = Script(Interpreter(monkeypatch))
    yield made
    made.interpreter.stop()


class TestRequests:
    def test_plan_starts_run_execution(self, script: Script) -> None:
        script.answer = ""
        ended, states = script.request()
        assert (ended["status"], states[-1]) == ("SUCCEEDED", "Opened")
        run = json.loads(ended["output"])["run"]["ExecutionArn"]
        assert run == f"{machine_arn('run').replace('stateMachine', 'execution')}:{PLANNED['name']}"
        given = json.loads(script.interpreter.client.describe_execution(executionArn=run)["input"])
        assert given["request"] == ended["executionArn"]
        assert {key: given[key] for key in ("planId", "number", *REQUEST)} == {
            "planId": "p" * 64,
            "number": 1,
            **REQUEST,
        }

    def test_a_plan_that_is_open_is_not_opened_again(self, script: Script) -> None:
        script.answer = ""
        script.request()
        _, states = script.request()
        assert states[-1] == "AlreadyOpen"

    @pytest.mark.parametrize("error", [errors.UsageError("no stack"), errors.GateError("allows no reverts")])
    def test_invalid_request_fails_without_notification(self, script: Script, error: Exception) -> None:
        script.answers["plan"] = [error]
        ended, states = script.request()
        assert (ended["status"], ended["error"], states[-1]) == ("FAILED", type(error).__name__, "Refused")
        assert str(error) in ended["cause"]
        assert "tell" not in script.interpreter.calls

    def test_other_failure_is_published(self, script: Script) -> None:
        script.answers["plan"] = [errors.StateUnreadable("the state is broken")]
        ended, states = script.request()
        assert states[-2:] == ["NotifyFailed", "Failed"]
        assert ended["error"] == "StateUnreadable"

    @pytest.mark.parametrize(
        ("outcome", "status", "last"),
        [
            ("nothingToRevert", "SUCCEEDED", "NothingToRevert"),
            ("nothingRevertible", "FAILED", "NothingRevertible"),
            ("nothingRecorded", "FAILED", "NothingRecorded"),
        ],
    )
    def test_empty_plan_succeeds_only_without_drift(
        self, script: Script, outcome: str, status: str, last: str
    ) -> None:
        script.answers["plan"] = [{**PLANNED, "outcome": outcome, "why": "Orders (deleted): deploy"}]
        ended, states = script.request()
        assert (ended["status"], states[-1]) == (status, last)
        assert ended.get("cause", "Orders (deleted): deploy") == "Orders (deleted): deploy"

    def test_cancellation_invokes_recorder(self, script: Script) -> None:
        ended, _ = script.request(cancel="p" * 64, reason="not needed")
        assert (ended["status"], script.interpreter.calls) == ("SUCCEEDED", ["cancel"])


class TestRuns:
    @pytest.mark.parametrize(
        ("answer", "told", "last", "status"),
        [
            ("approve", "All reverted?", "Reverted", "SUCCEEDED"),
            ("reject", "NotifyRejected", "Rejected", "SUCCEEDED"),
            ("cancel", "NotifyCancelled", "Cancelled", "SUCCEEDED"),
            ("anything", "NotifyRejected", "Rejected", "SUCCEEDED"),
        ],
    )
    def test_decision_determines_final_state(
        self, script: Script, answer: str, told: str, last: str, status: str
    ) -> None:
        script.answer = answer
        ended, states = script.run()
        assert (states[-2:], ended["status"]) == ([told, last], status)
        assert ("execute" in script.interpreter.calls) is (answer == "approve")

    def test_partial_revert_fails_with_cause(self, script: Script) -> None:
        script.answers["tell"][0]["ending"] = "partiallyReverted"
        ended, _ = script.run()
        assert (ended["status"], ended["error"]) == ("FAILED", "PartiallyReverted")
        assert ended["cause"] == "Orders: failed: s3://o"

    def test_lock_is_reported_once_and_retried(self, script: Script) -> None:
        held = [errors.LockHeld("locked by deploy")] * 4
        script.answers["execute"] = [*held, {"results": {"reverted": 2}}]
        ended, states = script.run()
        assert ended["status"] == "SUCCEEDED"
        assert states[3:6] == ["Execute", "NotifyWaiting", "ExecuteOnceUnlocked"]
        assert (script.interpreter.calls.count("execute"), script.interpreter.calls.count("wait")) == (5, 1)

    def test_permanent_lock_fails_with_notification(self, script: Script) -> None:
        script.answers["execute"] = [errors.LockHeld("locked by deploy")]
        ended, states = script.run()
        assert (states[-2:], ended["error"]) == (["NotifyFailed", "Failed"], "LockHeld")

    def test_deadline_error_is_retried(self, script: Script) -> None:
        script.answers["execute"] = [*[errors.OutOfTime("later")] * 9, {"results": {}}]
        ended, _ = script.run()
        assert (ended["status"], script.interpreter.calls.count("execute")) == ("SUCCEEDED", 10)

    @pytest.mark.parametrize(
        "error", [errors.ForgedCall, errors.PlanMismatch, errors.GateError, errors.UnknownPlan]
    )
    def test_permanent_error_is_not_retried(self, script: Script, error: type[Exception]) -> None:
        script.answers["execute"] = [error("no")]
        ended, states = script.run()
        assert script.interpreter.calls.count("execute") == 1
        assert (ended["error"], states[-1]) == (error.__name__, "Failed")

    @pytest.mark.parametrize("error", [errors.PublishError, errors.NotAnswered])
    def test_transient_error_is_retried(self, script: Script, error: type[Exception]) -> None:
        script.answers["execute"] = [error("not now"), error("not now"), {"results": {}}]
        ended, _ = script.run()
        assert ended["status"] == "SUCCEEDED"

    def test_outcome_is_published_if_verification_fails(self, script: Script) -> None:
        script.answers["verify"] = [errors.StateError("gone")]
        _, states = script.run()
        assert states[-3:] == ["NotifyOutcome", "All reverted?", "Reverted"]

    def test_failed_notification_fails_run(self, script: Script) -> None:
        script.answers["tell"] = [errors.PublishError("no topic")]
        ended, _ = script.run()
        assert (ended["status"], ended["error"]) == ("FAILED", "NobodyTold")

    def test_run_expires_without_decision(self, world: Any, monkeypatch: pytest.MonkeyPatch) -> None:
        script = Script(Interpreter(monkeypatch, approval_seconds=1))
        script.answer = ""
        _, states = script.run()
        assert states[-2:] == ["NotifyExpired", "Expired"]
        script.interpreter.until(lambda: "remind" in script.interpreter.calls)


class TestFourEyes:
    @pytest.fixture
    def strict(self, world: Any, monkeypatch: pytest.MonkeyPatch) -> Iterator[Script]:
        script = Script(Interpreter(monkeypatch, four_eyes=True))
        script.answers["identify"] = [{"requester": "arn:ann", "approver": "arn:bob"}]
        yield script
        script.interpreter.stop()

    def test_identify_precedes_execute(self, strict: Script) -> None:
        late = [errors.IdentityUnknown("not yet")] * 5
        strict.answers["identify"] = [*late, *strict.answers["identify"]]
        ended, states = strict.run()
        assert ended["status"] == "SUCCEEDED"
        assert states[2:5] == ["Approved?", "Identify", "Execute"]
        assert json.loads(ended["output"])["identity"] == {"requester": "arn:ann", "approver": "arn:bob"}

    @pytest.mark.parametrize("error", [errors.NotAllowed, errors.IdentityUnknown, errors.ForgedCall])
    def test_failed_identification_prevents_execution(self, strict: Script, error: type[Exception]) -> None:
        strict.answers["identify"] = [error("no")]
        ended, states = strict.run()
        assert (ended["error"], states[-2:]) == (error.__name__, ["NotifyFailed", "Failed"])
        assert "execute" not in strict.interpreter.calls

    @pytest.mark.parametrize("answer", ["reject", "cancel"])
    def test_rejection_skips_identification(self, strict: Script, answer: str) -> None:
        strict.answer = answer
        ended, _ = strict.run()
        assert ended["status"] == "SUCCEEDED"
        assert "identify" not in strict.interpreter.calls


class TestDecisions:
    def test_delivery_failure_is_retried(self, script: Script) -> None:
        script.answers["decide"] = [errors.PublishError("not now"), *script.answers["decide"]]
        ended = script.interpreter.finished(script.interpreter.start("decide", {}))
        assert (ended["status"], script.interpreter.calls) == ("SUCCEEDED", ["decide", "decide"])

    def test_rejected_decision_is_not_retried(self, script: Script) -> None:
        script.answers["decide"] = [errors.AlreadyDecided("That decision stands.")]
        ended = script.interpreter.finished(script.interpreter.start("decide", {}))
        assert (ended["error"], script.interpreter.calls) == ("AlreadyDecided", ["decide"])
        assert "That decision stands." in ended["cause"]


class TestTheWholeGate:
    @pytest.fixture
    def whole(self, gate: Any, monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[Any, Interpreter]]:
        monkeypatch.setattr(type(gate.states), "answer", lambda self, operation, arguments: None)
        monkeypatch.setattr("driftwarden.gate.witness._PAUSES", (0.1, 0.2, 0.5))
        interpreter = Interpreter(monkeypatch)
        modules = {
            "plan": plan_revert.handler,
            "ask": request_approval.handler,
            "decide": record_decision.handler,
            "execute": execute_revert.handler,
        }
        interpreter.functions = {name: _called(module) for name, module in modules.items()}
        gate.drift()
        yield gate, interpreter
        interpreter.stop()

    def opened(self, interpreter: Interpreter) -> tuple[dict[str, Any], str]:
        output = json.loads(interpreter.finished(interpreter.start("revert", REQUEST))["output"])
        interpreter.until(lambda: "ask" in interpreter.calls)
        return output["plan"], output["run"]["ExecutionArn"]

    def test_approved_resource_is_reverted(self, whole: tuple[Any, Interpreter]) -> None:
        gate, interpreter = whole
        plan, run = self.opened(interpreter)
        interpreter.until(lambda: gate.list_documents("approvals"))
        given = {"planId": plan["planId"], "decision": "approve", "resources": ["Orders"], "reason": "looked"}
        assert interpreter.finished(interpreter.start("decide", given))["status"] == "SUCCEEDED"
        assert interpreter.finished(run)["status"] == "SUCCEEDED"
        assert (gate.live("Orders"), gate.live("Returns")) == (30, 120)
        (outcome,) = gate.list_documents("outcomes")
        assert outcome["ending"] == "reverted"

    def test_directly_started_run_is_rejected_and_reported(self, whole: tuple[Any, Interpreter]) -> None:
        gate, interpreter = whole
        plan, run = self.opened(interpreter)
        forged = {**REQUEST, "planId": plan["planId"], "number": 2, "request": run}
        mine = interpreter.start("run", forged, name=f"{plan['planId']}-2")
        assert interpreter.finished(mine)["error"] == "ForgedCall"
        assert "execute" not in interpreter.calls
        kinds = [json.loads(notice["Message"])["kind"] for notice in gate.world.alerts()]
        assert sorted(kinds) == ["approvalWanted", "callRefused", "callRefused"]


def _called(module: Any) -> Callable[[dict[str, Any]], Any]:
    context: Any = SimpleNamespace(
        function_name="gate",
        memory_limit_in_mb=1024,
        invoked_function_arn="arn:aws:lambda:us-east-1:123456789012:function:gate",
        aws_request_id="r",
        get_remaining_time_in_millis=lambda: 900_000,
    )
    return lambda event: module.handler(event, context)
