"""Clients retry malformed responses, then raise them as connection errors."""

from __future__ import annotations

import io
import json
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from botocore.awsrequest import AWSResponse
from botocore.exceptions import BotoCoreError, ClientError, HTTPClientError
from botocore.model import ShapeResolver, StructureShape
from botocore.parsers import ResponseParserFactory

from driftwarden.clients import Clients
from driftwarden.errors import ConfigurationError
from driftwarden.trust import DamagedAnswer, checked_session
from tests.caller import from_nowhere

Answer = tuple[int, dict[str, str], bytes]

SIGNED = {"x-amzn-requestid": "1"}
SIGN_IN_PAGE = (200, {"content-type": "text/html"}, b"<html>Sign in</html>")
ATTRIBUTES = (200, SIGNED, b'{"Attributes": {"VisibilityTimeout": "30"}}')
CUT = (200, SIGNED, ATTRIBUTES[2][:20])
NO_QUEUE: Answer = (400, {}, b'{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"no"}')
TIMES = ShapeResolver({"T": {"type": "timestamp"}})
IDENTITY = (
    b"<GetCallerIdentityResponse><GetCallerIdentityResult><Account>123456789012</Account><Arn>a</Arn>"
    b"</GetCallerIdentityResult></GetCallerIdentityResponse>"
)


class Raw(io.BytesIO):
    def stream(self, **_: Any) -> Iterator[bytes]:
        yield self.read()


@pytest.fixture
def answered(monkeypatch: pytest.MonkeyPatch) -> Callable[..., list[str]]:
    """Serve the given responses in order, repeating the last, and record the requested URLs."""
    monkeypatch.setattr("botocore.endpoint.time.sleep", lambda seconds: None)
    from_nowhere(monkeypatch)

    def prepare(*answers: Answer) -> list[str]:
        asked: list[str] = []

        def send(_: Any, request: Any) -> AWSResponse:
            status, headers, body = answers[min(len(asked), len(answers) - 1)]
            asked.append(request.url)
            return AWSResponse(request.url, status, headers, Raw(body))

        monkeypatch.setattr("botocore.httpsession.URLLib3Session.send", send)
        return asked

    return prepare


@pytest.fixture
def clients() -> Clients:
    return Clients(region="eu-west-1")


def attributes(client: Any) -> Any:
    return client.get_queue_attributes(QueueUrl="https://sqs.eu-west-1.amazonaws.com/1/q")["Attributes"]


@pytest.mark.parametrize("damaged", [SIGN_IN_PAGE, CUT, (204, {}, b""), (200, {}, b"{}"), (404, {}, b"")])
def test_malformed_response_is_retried(
    damaged: Answer, answered: Callable[..., list[str]], clients: Clients
) -> None:
    asked = answered(damaged, damaged, ATTRIBUTES)
    assert attributes(clients.reader("sqs")) == {"VisibilityTimeout": "30"}
    assert len(asked) == 3


