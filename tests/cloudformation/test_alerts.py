"""The scanner's alerts about a value that the template does not determine."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from scan_stack.handler import handler
from tests.cloudformation.conftest import REGION, UNKNOWN_VALUE, Account


def test_unknown_value_is_quiet_until_it_is_edited_and_then_resolves(
    account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    account.install_driftwarden()
    account.deploy_queue({"VisibilityTimeout": UNKNOWN_VALUE})
    monkeypatch.setenv("REPORTS_BUCKET", "reports")
    topic = account.client("sns").create_topic(Name="alerts")["TopicArn"]
    account.client("sns").subscribe(TopicArn=topic, Protocol="sms", Endpoint="+15555550100")
    monkeypatch.setenv("ALERTS_TOPIC_ARN", topic)
    monkeypatch.setattr("driftwarden.aws.clients._default_clients", {})
    context: Any = SimpleNamespace(
        function_name="scanner",
        memory_limit_in_mb=128,
        invoked_function_arn=f"arn:aws:lambda:{REGION}:123456789012:function:scanner",
        get_remaining_time_in_millis=lambda: 900_000,
    )
    states = []
    for number, seconds in enumerate((30, 30, 5, 30)):
        account.set_timeout(seconds)
        context.aws_request_id = f"scan-{number}"
        handler({"stack": "Shop", "region": REGION, "source": "cloudformation"}, context)
        history = account.run("history", "Shop", "--json").reports
        states.append([finding["state"] for finding in history["findings"]])
    assert states == [[], [], ["new"], ["resolved"]]
