"""Data Lifecycle Manager policies."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import Live, Unreadable

POLICY = "AWS::DLM::LifecyclePolicy"


def test_omits_empty_policy_details(answers: Any, read: Any) -> None:
    answers["dlm:GetLifecyclePolicy"] = {
        "Policy": {"Description": "daily", "State": "ENABLED", "PolicyDetails": {}, "Tags": {"team": "web"}}
    }
    assert read(POLICY, "policy-1") == Live(
        {"Description": "daily", "State": "ENABLED", "Tags": [{"Key": "team", "Value": "web"}]}
    )


def test_reads_default_policy_settings(answers: Any, read: Any) -> None:
    details = {"ResourceType": "VOLUME", "CreateInterval": 1, "RetainInterval": 7, "CopyTags": True}
    answers["dlm:GetLifecyclePolicy"] = {"Policy": {"DefaultPolicy": True, "PolicyDetails": details}}

    shown = read(POLICY, "policy-1").properties
    assert (shown["DefaultPolicy"], shown["CreateInterval"], shown["RetainInterval"]) == ("VOLUME", 1, 7)
    assert shown["CopyTags"] is True


def test_reads_custom_policy_schedules(answers: Any, read: Any) -> None:
    details = {"ResourceTypes": ["VOLUME"], "Schedules": [{"Name": "daily", "RetainRule": {"Count": 7}}]}
    answers["dlm:GetLifecyclePolicy"] = {"Policy": {"DefaultPolicy": False, "PolicyDetails": details}}

    shown = read(POLICY, "policy-1").properties
    assert shown["PolicyDetails"] == details
    assert "DefaultPolicy" not in shown


@pytest.mark.parametrize("code", ["AccessDeniedException", "LimitExceededException"])
def test_failed_read_is_not_deletion(answers: Any, read: Any, code: str) -> None:
    answers.fails("dlm:GetLifecyclePolicy", code)

    found = read(POLICY, "policy-1")
    assert isinstance(found, Unreadable)
    assert found.code == code
