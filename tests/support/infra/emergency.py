"""Check what the steps of `docs/guides/emergency.md` rely on, in a synthesized deployment."""

import json
from typing import Final

from scripts.synthesis import SynthesizedApp

_VERB_BY_HANDLER: Final = {
    "execute_revert": "executes",
    "scan_stack": "scans",
    "coordinate_fleet": "discovers",
}
"""The page finds each of these functions by the word that follows "Driftwarden:" in its description."""


def assert_emergency_steps_apply(app: SynthesizedApp, deployment: str = "Driftwarden") -> None:
    """Check that the page selects the right functions and state machine, and that a deploy keeps a throttle.

    The deployment must allow reverts.
    """
    for name, function in app.find_resources("AWS::Lambda::Function").items():
        handler = function["Handler"].partition(".")[0]
        verbs = [v for v in _VERB_BY_HANDLER.values() if f"Driftwarden: {v}" in function["Description"]]
        assert "".join(verbs) == _VERB_BY_HANDLER.get(handler, ""), name
        assert function["Environment"]["Variables"]["DEPLOYMENT"] == deployment, name
        assert "ReservedConcurrentExecutions" not in function, name

        statements = app.get_allow_statements(function["Role"]["Fn::GetAtt"][0])
        roles = json.dumps([item["Resource"] for item in statements if "sts:AssumeRole" in item["Action"]])
        can_revert = any(word in roles.lower() for word in ("revert", "writer"))
        assert can_revert == (handler == "execute_revert"), name
        # While the scans are paused, only a revert may read another account.
        assert roles == "[]" or handler in (*_VERB_BY_HANDLER, "plan_revert"), name

    machines = app.find_resources("AWS::StepFunctions::StateMachine")
    (run,) = (name for name in machines if name.startswith("GateRun"))
    assert app.stack_by_logical_id[run] == deployment
    assert [name for name, machine in machines.items() if "GateExecutor" in json.dumps(machine)] == [run]
