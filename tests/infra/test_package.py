"""The installed package works in a third-party CDK app."""

from __future__ import annotations

import importlib.util
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

# Import before the CDK: this selects the Node.js binary.
import infra  # noqa: F401
from driftwarden.core.errors import ConfigurationError

pytestmark = pytest.mark.slow

DIST = Path(__file__).resolve().parents[2] / "scripts" / "dist.py"


@pytest.fixture(scope="module")
def sources(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The staged sources of the distribution."""
    spec = importlib.util.spec_from_file_location("dist", DIST)
    assert spec
    assert spec.loader
    dist: Any = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(dist)
    folder = tmp_path_factory.mktemp("package")
    dist.stage(folder)
    return folder / "functions"


def run(program: Path, sources: Path, out: Path) -> subprocess.CompletedProcess[str]:
    """Run a CDK app outside the checkout, without bundling."""
    cdk_environment = {
        "CDK_OUTDIR": str(out),
        "CDK_CONTEXT_JSON": json.dumps({"aws:cdk:bundling-stacks": []}),
        # Validation is slow and only produces warnings.
        "CDK_VALIDATION": "false",
    }
    environment = {**os.environ, **cdk_environment, "PYTHONPATH": str(sources)}
    command = [sys.executable, "-c", program.read_text(encoding="utf-8")]
    return subprocess.run(command, env=environment, cwd=out, capture_output=True, text=True, check=False)


def test_example_app_synthesizes(sources: Path, tmp_path: Path) -> None:
    result = run(sources / "driftwarden_cdk" / "examples" / "in_your_app.py", sources, tmp_path)
    assert result.returncode == 0, result.stderr
    resources = json.loads((tmp_path / "Operations.template.json").read_text())["Resources"]
    functions = [r["Properties"] for r in resources.values() if r["Type"] == "AWS::Lambda::Function"]
    scans = [f["Description"] for f in functions if f["Handler"] == "scan_stack.handler.handler"]
    assert sorted(scans) == [
        "Driftwarden: scans Billing in us-east-1",
        "Driftwarden: scans Shop in eu-central-1",
        "Driftwarden: scans the stacks of fleets",
    ]
    machines = [r for r in resources.values() if r["Type"] == "AWS::StepFunctions::StateMachine"]
    assert {m["Properties"]["StateMachineName"] for m in machines} == {
        f"Operations-{name}" for name in ("revert", "run", "remind", "decide", "fleets-previews")
    }
    (watcher,) = (f for f in functions if f["Handler"] == "process_change_events.handler.handler")
    assert "WriterRole" in json.dumps(watcher["Environment"]["Variables"]["OWN_ROLES"]), "ignores reverts"
    tagged = {tag["Value"] for f in functions for tag in f["Tags"] if tag["Key"] == "application"}
    assert tagged == {"driftwarden"}


def test_gate_requires_revertible_stack() -> None:
    import aws_cdk as cdk

    from infra.library import ApprovalGate, DriftScanner, WatchedStack

    stack = cdk.Stack(cdk.App(context={"aws:cdk:bundling-stacks": []}), "Mine")
    shop = WatchedStack(name="Shop", region="us-east-1")
    scanner = DriftScanner(stack, "Drift", stacks=[shop])
    with pytest.raises(ConfigurationError, match="No stack of Mine/Drift allows reverts"):
        ApprovalGate(stack, "Gate", scanner=scanner)


def test_chat_topic_keeps_its_logical_id_when_only_a_fleet_uses_it() -> None:
    import aws_cdk as cdk

    from infra.library import DriftScanner, FleetScanner, ScheduledFleet

    stack = cdk.Stack(cdk.App(context={"aws:cdk:bundling-stacks": []}), "Mine")
    fleet = ScheduledFleet(name="all", role_arns=["arn:aws:iam::444455556666:role/reader"], chat=True)
    FleetScanner(stack, "Fleets", scanner=DriftScanner(stack, "Drift"), fleets=[fleet])
    assert stack.node.find_child("Drift").node.try_find_child("Chat")


def test_package_includes_all_handlers(sources: Path) -> None:
    packaged = {path.parent.name for path in (sources / "driftwarden_cdk" / "functions").glob("*/handler.py")}
    assert packaged == {path.parent.name for path in (DIST.parents[1] / "functions").glob("*/handler.py")}
