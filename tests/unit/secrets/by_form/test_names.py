"""Names that indicate a credential."""

import pytest

from driftwarden.secrets.by_form.names import is_named_like_secret, is_secret_variable


@pytest.mark.parametrize(
    ("name", "is_secret"), [("DB_PASS", True), ("DB_PW_2", True), ("KEY", False), ("lookup_key", False)]
)
def test_variable_style_counts_outside_an_environment(name: str, is_secret: bool) -> None:
    assert is_named_like_secret(name) is is_secret


def test_variable_without_words_is_no_secret() -> None:
    assert not is_secret_variable("_1")
