"""CloudFormation's own resources."""

from __future__ import annotations

from typing import Any

from driftwarden.core.model import LiveResource


def test_wait_condition_handle_needs_no_api_call(responses: Any, read: Any) -> None:
    assert read("AWS::CloudFormation::WaitConditionHandle", "handle") == LiveResource({})
    assert responses.calls == []
