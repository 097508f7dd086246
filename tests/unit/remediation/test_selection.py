"""Selection of resources and property paths."""

import pytest

from driftwarden.core.errors import UsageError
from driftwarden.core.model import Outcome
from driftwarden.core.selector import SELECT_ALL, ResourceSelector
from tests.support.scanners import make_record, scan_offline

QUEUE = (
    make_record("SQS::Queue", {"DelaySeconds": 1}, logical_id="Queue"),
    {"DelaySeconds": 2, "Tags": [{"Key": "hand", "Value": "1"}]},
)


def test_empty_selector_selects_everything() -> None:
    assert SELECT_ALL.includes("Any")
    assert SELECT_ALL.covers("Any", ("DelaySeconds",))


@pytest.mark.parametrize(
    ("argument", "covered"),
    [("Queue", True), ("Queue:DelaySeconds", True), ("Queue:Tags", False), ("Other", False)],
)
def test_path_covers_nested_paths(argument: str, covered: bool) -> None:
    assert ResourceSelector.parse([argument]).covers("Queue", ("DelaySeconds", "Below")) is covered


def test_whole_resource_overrides_its_paths() -> None:
    assert ResourceSelector.parse(["Queue:Tags", "Queue"]).covers("Queue", ("DelaySeconds",))


def test_unselected_changes_are_ignored_with_a_reason() -> None:
    (report,) = scan_offline(QUEUE, only=ResourceSelector.parse(["Queue:Tags"]))
    assert report.resources[0].outcome is Outcome.CLEAN
    assert {f.path: f.suppression and f.suppression.reason for f in report.findings} == {
        ("DelaySeconds",): "not selected",
        ("Tags", "hand"): None,
    }


def test_path_inside_a_finding_suggests_the_finding() -> None:
    (report,) = scan_offline(QUEUE)
    (message,) = ResourceSelector.parse(["Queue:Tags.hand.Key"]).describe_unmatched(report.findings)
    assert (
        message
        == "nothing differs at Queue:Tags.hand.Key. The change is reported at Tags.hand, so select that path"
    )


@pytest.mark.parametrize("text", ["", ":Tags", "Queue:", "Queue:a..b"])
def test_invalid_selector_is_rejected(text: str) -> None:
    with pytest.raises(UsageError):
        ResourceSelector.parse([text])
