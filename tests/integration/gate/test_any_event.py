"""Property tests: invalid events get a clear error, cause no writes and use bounded memory."""

import json
import tracemalloc
from contextlib import nullcontext
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import execute_revert.handler
import plan_revert.handler
import record_decision.handler
import request_approval.handler
from driftwarden.core.errors import ConfigurationError, DriftwardenError, StackNotWatched, UsageError
from record_decision.handler import CancellationInput, DecisionInput
from runtime.environment import ScannerEnvironment
from runtime.gate_events import FindingsRequest, RevertRequest, parse_input
from runtime.scan_event import ScanEvent, parse_event
from tests.support.gate.harness import GateHarness

SCAN: dict[str, Any] = {
    "stack": "Shop",
    "region": "us-east-1",
    "stateBucket": "state",
    "statePrefix": "cdkd",
    "roleArn": "arn:aws:iam::111122223333:role/r",
    "undeclared": "report",
    "scheduledTime": "2025-01-01T00:00:00Z",
}
GATE_HANDLERS = (
    execute_revert.handler,
    plan_revert.handler,
    record_decision.handler,
    request_approval.handler,
)
STEPS = (
    "plan",
    "verify",
    "requestApproval",
    "decide",
    "cancel",
    "identify",
    "execute",
    "notifyOutcome",
    "notifyWaiting",
    "remind",
    "notifyStopped",
)
ENVIRONMENT = ScannerEnvironment.load(
    {
        "REPORTS_BUCKET": "reports",
        "ALERTS_TOPIC_ARN": "arn:aws:sns:us-east-1:111122223333:alerts",
        "SCANNER_SETTINGS": json.dumps({"": {"scanTarget": "Shop", "targetRegion": "us-east-1"}}),
    }
)

values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=20),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(max_size=10), inner, max_size=4),
    max_leaves=15,
)


@st.composite
def mutate_event(draw: st.DrawFn, event: dict[str, Any]) -> Any:
    """Draw the event with fields replaced, removed or added, or an arbitrary JSON value."""
    if draw(st.integers(0, 9)) == 0:
        return draw(values)
    names = [*event, "unknown"]
    mutated = dict(event)
    for name in draw(st.lists(st.sampled_from(names), max_size=3)):
        if draw(st.booleans()):
            mutated.pop(name, None)
        else:
            mutated[name] = draw(values)
    return mutated


@settings(max_examples=80, deadline=None)
@given(mutate_event(SCAN))
def test_any_scan_event_is_parsed_or_rejected(event: Any) -> None:
    try:
        parsed = parse_event(event, ENVIRONMENT)
    except StackNotWatched:
        assert (event["stack"], event["region"]) != (SCAN["stack"], SCAN["region"])
    except (UsageError, ConfigurationError) as error:
        assert str(error).startswith("The event ")
    else:
        assert isinstance(parsed, ScanEvent)
        assert (parsed.stack, parsed.region) == (event["stack"], event["region"])


@settings(max_examples=60, deadline=None)
@given(
    st.sampled_from([RevertRequest, FindingsRequest, DecisionInput, CancellationInput]),
    mutate_event(
        {"stack": "Shop", "region": "us-east-1", "reason": "r", "planId": "p", "decision": "approve"}
    ),
)
def test_any_gate_input_is_parsed_or_rejected(model: Any, given: Any) -> None:
    try:
        parse_input(model, given, "input")
    except UsageError as error:
        assert str(error).startswith("The input is not valid. Check ")


@settings(max_examples=40, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(
    st.sampled_from(GATE_HANDLERS),
    mutate_event({"step": "plan", "execution": "arn:aws:states:us-east-1:1:execution:x:y", "taskToken": "t"}),
    st.sampled_from(STEPS),
)
def test_any_unverified_invocation_is_rejected_without_writes(
    gate: GateHarness, module: Any, event: Any, step: str
) -> None:
    if isinstance(event, dict) and event.get("step") == "plan":
        event["step"] = step
    before = gate.harness.stored()
    gate.calls.recorded.clear()
    with pytest.raises(DriftwardenError):
        gate.call(module, event)
    assert gate.calls.writes == []
    assert gate.harness.stored() == before


@pytest.mark.parametrize("name", ["stack", "scheduledTime", "more"])
def test_parsing_memory_is_bounded(name: str) -> None:
    event = {**SCAN, name: ["x" * 100] * 20_000 if name == "more" else "x" * 2_000_000}
    size = len(json.dumps(event))
    tracemalloc.start()
    try:
        with nullcontext() if name == "scheduledTime" else pytest.raises(UsageError):
            parse_event(event, ENVIRONMENT)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 20 * size
