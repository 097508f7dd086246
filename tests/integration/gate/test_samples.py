"""Tests that the handlers accept the sample inputs in `events/`."""

import json
from typing import Any

import pytest

from driftwarden.core.errors import UnknownPlan
from tests.support.gate.harness import GateHarness
from tests.support.paths import ROOT

EVENTS = ROOT / "events"


def _load_sample(name: str) -> dict[str, Any]:
    loaded: dict[str, Any] = json.loads((EVENTS / f"{name}.json").read_text(encoding="utf-8"))
    return loaded


@pytest.mark.parametrize("name", ["revert-request", "revert-findings"])
def test_a_request_for_a_revert_is_planned(gate: GateHarness, name: str) -> None:
    gate.drift()
    request = _load_sample(name)
    plan = gate.plan(**request)
    assert (plan["outcome"], plan["requestedBy"]) == ("planned", request["requestedBy"])


@pytest.mark.parametrize("name", ["decide-approve", "decide-reject"])
def test_sample_decision_is_valid(gate: GateHarness, name: str) -> None:
    sample = _load_sample(name)
    with pytest.raises(UnknownPlan, match=sample["planId"]):
        gate.decide(sample, sample["decision"])
