"""Deploy Driftwarden's infrastructure to the emulator and read its outputs."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Container
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from driftwarden.model import StackId
from driftwarden.reports_bucket.keys import latest_key
from tests.e2e.assembly import install, pack
from tests.e2e.emulator import ACCOUNT, REGION, ROOT, Emulator

CONFIGURATION: Final = Path(__file__).with_name("watched-stacks.toml")
STACK: Final = "Driftwarden"
_PATIENCE: Final = 150.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Alert:
    """An alert as a subscribed queue received it."""

    stack: str
    kind: str
    body: dict[str, Any]
    raw: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Notice:
    """An approval gate notification as a subscribed queue received it."""

    subject: str
    body: dict[str, Any]
    raw: str


class Deployment:
    """The deployed stack, and a queue that is subscribed to its alerts."""

    def __init__(self, emulator: Emulator) -> None:
        self._emulator = emulator
        self._inbox = ""
        self._approvals = ""
        self.outputs: dict[str, str] = {}

    def synthesize(self, folder: Path) -> None:
        """Synthesize the cloud assembly for `watched-stacks.toml`."""
        configured = ("-c", "target=local", "-c", f"config={CONFIGURATION}")
        # Template validation is covered by `tests/infra`.
        self._cdk("synth", "--quiet", "--no-validation", "--output", str(folder), *configured)
        pack(folder)

    def install(self, assembly: Path) -> None:
        """Deploy a cloud assembly without the CDK CLI."""
        self._listen()
        install(assembly, self._emulator)
        (stack,) = self._emulator.client("cloudformation").describe_stacks(StackName=STACK)["Stacks"]
        self.outputs = {each["OutputKey"]: each["OutputValue"] for each in stack["Outputs"]}

    def deploy(self, assembly: Path | None = None) -> None:
        """Bootstrap and deploy with the CDK CLI. Synthesize first if no assembly is given."""
        self._listen()
        if assembly is None:
            assembly = self._emulator.folder / "cdk.out"
            self.synthesize(assembly)
        outputs = self._emulator.folder / "outputs.json"
        app = ("--app", str(assembly))
        self._cdk("bootstrap", f"aws://{ACCOUNT}/{REGION}", *app)
        self._cdk("deploy", "--all", "--require-approval", "never", "--outputs-file", str(outputs), *app)
        self.outputs = json.loads(outputs.read_text())[STACK]

    def scan_every_minute(self, stacks: Container[str]) -> None:
        """Set the schedules of these stacks to one scan per minute."""
        client = self._emulator.client("scheduler")
        for listed in client.list_schedules()["Schedules"]:
            found = client.get_schedule(Name=listed["Name"], GroupName=listed["GroupName"])
            if json.loads(found["Target"]["Input"]).get("stack") in stacks:
                kept = {key: found[key] for key in ("Name", "GroupName", "FlexibleTimeWindow", "Target")}
                client.update_schedule(**kept, ScheduleExpression="rate(1 minute)")

    def alerts(self, stacks: set[str]) -> dict[str, Alert]:
        """Wait for an alert on each stack, and return the first alert per stack."""
        found: dict[str, Alert] = {}
        end = time.monotonic() + _PATIENCE
        sqs = self._emulator.client("sqs")
        while set(found) < stacks:
            if time.monotonic() > end:
                raise RuntimeError(f"alerts on {stacks - set(found)} did not arrive: {self._emulator.log()}")
            answer = sqs.receive_message(QueueUrl=self._inbox, WaitTimeSeconds=2, MaxNumberOfMessages=10)
            for message in answer.get("Messages", []):
                sqs.delete_message(QueueUrl=self._inbox, ReceiptHandle=message["ReceiptHandle"])
                alert = _alert(message["Body"])
                found.setdefault(alert.stack, alert)
        return found

    def notices(self) -> list[Notice]:
        """Return the notifications sent to approvers since the previous call."""
        sqs = self._emulator.client("sqs")
        found: list[Notice] = []
        while messages := sqs.receive_message(QueueUrl=self._approvals, MaxNumberOfMessages=10).get(
            "Messages"
        ):
            for message in messages:
                sqs.delete_message(QueueUrl=self._approvals, ReceiptHandle=message["ReceiptHandle"])
                envelope = json.loads(message["Body"])
                body = json.loads(envelope["Message"])
                found.append(Notice(subject=envelope["Subject"], body=body, raw=message["Body"]))
        return found

    def scan(self, stack: str, **more: Any) -> dict[str, Any]:
        """Invoke a stack's scanner synchronously and return its response."""
        given = {"stack": stack, "region": REGION, **more}
        answer = self._emulator.client("lambda").invoke(
            FunctionName=self.scanner(stack), Payload=json.dumps(given).encode()
        )
        return dict(json.loads(answer["Payload"].read()))

    def scanner(self, stack: str) -> str:
        """Return the name of a stack's scanner function."""
        pages = self._emulator.client("lambda").get_paginator("list_functions").paginate()
        found = [f["FunctionName"] for page in pages for f in page["Functions"]]
        (name,) = (each for each in found if f"-Scan{stack}" in each)
        return str(name)

    def latest_report(self, stack: str, region: str = REGION) -> dict[str, Any]:
        """Wait for a stack's latest S3 report and return it."""
        s3 = self._emulator.client("s3")
        end = time.monotonic() + _PATIENCE
        while True:
            try:
                key = latest_key(StackId(ACCOUNT, region, stack))
                found = s3.get_object(Bucket=self.outputs["ReportsBucket"], Key=key)
                return dict(json.loads(found["Body"].read()))
            except s3.exceptions.NoSuchKey:
                if time.monotonic() > end:
                    raise
                time.sleep(1)

    def everything_stored(self) -> str:
        """Return all objects in the reports bucket as one string."""
        s3, bucket = self._emulator.client("s3"), self.outputs["ReportsBucket"]
        keys = [item["Key"] for item in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]
        return "\n".join(s3.get_object(Bucket=bucket, Key=key)["Body"].read().decode() for key in keys)

    def everything_logged(self) -> str:
        """Return the logs of all functions as one string."""
        logs = self._emulator.client("logs")
        groups = [g["logGroupName"] for g in logs.describe_log_groups()["logGroups"]]
        lines: list[str] = []
        for group in groups:
            events = logs.filter_log_events(logGroupName=group).get("events", [])
            lines.extend(event["message"] for event in events)
        return "\n".join(lines)

    def _listen(self) -> None:
        sqs = self._emulator.client("sqs")
        self._inbox, self._approvals = (
            str(sqs.create_queue(QueueName=name)["QueueUrl"]) for name in ("on-call-inbox", "approvers-inbox")
        )

    def _cdk(self, *arguments: str) -> None:
        done = subprocess.run(
            [str(ROOT / ".tools" / "cdk"), *arguments],
            cwd=ROOT / "infra",
            env=self._emulator.environment | {"CDK_DISABLE_CLI_TELEMETRY": "true"},
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            raise RuntimeError(f"cdk {arguments[0]} failed: {done.stderr[-4000:]} {done.stdout[-2000:]}")


def _alert(text: str) -> Alert:
    envelope = json.loads(text)
    body = json.loads(envelope["Message"])
    attributes = {name: value["Value"] for name, value in envelope["MessageAttributes"].items()}
    return Alert(stack=attributes["stack"], kind=attributes["kind"], body=body, raw=text)
