"""A deployment with change events, whose own S3 and KMS requests a test can deny."""

import json
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final

import pytest

from driftwarden.core.errors import DriftwardenError
from tests.support.memory import cloudtrail_fleet, memory_fleet
from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.memory_aws import ROLE, build_client_error
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import REGION, build_policy, build_queue, build_security_group
from tests.support.memory.unmanaged import MALLORY, CreationAccount, CreationFleet

SECRET: Final = "ghp_" + "Zx81" * 9
"""Each denial has it in its message."""
_LISTED_SETTINGS: Final = {"source": "cloudformation", "scanIntervalMinutes": 75}


class DeniedStorage(CreationFleet):
    """An hourly fleet or listed stack, before its first scan. `deploy` creates the stack Shop.

    Attributes:
        denied: A request is denied if `Operation key` starts with one of these.
        denied_function: `scanner`, `coordinator` or `watcher`, if only that function is denied.
        requests: `Operation key` of each request.
        failed_functions: Those that have raised an error, which triggers a CloudWatch alarm.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *, is_listed: bool = False) -> None:
        CloudTrailFleet.__init__(self, CreationAccount(monkeypatch), monkeypatch, has_events=True)
        self.denied: tuple[str, ...] = ()
        self.denied_function = ""
        self.requests: set[str] = set()
        self.failed_functions: set[str] = set()
        self._is_listed = is_listed
        self._function = ""
        self._invocations: list[dict[str, Any]] = []
        monkeypatch.setattr(self.account, "_check_fault", self._check_request)
        for owner, name, function in (
            (self.account.handlers, "scan", "scanner"),
            (self.account.handlers, "coordinate", "coordinator"),
            (memory_fleet, "coordinate", "coordinator"),
            (cloudtrail_fleet, "process_changes", "watcher"),
        ):
            monkeypatch.setattr(owner, name, self._wrap(getattr(owner, name), function))
        if is_listed:
            monkeypatch.setenv("WATCHED_FLEETS", "[]")
            monkeypatch.setenv("WATCHED_STACKS", json.dumps([f"/{REGION}/cfn.Shop"]))

    def deploy(self) -> None:
        function = {"Role": ROLE, "Environment": {"Variables": {"API_TOKEN": "placeholder"}}}
        self.account.deploy(
            "Shop",
            Queue=build_queue("orders"),
            Group=build_security_group("sg-1"),
            Function=("AWS::Lambda::Function", "worker", function),
        )

    def run_hours(self, hours: int = 2) -> list[Alert]:
        for _ in range(hours):
            self._wait_minutes(60)
            schedule = {"scheduledTime": datetime.now(UTC).isoformat()}
            if self._is_listed:
                self._scan_listed({"stack": "Shop", "region": REGION, **schedule})
                continue
            with suppress(DriftwardenError):
                self.account.run_fleet(fleet=self.table, executionInput=schedule, **self.fields)
        return self.receive_alerts()

    def open_port(self) -> None:
        """Make a critical edit that starts no scan."""
        rule = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
        self.account.get("Shop", "Group")["SecurityGroupIngress"].append(rule)
        self.record_writes(ec2="AuthorizeSecurityGroupIngress")

    def set_token(self, token: str) -> None:
        """Make an edit whose value is masked."""
        self.account.get("Shop", "Function")["Environment"] = {"Variables": {"API_TOKEN": token}}
        self.record_writes(**{"lambda": "UpdateFunctionConfiguration20150331v2"})

    def publish_queue_briefly(self) -> None:
        """Make a critical edit that only the scan of its change event can find."""
        url = build_queue("orders")[1]
        for policy in (json.dumps(build_policy(Principal="*", Action="sqs:*", Resource="*")), ""):
            self.account.resources[url] = {"VisibilityTimeout": 30} | ({"Policy": policy} if policy else {})
            self.log(MALLORY, "sqs:SetQueueAttributes", {"queueUrl": url, "attributes": {"Policy": policy}})
            self._wait_minutes(3)

    def _wait_minutes(self, minutes: int) -> None:
        self.wait_until(datetime.now(UTC) + timedelta(minutes=minutes))
        while self._invocations:
            self._scan_listed(self._invocations.pop(0))

    def _scan_listed(self, event: dict[str, Any]) -> None:
        self.account.handlers.scan(event | _LISTED_SETTINGS, self.account._create_context())

    def _wrap(self, handler: Callable[[Any, Any], Any], function: str) -> Callable[[Any, Any], Any]:
        def invoke(event: Any, context: Any) -> Any:
            self._function = function
            try:
                return handler(event, context)
            except DriftwardenError:
                self.failed_functions.add(function)
                if function == "coordinator" and "step" in event:
                    raise  # Only this stops a run.
                return {}

        return invoke

    def _check_request(self, operation: str, request: dict[str, Any]) -> None:
        if operation == "Invoke":
            self._invocations.append(json.loads(request["Payload"]))
        text = f"{operation} {request.get('Key', request.get('Prefix', ''))}"
        self.requests.add(text)
        if text.startswith(self.denied) and self.denied_function in ("", self._function):
            raise build_client_error("AccessDenied", operation, message=f"Not authorized: {SECRET}")
