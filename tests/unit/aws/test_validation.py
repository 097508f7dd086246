"""Clients retry malformed responses, then raise them as connection errors."""

import json
from collections.abc import Callable
from datetime import UTC
from types import SimpleNamespace
from typing import Any

import pytest
from botocore.awsrequest import AWSResponse
from botocore.exceptions import (
    BotoCoreError,
    ClientError,
    ConnectTimeoutError,
    HTTPClientError,
    ReadTimeoutError,
)
from botocore.model import ShapeResolver, StructureShape
from botocore.parsers import ResponseParserFactory

from driftwarden.aws.clients import Clients
from driftwarden.aws.validation.session import MalformedResponseError, create_validating_session
from driftwarden.core.errors import ConfigurationError
from tests.support.cli.runner import use_fake_credentials
from tests.support.raw_body import RawBody

HttpResponse = tuple[int, dict[str, str], bytes]

REQUEST_ID = {"x-amzn-requestid": "1"}
SIGN_IN_PAGE = (200, {"content-type": "text/html"}, b"<html>Sign in</html>")
ATTRIBUTES = (200, REQUEST_ID, b'{"Attributes": {"VisibilityTimeout": "30"}}')
TRUNCATED = (200, REQUEST_ID, ATTRIBUTES[2][:20])
NO_QUEUE: HttpResponse = (400, {}, b'{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"no"}')
TIMESTAMP_SHAPES = ShapeResolver({"T": {"type": "timestamp"}})
IDENTITY = (
    b"<GetCallerIdentityResponse><GetCallerIdentityResult><Account>123456789012</Account><Arn>a</Arn>"
    b"</GetCallerIdentityResult></GetCallerIdentityResponse>"
)


@pytest.fixture
def stub_responses(monkeypatch: pytest.MonkeyPatch) -> Callable[..., list[str]]:
    """Serve the given responses in order, repeating the last, and record the requested URLs."""
    monkeypatch.setattr("botocore.endpoint.time.sleep", lambda seconds: None)
    use_fake_credentials(monkeypatch)

    def prepare(*responses: HttpResponse) -> list[str]:
        requested: list[str] = []

        def send(_: Any, request: Any) -> AWSResponse:
            status, headers, body = responses[min(len(requested), len(responses) - 1)]
            requested.append(request.url)
            return AWSResponse(request.url, status, headers, RawBody(body))

        monkeypatch.setattr("botocore.httpsession.URLLib3Session.send", send)
        return requested

    return prepare


@pytest.fixture
def clients() -> Clients:
    return Clients(region="eu-west-1")


def get_attributes(client: Any) -> Any:
    return client.get_queue_attributes(QueueUrl="https://sqs.eu-west-1.amazonaws.com/1/q")["Attributes"]


