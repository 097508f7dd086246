"""What one request changed on one resource is one edit in the alert, the event log and the digest."""

import json
from datetime import UTC, datetime, timedelta
from typing import Any

from driftwarden.core.formatting.timestamps import format_timestamp
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import Shops, new_fleet
from tests.support.memory.tool_estate import build_queue, build_security_group
from tests.support.notifications.digests import read_digest_page, run_digest
from tests.support.scan.cloudtrail_records import build_record, build_role_session

__all__ = ["new_fleet"]


SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
DECLARED = {
    "MessageRetentionPeriod": 345600,
    "VisibilityTimeout": 30,
    "DelaySeconds": 0,
    "KmsMasterKeyId": "alias/jobs",
}


def deploy_queue(fleet: Shops, **others: Any) -> str:
    """Deploy and scan the stack `Shop`, and return the URL of its queue."""
    queue_type, url, properties = build_queue("jobs")
    fleet.account.deploy("Shop", Jobs=(queue_type, url, properties | DECLARED), **others)
    fleet.run()
    return url


def set_attributes(fleet: Shops, url: str, minutes_late: int = 0, **values: Any) -> str:
    """Let a tool change the queue with one request, and return the id of its CloudTrail record."""
    fleet.wait(0.1)
    fleet.account.get("Shop", "Jobs").update(values)
    attributes = {name: str(value) for name, value in values.items()}
    record = build_record("sqs", "SetQueueAttributes", {"queueUrl": url, "attributes": attributes})
    tool = build_role_session("Tuner", ACCOUNT)
    record |= {"userIdentity": tool, "eventTime": format_timestamp(datetime.now(UTC))}
    fleet.cloudtrail.log(record, timedelta(minutes=minutes_late))
    return str(record["eventID"])


def test_request_with_two_severities_is_one_edit(new_fleet: Shops) -> None:
    fleet = new_fleet
    url = deploy_queue(fleet)
    event_id = set_attributes(fleet, url, MessageRetentionPeriod=60, VisibilityTimeout=90)
    set_attributes(fleet, url, DelaySeconds=5)
    (alert,) = fleet.run()

    ids = {finding["path"]: finding["id"] for finding in alert["findings"]}
    edit = f"{ids['MessageRetentionPeriod']} {ids['VisibilityTimeout']}"
    assert alert["text"].count("Jobs (AWS::SQS::Queue") == 2
    assert [finding["severity"]["level"] for finding in alert["findings"]] == ["high", "medium", "medium"]
    assert alert["headline"].endswith("(Jobs), 1 more")
    assert "HIGH  MessageRetentionPeriod changed from 345600 to 60, and 1 more change" in alert["text"]
    assert "revert of these 2 edits" in alert["text"]
    assert any(
        f" {edit} {ids['DelaySeconds']} --" in step and "revert" in step for step in alert["nextSteps"]
    )
    assert f'{{"findings": {json.dumps(edit.split())},' in alert["text"]

    log = b"".join(body for key, body in fleet.account.objects.items() if key.startswith("events/"))
    assert log.decode().count(f'"requestId":"{event_id}"') == 2

    run_digest(fleet.account)
    (weekly,) = run_digest(fleet.account, datetime.now(UTC) + timedelta(days=7))
    assert edit.replace(" ", ", ") in weekly["text"]
    assert read_digest_page(fleet.account, weekly).count(", and 1 more change") == 1


def test_late_author_of_one_request_is_one_edit_in_the_digest(new_fleet: Shops) -> None:
    fleet = new_fleet
    url = deploy_queue(fleet)
    set_attributes(fleet, url, minutes_late=10, MessageRetentionPeriod=60, KmsMasterKeyId="")
    (alert,) = fleet.run(0.05)
    assert alert["text"].count("Jobs (AWS::SQS::Queue") == 2
    assert fleet.run() == []
    (digest,) = run_digest(fleet.account)
    assert digest["text"].count("Jobs (AWS::SQS::Queue") == 1
    assert ", and 1 more change; by role Tuner" in digest["text"]


def test_edit_without_room_for_its_details_is_named_once(new_fleet: Shops) -> None:
    fleet = new_fleet
    groups = {f"Group{number}": build_security_group(f"sg-{number}") for number in range(9)}
    url = deploy_queue(fleet, **groups)
    for name in groups:
        fleet.account.get("Shop", name)["SecurityGroupIngress"].append(SSH)
    set_attributes(fleet, url, MessageRetentionPeriod=60, KmsMasterKeyId="")
    (alert,) = fleet.run()
    (named,) = (line for line in alert["moreEdits"] if line["severity"] == "high")
    assert (len(named["resources"]), named["findingCount"]) == (1, 2)
