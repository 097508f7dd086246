"""One row for each reason why a plan has nothing to approve."""

from typing import Any
from unittest.mock import Mock

from driftwarden.remediation.model.plan import RefusalKind
from plan_revert.handler import explain_empty_plan
from tests.support.notifications.builders import A
from tests.support.tables import table

REFUSED = Mock(logical_id="Queue", kind=RefusalKind.REFUSED, reason="it is create-only")
LEFT_ALONE = Mock(logical_id="Queue", kind=RefusalKind.LEFT_ALONE, reason="it is undeclared")
SELECTION = Mock(paths=["Policy"], removals=False)


@table(
    "case, outcome, words",
    {
        "no drift": ({}, "nothingToRevert", []),
        "no resource": ({"records": {}}, "nothingRecorded", ["has no resource"]),
        "refused": ({"refused": [REFUSED]}, "nothingRevertible", ["None of the drift", "create-only"]),
        "left alone": ({"refused": [LEFT_ALONE]}, "nothingRevertible", ["Every finding was left out"]),
        "selection": ({"scope": SELECTION}, "nothingRevertible", ["no value that can be written"]),
        "refused selection": (
            {"scope": SELECTION, "refused": [REFUSED]},
            "nothingRevertible",
            ["create-only"],
        ),
        "removals": ({"removals": [1]}, "nothingRevertible", ["removed only on request"]),
        "unrequested removals": (
            {"removals": [1], "scope": Mock(paths=[], removals=False)},
            "nothingRevertible",
            ["removed only on request"],
        ),
        "requested removals": (
            {"removals": [1], "scope": Mock(paths=[], removals=True)},
            "nothingToRevert",
            [],
        ),
        "nested stack": (
            {"nested": ["A~Jobs"]},
            "nothingRevertible",
            ["nothing to revert in stack", "A~Jobs"],
        ),
    },
)
def test_explanation(case: Any, outcome: str, words: list[str]) -> None:
    case = {"refused": [], "scope": None, "removals": [], "records": {"Queue": 1}, "nested": [], **case}
    content = Mock(refused=case["refused"], scope=case["scope"], scope_warnings=(), stack=A.name, stack_id=A)
    result = explain_empty_plan(
        content, Mock(removals=case["removals"]), Mock(records=case["records"]), case["nested"]
    )
    assert result["outcome"] == outcome
    assert [word for word in words if word not in result["why"]] == []
