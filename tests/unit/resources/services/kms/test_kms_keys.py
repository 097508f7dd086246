"""KMS keys and aliases."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

ID = "1234abcd-12ab-34cd-56ef-1234567890ab"
KEY = "AWS::KMS::Key"
ALIAS = "AWS::KMS::Alias"


@pytest.fixture
def key(responses: StubResponses) -> Any:
    responses["kms:DescribeKey"] = {
        "KeyMetadata": {"KeyId": ID, "Enabled": True, "KeySpec": "SYMMETRIC_DEFAULT"}
    }
    responses["kms:GetKeyPolicy"] = {"Policy": '{"Statement": []}'}
    responses["kms:GetKeyRotationStatus"] = {"KeyRotationEnabled": True, "RotationPeriodInDays": 90}
    responses["kms:ListResourceTags"] = {"Tags": [{"TagKey": "team", "TagValue": "web"}]}
    return responses


def test_key_combines_all_responses(key: Any, read: ResourceReader) -> None:
    assert assert_live(read(KEY, ID)) == {
        "Description": "",
        "Enabled": True,
        "KeySpec": "SYMMETRIC_DEFAULT",
        "KeyPolicy": {"Statement": []},
        "EnableKeyRotation": True,
        "RotationPeriodInDays": 90,
        "Tags": [{"Key": "team", "Value": "web"}],
    }


def test_asymmetric_key_skips_rotation_call(key: Any, read: ResourceReader) -> None:
    key["kms:DescribeKey"]["KeyMetadata"]["KeySpec"] = "RSA_2048"
    assert "EnableKeyRotation" not in assert_live(read(KEY, ID))
    assert key.get_requests("kms:GetKeyRotationStatus") == []


def test_key_that_cannot_rotate_has_no_rotation(key: Any, read: ResourceReader) -> None:
    key.add_error("kms:GetKeyRotationStatus", "UnsupportedOperationException")
    assert "EnableKeyRotation" not in assert_live(read(KEY, ID))


def test_tags_are_paginated(key: Any, read: ResourceReader) -> None:
    key["kms:ListResourceTags"] = [
        {"Tags": [{"TagKey": "b", "TagValue": "1"}], "Truncated": True, "NextMarker": "more"},
        {"Tags": [{"TagKey": "a", "TagValue": "2"}], "Truncated": False},
    ]
    assert assert_live(read(KEY, ID))["Tags"] == [{"Key": "a", "Value": "2"}, {"Key": "b", "Value": "1"}]


@pytest.mark.parametrize("operation", ["GetKeyPolicy", "GetKeyRotationStatus", "ListResourceTags"])
def test_not_found_in_sub_call_is_not_key_deletion(key: Any, read: ResourceReader, operation: str) -> None:
    key.add_error(f"kms:{operation}", "NotFoundException")
    result = read(KEY, ID)
    assert isinstance(result, ReadFailure)
    assert result.operation == f"kms:{operation}"


@pytest.mark.parametrize(
    "operation", ["DescribeKey", "GetKeyPolicy", "GetKeyRotationStatus", "ListResourceTags"]
)
@pytest.mark.parametrize("code", ["AccessDeniedException", "ThrottlingException"])
def test_call_that_fails_leaves_key_unreadable(
    key: Any, read: ResourceReader, operation: str, code: str
) -> None:
    key.add_error(f"kms:{operation}", code)
    result = read(KEY, ID)
    assert isinstance(result, ReadFailure)
    assert result.operation == f"kms:{operation}"
    assert result.action == (f"kms:{operation}" if code == "AccessDeniedException" else "")


def test_alias_on_later_page_is_found(responses: StubResponses, read: ResourceReader) -> None:
    responses["kms:ListAliases"] = [
        {"Aliases": [{"AliasName": "alias/other"}], "Truncated": True, "NextMarker": "more"},
        {"Aliases": [{"AliasName": "alias/app", "TargetKeyId": ID}], "Truncated": False},
    ]
    assert read(ALIAS, "alias/app") == LiveResource({"AliasName": "alias/app", "TargetKeyId": ID})


def test_alias_that_is_not_listed_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses["kms:ListAliases"] = {"Aliases": [], "Truncated": False}
    assert read(ALIAS, "alias/app") == DeletedResource()


def test_response_without_aliases_is_not_deletion(responses: StubResponses, read: ResourceReader) -> None:
    responses["kms:ListAliases"] = {}
    assert isinstance(read(ALIAS, "alias/app"), ReadFailure)