@pytest.mark.parametrize(
    "malformed", [SIGN_IN_PAGE, TRUNCATED, (204, {}, b""), (200, {}, b"{}"), (404, {}, b"")]
)
def test_malformed_response_is_retried(
    malformed: HttpResponse, stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    requested = stub_responses(malformed, malformed, ATTRIBUTES)
    assert get_attributes(clients.retrying_client("sqs")) == {"VisibilityTimeout": "30"}
    assert len(requested) == 3


def test_persistent_malformed_response_raises_connection_error(
    stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    requested = stub_responses(SIGN_IN_PAGE)
    with pytest.raises(MalformedResponseError, match=r"sqs:GetQueueAttributes.*an HTML page") as raised:
        get_attributes(clients.retrying_client("sqs"))
    assert isinstance(raised.value, HTTPClientError)
    assert len(requested) == 10


def test_retries_continue_after_retry_quota_is_exhausted(
    stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    not_configured = (404, REQUEST_ID, b"<Error><Code>NoSuchLifecycleConfiguration</Code></Error>")
    bucket = clients.retrying_client("s3")
    for _ in range(200):
        stub_responses(SIGN_IN_PAGE, SIGN_IN_PAGE, SIGN_IN_PAGE, not_configured)
        with pytest.raises(ClientError, match="NoSuchLifecycleConfiguration"):
            bucket.get_bucket_lifecycle_configuration(Bucket="b")


@pytest.mark.parametrize(
    ("error", "seconds", "attempts"), [(ReadTimeoutError, 30, 2), (ConnectTimeoutError, 5, 7)]
)
def test_endpoint_that_keeps_timing_out_is_given_up_early(
    error: type[BotoCoreError], seconds: int, attempts: int, clients: Clients, monkeypatch: pytest.MonkeyPatch
) -> None:
    timeouts: list[int] = []

    def send(_: Any, request: Any) -> None:
        timeouts.append(seconds)
        raise error(endpoint_url=request.url)

    use_fake_credentials(monkeypatch)
    monkeypatch.setattr("botocore.endpoint.time.sleep", lambda seconds: None)
    monkeypatch.setattr("botocore.httpsession.URLLib3Session.send", send)
    monkeypatch.setattr(
        "driftwarden.aws.validation.retries.time", SimpleNamespace(monotonic=lambda: sum(timeouts))
    )
    with pytest.raises(error):
        get_attributes(clients.retrying_client("sqs"))
    assert len(timeouts) == attempts


def test_write_is_not_retried(stub_responses: Callable[..., list[str]], clients: Clients) -> None:
    requested = stub_responses((200, {}, b""))
    with pytest.raises(BotoCoreError, match="no request id"):
        clients.single_attempt_client("sqs").tag_queue(
            QueueUrl="https://sqs.eu-west-1.amazonaws.com/1/q", Tags={"a": "b"}
        )
    assert len(requested) == 1


def test_empty_write_response_with_request_id_is_valid(
    stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((200, REQUEST_ID, b""))
    clients.single_attempt_client("sqs").tag_queue(
        QueueUrl="https://sqs.eu-west-1.amazonaws.com/1/q", Tags={"a": "b"}
    )


def test_service_error_passes_through(stub_responses: Callable[..., list[str]], clients: Clients) -> None:
    requested = stub_responses(NO_QUEUE)
    with pytest.raises(ClientError, match="QueueDoesNotExist"):
        get_attributes(clients.retrying_client("sqs"))
    assert len(requested) == 1


def test_unknown_field_is_accepted(stub_responses: Callable[..., list[str]], clients: Clients) -> None:
    stub_responses((200, REQUEST_ID, b'{"Attributes": {}, "NewInTheYear3000": [1]}'))
    assert get_attributes(clients.retrying_client("sqs")) == {}


def test_lone_surrogate_in_json_is_accepted(
    stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((200, REQUEST_ID, b'{"Attributes": {"a": "\\ud800"}}'))
    assert get_attributes(clients.retrying_client("sqs")) == {"a": "\ud800"}


@pytest.mark.parametrize("headers", [{}, REQUEST_ID])
def test_object_requires_etag(
    headers: dict[str, str], stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((200, headers, SIGN_IN_PAGE[2]))
    with pytest.raises(MalformedResponseError, match=r"s3:GetObject.*ETag"):
        clients.retrying_client("s3").get_object(Bucket="state", Key="k")


def test_object_content_is_not_validated(stub_responses: Callable[..., list[str]], clients: Clients) -> None:
    stub_responses((200, REQUEST_ID | {"etag": '"e"'}, SIGN_IN_PAGE[2]))
    assert clients.retrying_client("s3").get_object(Bucket="state", Key="k")["Body"].read() == SIGN_IN_PAGE[2]


def test_s3_error_with_control_character_keeps_status(
    stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((404, {"x-amz-request-id": "1"}, b"<Error><Code>NoSuchKey</Code><Key>\x01</Key></Error>"))
    with pytest.raises(ClientError, match="404"):
        clients.retrying_client("s3").get_object(Bucket="state", Key="k")


@pytest.mark.parametrize("body", [b"", b"{}", b"<html/>", IDENTITY[:60], b"<GetCallerIdentityResponse/>"])
def test_malformed_identity_raises_configuration_error(
    body: bytes, stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    requested = stub_responses((200, {}, body))
    with pytest.raises(ConfigurationError, match="sts:GetCallerIdentity failed"):
        assert clients.account_id
    assert len(requested) == 4


def test_assume_role_response_is_validated(stub_responses: Callable[..., list[str]]) -> None:
    stub_responses(SIGN_IN_PAGE)
    with pytest.raises(ConfigurationError, match=r"could not be assumed.*sts:AssumeRole"):
        Clients(region="eu-west-1").assume_role("arn:aws:iam::123456789012:role/scanner").retrying_client(
            "sqs"
        )


def test_expected_output_needs_no_request_id(
    stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((200, {}, IDENTITY))
    assert clients.account_id == "123456789012"


def test_object_listing_requires_is_truncated(
    stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((200, REQUEST_ID, b"<ListBucketResult><Name>state</Name></ListBucketResult>"))
    with pytest.raises(MalformedResponseError, match="IsTruncated"):
        clients.retrying_client("s3").list_objects_v2(Bucket="state")


@pytest.mark.parametrize(
    ("service", "call", "params"),
    [
        (
            "stepfunctions",
            "start_execution",
            {"stateMachineArn": "arn:aws:states:::stateMachine:m"},
        ),
        ("stepfunctions", "send_task_success", {"taskToken": "t", "output": "{}"}),
        ("secretsmanager", "get_secret_value", {"SecretId": "s"}),
        ("logs", "put_retention_policy", {"logGroupName": "g", "retentionInDays": 7}),
        ("s3", "put_object", {"Bucket": "state", "Key": "k", "Body": b""}),
        ("s3", "delete_object", {"Bucket": "state", "Key": "k"}),
        ("ec2", "modify_vpc_attribute", {"VpcId": "vpc-1"}),
        ("iam", "put_role_policy", {"RoleName": "r", "PolicyName": "p", "PolicyDocument": "{}"}),
    ],
)
@pytest.mark.parametrize("malformed", [SIGN_IN_PAGE, (200, {}, b""), (502, {}, b"<html>Bad Gateway</html>")])
def test_proxy_response_is_rejected_for_every_protocol(
    service: str,
    call: str,
    params: dict[str, Any],
    malformed: HttpResponse,
    stub_responses: Callable[..., list[str]],
    clients: Clients,
) -> None:
    stub_responses(malformed)
    with pytest.raises(MalformedResponseError):
        getattr(clients.single_attempt_client(service), call)(**params)


def test_throttle_count_includes_retries(stub_responses: Callable[..., list[str]], clients: Clients) -> None:
    throttling = (400, REQUEST_ID, b'{"__type":"ThrottlingException","message":"Rate exceeded"}')
    stub_responses(throttling, throttling, ATTRIBUTES)
    get_attributes(clients.retrying_client("sqs"))
    assert clients.get_throttle_count("sqs", "GetQueueAttributes", "eu-west-1") == 2
    assert clients.get_throttle_count("sqs", "GetQueueAttributes", "us-east-1") == 0


@pytest.mark.parametrize(
    "written",
    [
        "2024-02-29T23:59:59Z",
        "2024-02-29T23:59:59.123Z",
        "2024-02-29T23:59:59.123456789Z",
        "2024-02-29T23:59:59+02:00",
        "Thu, 29 Feb 2024 23:59:59 GMT",
        "1709251199",
        1709251199.5,
    ],
)
def test_timestamps_are_those_of_botocore_in_utc(written: str | float) -> None:
    parsers = create_validating_session().get_component("response_parser_factory")
    body = json.dumps({"LastChangedDate": written}).encode()
    shape = StructureShape(
        "Answer", {"type": "structure", "members": {"LastChangedDate": {"shape": "T"}}}, TIMESTAMP_SHAPES
    )
    response = {"status_code": 200, "headers": {}, "body": body, "context": {}}
    (read, expected) = (
        factory.create_parser("json").parse(response, shape) for factory in (parsers, ResponseParserFactory())
    )
    assert read == expected
    assert read["LastChangedDate"].tzinfo is UTC


@pytest.mark.parametrize(
    ("service", "method", "params", "body"),
    [
        ("lambda", "get_function_code_signing_config", {"FunctionName": "f"}, b"{}"),
        ("logs", "get_data_protection_policy", {"logGroupIdentifier": "g"}, b"{}"),
        ("emr", "get_auto_termination_policy", {"ClusterId": "j-1"}, b"{}"),
        ("glue", "get_tags", {"ResourceArn": "a"}, b'{"AddedLater": 1}'),
        ("kms", "list_resource_tags", {"KeyId": "k"}, b""),
        ("s3", "list_bucket_intelligent_tiering_configurations", {"Bucket": "b"}, b"<AnyRoot/>"),
        ("s3", "get_public_access_block", {"Bucket": "b"}, b"<AnyRoot/>"),
        ("ec2", "describe_tags", {}, b"<AnyRoot/>"),
    ],
)
def test_response_without_known_fields_is_valid_only_with_request_id(
    service: str,
    method: str,
    params: dict[str, Any],
    body: bytes,
    stub_responses: Callable[..., list[str]],
    clients: Clients,
) -> None:
    call = getattr(clients.retrying_client(service), method)
    stub_responses((200, REQUEST_ID, body))
    assert call(**params)["ResponseMetadata"]["RetryAttempts"] == 0
    stub_responses((200, {"x-amz-cf-id": "a CDN, not the service"}, body))
    with pytest.raises(MalformedResponseError, match="no request id"):
        call(**params)


@pytest.mark.parametrize(
    ("status", "body"),
    [
        (200, b""),
        (200, b"<html>Sign in</html>"),
        (200, b"<VersioningConfiguration><Status>"),
        (404, b"<Error><Co"),
        (404, b"<Error><Code>NoSuchBucket</Code>"),
    ],
)
def test_malformed_xml_is_rejected_despite_request_id(
    status: int, body: bytes, stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((status, REQUEST_ID, body))
    with pytest.raises(MalformedResponseError):
        clients.retrying_client("s3").get_bucket_versioning(Bucket="b")


@pytest.mark.parametrize("body", [b"<UnknownOperationException/>", b"<Denied><Message>no</Message></Denied>"])
def test_complete_error_may_have_any_root(
    body: bytes, stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((403, REQUEST_ID, body))
    with pytest.raises(ClientError):
        get_attributes(clients.retrying_client("sqs"))


def test_missing_list_is_not_read_as_deleted(
    stub_responses: Callable[..., list[str]], clients: Clients
) -> None:
    stub_responses((200, REQUEST_ID, b"{}"))
    with pytest.raises(MalformedResponseError, match="no logGroups field"):
        clients.retrying_client("logs").describe_log_groups()
