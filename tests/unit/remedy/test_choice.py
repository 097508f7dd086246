"""Selection of resources and property paths."""

from __future__ import annotations

import pytest

from driftwarden.choice import EVERYTHING, Choice
from driftwarden.errors import UsageError
from driftwarden.model import Change, Finding, Outcome

FINDING = Finding(
    logical_id="Queue",
    resource_type="AWS::SQS::Queue",
    outcome=Outcome.DRIFTED,
    changes=(Change(path=("DelaySeconds",), state=1, aws=2),),
    appeared=(Change(path=("Tags",), aws=[{"Key": "hand"}]),),
)


def test_empty_selector_selects_everything() -> None:
    assert EVERYTHING.takes("Any")
    assert EVERYTHING.narrowed(FINDING) is FINDING


@pytest.mark.parametrize(
    ("chosen", "covered"),
    [("Queue", True), ("Queue:DelaySeconds", True), ("Queue:Tags", False), ("Other", False)],
)
def test_path_covers_nested_paths(chosen: str, covered: bool) -> None:
    assert Choice.of([chosen]).covers("Queue", ("DelaySeconds", "Below")) is covered


def test_whole_resource_overrides_its_paths() -> None:
    assert Choice.of(["Queue:Tags", "Queue"]).covers("Queue", ("DelaySeconds",))


def test_unselected_changes_are_ignored_with_a_reason() -> None:
    found = Choice.of(["Queue:Tags"]).narrowed(FINDING)
    assert (found.outcome, found.changes) == (Outcome.CLEAN, ())
    assert found.appeared == FINDING.appeared
    assert [(one.change.path, one.reason) for one in found.ignored] == [(("DelaySeconds",), "not selected")]


def test_path_inside_a_list_suggests_the_list() -> None:
    (said,) = Choice.of(["Queue:Tags[0].Key"]).missed([FINDING])
    assert said == ("nothing differs at Queue:Tags[0].Key; the change is reported at Tags: select that path")


@pytest.mark.parametrize("text", ["", ":Tags", "Queue:", "Queue:a..b"])
def test_invalid_selector_is_rejected(text: str) -> None:
    with pytest.raises(UsageError):
        Choice.of([text])
