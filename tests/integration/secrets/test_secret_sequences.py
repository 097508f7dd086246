"""After any sequence of deploys, edits and scans, no stored object, message or log has a secret.

Set SECRET_EXAMPLES for a longer run.
"""

import io
import os
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from datetime import UTC, datetime
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test

from driftwarden.core.errors import DriftwardenError
from runtime.function import logger
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.fake import History
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import MemoryAccount, Resource, build_policy, build_queue, build_role
from tests.support.notifications.digests import run_digest

__all__ = ["memory_environment"]

MARKER = "maple-lantern"
"""Each planted secret has it."""
NO_ECHO = {"Ref": "Value"}
DEPLOYS = {
    "succeeds": ("UPDATE_COMPLETE", "UPDATE_COMPLETE"),
    "fails before the resources": ("UPDATE_FAILED", ""),
    "fails in the resources": ("UPDATE_FAILED", "UPDATE_FAILED"),
    "runs before the resources": ("UPDATE_IN_PROGRESS", ""),
    "runs in the resources": ("UPDATE_IN_PROGRESS", "UPDATE_IN_PROGRESS"),
    "fails to roll back": ("UPDATE_ROLLBACK_FAILED", "UPDATE_FAILED"),
    "rolls back without the resources": ("UPDATE_ROLLBACK_COMPLETE", "UPDATE_COMPLETE"),
}
"""The stack's status, and that of the resources if they got the new values."""
FAULTS = (
    "DescribeStackEvents",
    "GetRole",
    "GetFunction",
    "GetObject snapshots/",
    "PutObject snapshots/",
    "GetObject findings/",
    "Decrypt",
    "Publish",
)
deploys = st.sampled_from(list(DEPLOYS))
faults = st.just("") | st.sampled_from(FAULTS)


