"""A deployment that watches a CDK app with webhook subscriptions, and keeps all of its output."""

import io
import json
import re
from contextlib import suppress
from copy import deepcopy
from datetime import UTC, datetime
from typing import Any, Final

import pytest
from botocore.client import BaseClient

from driftwarden.core.errors import DriftwardenError
from process_change_events.handler import handler as process_changes
from runtime.function import logger
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import REGION, build_queue
from tests.support.notifications.digests import run_digest
from tests.support.notifications.pager import URGENT_TOPIC
from tests.support.scan.cloudtrail_records import build_record
from tests.support.ui.browser import Browser, open_every_page
from tests.support.ui.deployment import MemoryDeployment

TOKEN: Final = "Zq8xW2mN7pL4vR9t"
TOPIC: Final = f"arn:aws:sns:{REGION}:{ACCOUNT}:alarms"
URLS: Final = {
    "Open": f"https://events.pagerduty.com/integration/{TOKEN}/enqueue",
    "Accepted": f"https://hooks.slack.com/services/T0AAAAAAA/B0BBBBBBB/{TOKEN}",
    "Ignored": f"https://Ops:{TOKEN}@alerts.example.com/sns",
    "Clean": f"https://api.opsgenie.com/v1/json/cloudwatch?apiKey={TOKEN}",
}
"""Each subscription's URL, by what a test does with it."""
PUBLIC_IDS: Final = {name: f"AlarmsUrl36E3F21{number}" for number, name in enumerate(URLS)}
REAL_IDS: Final = {
    name: PUBLIC_IDS[name].replace("Url", re.sub("[^A-Za-z0-9]", "", url)) for name, url in URLS.items()
}
PATHS: Final = {name: f"Shop/Alarms/{url.replace('/', '--')}/Resource" for name, url in URLS.items()}
QUEUE: Final = "httpgatewayrequestsDeadLetterQueue1A2B3C4D"
"""The id of a queue in the construct `http-gateway-requests`. It only looks like a URL."""
STATE: Final = f"cdkd/Shop/{REGION}/state.json"
_RULES: Final = b'[[severity]]\npath = "RawMessageDelivery"\nlevel = "critical"\nreason = "pages"\n'


