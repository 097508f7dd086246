"""Parsing of the numbers and booleans that templates give as text."""

from typing import Any

import pytest

from driftwarden.core.model import SecretText
from driftwarden.resources.scalars import parse_scalar


@pytest.mark.parametrize(
    ("text", "kind", "expected"),
    [
        ("True", "boolean", True),
        ("1", "boolean", "1"),
        ("-2.0", "integer", -2),
        ("9007199254740993", "integer", 9007199254740993),
        (SecretText("5432"), "integer", 5432),
        ("1.5", "integer", "1.5"),
        ("1.5", "number", 1.5),
        ("nan", "number", "nan"),
        ("7", "string", "7"),
    ],
)
def test_text_is_parsed_only_as_an_allowed_type(text: str, kind: str, expected: Any) -> None:
    parsed = parse_scalar(text, [kind])
    assert (parsed, type(parsed)) == (expected, type(expected))
