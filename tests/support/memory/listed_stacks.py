"""Listed stacks in the in-memory account, whose requests a test can make fail."""

from collections.abc import Iterable
from datetime import UTC, datetime
from typing import Any, Final

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import REGION, MemoryAccount, build_queue, build_security_group
from tests.support.notifications.digests import run_digest
from tests.support.notifications.pager import URGENT_TOPIC
from tests.support.scan.cloudtrail_records import build_record, build_role_session

NAMES: Final = ("Billing", "Search", "Shop")
SETTINGS: Final = {
    "source": "cloudformation",
    "scanIntervalMinutes": 75,
    "urgentTopicArn": URGENT_TOPIC,
}
UNAVAILABLE: Final = build_client_error("Unavailable", "DescribeStacks", message="Try later", status=503)


class ListedStacks:
    """Stacks with a queue and a security group each, after their first scan.

    Attributes:
        errors: What CloudFormation raises for the requests about a stack, by its name.
        faults: What a service raises for the requests that contain a text, by that service and text.
        topics: The name of the topic of each published message.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch, names: Iterable[str] = NAMES) -> None:
        self.names = list(names)
        self.errors: dict[str, Exception] = {}
        self.faults: dict[tuple[str, str], Exception] = {}
        self.topics: list[str] = []
        self.account = MemoryAccount(monkeypatch)
        self.clock = CloudTrailFleet(self.account, monkeypatch, has_events=False)
        monkeypatch.setattr("time.sleep", lambda _: None)
        self._inject_errors(monkeypatch)
        for name in self.names:
            self.redeploy(name)
        assert self.scan() == []

    def redeploy(self, name: str) -> None:
        self.account.deploy(name, Queue=build_queue(name), Group=build_security_group(f"sg-{name}"))

    def scan(self, *names: str, hours: float = 1, **settings: Any) -> list[Alert]:
        """Wait, run the scheduled scans of these stacks or of all, and return the alerts."""
        self.clock.wait(hours)
        for name in names or self.names:
            event = {"stack": name, "region": REGION, "scheduledTime": datetime.now(UTC).isoformat()}
            self.account.handlers.scan(event | SETTINGS | settings, self.account._create_context())
        self.clock.wait(0.1)
        return [alert for alert in self.clock.receive_alerts() if alert["topic"] == "alerts"]

    def fail(self, *names: str, error: Exception = UNAVAILABLE) -> None:
        self.errors = dict.fromkeys(names, error)

    def set_timeout(self, name: str, seconds: int, role: str) -> None:
        """Make a medium edit."""
        self.account.get(name, "Queue")["VisibilityTimeout"] = seconds
        request = {"queueUrl": build_queue(name)[1], "attributes": {"VisibilityTimeout": str(seconds)}}
        self._log(build_record("sqs", "SetQueueAttributes", request), role)

    def set_port(self, name: str, role: str, *, is_open: bool = True, service: str = "") -> None:
        """Make or undo a high edit: the rule for SSH from one address."""
        rules = self.account.get(name, "Group")["SecurityGroupIngress"]
        operation = "RevokeSecurityGroupIngress"
        del rules[1:]
        if is_open:
            operation = "AuthorizeSecurityGroupIngress"
            rules.append({"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "203.0.113.7/32"})
        ranges = {"items": [{"cidrIp": "203.0.113.7/32"}]}
        logged = {"ipProtocol": "tcp", "fromPort": 22, "toPort": 22, "ipRanges": ranges}
        request = {"groupId": f"sg-{name}", "ipPermissions": {"items": [logged]}}
        self._log(build_record("ec2", operation, request), role, service)

    def alert_on_every_scan(self) -> None:
        self.account.objects["ignore.toml"] = b"[alerts]\nevery_scan = true\n"
        self.scan()

    def send_digest(self) -> Alert | None:
        digests = run_digest(self.account)
        self.clock.receive_alerts()
        return next(iter(digests), None)

    def _log(self, record: dict[str, Any], role: str, service: str = "") -> None:
        identity = build_role_session(role, ACCOUNT)
        if service:
            identity["invokedBy"] = f"{service}.amazonaws.com"
        self.clock.log_write(record | {"userIdentity": identity})

    def _inject_errors(self, monkeypatch: pytest.MonkeyPatch) -> None:
        send = BaseClient._make_api_call

        def call(client: Any, operation: str, request: dict[str, Any]) -> Any:
            if error := self.errors.get(request.get("StackName", "")):
                raise error.with_traceback(None)
            for (service, text), fault in self.faults.items():
                if service == client.meta.service_model.service_name and text in f"{operation} {request}":
                    raise fault.with_traceback(
                        None
                    )  # A shared error would collect the frames of all requests.
            if operation == "Publish":
                self.topics.append(request["TopicArn"].rpartition(":")[2])
            return send(client, operation, request)

        monkeypatch.setattr(BaseClient, "_make_api_call", call)


def list_kinds(alerts: list[Alert]) -> list[str]:
    return [f"{alert['kind']} {alert['change']}" for alert in alerts]


def deny(reason: str = "with an explicit deny in a service control policy") -> ClientError:
    return build_client_error("AccessDenied", "Read", message=f"Not authorized {reason}")


LOCK_OUT: Final = deny("with an explicit deny in a resource-based policy")
