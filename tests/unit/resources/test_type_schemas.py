"""What cfn-lint adds to the registry schemas, or omits, does not change what is compared."""

import pytest

from scripts.generate import type_schemas
from scripts.generate.type_schemas import build_entries, extract_shape

MODE = {"Mode": {"enum": ["on", "off"]}}


@pytest.mark.parametrize(
    ("node", "fields"),
    [
        ({"type": ["object", "string"], "properties": {"Mode": {"type": "string"}}}, []),
        ({"type": "object", "properties": MODE}, []),
        ({"type": ["object", "string"], "properties": MODE, "additionalProperties": False}, ["Mode"]),
        ({"type": "object", "properties": {"Mode": {"type": "string"}}}, ["Mode"]),
    ],
    ids=["document", "keys without a type", "closed document", "object"],
)
def test_partly_described_document_has_no_fields(node, fields) -> None:
    assert list(extract_shape(node).get("properties", ())) == fields


def test_type_that_a_release_lacks_is_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(type_schemas, "load_schemas", lambda: {"AWS::SQS::Queue": {}})
    stored = {"AWS::SNS::Topic": {"identifier": ["TopicArn"]}}
    assert build_entries(stored) == stored | {"AWS::SQS::Queue": {}}
