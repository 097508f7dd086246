"""Send change events to the deployment on the emulator."""

import json
from datetime import UTC, datetime
from typing import Any

from scripts.emulator.server import ACCOUNT, REGION, Emulator


def build_change_event(
    source: str, name: str, parameters: dict[str, Any], account: str = ACCOUNT
) -> dict[str, Any]:
    """Build the EventBridge event of an API call that CloudTrail recorded."""
    detail = {
        "eventVersion": "1.11",
        "userIdentity": {"type": "IAMUser", "arn": f"arn:aws:iam::{account}:user/ann"},
        "eventTime": f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}",
        "eventSource": f"{source}.amazonaws.com",
        "eventName": name,
        "awsRegion": REGION,
        "requestParameters": parameters,
        "readOnly": False,
        "managementEvent": True,
        "eventCategory": "Management",
        "recipientAccountId": account,
    }
    return {
        "id": "1",
        "account": account,
        "region": REGION,
        "time": detail["eventTime"],
        "resources": [],
        "source": f"aws.{source}",
        "detail-type": "AWS API Call via CloudTrail",
        "detail": detail,
    }


def send_change_event(emulator: Emulator, event: dict[str, Any]) -> None:
    """Put an event on the default bus of its account, as CloudTrail does. Only a rule takes it further."""
    entry = {
        "Source": event["source"],
        "DetailType": event["detail-type"],
        "Detail": json.dumps(event["detail"]),
    }
    client = emulator.for_account(event["account"], event["region"]).client("events")
    assert client.put_events(Entries=[entry])["FailedEntryCount"] == 0
