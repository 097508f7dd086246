"""An account in memory in which a test supplies the answers of the readers' calls."""

from copy import deepcopy
from typing import Any

import pytest

from driftwarden.resources.registry import list_types
from tests.support.memory.tool_estate import REGION, MemoryAccount


class AnsweredAccount(MemoryAccount):
    """`answers` has the responses by operation and then by a value of the request, such as a bucket's name.

    Any other call of the readers of `services` gets an empty response.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *services: str) -> None:
        self.answers: dict[str, dict[str, Any]] = {}
        for spec in list_types():
            if spec.service in services:
                children = (call for item in getattr(spec, "children", ()) for call in item.calls)
                self.answers |= {call.operation: {} for call in (*spec.calls, *children) if not call.service}
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        monkeypatch.setattr(
            "driftwarden.state.ownership.lookup.list_enabled_regions", lambda *_, **__: [REGION]
        )
        monkeypatch.setattr("driftwarden.scan.resource.jobs.plan_batch_requests", lambda *_, **__: [])
        super().__init__(monkeypatch)

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        is_own_storage = "Bucket" in request and request["Bucket"] not in self.resources
        if operation not in self.answers or is_own_storage:
            return super().call(operation, request)
        matches = (answer for name, answer in self.answers[operation].items() if name in request.values())
        return deepcopy(next(matches, {}))
