"""The report that an alert links: its inputs for the Step Functions console, and its links to AWS."""

import html
import json
import re

from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.shops import PUBLIC
from tests.support.memory.tool_estate import build_queue
from tests.support.scan.cloudtrail_records import build_record, build_role_session
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment

SECRET = "Xk29vLq8Zp4w"
CONSOLE = "https://us-east-1.console.aws.amazon.com"


def read_page(deployment: MemoryDeployment, alert: Alert) -> str:
    return str(deployment.account.objects[alert["page"].split("/", 3)[3]].decode())


def test_report_has_the_input_of_each_finding(empty: MemoryDeployment) -> None:
    empty.watch(Open=build_queue("Open"), Key=build_queue("Key"))
    empty.scan()
    empty.edit_queue("Open", "ops", Policy=PUBLIC)
    empty.edit_queue("Key", "ops", KmsMasterKeyId=f"postgres://app:{SECRET}@db/shop")
    (alert,) = empty.scan()
    page = read_page(empty, alert)
    inputs = re.findall(r'\{"findings".*?\}', html.unescape(re.sub("<.*?>", "", page)))
    assert list(map(json.loads, inputs)) == [
        {"findings": [item["id"]], "reason": "undo drift", "requestedBy": ""} for item in alert["findings"]
    ]
    assert SECRET not in page


def test_report_has_no_input_without_the_approval_gate(shop: MemoryDeployment) -> None:
    shop.remove_gate()
    shop.edit_queue(Policy=PUBLIC)
    assert "state machine" not in read_page(shop, shop.scan()[-1])


def test_pages_link_the_resource_and_the_event_but_store_no_address_or_key(shop: MemoryDeployment) -> None:
    address, key = "203.0.113.77", "key-of-the-caller"
    shop.edit_queue(VisibilityTimeout=600)
    request = {"queueUrl": build_queue("Shop")[1], "attributes": {"VisibilityTimeout": "600"}}
    record = build_record("sqs", "SetQueueAttributes", request)
    identity = build_role_session("ops", ACCOUNT) | {"accessKeyId": key}
    shop.fleet.log_write(record | {"userIdentity": identity, "sourceIPAddress": address})
    (alert,) = shop.scan()

    for page in (read_page(shop, alert), Browser().open_edit(alert["leadingFinding"]).html):
        assert f'href="{CONSOLE}/sqs/' in page
        assert f'href="{CONSOLE}/cloudtrailv2/home?region=us-east-1#/events/' in page
    stored = repr((shop.account.objects, alert))
    assert address not in stored
    assert key not in stored
