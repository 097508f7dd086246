"""Another account, whose scan role can be made unavailable."""

import json
from typing import Any

import pytest
from botocore.client import BaseClient

from tests.support.handlers.scanner import ScannerHarness, build_state_key
from tests.support.memory.memory_aws import build_client_error

ACCOUNT = "444455556666"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/driftwarden-reader"
STACKS = ("Billing", "Shop", "Web")
SECRET = "correct-horse/battery+staple"


class MemberAccount:
    """A member account with three empty stacks and a role that can be made to fail."""

    def __init__(self, harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        self.harness = harness
        self.role_denied = True
        harness.s3.create_bucket(Bucket="state")
        for stack in STACKS:
            state = {"version": 8, "stackName": stack, "region": "us-east-1", "resources": {}, "outputs": {}}
            harness.s3.put_object(Bucket="state", Key=build_state_key(stack), Body=json.dumps(state))
        real = BaseClient._make_api_call

        def call(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
            if operation == "AssumeRole" and self.role_denied:
                raise build_client_error("AccessDenied", operation, message=f"no {SECRET}")
            return real(client, operation, parameters)

        monkeypatch.setattr(BaseClient, "_make_api_call", call)

    def scan_all(self) -> list[dict[str, Any]]:
        """Scan every stack and return the published alerts."""
        for stack in STACKS:
            event = {"stack": stack, "region": "us-east-1", "roleArn": ROLE, "stateBucket": "state"}
            self.harness.invoke(event)
        return [json.loads(alert["Message"]) for alert in self.harness.alerts()]


@pytest.fixture
def account(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> MemberAccount:
    monkeypatch.setenv("AWS_SESSION_TOKEN", SECRET)
    return MemberAccount(harness, monkeypatch)
