"""Check what a refresh of the registry schemas records."""

import json
from datetime import date
from pathlib import Path
from typing import Any

import pytest

from driftwarden.resources.schema import store
from driftwarden.resources.schema.store import get_schema_date, was_path_known
from driftwarden.resources.schema.types import TypeSchema
from scripts.generate import schema_history
from scripts.generate.schema_history import (
    list_unread_fields,
    record_introduction_dates,
    render_unread_fields,
)

TYPE = "AWS::SQS::Queue"
MAY, JUNE = date(2027, 5, 1), date(2027, 6, 1)


def build_entry(*fields: str, definition: str = "Rule", **rest: Any) -> dict[str, Any]:
    rule = {"properties": {"Not": {"ref": definition}, **{name: {"type": "string"} for name in fields}}}
    properties = {
        "Rules": {"type": "array", "items": {"ref": definition}},
        "Labels": {"map": {}},
        "Policy": {"type": "object"},
    }
    return {"properties": properties, "definitions": {definition: rule}, **rest}


@pytest.mark.parametrize(
    ("path", "known"),
    [
        (("Rules", 0, "Id"), [True, True, True]),
        (("Rules", 0, "Days"), [False, True, True]),
        (("Rules", "*", "Not", "Not", "Days"), [False, True, True]),
        (("Rules", 0, "Prefix"), [False, False, True]),
        (("Rules", 0, "Token"), [False, False, True]),
        (("Rules", 0, "Other"), [False, False, False]),
        (("Labels", "team"), [True, True, True]),
        (("Policy", "Statement", 0), [True, True, True]),
    ],
)
def test_path_is_known_from_the_refresh_that_introduced_it(
    path: tuple[str | int, ...], known: list[bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    write_only = [["Rules", "*", "Token"]]
    may = build_entry("Id", "Token", "Days", writeOnly=write_only)
    june = build_entry("Id", "Token", "Days", "Prefix", definition="Renamed")
    record_introduction_dates(may, build_entry("Id", "Token", writeOnly=write_only), MAY.isoformat())
    record_introduction_dates(june, may, JUNE.isoformat())
    monkeypatch.setattr(store, "get_schema", lambda name: TypeSchema.from_entry(name, june))

    assert [was_path_known(TYPE, path, day) for day in (date.min, MAY, JUNE)] == known


def test_bundled_schemas_know_their_own_paths() -> None:
    assert was_path_known(TYPE, ("DelaySeconds",), date.min)
    assert was_path_known(TYPE, ("Tags", 0, "Key"), get_schema_date())
    assert not was_path_known("AWS::Example::Thing", ("Name",), get_schema_date())


def test_refresh_lists_only_new_fields_as_unread(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = tmp_path / "unread.json"
    file.write_text(json.dumps({TYPE: ["Labels"]}))
    monkeypatch.setattr(schema_history, "UNREAD_FILE", file)
    new = build_entry("Id", "Days", "Token", writeOnly=[["Rules", "*", "Token"]])

    unread = list_unread_fields({TYPE: new}, {TYPE: build_entry("Id")})

    assert json.loads(render_unread_fields(unread)) == {TYPE: ["Labels", "Rules.*.Days"]}
