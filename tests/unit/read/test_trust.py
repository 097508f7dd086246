"""Every client checks its answers: what is not AWS's is asked again as after a reset, then raised."""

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
    """`answered(a, b)`: what the requests get, in order, the last one for ever. Answers the URLs asked."""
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
def test_a_read_is_repeated_until_aws_answers(
    damaged: Answer, answered: Callable[..., list[str]], clients: Clients
) -> None:
    asked = answered(damaged, damaged, ATTRIBUTES)
    assert attributes(clients.reader("sqs")) == {"VisibilityTimeout": "30"}
    assert len(asked) == 3


def test_what_stays_damaged_is_raised_as_a_lost_connection_with_the_operation(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    asked = answered(SIGN_IN_PAGE)
    with pytest.raises(DamagedAnswer, match=r"sqs:GetQueueAttributes.*an HTML page") as raised:
        attributes(clients.reader("sqs"))
    assert isinstance(raised.value, HTTPClientError)
    assert len(asked) == 10


def test_what_is_not_configured_does_not_use_up_the_repetitions(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    nothing = (404, SIGNED, b"<Error><Code>NoSuchLifecycleConfiguration</Code></Error>")
    bucket = clients.reader("s3")
    for _ in range(200):
        answered(SIGN_IN_PAGE, SIGN_IN_PAGE, SIGN_IN_PAGE, nothing)
        with pytest.raises(ClientError, match="NoSuchLifecycleConfiguration"):
            bucket.get_bucket_lifecycle_configuration(Bucket="b")


def test_a_write_is_sent_once_and_nobody_knows_whether_it_took_effect(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    asked = answered((200, {}, b""))
    with pytest.raises(BotoCoreError, match="no request id"):
        clients.writer("sqs").tag_queue(QueueUrl="https://sqs.eu-west-1.amazonaws.com/1/q", Tags={"a": "b"})
    assert len(asked) == 1


def test_a_write_that_answers_nothing_is_believed_with_the_request_id(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((200, SIGNED, b""))
    clients.writer("sqs").tag_queue(QueueUrl="https://sqs.eu-west-1.amazonaws.com/1/q", Tags={"a": "b"})


def test_an_error_of_the_service_stays_what_it_is(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    asked = answered(NO_QUEUE)
    with pytest.raises(ClientError, match="QueueDoesNotExist"):
        attributes(clients.reader("sqs"))
    assert len(asked) == 1


def test_an_unknown_member_is_no_fault(answered: Callable[..., list[str]], clients: Clients) -> None:
    answered((200, SIGNED, b'{"Attributes": {}, "NewInTheYear3000": [1]}'))
    assert attributes(clients.reader("sqs")) == {}


def test_json_that_a_strict_parser_refuses_is_still_json(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((200, SIGNED, b'{"Attributes": {"a": "\\ud800"}}'))
    assert attributes(clients.reader("sqs")) == {"a": "\ud800"}


@pytest.mark.parametrize("signed", [{}, SIGNED])
def test_an_object_without_its_etag_is_no_object(
    signed: dict[str, str], answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((200, signed, SIGN_IN_PAGE[2]))
    with pytest.raises(DamagedAnswer, match=r"s3:GetObject.*ETag"):
        clients.reader("s3").get_object(Bucket="state", Key="k")


def test_an_object_with_any_content_is_the_object(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((200, SIGNED | {"etag": '"e"'}, SIGN_IN_PAGE[2]))
    assert clients.reader("s3").get_object(Bucket="state", Key="k")["Body"].read() == SIGN_IN_PAGE[2]


def test_an_error_text_of_s3_that_is_no_xml_but_whole_keeps_its_status(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((404, {"x-amz-request-id": "1"}, b"<Error><Code>NoSuchKey</Code><Key>\x01</Key></Error>"))
    with pytest.raises(ClientError, match="404"):
        clients.reader("s3").get_object(Bucket="state", Key="k")


@pytest.mark.parametrize("body", [b"", b"{}", b"<html/>", IDENTITY[:60], b"<GetCallerIdentityResponse/>"])
def test_whose_credentials_these_are_is_asked_again_and_then_said_to_be_unknown(
    body: bytes, answered: Callable[..., list[str]], clients: Clients
) -> None:
    asked = answered((200, {}, body))
    with pytest.raises(ConfigurationError, match="did not say whose credentials"):
        assert clients.account_id
    assert len(asked) == 4


def test_an_assumed_role_is_checked_as_well(answered: Callable[..., list[str]]) -> None:
    answered(SIGN_IN_PAGE)
    with pytest.raises(ConfigurationError, match=r"could not be assumed.*sts:AssumeRole"):
        Clients(region="eu-west-1", role_arn="arn:aws:iam::123456789012:role/scanner").reader("sqs")


def test_an_answer_to_the_right_operation_is_believed(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
    answered((200, {}, IDENTITY))
    assert clients.account_id == "123456789012"


def test_a_list_of_objects_that_does_not_say_whether_it_ends_is_no_list(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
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
def test_no_service_is_believed_without_its_own_answer(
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


def test_every_throttling_is_counted_even_where_boto3_repeats_the_request(
    answered: Callable[..., list[str]], clients: Clients
) -> None:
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
def test_a_time_is_read_as_botocore_reads_it(written: str | float) -> None:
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
