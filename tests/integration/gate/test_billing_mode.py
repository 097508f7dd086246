"""A revert of a table's capacity, which also restores its undeclared billing mode."""

from typing import Any

import pytest
from botocore.client import BaseClient

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.gate.actions import approve_and_execute, get_last_email
from tests.support.gate.cloud import Cloud

TABLE = {
    "TableName": "items",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
}


@pytest.fixture
def ids(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """Switch a provisioned table to on-demand, and return the ids of its findings."""
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        response = original(client, operation, params)
        # Unlike moto, DynamoDB returns zeros for an on-demand table (ProvisionedThroughput reference).
        if operation == "DescribeTable" and "PAY_PER_REQUEST" in str(response):
            response["Table"]["ProvisionedThroughput"] = {"ReadCapacityUnits": 0, "WriteCapacityUnits": 0}
        return response

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    get_client("dynamodb").create_table(**TABLE)
    cloud.cfn.deploy("Shop", {"Items": ("AWS::DynamoDB::Table", "items", TABLE)})
    assert cloud.scan() == {}
    get_client("dynamodb").update_table(TableName="items", BillingMode="PAY_PER_REQUEST")
    return cloud.scan()


def get_billing_mode() -> str:
    return str(
        get_client("dynamodb").describe_table(TableName="items")["Table"]["BillingModeSummary"]["BillingMode"]
    )


@pytest.mark.parametrize("by_id", [False, True], ids=["paths", "ids"])
def test_command_reports_success(ids: dict[str, str], by_id: bool) -> None:
    selected = ids.values() if by_id else ids
    only = [word for item in selected for word in ("--only", item)]
    result = invoke_cli_without_capsys("drift", "Shop", "--source", "cloudformation", "--revert", "-y", *only)
    assert (result.status, get_billing_mode()) == (0, "PROVISIONED")
    assert "not reverted" not in result.output


def test_outcome_of_the_offered_revert_reports_success(cloud: Cloud, ids: dict[str, str]) -> None:
    result = approve_and_execute(cloud.gate, findings=[ids["Items:BillingMode"]])
    assert (result, get_billing_mode()) == ({"ending": "reverted", "Items": "reverted"}, "PROVISIONED")
    subject, text = get_last_email(cloud.gate)
    assert subject.endswith("1 edit reverted")
    assert "not reverted" not in text.lower()
    cloud.gate.harness.alerts()
    cloud.scan()
    assert "A revert restored the expected value." in cloud.alerts
    assert "Check that the undo was intended" not in cloud.alerts
