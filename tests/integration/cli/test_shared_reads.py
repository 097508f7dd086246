"""Commands avoid reads that a scanner, or another stack's scan, has already made."""

import json
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.scan.sources import open_source
from driftwarden.state.ownership import summaries
from driftwarden.state.ownership.lookup import OwnershipOptions
from driftwarden.state.ownership.storage import IndexStorage
from tests.support.cli.stacks import ACCOUNT, REGION, CliRunner, put_state
from tests.support.clients import get_client
from tests.support.handlers.shop_stack import NOT_EMULATED, zip_code
from tests.support.memory.memory_aws import build_client_error

POLICY_TYPE = "AWS::IAM::Policy"
DRIFT = ("drift", "Shop", "--undeclared", "drift")
BUCKET = ("--reports-bucket", "reports")
NOTE = "Reading 12 other stacks in s3://"
Requests = list[tuple[str, dict[str, Any]]]


def build_row(type_name: str, physical_id: str, **properties: Any) -> dict[str, Any]:
    return {"resourceType": type_name, "physicalId": physical_id, "properties": properties}


@pytest.fixture
def requests(aws: None, monkeypatch: pytest.MonkeyPatch) -> Requests:
    recorded: Requests = []
    send = BaseClient._make_api_call

    def record(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
        recorded.append((operation, parameters))
        if operation in NOT_EMULATED:
            raise build_client_error("ResourceNotFoundException", operation)
        return send(client, operation, parameters)

    monkeypatch.setattr(BaseClient, "_make_api_call", record)
    return recorded


@pytest.fixture
def index(requests: Requests) -> dict[str, str]:
    """The location of a scanner's index. Stack Team0 declares the policy of Shop's user."""
    iam = get_client("iam")
    iam.create_user(UserName="app")
    statement = {"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*"}
    document = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    iam.put_user_policy(UserName="app", PolicyName="send", PolicyDocument=document)
    put_state("Shop", {"User": build_row("AWS::IAM::User", "app") | {"observedProperties": {"Policies": []}}})
    put_state("Team0", {"Policy": build_row(POLICY_TYPE, "send", PolicyName="send", Users=["app"])})
    for number in range(1, 12):
        put_state(f"Team{number}", {})

    s3 = get_client("s3")
    s3.create_bucket(Bucket="reports")
    summaries._cache.clear()
    clients = Clients(region=REGION)
    options = OwnershipOptions(storage=IndexStorage(clients, "reports", ACCOUNT))
    source = open_source(SourceKind.CDKD, clients, ownership=options)
    assert list(source.get_other_stacks(StackRef("Shop", REGION, SourceKind.CDKD)).find_by_type(POLICY_TYPE))
    (stored,) = s3.list_objects_v2(Bucket="reports")["Contents"]
    summaries._cache.clear()
    requests.clear()
    return {"Bucket": "reports", "Key": stored["Key"]}


def count_other_stacks_read(requests: Requests) -> int:
    keys = {parameters["Key"] for operation, parameters in requests if operation == "GetObject"}
    return sum("/Team" in key for key in keys)


@pytest.mark.usefixtures("index")
def test_report_reads_the_index_instead_of_every_stack(run: CliRunner, requests: Requests) -> None:
    indexed = run(*DRIFT, *BUCKET)
    assert count_other_stacks_read(requests) == 0
    assert "Reading" not in indexed.err

    direct = run(*DRIFT)
    assert count_other_stacks_read(requests) == 12
    assert NOTE in direct.err
    assert "declared by stack Team0" in direct.out
    assert (indexed.status, indexed.out) == (direct.status, direct.out)


@pytest.mark.usefixtures("index")
def test_report_reads_a_stack_that_changed_and_does_not_store_it(run: CliRunner, requests: Requests) -> None:
    put_state("Team0", {})
    requests.clear()
    assert run(*DRIFT, *BUCKET).status == 1
    assert count_other_stacks_read(requests) == 1
    assert "PutObject" not in dict(requests)


@pytest.mark.parametrize(
    "action",
    [
        ("--revert", "--remove-undeclared", "--dry-run"),
        ("--revert", "--remove-undeclared", "--yes"),
        ("--accept", "--yes"),
    ],
    ids=["plan", "revert", "accept"],
)
def test_forged_index_misleads_only_a_report(
    run: CliRunner, requests: Requests, index: dict[str, str], action: tuple[str, ...]
) -> None:
    s3 = get_client("s3")
    text = s3.get_object(**index)["Body"].read().decode()
    s3.put_object(**index, Body=text.replace(POLICY_TYPE, "AWS::SQS::Queue"))
    assert run(*DRIFT, *BUCKET).status == 1

    requests.clear()
    result = run(*DRIFT, *BUCKET, *action)
    assert index["Key"] not in [parameters.get("Key") for _, parameters in requests]
    assert count_other_stacks_read(requests) == 12
    assert NOTE in result.err
    assert get_client("iam").list_user_policies(UserName="app")["PolicyNames"] == ["send"]


def test_stacks_of_a_region_share_the_listing_of_event_source_mappings(
    run: CliRunner, requests: Requests
) -> None:
    """Only the function with an added mapping is listed directly."""
    role = get_client("iam").create_role(RoleName="worker", AssumeRolePolicyDocument="{}")["Role"]["Arn"]
    for region in (REGION, "eu-west-1"):
        clients = Clients(region=region)
        functions: Any = clients.retrying_client("lambda")
        for name in "abcd":
            properties = {
                "FunctionName": name,
                "Runtime": "python3.12",
                "Handler": "index.handler",
                "Role": role,
            }
            functions.create_function(**properties, Code={"ZipFile": zip_code("")})
            row = build_row("AWS::Lambda::Function", name, **properties)
            put_state(name.upper(), {"Function": row}, region=region)
    clients.retrying_client("sqs").create_queue(QueueName="jobs")
    functions.create_event_source_mapping(
        FunctionName="d", EventSourceArn=f"arn:aws:sqs:{region}:{ACCOUNT}:jobs"
    )

    reports = run("drift", "--all", "--undeclared", "drift", "--json").reports
    drifted = [(report["stack"], report["region"]) for report in reports if report["drifted"]]
    assert drifted == [("D", "eu-west-1")]
    listed = [
        request.get("FunctionName", "") for name, request in requests if name == "ListEventSourceMappings"
    ]
    assert sorted(listed) == ["", "", "d"]
