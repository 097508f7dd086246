"""Display format of property paths."""

import pytest

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import PropertyPath


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ((), ""),
        (("Name",), "Name"),
        (("VersioningConfiguration", "Status"), "VersioningConfiguration.Status"),
        (("Tags", 0, "Key"), "Tags[0].Key"),
        (("Matrix", 1, 2), "Matrix[1][2]"),
        (("Variables", "a.b"), 'Variables."a.b"'),
        ((0,), "[0]"),
    ],
)
def test_keys_use_dots_and_indexes_use_brackets(path: PropertyPath, text: str) -> None:
    assert format_path(path) == text
