"""Systems Manager parameters."""

from typing import Any

import pytest

from driftwarden.core.model import ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

NAME = "/app/limit"
PARAMETER = "AWS::SSM::Parameter"


@pytest.fixture
def parameter(responses: StubResponses) -> Any:
    responses["ssm:GetParameter"] = {"Parameter": {"Name": NAME, "Type": "String", "Value": "10"}}
    responses["ssm:DescribeParameters"] = {"Parameters": [{"Name": NAME, "Tier": "Standard"}]}
    responses["ssm:ListTagsForResource"] = {"TagList": []}
    return responses


def test_minimal_parameter_is_read(parameter: Any, read: ResourceReader) -> None:
    assert assert_live(read(PARAMETER, NAME)) == {
        "Name": NAME,
        "Type": "String",
        "Value": "10",
        "Tier": "Standard",
        "Description": "",
        "AllowedPattern": "",
        "Policies": [],
        "Tags": {},
    }


def test_secure_value_is_never_decrypted(parameter: Any, read: ResourceReader) -> None:
    read(PARAMETER, NAME)
    assert parameter.get_requests("ssm:GetParameter") == [{"Name": NAME, "WithDecryption": False}]


def test_tags_are_sorted_map(parameter: Any, read: ResourceReader) -> None:
    tags = [{"Key": "b", "Value": "1"}, {"Key": "aws:x", "Value": "2"}, {"Key": "B", "Value": "3"}]
    parameter["ssm:ListTagsForResource"] = {"TagList": tags}
    result = assert_live(read(PARAMETER, NAME))["Tags"]
    assert list(result.items()) == [("B", "3"), ("b", "1")]


def test_policies_are_parsed_where_they_are_json(parameter: Any, read: ResourceReader) -> None:
    policies = [
        {"PolicyText": '{"Type": "Expiration"}'},
        {"PolicyText": "later"},
        {"PolicyStatus": "Pending"},
    ]
    parameter["ssm:DescribeParameters"] = {"Parameters": [{"Name": NAME, "Policies": policies}]}
    assert assert_live(read(PARAMETER, NAME))["Policies"] == [{"Type": "Expiration"}, "later"]


def test_empty_page_is_skipped(parameter: Any, read: ResourceReader) -> None:
    parameter["ssm:DescribeParameters"] = [
        {"Parameters": [], "NextToken": "more"},
        {"Parameters": [{"Name": NAME, "Description": "a limit"}]},
    ]
    assert assert_live(read(PARAMETER, NAME))["Description"] == "a limit"


def test_tags_that_are_not_found_are_omitted(parameter: Any, read: ResourceReader) -> None:
    parameter.add_error("ssm:ListTagsForResource", "InvalidResourceId")
    assert "Tags" not in assert_live(read(PARAMETER, NAME))


def test_throttled_description_is_unreadable(parameter: Any, read: ResourceReader) -> None:
    parameter.add_error("ssm:DescribeParameters", "ThrottlingException")
    assert isinstance(read(PARAMETER, NAME), ReadFailure)