class Webhooks(MemoryDeployment):
    """The stack `Shop`, before its first scan. An edit of `RawMessageDelivery` pages.

    Attributes:
        sent: The operation and the parameters of each request to AWS.
        template: The stack's template.
        printed: The output of each command, and each page of the UI.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch, source: str, *, is_fleet: bool = False) -> None:
        super().__init__(monkeypatch)
        self.sent: list[tuple[str, dict[str, Any]]] = []
        self.printed: list[str] = []
        self.is_fleet = is_fleet
        self.source = source
        self._queued: list[str | bytes] = []
        self._log = io.StringIO()
        monkeypatch.setattr(logger.registered_handler, "stream", self._log)
        send = BaseClient._make_api_call

        def call(client: Any, operation: str, request: dict[str, Any]) -> Any:
            self.sent.append((operation, request))
            return self._respond(operation, request) or send(client, operation, request)

        monkeypatch.setattr(BaseClient, "_make_api_call", call)
        monkeypatch.setenv("EVENT_BUS", "default")
        monkeypatch.setenv("SECURITY_HUB", "true")
        monkeypatch.setenv("CHANGES_QUEUE", "changes")
        monkeypatch.setenv("URGENT_TOPIC_ARN", URGENT_TOPIC)
        if not is_fleet:
            name = "Shop" if source == "cdkd" else "cfn.Shop"
            monkeypatch.setenv("WATCHED_STACKS", json.dumps([f"{ACCOUNT}/{REGION}/{name}"]))
        self.fleet.table |= {"source": source}
        self._deploy()

    def _deploy(self) -> None:
        resources = {QUEUE: build_queue("Shop")}
        for name, url in URLS.items():
            properties = {"Endpoint": url, "Protocol": "https", "TopicArn": TOPIC}
            properties["RawMessageDelivery"] = "false"
            resources[REAL_IDS[name]] = ("AWS::SNS::Subscription", f"{TOPIC}:{name}", properties)
        self.watch("Shop", self.source, **resources)
        declared = {name: {"Type": item[0], "Properties": dict(item[2])} for name, item in resources.items()}
        for name, path in PATHS.items():
            declared[REAL_IDS[name]]["Metadata"] = {"aws:cdk:path": path}
        self.template: dict[str, Any] = {"Resources": declared}
        if self.is_fleet:
            del self._outputs["ShopStackScanTarget"]
            self._add_target("FleetScanTarget", "all", scanner_arn="scanner")

        if self.source == "cdkd":
            state = json.loads(self.account.objects[STATE])
            for name, path in PATHS.items():
                state["resources"][REAL_IDS[name]]["constructPath"] = path
            self.account.objects[STATE] = json.dumps(state).encode()
            self.account.objects["cdkd/_driftwarden/ignore.toml"] = _RULES
        else:
            self.account.api.stacks["Shop"].template = deepcopy(self.template)
            self.account.objects["ignore.toml"] = _RULES

    def _respond(self, operation: str, request: dict[str, Any]) -> dict[str, Any] | None:
        if operation == "SendMessage" and request["QueueUrl"] == "scans":
            self._queued.append(request["MessageBody"])
        if operation == "Invoke" and request.get("InvocationType") == "Event":
            self._queued.append(request["Payload"])
            return {"StatusCode": 202}
        if operation == "Publish" and request["TopicArn"] == URGENT_TOPIC:
            self.account.pager.receive(request)
            return {"MessageId": "1"}
        if operation == "PutEvents":
            return {"Entries": [{"EventId": "1"} for _ in request["Entries"]]}
        if operation not in ("GetSubscriptionAttributes", "SetSubscriptionAttributes"):
            return None
        if request["SubscriptionArn"] in self.account.denied:
            raise build_client_error("AuthorizationError")
        live = self.account.resources[request["SubscriptionArn"]]
        if operation == "SetSubscriptionAttributes":
            live[request["AttributeName"]] = request["AttributeValue"]
        return {"Attributes": dict(live)}

    def edit(self, *names: str, value: str = "true") -> None:
        for name in names:
            self.account.resources[f"{TOPIC}:{name}"]["RawMessageDelivery"] = value

    def scan_all(self) -> list[Alert]:
        """Wait for the next full scan, and return its alerts."""
        self.fleet.wait(25)  # A fleet reads each stack at least once a day.
        with self.enter_handler():
            if self.is_fleet:
                return self.fleet.run(0, is_scheduled=True)
            with suppress(DriftwardenError):
                self.account.scan("Shop", source=self.source, scheduledTime=datetime.now(UTC).isoformat())
        return self.fleet.receive_alerts()

    def send_change_event(self, name: str) -> None:
        """Run the change watcher for a write to a subscription, and then the scan that it starts."""
        self.fleet.wait(0.1)
        request = {"subscriptionArn": f"{TOPIC}:{name}", "attributeName": "RawMessageDelivery"}
        record = build_record("sns", "SetSubscriptionAttributes", request)
        record |= {"recipientAccountId": ACCOUNT, "eventTime": f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"}
        event = {"Records": [{"body": json.dumps({"account": ACCOUNT, "detail": record})}]}
        with self.enter_handler():
            process_changes(event, self.account._create_context())
            scan = {"source": self.source} | json.loads(self._queued.pop())
            self.account.handlers.scan(scan, self.account._create_context())
            self.fleet.wait(0.1)

    def run(self, *arguments: str) -> CliResult:
        result = invoke_cli_without_capsys(*arguments)
        self.printed.append(result.output)
        return result

    def find_id(self, name: str) -> str:
        """Return the id that `status` prints for the edit of a subscription."""
        (row,) = json.loads(self.run("status", "Shop", "--all", "--json").out)["stacks"]
        findings = (*row.get("findings", ()), *row.get("suppressed", ()))
        return next(str(item["id"]) for item in findings if item["logicalId"].endswith(PUBLIC_IDS[name][-8:]))

    def write_pages(self) -> None:
        """Send the digest, and write the status and history pages."""
        with self.enter_handler():
            run_digest(self.account)
        self.fleet.receive_alerts()

    def show_everything(self) -> None:
        """Write the pages, run the commands that only read, and open each page of the UI."""
        self.write_pages()
        for command in (
            "status --all",
            "status --all --json",
            "history",
            "history --json",
            "history --format csv",
            "history --search Alarms",
            "revert list",
            f"rules show --source {self.source}",
        ):
            result = self.run(*command.split())
            assert "error:" not in result.err, result.output
        for page in open_every_page(Browser()):
            assert page.status < 500, page.text
            self.printed.append(page.html.replace("<wbr>", ""))

    def list_outputs(self) -> list[str]:
        """Return all that was printed, logged or sent to AWS, except cdkd's own state."""
        sent = [f"{name} {request}" for name, request in self.sent if request.get("Key") != STATE]
        return [*sent, *self.printed, self._log.getvalue()]

    def forget_outputs(self) -> None:
        self.sent.clear()
        self.printed.clear()
        self._log.seek(0)
        self._log.truncate()
