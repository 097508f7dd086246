"""Several reasons are joined as sentences that a frame can still embed."""

import pytest

from driftwarden.core.advice import join_reasons


@pytest.mark.parametrize(
    ("reasons", "text"),
    [
        (["data is lost.", "", "the queue restarts."], "data is lost. The queue restarts"),
        (["data is lost", "iam:GetPolicy failed"], "data is lost. iam:GetPolicy failed"),
        (["data is lost", "cdkd imported it"], "data is lost. cdkd imported it"),
        ([], ""),
    ],
)
def test_later_reasons_start_with_a_capital_unless_they_start_with_a_name(
    reasons: list[str], text: str
) -> None:
    assert join_reasons(reasons) == text