def test_persistent_malformed_response_raises_connection_error(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    asked = answered(SIGN_IN_PAGE)
    with pytest.raises(DamagedAnswer, match=r"sqs:GetQueueAttributes.*an HTML page") as raised:
        attributes(clients.reader("sqs"))
    assert isinstance(raised.value, HTTPClientError)
    assert len(asked) == 10


def test_retries_continue_after_retry_quota_is_exhausted(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    nothing = (404, SIGNED, b"<Error><Code>NoSuchLifecycleConfiguration</Code></Error>")
    bucket = clients.reader("s3")
    for _ in range(200):
        answered(SIGN_IN_PAGE, SIGN_IN_PAGE, SIGN_IN_PAGE, nothing)
        with pytest.raises(ClientError, match="NoSuchLifecycleConfiguration"):
            bucket.get_bucket_lifecycle_configuration(Bucket="b")


def test_write_is_not_retried(answered: Callable[..., list[str]], clients: Clients) -> None:
    asked = answered((200, {}, b""))
    with pytest.raises(BotoCoreError, match="no request id"):
        clients.writer("sqs").tag_queue(QueueUrl="https://sqs.eu-west-1.amazonaws.com/1/q", Tags={"a": "b"})
    assert len(asked) == 1


def test_empty_write_response_with_request_id_is_valid(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((200, SIGNED, b""))
    clients.writer("sqs").tag_queue(QueueUrl="https://sqs.eu-west-1.amazonaws.com/1/q", Tags={"a": "b"})


def test_service_error_passes_through(answered: Callable[..., list[str]], clients: Clients) -> None:
    asked = answered(NO_QUEUE)
    with pytest.raises(ClientError, match="QueueDoesNotExist"):
        attributes(clients.reader("sqs"))
    assert len(asked) == 1


def test_unknown_field_is_accepted(answered: Callable[..., list[str]], clients: Clients) -> None:
    answered((200, SIGNED, b'{"Attributes": {}, "NewInTheYear3000": [1]}'))
    assert attributes(clients.reader("sqs")) == {}


def test_lone_surrogate_in_json_is_accepted(answered: Callable[..., list[str]], clients: Clients) -> None:
    answered((200, SIGNED, b'{"Attributes": {"a": "\\ud800"}}'))
    assert attributes(clients.reader("sqs")) == {"a": "\ud800"}


@pytest.mark.parametrize("signed", [{}, SIGNED])
def test_object_requires_etag(
    signed: dict[str, str], answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((200, signed, SIGN_IN_PAGE[2]))
    with pytest.raises(DamagedAnswer, match=r"s3:GetObject.*ETag"):
        clients.reader("s3").get_object(Bucket="state", Key="k")


def test_object_content_is_not_validated(answered: Callable[..., list[str]], clients: Clients) -> None:
    answered((200, SIGNED | {"etag": '"e"'}, SIGN_IN_PAGE[2]))
    assert clients.reader("s3").get_object(Bucket="state", Key="k")["Body"].read() == SIGN_IN_PAGE[2]


def test_s3_error_with_control_character_keeps_status(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((404, {"x-amz-request-id": "1"}, b"<Error><Code>NoSuchKey</Code><Key>\x01</Key></Error>"))
    with pytest.raises(ClientError, match="404"):
        clients.reader("s3").get_object(Bucket="state", Key="k")


@pytest.mark.parametrize("body", [b"", b"{}", b"<html/>", IDENTITY[:60], b"<GetCallerIdentityResponse/>"])
def test_malformed_identity_raises_configuration_error(
    body: bytes, answered: Callable[..., list[str]], clients: Clients
) -> None:
    asked = answered((200, {}, body))
    with pytest.raises(ConfigurationError, match="sts:GetCallerIdentity failed"):
        assert clients.account_id
    assert len(asked) == 4


def test_assume_role_response_is_validated(answered: Callable[..., list[str]]) -> None:
    answered(SIGN_IN_PAGE)
    with pytest.raises(ConfigurationError, match=r"could not be assumed.*sts:AssumeRole"):
        Clients(region="eu-west-1", role_arn="arn:aws:iam::123456789012:role/scanner").reader("sqs")


def test_expected_output_needs_no_request_id(answered: Callable[..., list[str]], clients: Clients) -> None:
    answered((200, {}, IDENTITY))
    assert clients.account_id == "123456789012"


def test_object_listing_requires_is_truncated(answered: Callable[..., list[str]], clients: Clients) -> None:
    answered((200, SIGNED, b"<ListBucketResult><Name>state</Name></ListBucketResult>"))
    with pytest.raises(DamagedAnswer, match="IsTruncated"):
        clients.reader("s3").list_objects_v2(Bucket="state")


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
@pytest.mark.parametrize("damaged", [SIGN_IN_PAGE, (200, {}, b""), (502, {}, b"<html>Bad Gateway</html>")])
def test_proxy_response_is_rejected_for_every_protocol(
    service: str,
    call: str,
    params: dict[str, Any],
    damaged: Answer,
    answered: Callable[..., list[str]],
    clients: Clients,
) -> None:
    answered(damaged)
    with pytest.raises(DamagedAnswer):
        getattr(clients.writer(service), call)(**params)


def test_throttle_count_includes_retries(answered: Callable[..., list[str]], clients: Clients) -> None:
    throttling = (400, SIGNED, b'{"__type":"ThrottlingException","message":"Rate exceeded"}')
    answered(throttling, throttling, ATTRIBUTES)
    attributes(clients.reader("sqs"))
    assert clients.throttled("sqs", "GetQueueAttributes", "eu-west-1") == 2
    assert clients.throttled("sqs", "GetQueueAttributes", "us-east-1") == 0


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
def test_timestamps_match_botocore(written: str | float) -> None:
    parsers = checked_session().get_component("response_parser_factory")
    body = json.dumps({"LastChangedDate": written}).encode()
    shape = StructureShape(
        "Answer", {"type": "structure", "members": {"LastChangedDate": {"shape": "T"}}}, TIMES
    )
    response = {"status_code": 200, "headers": {}, "body": body, "context": {}}
    (read, usual) = (
        each.create_parser("json").parse(response, shape) for each in (parsers, ResponseParserFactory())
    )
    assert read == usual
    assert read["LastChangedDate"].utcoffset() == usual["LastChangedDate"].utcoffset()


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
    answered: Callable[..., list[str]],
    clients: Clients,
) -> None:
    call = getattr(clients.reader(service), method)
    answered((200, SIGNED, body))
    assert call(**params)["ResponseMetadata"]["RetryAttempts"] == 0
    answered((200, {"x-amz-cf-id": "a CDN, not the service"}, body))
    with pytest.raises(DamagedAnswer, match="no request id"):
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
    status: int, body: bytes, answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((status, SIGNED, body))
    with pytest.raises(DamagedAnswer):
        clients.reader("s3").get_bucket_versioning(Bucket="b")


@pytest.mark.parametrize("body", [b"<UnknownOperationException/>", b"<Denied><Message>no</Message></Denied>"])
def test_complete_error_may_have_any_root(
    body: bytes, answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((403, SIGNED, body))
    with pytest.raises(ClientError):
        attributes(clients.reader("sqs"))


def test_missing_list_is_not_read_as_deleted(answered: Callable[..., list[str]], clients: Clients) -> None:
    answered((200, SIGNED, b"{}"))
    with pytest.raises(DamagedAnswer, match="no logGroups field"):
        clients.reader("logs").describe_log_groups()
