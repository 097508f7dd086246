"""Steps that many tests of the gate share."""

import json
import re
from typing import Any
from urllib.parse import parse_qs, urlsplit

from bs4 import BeautifulSoup

from tests.support.gate.harness import GateHarness


def get_tags(gate: GateHarness, name: str) -> dict[str, str]:
    return dict(gate.harness.sqs.list_queue_tags(QueueUrl=gate.queues[name]).get("Tags", {}))


def edit_and_scan(gate: GateHarness, seconds: int, *names: str) -> None:
    """Set the timeout of queues, and let a scanner see it. The declared timeout is 30."""
    gate.drift(*names, seconds=seconds)
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1"})


def open_request(gate: GateHarness, **request: Any) -> dict[str, Any]:
    plan: dict[str, Any] = gate.plan(**request)
    gate.request_approval(plan)
    return plan


def approve_and_execute(gate: GateHarness, **request: Any) -> dict[str, Any]:
    """Run an approval to completion. Return the run status and each resource's status."""
    plan = open_request(gate, **request)
    gate.decide(plan)
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)
    (outcome,) = gate.list_documents("outcomes")
    result = {result["logicalId"]: result["status"] for result in outcome["results"]}
    return {"ending": outcome["ending"], **result}


def capture(gate: GateHarness, **observed: Any) -> None:
    location = {"Bucket": "state", "Key": "cdkd/Shop/us-east-1/state.json"}
    state = json.load(gate.harness.s3.get_object(**location)["Body"])
    state["resources"]["Orders"]["observedProperties"] = observed
    gate.harness.s3.put_object(**location, Body=json.dumps(state))


def get_last_email(gate: GateHarness) -> tuple[str, str]:
    *_, request = (arguments for operation, arguments in gate.calls.recorded if operation == "Publish")
    return request["Subject"], json.loads(request["Message"])["email"]


def open_page(gate: GateHarness, email: str) -> BeautifulSoup:
    """Follow the link of an approval request to its page."""
    (link,) = re.findall(r"\(choose Open\): (\S+)", email)
    (key,) = parse_qs(urlsplit(link).query)["prefix"]
    return BeautifulSoup(gate.harness.body(key), "html.parser")


def read_inputs(page: BeautifulSoup) -> dict[str, Any]:
    """Return the inputs that a page offers, by their action."""
    return {str(item["data-action"]): json.loads(item.text) for item in page.select("pre.input")}


def count_plan_lines(email: str) -> int:
    """Count the lines of an approval email, apart from the list of the drift that stays."""
    paragraphs = [text for text in email.split("\n\n") if not text.startswith("Other drift that stays")]
    return len("\n\n".join(paragraphs).splitlines())
