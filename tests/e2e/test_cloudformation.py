"""A CDK app that the CDK CLI deploys, watched with IAM enforced in an account without a cdkd bucket."""

import json
from collections.abc import Callable, Iterator

import pytest

from scripts.emulator.deployment import Deployment
from scripts.emulator.orders import ORDERS, PARTNER_SECRET, deploy_orders, get_variables, set_variables
from scripts.emulator.server import Emulator
from tests.support.e2e.email_only import respond_from_email
from tests.support.e2e.fleet import run_fleet
from tests.support.e2e.gate import GateDriver


@pytest.fixture(scope="module")
def gate(deployed: Callable[[Emulator], Deployment]) -> Iterator[GateDriver]:
    with Emulator() as emulator:
        Deployment(emulator).bootstrap()
        deploy_orders(emulator)
        yield GateDriver(emulator=emulator, deployment=deployed(emulator))


def assert_quiet(gate: GateDriver) -> None:
    result = gate.run_cli("scan", ORDERS)
    assert result.status == 0, result.output
    assert result.out.count("no drift detected") == 2, "one line for the stack, one for its nested stack"


def test_update_is_quiet_and_an_edit_is_reverted_after_approval(gate: GateDriver) -> None:
    assert_quiet(gate)
    deploy_orders(gate.emulator, release=2)
    assert_quiet(gate)

    deployed = get_variables(gate.emulator)
    set_variables(gate.emulator, LOG_LEVEL=f"debug {PARTNER_SECRET}")
    assert gate.deployment.scan(ORDERS)["exitStatus"] == 1
    alert = gate.deployment.wait_for_alerts({ORDERS})[ORDERS]
    assert [finding["path"] for finding in alert.body["findings"]] == ["Environment.Variables.LOG_LEVEL"]

    run = gate.open(ORDERS, findings=[alert.body["findings"][0]["id"]])
    assert get_variables(gate.emulator) != deployed
    gate.decide(run, "approve")
    assert gate.wait_for_execution(run.execution)["status"] == "SUCCEEDED"
    assert get_variables(gate.emulator) == deployed

    assert gate.deployment.scan(ORDERS)["exitStatus"] == 0
    assert gate.deployment.wait_for_alerts({ORDERS})[ORDERS].kind == "resolved"
    outputs = [
        alert.raw,
        gate.deployment.dump_reports_bucket(),
        gate.deployment.dump_logs(),
        gate.dump_histories(),
    ]
    assert PARTNER_SECRET not in "".join([*outputs, *(item.raw for item in gate.notifications)])


def test_on_call_responds_with_only_the_email(gate: GateDriver) -> None:
    respond_from_email(gate, ORDERS, "order-worker", lambda: gate.deployment.scan(ORDERS))


def test_scanner_uses_a_value_accepted_in_the_cli(gate: GateDriver) -> None:
    set_variables(gate.emulator, LOG_LEVEL="warning")
    accepted = gate.run_cli("drift", ORDERS, "--accept", "--yes")
    assert accepted.status == 0, accepted.output
    assert gate.deployment.scan(ORDERS)["exitStatus"] == 0


def test_fleet_scans_a_stack_of_driftwarden_and_skips_the_listed_app(gate: GateDriver) -> None:
    totals = json.loads(run_fleet(gate.emulator, "templates")["output"])["totals"]
    assert (totals["stacks"], totals["notScanned"]) == (1, 0)
