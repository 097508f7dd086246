"""The yes, no or unknown type."""

from itertools import permutations

import pytest

from driftwarden.core.answer import NO, YES, Answer, combine_any

DENIED = Answer.unknown("the request was denied")
DEPLOYING = Answer.unknown("stack Team is being deployed", awaits_deployment=True)


@pytest.mark.parametrize("answer", [YES, NO, DENIED])
def test_answer_has_no_truth_value(answer: Answer) -> None:
    with pytest.raises(TypeError, match="no truth value"):
        bool(answer)


@pytest.mark.parametrize(
    ("answers", "expected"),
    [((), NO), ((NO, DENIED), DENIED), ((NO, DENIED, DEPLOYING), DEPLOYING), ((DEPLOYING, YES, NO), YES)],
)
def test_combined_answer_does_not_depend_on_the_order(answers: tuple[Answer, ...], expected: Answer) -> None:
    assert {combine_any(order) for order in permutations(answers)} == {expected}
