"""Data Lifecycle Manager policies."""

import pytest

from driftwarden.core.model import LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

POLICY = "AWS::DLM::LifecyclePolicy"


def test_omits_empty_policy_details(responses: StubResponses, read: ResourceReader) -> None:
    responses["dlm:GetLifecyclePolicy"] = {
        "Policy": {"Description": "daily", "State": "ENABLED", "PolicyDetails": {}, "Tags": {"team": "web"}}
    }
    assert read(POLICY, "policy-1") == LiveResource(
        {"Description": "daily", "State": "ENABLED", "Tags": [{"Key": "team", "Value": "web"}]}
    )


def test_reads_default_policy_settings(responses: StubResponses, read: ResourceReader) -> None:
    details = {"ResourceType": "VOLUME", "CreateInterval": 1, "RetainInterval": 7, "CopyTags": True}
    responses["dlm:GetLifecyclePolicy"] = {"Policy": {"DefaultPolicy": True, "PolicyDetails": details}}

    live = assert_live(read(POLICY, "policy-1"))
    assert (live["DefaultPolicy"], live["CreateInterval"], live["RetainInterval"]) == ("VOLUME", 1, 7)
    assert live["CopyTags"] is True


def test_reads_custom_policy_schedules(responses: StubResponses, read: ResourceReader) -> None:
    details = {"ResourceTypes": ["VOLUME"], "Schedules": [{"Name": "daily", "RetainRule": {"Count": 7}}]}
    responses["dlm:GetLifecyclePolicy"] = {"Policy": {"DefaultPolicy": False, "PolicyDetails": details}}

    live = assert_live(read(POLICY, "policy-1"))
    assert live["PolicyDetails"] == details
    assert "DefaultPolicy" not in live


@pytest.mark.parametrize("code", ["AccessDeniedException", "LimitExceededException"])
def test_failed_read_is_not_deletion(responses: StubResponses, read: ResourceReader, code: str) -> None:
    responses.add_error("dlm:GetLifecyclePolicy", code)

    result = read(POLICY, "policy-1")
    assert isinstance(result, ReadFailure)
    assert result.code == code
