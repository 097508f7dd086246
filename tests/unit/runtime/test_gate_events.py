"""The errors for an invalid input of a state machine."""

from typing import Any

import pytest

from driftwarden.core.errors import UsageError
from runtime.gate_events import FindingsRequest, parse_input
from tests.support.tables import table

FINDING = f"{'0' * 12}-{'1' * 24}"
SHORT_REASON = "Check reason: must contain at least two letters or digits"


@table(
    "fields, problem",
    {
        "short reason": ({"reason": "x"}, SHORT_REASON),
        "empty reason": ({"reason": ""}, SHORT_REASON),
        "long reason": ({"reason": "hunter2" * 300}, "Check reason: String should have at most 2000"),
        "id": ({"findings": [FINDING, "hunter2"]}, "Check entry 2 of findings: not a finding id"),
        "key inside a field": ({"seenValues": {"hunter2": {}}}, "Check seenValues: not a finding id"),
    },
)
def test_invalid_field_is_named_without_its_value(fields: dict[str, Any], problem: str) -> None:
    with pytest.raises(UsageError) as raised:
        parse_input(FindingsRequest, {"findings": [FINDING], "reason": "undo"} | fields, "revert request")
    assert str(raised.value).startswith(f"The revert request is not valid. {problem}")
    assert "hunter2" not in str(raised.value)
