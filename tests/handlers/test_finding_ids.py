"""Finding ids are the same everywhere, and name a finding in every command."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

import boto3
import pytest

from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import compute_finding_id, find_stack, select_findings
from driftwarden.core.model import SourceKind, StackId
from driftwarden.reports.document import ScanReport
from driftwarden.reports.formats import FORMATS
from tests.handlers.shop_stack import REFERENCE, ShopStack, drift, edit, get_changes, queue, run, shop

__all__ = ["queue", "shop"]

SHOP = StackId("123456789012", "us-east-1", "Shop")
TIMEOUT = compute_finding_id(SHOP, "Orders", "VisibilityTimeout")


def test_id_is_the_same_in_every_output(harness: Any, queue: ShopStack) -> None:
    edit(queue, VisibilityTimeout=5)
    assert [finding["id"] for finding in queue.scan()["findings"]] == [TIMEOUT]
    (alert,) = harness.alerts()
    outputs = {name: drift("--format", name).out for name in ("text", *FORMATS)}
    outputs |= {"alert": alert["Message"], "history": run("history", "Shop").out}
    assert [name for name, text in outputs.items() if TIMEOUT not in text] == []
    assert TIMEOUT not in drift("--json").out


@pytest.mark.parametrize("action", ["--accept", "--revert"])
def test_id_alone_selects_one_finding_of_one_stack(action: str, harness: Any, queue: ShopStack) -> None:
    edit(queue, VisibilityTimeout=5, DelaySeconds=9)
    queue.scan()
    source = {"Bucket": "state", "Key": "cdkd/Shop/us-east-1/state.json"}
    harness.s3.copy_object(CopySource=source, Bucket="state", Key="cdkd/Shop~Data/us-east-1/state.json")
    result = run("drift", "--only", TIMEOUT, action, "--yes")
    assert (result.status, "Shop~Data" in result.output) == (0, False), result.output
    assert get_changes(queue.scan(nested=False)).keys() == {"Orders.DelaySeconds"}


def test_explain_and_history_accept_an_id(queue: ShopStack) -> None:
    edit(queue, VisibilityTimeout=5, DelaySeconds=9)
    queue.scan()
    by_id, by_name = run("explain", TIMEOUT).out, run("explain", "Shop", "Orders").out
    assert by_id.partition("NEXT STEP")[0] == by_name.partition("NEXT STEP")[0]
    assert "Orders:VisibilityTimeout" in by_id.partition("NEXT STEP\n")[2].splitlines()[0]
    assert [entry["findingId"] for entry in run("history", TIMEOUT, "--json").reports["events"]] == [TIMEOUT]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f"{TIMEOUT[:13]}00000000", "did not find"),
        (f"{'0' * 12}{TIMEOUT[12:]}", "none of the selected stacks"),
    ],
)
def test_mistyped_id_changes_nothing(text: str, message: str, queue: ShopStack) -> None:
    edit(queue, VisibilityTimeout=5)
    result = run("drift", "--only", text, "--revert", "--yes")
    assert (result.status, message in result.output) == (1, True)
    assert get_changes(queue.scan())


def test_id_does_not_depend_on_a_secret_in_the_path(harness: Any, queue: ShopStack) -> None:
    secret = "Blue7-Harbor-Quartz-91"
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": secret}))
    queue.rows["Orders"]["properties"]["Tags"] = [{"Key": "login", "Value": REFERENCE}]
    queue.write_state()
    harness.sqs.tag_queue(QueueUrl=queue.url, Tags={"login": secret, secret: "copy"})
    (finding,) = queue.scan()["findings"]
    assert "***" in finding["path"].replace("\\", "")
    assert finding["id"] == compute_finding_id(SHOP, "Orders", finding["path"])


def test_stack_is_found_among_ten_thousand_and_only_its_parent_is_listed() -> None:
    stacks = [
        StackId(f"{account:012}", region, f"App{number}", source)
        for account in range(10)
        for region in ("us-east-1", "eu-west-1")
        for number in range(250)
        for source in SourceKind
    ]
    assert len({compute_finding_id(stack, "Orders", "Tags")[:12] for stack in stacks}) == 10_000
    nested, listed = replace(stacks[77], name=f"{stacks[77].name}~Data"), []

    def list_nested(stack: StackId) -> list[StackId]:
        listed.append(stack)
        return [nested]

    assert find_stack([compute_finding_id(nested, "Orders", "Tags")], stacks, list_nested) == nested
    assert listed == [stacks[77]]


def test_collisions_are_errors(queue: ShopStack) -> None:
    seen: dict[str, StackId] = {}
    stacks = (replace(SHOP, name=f"Shop~Child{number}") for number in range(100_000))
    pair = next(
        (first, stack)
        for stack in stacks
        if (first := seen.setdefault(compute_finding_id(stack, "A", "B")[:12], stack)) != stack
    )
    with pytest.raises(UsageError, match="matches the stacks"):
        find_stack([compute_finding_id(pair[0], "A", "B")], pair)
    with pytest.raises(UsageError, match="different stacks"):
        find_stack([TIMEOUT, compute_finding_id(pair[0], "A", "B")], pair)
    edit(queue, VisibilityTimeout=5)
    (finding,) = ScanReport.model_validate(queue.scan()).findings
    with pytest.raises(UsageError, match="matches Orders:VisibilityTimeout and Other"):
        select_findings([TIMEOUT], [finding, replace(finding, logical_id="Other")])
