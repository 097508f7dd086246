"""A listed stack whose scans a test can interrupt at any request to the reports bucket."""

import json
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from datetime import timedelta
from typing import Any, Final

import pytest

from driftwarden.core.errors import PublishError
from tests.support import clock
from tests.support.memory.memory_aws import ROLE, build_client_error
from tests.support.memory.tool_estate import MemoryAccount, build_queue, build_security_group

SSH: Final = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}


class InterceptedStack:
    """The stack Shop after its first scan, with a `Queue`, a `Group`, and a `Function` with a hidden value.

    Attributes:
        intercept: Gets `Operation key` before each request to the reports bucket.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        self.account = MemoryAccount(monkeypatch)
        self.intercept: Callable[[str], None] = lambda _: None
        monkeypatch.setattr(self.account, "_check_fault", self._check_request)
        self.deploy("Plum main")
        assert self.scan() == []

    def deploy(self, table: str, **function: Any) -> None:
        """Update the function. The other resources keep their edits."""
        live = {key: value for key, value in self.account.resources.items() if key != "worker"}
        function |= {"Role": ROLE, "Environment": {"Variables": {"TABLE": table}}}
        clock.advance(timedelta(seconds=10))
        self.account.deploy(
            "Shop",
            Queue=build_queue("orders"),
            Group=build_security_group("sg-1"),
            Function=("AWS::Lambda::Function", "worker", function),
        )
        self.account.resources |= live

    def set_table(self, table: str) -> None:
        self.account.get("Shop", "Function")["Environment"]["Variables"]["TABLE"] = table

    def set_port(self, *, is_open: bool) -> None:
        self.account.get("Shop", "Group")["SecurityGroupIngress"][1:] = [SSH] * is_open

    def scan(self, after: timedelta = timedelta(minutes=20)) -> list[str]:
        """Scan, and return the headlines of its alerts. The scan may fail to store something."""
        clock.advance(after)
        sent = len(self.account.messages)
        with suppress(PublishError):
            self.account.scan("Shop", undeclared="drift")
        return [json.loads(message["sqs"])["headline"] for message in self.account.messages[sent:]]

    def fail(self, start: str, code: str = "InternalError") -> None:
        """Let each request fail that starts with this, until `recover`."""

        def intercept(request: str) -> None:
            if request.startswith(start):
                raise build_client_error(code)

        self.intercept = intercept

    def recover(self) -> None:
        self.intercept = lambda _: None

    def read(self, prefix: str, suffix: str = ".json") -> Any:
        objects = self.account.objects
        (key,) = (key for key in objects if key.startswith(prefix) and key.endswith(suffix))
        return json.loads(objects[key])

    def get_states(self) -> dict[str, str]:
        """Return the stored state of each finding, by logical id."""
        return {item["logicalId"]: item["state"] for item in self.read("findings/")["findings"]}

    def list_alerted(self) -> set[str]:
        """Return the logical ids that an alert about drift has reported."""
        alerts = (json.loads(message["sqs"]) for message in self.account.messages)
        entries = (
            item
            for alert in alerts
            for item in (*alert["findings"], *alert["unverified"], *alert["transient"])
        )
        return {item["logicalId"] for item in entries if item.get("update")}

    def checkpoint(self) -> Callable[[], None]:
        """Return a function that restores the buckets, the stack and its resources, and clears the alerts."""
        account = self.account
        saved = deepcopy((account.objects, account.resources, account.api.stacks))

        def restore() -> None:
            account.objects, account.resources, account.api.stacks = deepcopy(saved)
            account.messages.clear()
            self.recover()

        return restore

    def _check_request(self, operation: str, request: dict[str, Any]) -> None:
        if request.get("Bucket") == "reports":
            self.intercept(f"{operation} {request.get('Key', '')}")
