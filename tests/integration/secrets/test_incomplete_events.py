"""After an unfinished update, a text is masked unless the stack's events show that it is no new secret."""

import pytest

from tests.support.cloudformation.fake import History
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.single_resource import STACK, SingleResource

__all__ = ["memory_environment"]

TEXT = "plum jam on toast"


@pytest.mark.parametrize(
    ("recorded", "later_events", "is_shown"),
    [
        ('{"Description": "b"}', 0, True),
        ('{"Description": "b", "Ha', 0, False),
        ('{"Description": "b"}', 2000, False),
    ],
    ids=["complete", "truncated", "too old"],
)
def test_text_is_shown_only_if_the_events_are_complete(
    monkeypatch: pytest.MonkeyPatch, recorded: str, later_events: int, *, is_shown: bool
) -> None:
    resource = SingleResource(monkeypatch, "AWS::Lambda::Function", {"Description": "a"})
    stack = resource.account.api.stacks[STACK]
    history = History(stack).create().add_status("UPDATE_IN_PROGRESS")
    history.add("UPDATE_IN_PROGRESS", ResourceProperties=recorded)
    history.add_status(*["UPDATE_ROLLBACK_IN_PROGRESS"] * later_events).roll_back({"Description": "a"})
    stack.set_status("UPDATE_ROLLBACK_COMPLETE")

    resource.live = {"Description": TEXT}
    output = resource.run("drift", "--show-values").output
    assert ("Description" in output, TEXT in output) == (True, is_shown), output
