"""CloudWatch Logs log groups."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

NAME = "/app/web"
ARN = f"arn:aws:logs:eu-central-1:111122223333:log-group:{NAME}"
GROUP = "AWS::Logs::LogGroup"


@pytest.fixture
def group(responses: StubResponses) -> Any:
    responses["logs:DescribeLogGroups"] = {"logGroups": [{"logGroupName": NAME, "arn": f"{ARN}:*"}]}
    responses["logs:ListTagsForResource"] = {"tags": {}}
    responses["logs:GetDataProtectionPolicy"] = {"logGroupIdentifier": NAME}
    responses["logs:DescribeIndexPolicies"] = {"indexPolicies": []}
    return responses


def test_plain_group_has_defaults_of_service(group: Any, read: ResourceReader) -> None:
    assert assert_live(read(GROUP, NAME)) == {
        "LogGroupName": NAME,
        "KmsKeyId": "",
        "RetentionInDays": 0,
        "DeletionProtectionEnabled": False,
        "BearerTokenAuthenticationEnabled": False,
        "Tags": [],
        "DataProtectionPolicy": "",
        "FieldIndexPolicies": [],
    }


def test_account_policies_are_excluded(group: Any, read: ResourceReader) -> None:
    group["logs:GetDataProtectionPolicy"] = {"policyDocument": '{"Name": "mask"}'}
    group["logs:DescribeIndexPolicies"] = {
        "indexPolicies": [
            {"source": "ACCOUNT", "policyDocument": '{"Fields": ["a"]}'},
            {"source": "LOG_GROUP", "policyDocument": '{"Fields": ["b"]}'},
            {"source": "LOG_GROUP"},
        ]
    }
    result = assert_live(read(GROUP, NAME))
    assert result["DataProtectionPolicy"] == {"Name": "mask"}
    assert result["FieldIndexPolicies"] == [{"Fields": ["b"]}]


def test_tags_are_requested_without_stream_suffix(group: Any, read: ResourceReader) -> None:
    group["logs:ListTagsForResource"] = {"tags": {"team": "web", "aws:stack": "x"}}
    assert assert_live(read(GROUP, NAME))["Tags"] == [{"Key": "team", "Value": "web"}]
    assert group.get_requests("logs:ListTagsForResource") == [{"resourceArn": ARN}]


def test_prefix_match_is_ignored(responses: StubResponses, read: ResourceReader) -> None:
    responses["logs:DescribeLogGroups"] = {"logGroups": [{"logGroupName": f"{NAME}-2", "arn": ARN}]}
    assert read(GROUP, NAME) == DeletedResource()


def test_group_on_later_page_is_found(group: Any, read: ResourceReader) -> None:
    first = {"logGroups": [{"logGroupName": f"{NAME}!"}], "nextToken": "more"}
    group["logs:DescribeLogGroups"] = [first, group["logs:DescribeLogGroups"]]
    assert assert_live(read(GROUP, NAME))["LogGroupName"] == NAME


def test_response_without_list_is_not_deletion(responses: StubResponses, read: ResourceReader) -> None:
    responses["logs:DescribeLogGroups"] = {}
    assert isinstance(read(GROUP, NAME), ReadFailure)


@pytest.mark.parametrize("operation", ["GetDataProtectionPolicy", "DescribeIndexPolicies"])
def test_log_class_without_policies_has_none(group: Any, read: ResourceReader, operation: str) -> None:
    group.add_error(f"logs:{operation}", "InvalidParameterException")
    assert assert_live(read(GROUP, NAME))["LogGroupName"] == NAME


def test_throttled_policy_call_is_unreadable(group: Any, read: ResourceReader) -> None:
    group.add_error("logs:GetDataProtectionPolicy", "ThrottlingException")
    assert isinstance(read(GROUP, NAME), ReadFailure)


def test_not_found_in_sub_call_is_not_group_deletion(group: Any, read: ResourceReader) -> None:
    group.add_error("logs:ListTagsForResource", "ResourceNotFoundException")
    result = read(GROUP, NAME)
    assert isinstance(result, ReadFailure)
    assert result.operation == "logs:ListTagsForResource"
