"""A change of any field of a reader's responses gives a finding, or the field is listed with a reason.

A field that a new botocore brings fails this test until someone has watched it, or has added it to
`unreported_fields.toml`. See "Account for a response field" in `docs/contributing/extending.md`.
"""

import re
import tomllib
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final

import pytest

from driftwarden.resources.spec.types import ResourceType
from scripts.generate.field_coverage import READABLE_TYPES
from tests.support.resources.response_edits import APPEND, Field, ResponseEditor
from tests.support.sweeps import FEW_TYPES, build_type_cases

SPECS: Final = {spec.name: spec for spec in READABLE_TYPES}
REASONS: Final = frozenset({"status", "fixed", "duplicate", "harmless", "other", "untested", "if_declared"})
"""The header of `unreported_fields.toml` defines them."""

UNEDITABLE_NAME: Final = re.compile(
    r"(Next|Continuation|NextContinuation)Token|(Next)?Marker|(Is)?Truncated|HasMore\w+|Quantity|ETag"
    r"|\w*(Message|Reason|ReasonCode|Error|ErrorCode|PercentProgress)|Failure\w+",
    re.IGNORECASE,
)
"""Fields that page through a list, or explain a status. `*Arn` and `*Status` also match settings."""
UNEDITABLE_TIME: Final = re.compile(
    r"(?i)creat|last|latest|earliest|modif|updat|start\w+time|stop|registered"
)
"""The names of timestamps that AWS records. A creation marker has a test of its own."""


@cache
def load_listed() -> dict[str, dict[str, str]]:
    """Return the reason of each listed field, by type."""
    listed: dict[str, dict[str, str]] = {}
    text = Path(__file__).with_name("unreported_fields.toml").read_text(encoding="utf-8")
    for type_name, parents in tomllib.loads(text).items():
        reasons = listed[f"AWS::{type_name}"] = {}
        for parent, groups in parents.items():
            for reason, names in groups.items():
                reasons |= {f"{parent}.{name}".removesuffix(".*"): reason for name in names.split()}
    return listed


def iter_enclosing_names(field: Field) -> Iterator[str]:
    """Yield a field's name, and then those of the objects and lists that contain it."""
    yield field.name
    name = field.name.removesuffix(APPEND)
    while name:
        yield name
        name = name.rpartition(".")[0]


def is_uneditable(field: Field) -> bool:
    name = field.name.removesuffix(APPEND).rpartition(".")[2]
    if field.shape.type_name == "timestamp" and UNEDITABLE_TIME.search(name):
        return True
    return bool(UNEDITABLE_NAME.fullmatch(name))


def is_accounted_for(editor: ResponseEditor, field: Field, listed: dict[str, str]) -> bool:
    if is_uneditable(field):
        return True
    reason = next((listed[name] for name in iter_enclosing_names(field) if name in listed), "")
    if reason == "if_declared":
        return editor.is_reported(field, is_declared=True)
    return bool(reason) or editor.is_reported(field, is_declared=False)


@pytest.fixture(autouse=True)
def _skip_children(monkeypatch: pytest.MonkeyPatch) -> None:
    """An added child is compared whole, and `test_children.py` covers that."""
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "test")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "test")
    monkeypatch.setattr("driftwarden.scan.resource.scanner.find_parent_type", lambda _: None)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("type_name", build_type_cases(SPECS, FEW_TYPES))
def test_each_changed_field_is_reported_or_listed(type_name: str) -> None:
    editor = ResponseEditor(SPECS[type_name])
    listed = load_listed().get(type_name, {})
    fields = editor.list_fields()

    unaccounted = [field.name for field in fields if not is_accounted_for(editor, field, listed)]
    assert not unaccounted, f"Watch these fields, or list them in unreported_fields.toml: {unaccounted}"
    existing = {name for field in fields for name in iter_enclosing_names(field)}
    assert listed.keys() - existing == set(), "No response has these listed fields."


@pytest.mark.sampled(9)
@pytest.mark.parametrize(
    "spec", [spec for spec in READABLE_TYPES if spec.creation_marker], ids=lambda spec: spec.name
)
def test_new_creation_marker_is_reported(spec: ResourceType) -> None:
    editor = ResponseEditor(spec)
    fields = [field for field in editor.list_fields() if field.name.endswith(f".{spec.creation_marker}")]
    outermost = min(fields, key=lambda field: len(field.path))
    assert editor.is_reported(outermost, is_declared=False)


def test_list_has_only_known_types_and_reasons() -> None:
    listed = load_listed()
    assert listed.keys() <= SPECS.keys()
    assert {reason for reasons in listed.values() for reason in reasons.values()} <= REASONS
