"""The planted canaries stay out of every output when CloudFormation deploys the stack."""

from collections.abc import Callable, Mapping

import pytest

from driftwarden.cli.output.formats import FORMATS
from tests.support.cloudformation.fake import FakeCloudFormation, use_physical_ids
from tests.support.leaks.canaries import make_canary, plant_canaries
from tests.support.leaks.harness import REGION, REPORTS_BUCKET, STACK, LeakHarness

Check = Callable[[Mapping[str, str]], None]
# The harness captures every object in the reports bucket, and so the acceptances too.
DRIFT = ("drift", STACK, "--source", "cloudformation", "--control-bucket", REPORTS_BUCKET, "--verbose")


@pytest.fixture
def planted(harness: LeakHarness, monkeypatch: pytest.MonkeyPatch) -> LeakHarness:
    plant_canaries(harness)
    del harness.resources["Elsewhere1"]  # Copies an attribute that only cdkd records.
    rows = {
        name: row for name, row in harness.resources.items() if isinstance(row, dict) and "properties" in row
    }
    stack = FakeCloudFormation(monkeypatch).deploy_state(STACK, rows)
    stack.description["Outputs"] = [{"OutputKey": "Url", "OutputValue": make_canary("output")}]
    stack.description["Parameters"].append(
        {"ParameterKey": "Unused", "ParameterValue": make_canary("unused")}
    )
    for name in rows:
        stack.add_event(name, dict.fromkeys(rows[name]["properties"], make_canary("event")))
    use_physical_ids(monkeypatch, "cc-api")
    monkeypatch.setenv("REVERTIBLE_STACKS", f'{{"{REGION}/cfn.{STACK}": {{}}}}')
    monkeypatch.setenv("CONTROL_BUCKET", REPORTS_BUCKET)
    return harness


def test_report_formats(planted: LeakHarness, assert_no_leaks: Check) -> None:
    outputs = {name: planted.run_cli(*DRIFT, "--format", name) for name in ("text", "json", *FORMATS)}
    assert all("Policy" in text for text in outputs.values())
    assert_no_leaks(outputs)


def test_revert_and_accept(planted: LeakHarness, assert_no_leaks: Check) -> None:
    outputs = {option: planted.run_cli(*DRIFT, option, "--yes") for option in ("--revert", "--accept")}
    stored = planted.read_new_objects()
    assert "InvalidRequest" in outputs["--revert"]
    assert any("acceptances/" in key for key in stored)
    assert_no_leaks(outputs | stored)


def test_scanner(planted: LeakHarness, assert_no_leaks: Check) -> None:
    outputs = planted.run_scanner(source="cloudformation")
    assert '"exitStatus": 1' in outputs["scan: answer"]
    assert_no_leaks(outputs)


def test_gate(planted: LeakHarness, assert_no_leaks: Check) -> None:
    steps = dict(planted.run_gate())
    assert '"results"' in steps["execute"]["execute: answer"]
    for outputs in steps.values():
        assert_no_leaks(outputs)
