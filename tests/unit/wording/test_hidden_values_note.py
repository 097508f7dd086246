"""The note that explains `(hidden 1)`."""

import pytest

from driftwarden.core.showing import HIDDEN
from driftwarden.wording.hidden_values import explain_hidden_values, has_showable_value


@pytest.mark.parametrize(
    ("line", "physical_id", "is_showable"),
    [
        ('Environment.Variables.TABLE: "(hidden 1)" -> "(hidden 2)"', "password-reset", True),
        ('Environment.Variables.DB_PASS_PROD: "(hidden 1)" -> "(hidden 2)"', "worker", False),
        ('Environment.Variables.LOG_LEVEL: "info" -> "debug"', "worker", False),
        ('Endpoint: "https://example.com" -> "https://(hidden 1)@example.com"', "hook", False),
        ('  Value: "(hidden 1)" -> "(hidden 2)"', "/shop/table", True),
        ('  Value: "(hidden 1)" -> "(hidden 2)"', "/shop/password", False),
    ],
)
def test_a_show_entry_is_offered_only_where_it_works(line: str, physical_id: str, is_showable: bool) -> None:
    note = explain_hidden_values(is_showable=has_showable_value([line], physical_id))
    assert "because it could be a password" in note
    assert "responder, approver or auditor policy" in note
    assert (
        "[[show]] entry in the rule file publishes it to all viewers and in emails" in note
    ) == is_showable


def test_the_note_is_not_taken_for_a_hidden_value() -> None:
    assert HIDDEN not in explain_hidden_values(is_showable=True)
