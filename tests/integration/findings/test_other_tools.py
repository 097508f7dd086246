"""Stacks of the Serverless Framework, Zappa and Amplify."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ResourceState
from driftwarden.secrets.output.declaration_hashes import hash_lasting_child
from tests.support.cloudformation.account import Account

Scanner = Callable[..., list[Any]]
TRACING = ("DefinedStages", "prod", "TracingEnabled")
DEPLOYMENT = "AWS::ApiGateway::Deployment"


@pytest.fixture
def api(account: Account) -> str:
    client = account.client("apigateway")
    api_id: str = client.create_rest_api(name="shop")["id"]
    root = client.get_resources(restApiId=api_id)["items"][0]["id"]
    method = {"restApiId": api_id, "resourceId": root, "httpMethod": "GET"}
    client.put_method(**method, authorizationType="AWS_IAM")
    client.put_integration(**method, type="MOCK")
    return api_id


def release(account: Account, api: str, number: int, stage: str = "prod") -> None:
    """Deploy as the Serverless Framework does: under a new logical id, and then turn on tracing."""
    client = account.client("apigateway")
    deployment = client.create_deployment(restApiId=api, stageName=stage)["id"]
    declared = {"RestApiId": api, "StageName": stage}
    account.cfn.deploy("Shop", {f"Deployment{number}": (DEPLOYMENT, deployment, declared)})
    tracing = {"op": "replace", "path": "/tracingEnabled", "value": "true"}
    client.update_stage(restApiId=api, stageName=stage, patchOperations=[tracing])


def accept(account: Account, finding_id: str, *options: str) -> None:
    result = account.run("accept", finding_id, "--yes", *options)
    assert result.status == 0, result.output


def test_open_finding_of_a_stage_follows_its_renamed_deployment(
    account: Account, api: str, run_scanner: Scanner
) -> None:
    release(account, api, 1)
    assert len(run_scanner()) == 1
    release(account, api, 2)
    assert run_scanner() == []
    assert account.find_drift() == [f"Deployment2:{format_path(TRACING)}"]


def test_acceptance_follows_a_stage_until_it_is_withdrawn(
    account: Account, api: str, run_scanner: Scanner
) -> None:
    release(account, api, 1)
    (alert,) = run_scanner()
    accept(account, alert["findings"][0]["id"], "--reason", "the framework sets it")
    run_scanner()
    release(account, api, 2)
    assert run_scanner() == []

    (finding,) = account.scan().findings
    assert finding.suppression
    accept(account, finding.id, "--withdraw")
    assert account.find_drift() == [f"Deployment2:{format_path(TRACING)}"]


def test_stage_is_identified_by_its_api_and_name() -> None:
    properties = {"RestApiId": "api", "StageName": "prod"}
    record = ResourceState(logical_id="A", resource_type=DEPLOYMENT, physical_id="d1", properties=properties)
    other_api = replace(record, properties=properties | {"RestApiId": "other"})
    assert hash_lasting_child(record, TRACING) != hash_lasting_child(other_api, TRACING)
    assert not hash_lasting_child(record, ("DefinedStages", "prod", "DeploymentId"))


def test_amplify_table_is_read_as_a_table(account: Account) -> None:
    tables = account.client("dynamodb")
    tables.create_table(
        TableName="Todo",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        DeletionProtectionEnabled=True,
        Tags=[{"Key": "created-by", "Value": "amplify"}],
    )
    declared = {
        "ServiceToken": "token",
        "tableName": "Todo",
        "attributeDefinitions": [{"attributeName": "id", "attributeType": "S"}],
        "keySchema": [{"attributeName": "id", "keyType": "HASH"}],
        "billingMode": "PAY_PER_REQUEST",
        "sseSpecification": {"sseEnabled": False},
        "streamSpecification": {"streamViewType": "NEW_AND_OLD_IMAGES"},
        "deletionProtectionEnabled": True,
        "replaceTableUponGsiUpdate": False,
    }
    account.cfn.deploy("Shop", {"Todo": ("Custom::AmplifyDynamoDBTable", "Todo", declared)})
    report = account.scan()
    assert (report.findings, [(item.outcome, item.gaps) for item in report.resources]) == (
        (),
        [("clean", ())],
    )

    tables.update_table(TableName="Todo", DeletionProtectionEnabled=False)
    (finding,) = account.scan().findings
    assert (finding.path, finding.severity.level) == (("DeletionProtectionEnabled",), "high")
    account.run("drift", "Shop", "--revert", "--yes")
    assert not tables.describe_table(TableName="Todo")["Table"]["DeletionProtectionEnabled"]

    tables.delete_table(TableName="Todo")
    assert [finding.kind for finding in account.scan().findings] == ["deleted"]
