"""Deploy Driftwarden's infrastructure to the emulator and read its outputs."""

import json
import re
import subprocess
import time
from collections.abc import Container, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from driftwarden.core.stacks import StackId, StackRef
from driftwarden.storage.keys import build_latest_key
from scripts.emulator.assembly import install, pack
from scripts.emulator.server import ACCOUNT, REGION, ROOT, Emulator

CONFIGURATION: Final = Path(__file__).with_name("watched-stacks.toml")
STACK: Final = "Driftwarden"
_TIMEOUT_SECONDS: Final = 150.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Alert:
    """An alert as a subscribed queue received it."""

    stacks: list[str]
    kind: str
    body: dict[str, Any]
    raw: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Notification:
    """An approval gate notification as a subscribed queue received it."""

    subject: str
    body: dict[str, Any]
    raw: str


class Deployment:
    """The deployed stack, and a queue that is subscribed to its alerts."""

    def __init__(self, emulator: Emulator) -> None:
        self._emulator = emulator
        self.alerts_queue = ""
        self.urgent_queue = ""
        self.approvals_queue = ""
        self.outputs: dict[str, str] = {}

    def synthesize(self, folder: Path, configuration: Path = CONFIGURATION) -> None:
        """Synthesize the cloud assembly for a configuration file."""
        configured = ("-c", "target=local", "-c", f"config={configuration}")
        # Template validation is covered by `tests/integration/infra`.
        run_cdk(self._emulator, "synth", "--quiet", "--no-validation", "--output", str(folder), *configured)
        pack(folder)

    def install(self, assembly: Path) -> None:
        """Deploy a cloud assembly without the CDK CLI."""
        self.create_inboxes()
        install(assembly, self._emulator)
        (stack,) = self._emulator.client("cloudformation").describe_stacks(StackName=STACK)["Stacks"]
        self.outputs = {output["OutputKey"]: output["OutputValue"] for output in stack["Outputs"]}

    def bootstrap(self) -> None:
        """Prepare the account for `cdk deploy`."""
        run_cdk(self._emulator, "bootstrap", f"aws://{ACCOUNT}/{REGION}", directory=self._emulator.folder)

    def scan_every_minute(self, stacks: Container[str]) -> None:
        """Set the schedules of these stacks to one scan per minute."""
        client = self._emulator.client("scheduler")
        for listed in client.list_schedules()["Schedules"]:
            found = client.get_schedule(Name=listed["Name"], GroupName=listed["GroupName"])
            if json.loads(found["Target"]["Input"]).get("stack") in stacks:
                kept = {key: found[key] for key in ("Name", "GroupName", "FlexibleTimeWindow", "Target")}
                client.update_schedule(**kept, ScheduleExpression="rate(1 minute)")

    def wait_for_alerts(self, stacks: set[str]) -> dict[str, Alert]:
        """Wait for an alert on each stack, and return the first alert per stack."""
        found: dict[str, Alert] = {}
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while missing := stacks - found.keys():
            for text in self._wait_for_messages(self.alerts_queue, deadline, f"alerts on {missing}"):
                alert = _parse_alert(text)
                found = dict.fromkeys(alert.stacks, alert) | found
        return found

    def wait_for_page(self, stack: str) -> dict[str, Any]:
        """Wait for a page about a stack, and return its alarm notification."""
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while True:
            for text in self._wait_for_messages(self.urgent_queue, deadline, f"a page on {stack}"):
                alarm: dict[str, Any] = json.loads(json.loads(text)["Message"])
                if stack in alarm["AlarmName"]:
                    return alarm

    def _wait_for_messages(self, queue: str, deadline: float, expected: str) -> list[str]:
        sqs = self._emulator.client("sqs")
        while time.monotonic() < deadline:
            response = sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=2, MaxNumberOfMessages=10)
            messages = response.get("Messages", [])
            for message in messages:
                sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
            if messages:
                return [message["Body"] for message in messages]
        raise RuntimeError(f"{expected} did not arrive: {self._emulator.read_log()}")

    def receive_notifications(self) -> list[Notification]:
        """Return the notifications sent to approvers since the previous call."""
        sqs = self._emulator.client("sqs")
        found: list[Notification] = []
        while messages := sqs.receive_message(QueueUrl=self.approvals_queue, MaxNumberOfMessages=10).get(
            "Messages"
        ):
            for message in messages:
                sqs.delete_message(QueueUrl=self.approvals_queue, ReceiptHandle=message["ReceiptHandle"])
                envelope = json.loads(message["Body"])
                body = json.loads(envelope["Message"])
                found.append(Notification(subject=envelope["Subject"], body=body, raw=message["Body"]))
        return found

    def scan(self, stack: str, **overrides: Any) -> dict[str, Any]:
        """Invoke a stack's scanner and return its response. Wait for a running scan, as after a revert."""
        event = {"stack": stack, "region": REGION, **overrides}
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while True:
            response = self._emulator.client("lambda").invoke(
                FunctionName=self.find_scanner(stack), Payload=json.dumps(event).encode()
            )
            result = dict(json.loads(response["Payload"].read()))
            if "is running" not in result.get("skipped", "") or time.monotonic() > deadline:
                return result
            time.sleep(1)

    def send_digest(self) -> dict[str, Any]:
        """Invoke the digest function synchronously and return its response."""
        return self._invoke("DigestFunctionArn")

    def write_pages(self) -> dict[str, Any]:
        """Invoke the page function synchronously and return its response."""
        return self._invoke("PageFunctionArn")

    def _invoke(self, output: str) -> dict[str, Any]:
        response = self._emulator.client("lambda").invoke(FunctionName=self.outputs[output], Payload=b"{}")
        return dict(json.loads(response["Payload"].read()))

    def find_scanner(self, stack: str) -> str:
        """Return the name of a stack's scanner function."""
        pages = self._emulator.client("lambda").get_paginator("list_functions").paginate()
        found = [f["FunctionName"] for page in pages for f in page["Functions"]]
        (name,) = (item for item in found if re.search(f"-Scan(cfn)?{stack}", item))
        return str(name)

    def get_latest_report(self, stack: str, region: str = REGION, account: str = ACCOUNT) -> dict[str, Any]:
        """Wait for a stack's latest S3 report and return it. `stack` is its qualified name."""
        s3 = self._emulator.client("s3")
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while True:
            try:
                key = build_latest_key(StackId.from_ref(StackRef.from_qualified_name(stack, region), account))
                found = s3.get_object(Bucket=self.outputs["ReportsBucket"], Key=key)
                return dict(json.loads(found["Body"].read()))
            except s3.exceptions.NoSuchKey:
                if time.monotonic() > deadline:
                    raise
                time.sleep(1)

    @contextmanager
    def lift_bucket_policy(self) -> Iterator[None]:
        """Briefly remove the reports bucket's policy, which denies some objects even to administrators."""
        s3, bucket = self._emulator.client("s3"), self.outputs["ReportsBucket"]
        policy = s3.get_bucket_policy(Bucket=bucket)["Policy"]
        s3.delete_bucket_policy(Bucket=bucket)
        try:
            yield
        finally:
            s3.put_bucket_policy(Bucket=bucket, Policy=policy)

    def load_all_objects(self) -> dict[str, str]:
        """Return the text of each object in the reports bucket, by key."""
        s3, bucket = self._emulator.client("s3"), self.outputs["ReportsBucket"]
        texts = {}
        with self.lift_bucket_policy():
            for page in s3.get_paginator("list_objects_v2").paginate(Bucket=bucket):
                for key in (item["Key"] for item in page.get("Contents", ())):
                    # A scheduled scan can delete its lease after the listing.
                    with suppress(s3.exceptions.NoSuchKey):
                        texts[key] = s3.get_object(Bucket=bucket, Key=key)["Body"].read().decode()
        return texts

    def dump_reports_bucket(self) -> str:
        """Return all objects in the reports bucket as one string."""
        return "\n".join(self.load_all_objects().values())

    def dump_logs(self) -> str:
        """Return the logs of all functions as one string."""
        logs = self._emulator.client("logs")
        groups = [g["logGroupName"] for g in logs.describe_log_groups()["logGroups"]]
        lines: list[str] = []
        for group in groups:
            events = logs.filter_log_events(logGroupName=group).get("events", [])
            lines.extend(event["message"] for event in events)
        return "\n".join(lines)

    def create_inboxes(self) -> None:
        """Create the queues that receive alerts and approval requests."""
        self.alerts_queue = self._emulator.create_inbox("on-call-inbox")
        self.urgent_queue = self._emulator.create_inbox("pager-inbox")
        self.approvals_queue = self._emulator.create_inbox("approvers-inbox")


def run_cdk(emulator: Emulator, *arguments: str, directory: Path = ROOT / "infra") -> None:
    """Run the CDK CLI against the emulator."""
    result = subprocess.run(
        [str(ROOT / ".tools" / "cdk"), *arguments],
        cwd=directory,
        env=emulator.environment | {"CDK_DISABLE_CLI_TELEMETRY": "true"},
        capture_output=True,
        text=True,
        check=False,
    )
    if result.returncode:
        raise RuntimeError(f"cdk {arguments[0]} failed: {result.stderr[-4000:]} {result.stdout[-2000:]}")


def _parse_alert(text: str) -> Alert:
    body = json.loads(json.loads(text)["Message"])
    stacks = [name for group in body.get("stacks", ()) for name in group["names"]]
    return Alert(stacks=list(dict.fromkeys(stacks)), kind=body["kind"], body=body, raw=text)
