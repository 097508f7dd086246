"""AppSync GraphQL schemas, which the API reformats."""

from __future__ import annotations

import io
from typing import Any

import pytest

from driftwarden.model import Gone, Live, Unreadable

SCHEMA = "AWS::AppSync::GraphQLSchema"
ANSWERED = "type Query { item(id: ID!): Item }\ntype Item { id: ID! }\n"
LAID_OUT = "type Query {\n  item(id: ID!): Item\n}\n\ntype Item {\n  id: ID!\n}"


@pytest.fixture
def schema(answers: Any) -> Any:
    def holds(text: str) -> None:
        answers["appsync:GetIntrospectionSchema"] = lambda _: {"schema": io.BytesIO(text.encode())}

    return holds


def test_formats_live_schema(schema: Any, read: Any) -> None:
    schema(ANSWERED)
    assert read(SCHEMA, "api-1") == Live({"ApiId": "api-1", "Definition": LAID_OUT})


def test_equivalent_schema_keeps_template_formatting(schema: Any, read: Any) -> None:
    schema(ANSWERED)
    for declared, found in (
        (f"# ours\n{ANSWERED}", f"# ours\n{ANSWERED}"),
        ("type Query { a: Int }", LAID_OUT),
    ):
        assert read(SCHEMA, "api-1", {"Definition": declared}).properties["Definition"] == found


def test_invalid_schema_is_returned_verbatim(schema: Any, read: Any) -> None:
    schema("type Query {")
    assert read(SCHEMA, "api-1").properties["Definition"] == "type Query {"


def test_missing_schema_is_deleted(schema: Any, answers: Any, read: Any) -> None:
    schema("")
    assert read(SCHEMA, "api-1") == Gone()
    answers.fails("appsync:GetIntrospectionSchema", "NotFoundException", status=404)
    assert read(SCHEMA, "api-1") == Gone()
    answers.fails("appsync:GetIntrospectionSchema", "AccessDeniedException", status=403)
    assert isinstance(read(SCHEMA, "api-1"), Unreadable)
