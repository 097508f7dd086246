"""Check that every declarable field is read, is exempt for a reason, or is listed as not read yet."""

import pytest

from driftwarden.resources.schema.store import get_schema, list_unread_paths
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.field_coverage import (
    EXEMPT_FIELDS,
    READABLE_TYPES,
    find_unread_paths,
    select_listed_paths,
)
from scripts.generate.schema_history import is_below, iter_leaf_paths


@pytest.mark.sampled(19)
@pytest.mark.slow
@pytest.mark.parametrize("spec", READABLE_TYPES, ids=lambda spec: spec.name)
def test_every_readable_field_is_read_or_exempt(spec: ResourceType, monkeypatch: pytest.MonkeyPatch) -> None:
    listed = set(list_unread_paths(spec.name))

    unread = find_unread_paths(spec, monkeypatch)

    assert {path for path in unread if not is_below(path, listed)} == set()
    assert select_listed_paths(spec, unread) == listed, "unread.json is out of date: run `make schemas`"


def test_every_exempt_field_exists() -> None:
    for name, fields in EXEMPT_FIELDS.items():
        schema = get_schema(name)
        assert schema is not None
        paths = {path[:depth] for path in iter_leaf_paths(schema.root) for depth in range(1, len(path) + 1)}
        assert {tuple(field.split(".")) for field in fields} <= paths
