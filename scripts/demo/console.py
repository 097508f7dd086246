"""What a person does in the AWS console, through the API, because the emulator has no console."""

import html
import json
import re
from functools import partial
from typing import Any, Final
from urllib.parse import parse_qs, unquote, urlsplit

from scripts.demo.walkthrough import CheckFailed
from scripts.polling import poll

_EXECUTION_TIMEOUT_SECONDS: Final = 600


def open_page(s3: Any, email: str) -> str:
    """Follow the link that an email says to open, and return the page's HTML."""
    found = re.search(r"\(choose Open\): (\S+)", email)
    if not found:
        raise CheckFailed("The email links no page.")
    url = urlsplit(found[1])
    (key,) = parse_qs(url.query)["prefix"]
    return str(s3.get_object(Bucket=url.path.rpartition("/")[2], Key=key)["Body"].read().decode())


def list_inputs(page: str, action: str) -> list[dict[str, Any]]:
    """Return the inputs that a page offers for an action, such as `accept`."""
    texts = re.findall(rf'<pre class="input" data-action="{action}">(.*?)</pre>', page, re.DOTALL)
    return [json.loads(html.unescape(text)) for text in texts]


def find_machine(page: str, suffix: str) -> str:
    """Return the ARN of the state machine that a page or an email links, by the end of its name."""
    found = re.search(rf"/view/(arn:[\w:-]+-{suffix})\b", unquote(page))
    if not found:
        raise CheckFailed(f"The state machine `{suffix}` is not linked.")
    return found[1]


def run_execution(states: Any, machine: str, execution_input: dict[str, Any]) -> dict[str, Any]:
    """Start a state machine, as the Start execution button does, and return the finished execution."""
    arn = states.start_execution(stateMachineArn=machine, input=json.dumps(execution_input))["executionArn"]
    describe = partial(states.describe_execution, executionArn=arn)
    poll(lambda: describe()["status"] != "RUNNING", _EXECUTION_TIMEOUT_SECONDS)
    return dict(describe())


def read_output(execution: dict[str, Any]) -> dict[str, Any]:
    """Return the output of an execution. Raises CheckFailed unless it has succeeded."""
    if execution["status"] != "SUCCEEDED":
        raise CheckFailed(
            f"{execution['executionArn']} has the status {execution['status']}. {execution.get('cause', '')}"
        )
    return dict(json.loads(execution["output"]))
