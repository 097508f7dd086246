"""State machine definitions as the templates have them, which can differ from the Python objects."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import pytest

from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.workers import build_once

Definitions = dict[str, dict[str, Any]]
_PSEUDO_PARAMETERS: Final = {
    "AWS::Partition": "aws",
    "AWS::Region": "us-east-1",
    "AWS::AccountId": "123456789012",
}
_GATE_FUNCTIONS: Final = {
    "GatePlanner": "plan",
    "GateRequester": "notify",
    "GateRecorder": "decide",
    "GateExecutor": "execute",
    "ResponsesHandler": "respond",
}
_GATE_CONFIG: Final = """
[defaults]
approval_timeout = "{timeout}"
four_eyes = {four_eyes}

[[stacks]]
name = "Shop"
region = "us-east-1"
source = "cloudformation"
resource_types = ["AWS::SQS::Queue"]
revert = true
"""


def read_definitions(app: SynthesizedApp) -> Definitions:
    """Return each definition by the state machine's name, without the deployment's, such as `run`.

    The ARN of a gate function becomes its name in `_GATE_FUNCTIONS`, and any other its logical id.
    """
    definitions = {}
    for machine in app.find_resources("AWS::StepFunctions::StateMachine").values():
        name = machine["StateMachineName"].removeprefix("Driftwarden-")
        definitions[name] = json.loads(_render(machine["DefinitionString"]))
    return definitions


def _render(value: Any) -> str:
    match value:
        case {"Fn::Join": [separator, parts]}:
            return separator.join(map(_render, parts))
        case {"Fn::GetAtt": [logical_id, _]}:
            return _GATE_FUNCTIONS.get(logical_id.partition("Function")[0], logical_id)
        case {"Ref": name}:
            return _PSEUDO_PARAMETERS.get(name, name)
    return value


@pytest.fixture(scope="session")
def synthesize_gate(tmp_path_factory: pytest.TempPathFactory) -> Callable[..., Definitions]:
    """Return a function that gives the gate's four definitions. Each variant is synthesized once per run."""

    def load(*, timeout: str = "1h", four_eyes: bool = False) -> Definitions:
        def make(folder: Path) -> None:
            config = folder.with_suffix(".toml")
            config.write_text(_GATE_CONFIG.format(timeout=timeout, four_eyes=json.dumps(four_eyes)))
            synthesize(config, folder)

        folder = build_once(tmp_path_factory, f"gate-{timeout}-{four_eyes}", make)
        definitions = read_definitions(SynthesizedApp(folder))
        del definitions["respond"]
        return definitions

    return load