def build_resources(value: Any) -> dict[str, Resource]:
    """Return a role and a function that have the value, unless it is None."""
    own = {"Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, "Action": "sts:AssumeRole"}
    variables = {"STAGE": "prod"}
    if value is not None:
        own["Condition"] = {"StringEquals": {"aws:PrincipalTag/team": value}}
        variables["UPSTREAM"] = value
    return {
        "Worker": build_role("worker", build_policy(**own)),
        "Till": ("AWS::Lambda::Function", "till", {"Environment": {"Variables": variables}}),
        "Orders": build_queue("orders"),
    }


class RecordingAccount(MemoryAccount):
    """Keeps every request, so that an object is checked even if a later request replaces it."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        self.outputs: list[str] = []

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        self.outputs.append(f"{operation} {request}")
        return super().call(operation, request)


class SecretMachine(RuleBasedStateMachine):
    """No scan runs before the first step, so the first one can meet any state.

    Attributes:
        deployed: What the last successful template declares: `NO_ECHO`, a plain text or None.
        live: The value that the role and the function have.
    """

    def __init__(
        self, monkeypatch: pytest.MonkeyPatch, leaks: Callable[[str, str], bool], totals: Counter[str]
    ) -> None:
        super().__init__()
        self.account = RecordingAccount(monkeypatch)
        self.log = io.StringIO()
        monkeypatch.setattr(logger.registered_handler, "stream", self.log)
        self.leaks = leaks
        self.totals = totals
        self.deployed: Any = None
        self.live: Any = None
        self.stack = self.account.deploy("Shop", **build_resources(None))

    @invariant()
    def no_output_has_a_secret(self) -> None:
        for output in (*self.account.outputs, self.log.getvalue()):
            assert not self.leaks(output, MARKER), output[:200]
            self.totals["masked outputs"] += "***" in output
        self.account.outputs.clear()
        self.log.seek(0)
        self.log.truncate()

    @initialize(has_secret=st.booleans(), outcome=deploys)
    def start_with_changed_template(self, has_secret: bool, outcome: str) -> None:
        """Only one of the two templates has the secret."""
        self.deploy(NO_ECHO if has_secret else None, "succeeds")
        self.deploy(None if has_secret else NO_ECHO, outcome)

    @rule(declared=st.sampled_from([NO_ECHO, "sales", None]), outcome=deploys)
    def deploy(self, declared: Any, outcome: str) -> None:
        status, resource_status = DEPLOYS[outcome]
        self.totals["deploys"] += 1
        self.account.get("Shop", "Orders").pop("tags", None)  # No scan need ever have seen a replaced secret.
        rows = deepcopy(self.stack.rows)
        template = self.deployed if "ROLLBACK" in status else declared
        parameters = {"Value": "****"} if template == NO_ECHO else {}
        self.account.api.deploy("Shop", build_resources(template), parameters=parameters)
        if resource_status:
            self.write_resources(declared, resource_status)
        else:
            self.stack.rows = rows
        self.stack.set_status(status)
        History(self.stack, "Orders").add_status(status)
        if outcome == "succeeds":
            self.deployed = declared

    def write_resources(self, declared: Any, status: str) -> None:
        self.live = recorded = declared
        if declared == NO_ECHO:
            self.live = f"{MARKER}-{4400 + self.totals['deploys']}"
            recorded = "****"
        for _, physical_id, properties in build_resources(self.live).values():
            self.account.resources[physical_id] = properties
        for name, (_, _, properties) in build_resources(recorded).items():
            History(self.stack, name).add(status, properties)

    @rule(fault=faults)
    def open_role(self, fault: str) -> None:
        """The finding shows the whole policy."""
        public = build_policy(Principal={"AWS": "*"}, Action="sts:AssumeRole")
        self.account.get("Shop", "Worker")["AssumeRolePolicyDocument"]["Statement"] += public["Statement"]
        self.scan("", fault)

    @rule(only=st.sampled_from(["", "Orders"]), fault=faults)
    def copy_value_to_tag(self, only: str, fault: str) -> None:
        self.account.get("Shop", "Orders")["tags"] = {"note": f"see {self.live}"}
        self.scan(only, fault)

    @rule()
    def install_again(self) -> None:
        self.account.objects.clear()

    @rule(only=st.sampled_from(["", "Worker", "Till", "Orders"]), fault=faults)
    def scan(self, only: str, fault: str) -> None:
        """Scan with the fault, and twice without. A later scan uses what an earlier one stored."""
        touched = [{"logicalId": only, "at": datetime.now(UTC).isoformat()}] if only else []
        for injected in (fault, "", ""):
            self.totals["scans"] += 1
            self.account.fault = injected
            self.account.api.errors = {injected: "Throttling"}
            with suppress(DriftwardenError):
                self.totals["alerts"] += len(self.account.scan("Shop", touched=touched))
            self.account.outputs.append(str(self.account.response))
            for key in [key for key in self.account.objects if key.startswith("running/")]:
                del self.account.objects[key]

    @rule()
    def send_digest(self) -> None:
        run_digest(self.account)

    @rule()
    def run_fleet(self) -> None:
        for _ in range(2):
            self.account.run_fleet()

    @rule(
        arguments=st.sampled_from(
            ["drift Shop --json", "explain Shop Worker --verbose", "explain Shop Till --json"]
        )
    )
    def run_command(self, arguments: str) -> None:
        result = invoke_cli_without_capsys(*arguments.split(), "--source", "cloudformation")
        self.account.outputs.append(result.output)


def test_no_output_has_a_secret_after_any_sequence(
    monkeypatch: pytest.MonkeyPatch, leaks: Callable[[str, str], bool]
) -> None:
    totals: Counter[str] = Counter()
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    run_state_machine_as_test(
        lambda: SecretMachine(monkeypatch, leaks, totals),  # type: ignore[arg-type]
        settings=settings(
            max_examples=int(os.environ.get("SECRET_EXAMPLES", "8")),
            stateful_step_count=12,
            derandomize=True,
            deadline=None,
            phases=[Phase.generate],
            suppress_health_check=list(HealthCheck),
        ),
    )
    print(dict(totals))
    assert totals["alerts"]
    assert totals["masked outputs"]
