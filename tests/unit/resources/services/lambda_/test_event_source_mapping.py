"""Reader for Lambda event source mappings."""

from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live, assert_unreadable

UUID = "5f9a3c1e-0000-4000-8000-000000000001"
ARN = "arn:aws:lambda:eu-central-1:111122223333:event-source-mapping:1"
FUNCTION = "arn:aws:lambda:eu-central-1:111122223333:function:app"


def stub_mapping(responses: StubResponses, **fields: Any) -> None:
    responses["lambda:GetEventSourceMapping"] = {"EventSourceMappingArn": ARN, **fields}
    responses.setdefault("lambda:ListTags", {})


def test_queue_mapping_reads_back_in_cloudformation_shape(
    responses: StubResponses, read: ResourceReader
) -> None:
    stub_mapping(
        responses,
        EventSourceArn="arn:aws:sqs:eu-central-1:111122223333:q",
        FunctionArn=FUNCTION,
        BatchSize=10,
        KMSKeyArn="arn:key",
        State="Enabled",
        StateTransitionReason="USER_INITIATED",
        StartingPositionTimestamp=datetime(2024, 1, 2, 3, 4, 5, 600000, tzinfo=UTC),
    )
    responses["lambda:ListTags"] = {"Tags": {"Team": "red", "env": "p", "aws:x": "y"}}
    assert assert_live(read("AWS::Lambda::EventSourceMapping", UUID)) == {
        "EventSourceArn": "arn:aws:sqs:eu-central-1:111122223333:q",
        "FunctionName": FUNCTION,
        "FunctionResponseTypes": [],
        "BatchSize": 10,
        "KmsKeyArn": "arn:key",
        "Enabled": True,
        "StartingPositionTimestamp": 1704164645,
        "Tags": [{"Key": "env", "Value": "p"}, {"Key": "Team", "Value": "red"}],
    }


@pytest.mark.parametrize(
    ("source", "lists"),
    [
        ({"EventSourceArn": "arn:aws:kinesis:r:1:stream/s"}, {"FunctionResponseTypes"}),
        ({"EventSourceArn": "arn:aws:dynamodb:r:1:table/t"}, {"FunctionResponseTypes"}),
        ({"EventSourceArn": "arn:aws:mq:r:1:broker:b"}, {"SourceAccessConfigurations"}),
        ({"EventSourceArn": "arn:aws:rds:r:1:cluster:c"}, {"SourceAccessConfigurations"}),
        ({"EventSourceArn": "arn:aws:kafka:r:1:cluster/c"}, {"SourceAccessConfigurations"}),
        ({"SelfManagedEventSource": {}}, {"SourceAccessConfigurations"}),
        ({"DocumentDBEventSourceConfig": {}}, {"SourceAccessConfigurations"}),
        ({"EventSourceArn": "bogus"}, set()),
        ({}, set()),
    ],
)
def test_default_lists_depend_on_source_kind(
    responses: StubResponses, read: ResourceReader, source: dict[str, Any], lists: set[str]
) -> None:
    stub_mapping(responses, **source)
    properties = assert_live(read("AWS::Lambda::EventSourceMapping", UUID))
    assert {"FunctionResponseTypes", "SourceAccessConfigurations"} & set(properties) == lists


@pytest.mark.parametrize(
    ("declared", "expected"), [("app", "app"), (FUNCTION, FUNCTION), ("other", FUNCTION), (None, FUNCTION)]
)
def test_function_name_follows_template_form(
    responses: StubResponses, read: ResourceReader, declared: str | None, expected: str
) -> None:
    stub_mapping(responses, FunctionArn=FUNCTION)
    template = {} if declared is None else {"FunctionName": declared}
    assert assert_live(read("AWS::Lambda::EventSourceMapping", UUID, template))["FunctionName"] == expected


def test_self_managed_brokers_are_named_as_in_cloudformation(
    responses: StubResponses, read: ResourceReader
) -> None:
    stub_mapping(
        responses, SelfManagedEventSource={"Endpoints": {"KAFKA_BOOTSTRAP_SERVERS": ["b:9092"], "X": ["y"]}}
    )
    assert assert_live(read("AWS::Lambda::EventSourceMapping", UUID))["SelfManagedEventSource"] == {
        "Endpoints": {"KafkaBootstrapServers": ["b:9092"], "X": ["y"]}
    }


@pytest.mark.parametrize(
    ("state", "enabled"),
    [("Enabled", True), ("Enabling", True), ("Updating", True), ("Disabled", False), ("Disabling", False)],
)
def test_enabled_is_derived_from_state(
    responses: StubResponses, read: ResourceReader, state: str, enabled: bool
) -> None:
    stub_mapping(responses, State=state)
    assert assert_live(read("AWS::Lambda::EventSourceMapping", UUID))["Enabled"] is enabled


def test_tags_are_not_requested_without_arn(responses: StubResponses, read: ResourceReader) -> None:
    responses["lambda:GetEventSourceMapping"] = {"UUID": UUID}
    assert assert_live(read("AWS::Lambda::EventSourceMapping", UUID)) == {"Tags": []}


def test_not_found_means_deleted(responses: StubResponses, read: ResourceReader) -> None:
    stub_mapping(responses)
    responses.add_error("lambda:GetEventSourceMapping", "ResourceNotFoundException", status=404)
    assert isinstance(read("AWS::Lambda::EventSourceMapping", UUID), DeletedResource)


def test_tag_not_found_is_not_deletion(responses: StubResponses, read: ResourceReader) -> None:
    stub_mapping(responses)
    responses.add_error("lambda:ListTags", "ResourceNotFoundException", status=404)
    assert isinstance(read("AWS::Lambda::EventSourceMapping", UUID), ReadFailure)


def test_denied_tags_are_unreadable_and_never_empty(responses: StubResponses, read: ResourceReader) -> None:
    stub_mapping(responses)
    responses.add_error("lambda:ListTags", "AccessDeniedException", status=403)
    assert assert_unreadable(read("AWS::Lambda::EventSourceMapping", UUID)).action == "lambda:ListTags"


def test_alias_of_another_function_is_not_the_declared_function(
    responses: StubResponses, read: ResourceReader
) -> None:
    stub_mapping(responses, FunctionArn=f"{FUNCTION}:prod")
    live = assert_live(read("AWS::Lambda::EventSourceMapping", UUID, {"FunctionName": "prod"}))
    assert live["FunctionName"] == f"{FUNCTION}:prod"
