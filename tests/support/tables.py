"""Table tests whose rows have names."""

from collections.abc import Mapping

import pytest


def table(columns: str, rows: Mapping[str, object]) -> pytest.MarkDecorator:
    """Run a test for each row, as in `@table("text, is_valid", {"empty": ("", False)})`."""
    return pytest.mark.parametrize(columns, list(rows.values()), ids=list(rows))
