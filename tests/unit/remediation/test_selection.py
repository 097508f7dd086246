"""Selection of resources and property paths."""

from __future__ import annotations

import pytest

from driftwarden.core.errors import UsageError
from driftwarden.core.model import Change, Finding, Outcome
from driftwarden.core.selector import SELECT_ALL, ResourceSelector

FINDING = Finding(
    logical_id="Queue",
    resource_type="AWS::SQS::Queue",
    outcome=Outcome.DRIFTED,
    changes=(Change(path=("DelaySeconds",), state=1, aws=2),),
    appeared=(Change(path=("Tags",), aws=[{"Key": "hand"}]),),
)


def test_empty_selector_selects_everything() -> None:
    assert SELECT_ALL.includes("Any")
    assert SELECT_ALL.filter_finding(FINDING) is FINDING


@pytest.mark.parametrize(
    ("argument", "covered"),
    [("Queue", True), ("Queue:DelaySeconds", True), ("Queue:Tags", False), ("Other", False)],
)
def test_path_covers_nested_paths(argument: str, covered: bool) -> None:
    assert ResourceSelector.parse([argument]).covers("Queue", ("DelaySeconds", "Below")) is covered


def test_whole_resource_overrides_its_paths() -> None:
    assert ResourceSelector.parse(["Queue:Tags", "Queue"]).covers("Queue", ("DelaySeconds",))


def test_unselected_changes_are_ignored_with_a_reason() -> None:
    filtered = ResourceSelector.parse(["Queue:Tags"]).filter_finding(FINDING)
    assert (filtered.outcome, filtered.changes) == (Outcome.CLEAN, ())
    assert filtered.appeared == FINDING.appeared
    assert [(entry.change.path, entry.reason) for entry in filtered.ignored] == [
        (("DelaySeconds",), "not selected")
    ]


def test_path_inside_a_list_suggests_the_list() -> None:
    (message,) = ResourceSelector.parse(["Queue:Tags[0].Key"]).describe_unmatched([FINDING])
    assert message == (
        "nothing differs at Queue:Tags[0].Key; the change is reported at Tags: select that path"
    )


@pytest.mark.parametrize("text", ["", ":Tags", "Queue:", "Queue:a..b"])
def test_invalid_selector_is_rejected(text: str) -> None:
    with pytest.raises(UsageError):
        ResourceSelector.parse([text])
