"""Synthesize a deployment with one fleet, and run its state machine on the emulator."""

import hashlib
import json
import time
from pathlib import Path
from typing import Any, Final

import pytest

from scripts.emulator.deployment import Deployment
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.support.workers import build_once

CONFIGURATION: Final = """
[defaults]
schedule = "rate(1 day)"
alert_subscriptions = ["arn:aws:sqs:us-east-1:000000000000:on-call-inbox"]
alert_owners = { "platform" = ["arn:aws:sqs:us-east-1:000000000000:on-call-inbox"] }

[[fleets]]
name = "everything"
source = "cdkd"
owner = "platform"
secrets = ["arn:aws:secretsmanager:us-east-1:000000000000:secret:shop/database"]
"""


def synthesize_fleet(
    factory: pytest.TempPathFactory, emulator: Emulator, configuration: str = CONFIGURATION
) -> Path:
    """Return the cloud assembly of a configuration, which is synthesized once per test run."""

    def make(folder: Path) -> None:
        folder.with_suffix(".toml").write_text(configuration)
        Deployment(emulator).synthesize(folder, folder.with_suffix(".toml"))

    return build_once(factory, f"fleet-{hashlib.sha256(configuration.encode()).hexdigest()[:8]}", make)


def run_fleet(
    emulator: Emulator, name: str = "everything", *, is_scheduled: bool = False, timeout_seconds: float = 300
) -> dict[str, Any]:
    """Start the fleet's state machine and return the finished execution."""
    states = emulator.client("stepfunctions")
    arn = f"arn:aws:states:{REGION}:{ACCOUNT}:stateMachine:Driftwarden-fleets-{name}"
    request = json.dumps({"scheduledTime": "2026-01-01T00:00:00Z"} if is_scheduled else {})
    execution = states.start_execution(stateMachineArn=arn, input=request)["executionArn"]
    deadline = time.monotonic() + timeout_seconds
    while (found := states.describe_execution(executionArn=execution))["status"] == "RUNNING":
        assert time.monotonic() < deadline, emulator.read_log()
        time.sleep(1)
    return dict(found)
