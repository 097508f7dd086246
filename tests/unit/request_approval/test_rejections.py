"""The sentence that later offers of a revert quote. `tests/integration/cli/ui` has its whole life."""

from driftwarden.wording.description import MAX_REJECTION_LENGTH
from request_approval.rejections import describe_rejection
from tests.support.gate.builders import make_decision, make_plan, make_step


def test_caller_in_cloudtrail_is_preferred_to_the_self_reported_name() -> None:
    caller = "arn:aws:sts::111122223333:assumed-role/Approver/lee"
    assert describe_rejection(make_plan(make_step()), make_decision(decided_by="bob"), caller) == (
        'A request to revert Orders was rejected 2025-01-31 08:18 UTC by "lee (role Approver)" '
        '(from CloudTrail): "fine"'
    )


def test_longest_sentence_is_not_shortened_again() -> None:
    plan = make_plan(*(make_step(f"{'Q' * 200}{number}") for number in range(12)))
    decision = make_decision(decided_by="n" * 512, reason="r" * 2000)
    assert len(describe_rejection(plan, decision, None)) <= MAX_REJECTION_LENGTH
