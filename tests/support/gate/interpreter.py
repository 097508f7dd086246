"""Runs the gate's state machines in moto's interpreter, with Python callables as Lambda functions.

As on AWS, an error is named after its exception class. Retry delays are skipped.
"""

import json
import time
import uuid
from collections.abc import Callable
from functools import cache, partial
from types import SimpleNamespace
from typing import Any, Final

import boto3
import moto.stepfunctions.parser.asl.component.common.retry.retrier_decl as retrier
import pytest
from moto.core.config import default_user_config
from moto.stepfunctions.parser import models
from moto.stepfunctions.parser.asl.component.state.exec.state_task import lambda_eval_utils
from moto.stepfunctions.parser.asl.component.state.exec.state_task.service.state_task_service_sfn import (
    StateTaskServiceSfn,
)
from moto.stepfunctions.parser.asl.parse.asl_parser import AmazonStateLanguageParser
from moto.stepfunctions.parser.asl.parse.preprocessor import Preprocessor
from moto.stepfunctions.parser.asl.static_analyser import static_analyser
from moto.stepfunctions.parser.backend import execution_worker

from tests.support.infra.definitions import Definitions

ACCOUNT: Final = "123456789012"
ROLE: Final = f"arn:aws:iam::{ACCOUNT}:role/machines"
_TIMEOUT_SECONDS: Final = 60.0

Function = Callable[[dict[str, Any]], Any]

_CACHED_PARSER: Final = SimpleNamespace(parse=cache(AmazonStateLanguageParser.parse))
"""Parse cache for moto's read-only consumers, which parse each new definition twice."""


def _build_program(definition: str) -> Any:
    """Build a separate program for one execution from the cached parse tree."""
    _, tree = _CACHED_PARSER.parse(definition)
    return Preprocessor().visit(tree), tree


def build_machine_arn(name: str) -> str:
    return f"arn:aws:states:us-east-1:{ACCOUNT}:stateMachine:Driftwarden-{name}"


class Interpreter:
    """The four state machines. `functions` has the names of `read_definitions`, and `calls` the steps."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, definitions: Definitions) -> None:
        monkeypatch.setitem(default_user_config, "stepfunctions", {"execute_state_machine": True})
        monkeypatch.setattr(retrier, "time", SimpleNamespace(sleep=lambda seconds: None))
        monkeypatch.setattr(lambda_eval_utils, "_invoke_lambda_function", self._invoke)
        monkeypatch.setattr(StateTaskServiceSfn, "_eval_service_task", _start_execution)
        for module in (models, static_analyser):
            monkeypatch.setattr(module, "AmazonStateLanguageParser", _CACHED_PARSER)
        monkeypatch.setattr(
            execution_worker, "AmazonStateLanguageParser", SimpleNamespace(parse=_build_program)
        )
        self.functions: dict[str, Function] = {}
        self.calls: list[str] = []
        self.client = boto3.client("stepfunctions")
        for name, definition in definitions.items():
            self.client.create_state_machine(
                name=f"Driftwarden-{name}", definition=json.dumps(definition), roleArn=ROLE
            )

    def start(self, machine: str, execution_input: dict[str, Any], name: str = "") -> str:
        """Start an execution. moto does not generate names, so one is always passed."""
        arn, name = build_machine_arn(machine), name or str(uuid.uuid4())
        response = self.client.start_execution(
            stateMachineArn=arn, input=json.dumps(execution_input), name=name
        )
        return str(response["executionArn"])

    def wait_for_end(self, execution: str) -> dict[str, Any]:
        """Wait for an execution to end and return its description."""
        result: dict[str, Any] = self.wait_until(lambda: self._describe_if_ended(execution))
        return result

    def stop(self) -> None:
        """Stop all running executions so that they cannot affect other tests."""
        for machine in self.client.list_state_machines()["stateMachines"]:
            result = self.client.list_executions(
                stateMachineArn=machine["stateMachineArn"], statusFilter="RUNNING"
            )
            for execution in result["executions"]:
                self.wait_until(partial(self._is_stopped, execution["executionArn"]))

    def _is_stopped(self, execution: str) -> bool:
        """Try to stop an execution. moto fails until the execution's thread has started."""
        try:
            self.client.stop_execution(executionArn=execution)
        except AttributeError:
            return False
        return True

    def wait_until(self, condition: Callable[[], Any]) -> Any:
        end = time.monotonic() + _TIMEOUT_SECONDS
        while not (result := condition()):
            if time.monotonic() > end:
                raise AssertionError(f"Timed out after these steps: {self.calls}")
            time.sleep(0.02)
        return result

    def list_states(self, execution: str) -> list[str]:
        """Return the states that an execution entered, in order."""
        events = self.client.get_execution_history(executionArn=execution, maxResults=1000)["events"]
        return [e["stateEnteredEventDetails"]["name"] for e in events if "stateEnteredEventDetails" in e]

    def _describe_if_ended(self, execution: str) -> dict[str, Any] | None:
        result: dict[str, Any] = self.client.describe_execution(executionArn=execution)
        return None if result["status"] == "RUNNING" else result

    def _invoke(self, parameters: dict[str, Any], region: str, state_credentials: Any) -> dict[str, Any]:
        name = parameters["FunctionName"]
        event = json.loads(parameters["Payload"])
        self.calls.append(event.get("step", name))
        try:
            return {"StatusCode": 200, "Payload": self.functions[name](event)}
        except Exception as error:
            payload = {"errorType": type(error).__name__, "errorMessage": str(error)}
            return {"StatusCode": 200, "FunctionError": "Unhandled", "Payload": payload}


def _start_execution(
    service: Any,
    env: Any,
    resource_runtime_part: Any,
    normalised_parameters: dict[str, Any],
    state_credentials: Any,
) -> None:
    """Use PascalCase fields as Step Functions does. moto uses boto3's camelCase."""
    client = boto3.client("stepfunctions", region_name=resource_runtime_part.region)
    execution_input = {name[0].lower() + name[1:]: value for name, value in normalised_parameters.items()}
    response = client.start_execution(**execution_input)
    env.stack.append(
        {"ExecutionArn": response["executionArn"], "StartDate": response["startDate"].isoformat()}
    )
