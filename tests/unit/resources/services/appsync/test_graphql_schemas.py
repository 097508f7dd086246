"""AppSync GraphQL schemas, which the API reformats."""

import io
from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

SCHEMA = "AWS::AppSync::GraphQLSchema"
RAW_SCHEMA = "type Query { item(id: ID!): Item }\ntype Item { id: ID! }\n"
FORMATTED_SCHEMA = "type Query {\n  item(id: ID!): Item\n}\n\ntype Item {\n  id: ID!\n}"


@pytest.fixture
def schema(responses: StubResponses) -> Any:
    def set_schema(text: str) -> None:
        responses["appsync:GetIntrospectionSchema"] = lambda _: {"schema": io.BytesIO(text.encode())}

    return set_schema


def test_formats_live_schema(schema: Any, read: ResourceReader) -> None:
    schema(RAW_SCHEMA)
    assert read(SCHEMA, "api-1") == LiveResource({"ApiId": "api-1", "Definition": FORMATTED_SCHEMA})


def test_equivalent_schema_keeps_template_formatting(schema: Any, read: ResourceReader) -> None:
    schema(RAW_SCHEMA)
    for declared, result in (
        (f"# ours\n{RAW_SCHEMA}", f"# ours\n{RAW_SCHEMA}"),
        ("type Query { a: Int }", FORMATTED_SCHEMA),
    ):
        assert assert_live(read(SCHEMA, "api-1", {"Definition": declared}))["Definition"] == result


def test_invalid_schema_is_returned_verbatim(schema: Any, read: ResourceReader) -> None:
    schema("type Query {")
    assert assert_live(read(SCHEMA, "api-1"))["Definition"] == "type Query {"


def test_missing_schema_is_deleted(schema: Any, responses: StubResponses, read: ResourceReader) -> None:
    schema("")
    assert read(SCHEMA, "api-1") == DeletedResource()
    responses.add_error("appsync:GetIntrospectionSchema", "NotFoundException", status=404)
    assert read(SCHEMA, "api-1") == DeletedResource()
    responses.add_error("appsync:GetIntrospectionSchema", "AccessDeniedException", status=403)
    assert isinstance(read(SCHEMA, "api-1"), ReadFailure)
