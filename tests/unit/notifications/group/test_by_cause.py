"""One row for each condition that divides updates into messages."""

from dataclasses import replace
from typing import Final

import pytest

from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import StackId
from driftwarden.notifications.group.by_cause import MESSAGES_PER_ACCOUNT, group_by_cause
from driftwarden.notifications.model.update import Route, Update
from tests.support.notifications.builders import (
    CRITICAL,
    DESTROYED,
    DRIFT,
    LOW,
    TAG,
    A,
    B,
    make_problem,
    make_update,
)

OTHER: Final = replace(B, account="444455556666")
IN_A: Final = make_update()
IN_B: Final = make_update(stack=B)
A_DELETED: Final = make_update(cause=DESTROYED)

CASES: Final = {
    "one stack": ([IN_A, make_update(cause=TAG)], [":AA"]),
    "one cause": ([IN_A, IN_B], ["cause:AB"]),
    "most severe first": ([make_update(cause=TAG), IN_B], [":B", ":A"]),
    "no stack": ([make_update(stack=None)], ["cause:"]),
    "a problem has its own message": ([IN_A, make_update(item=make_problem())], [":A", ":A"]),
    "deleted stacks": ([A_DELETED, replace(A_DELETED, stack=B), IN_A], ["deleted:ABA"]),
    "a deleted stack shares no cause": ([A_DELETED, IN_A, IN_B, replace(IN_B, cause=TAG)], [":AA", ":BB"]),
}


def format_messages(updates: list[Update]) -> list[str]:
    return [
        f"{message.grouping}:" + "".join(update.stack.name for update in message.updates if update.stack)
        for message in group_by_cause(Route.ALERTS, "", updates)
    ]


def make_unrelated(stack: StackId, count: int) -> list[Update]:
    return [
        make_update(
            cause=DRIFT._replace(category=f"{stack} {number}"), stack=replace(stack, name=str(number))
        )
        for number in range(count)
    ]


@pytest.mark.parametrize(("updates", "expected"), CASES.values(), ids=CASES)
def test_messages(updates: list[Update], expected: list[str]) -> None:
    assert format_messages(updates) == expected


@pytest.mark.parametrize(("count", "overflows"), [(MESSAGES_PER_ACCOUNT, 0), (MESSAGES_PER_ACCOUNT + 2, 2)])
@pytest.mark.parametrize("level", [CRITICAL, LOW])
def test_limit_counts_only_the_messages_about_one_account(
    count: int, overflows: int, level: SeverityLevel
) -> None:
    shared = [make_update(cause=DRIFT._replace(level=level), stack=stack) for stack in (A, OTHER)]
    lines = format_messages(shared + make_unrelated(A, count) + make_unrelated(OTHER, count))
    assert "cause:AB" in lines
    assert sum(line.startswith("overflow") for line in lines) == overflows
