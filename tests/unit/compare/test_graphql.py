"""Semantic comparison of GraphQL schemas."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]

KIND = "AWS::AppSync::GraphQLSchema"
SCHEMA = """
type Query {
  "One item"
  item(id: ID!, tags: [String!] = ["a", "b"]): Item @aws_api_key @aws_iam
  items: [Item!]
}
type Item implements Node & Named { id: ID! name: String }
enum Kind { NEW OLD }
"""
EQUIVALENT = {
    "in another order, laid out anew": """
enum Kind { OLD NEW }
type Item implements Named & Node {
  name: String
  id: ID!
}
type Query {
  items: [Item!]
  "One item"
  item(tags: [String!] = ["a", "b"], id: ID!): Item @aws_iam @aws_api_key
}""",
    "with comments": f"# generated\n{SCHEMA}",
    "with the usual operations written out": f"{SCHEMA} schema {{ query: Query }}",
    "in two parts": SCHEMA.replace(" name: String", "") + "extend type Item { name: String }",
}
EDITED = {
    "a field more": SCHEMA.replace("id: ID! name", "id: ID! secret: String name"),
    "a field less": SCHEMA.replace("  items: [Item!]\n", ""),
    "another type": SCHEMA.replace("name: String", "name: Int"),
    "no longer required": SCHEMA.replace("id: ID!,", "id: ID,"),
    "open to others": SCHEMA.replace(" @aws_iam", ""),
    "another default": SCHEMA.replace('["a", "b"]', '["b", "a"]'),
    "another operation": f"{SCHEMA} schema {{ query: Item }}",
    "a value more": SCHEMA.replace("NEW OLD", "NEW OLD LOST"),
    "no schema at all": "type Query {",
}


@pytest.mark.parametrize("captured", [False, True])
def test_formatting_is_ignored_and_edits_are_drift(diff: Diff, captured: bool) -> None:
    def changed(text: str) -> Any:
        before = {"Definition": SCHEMA}
        return diff(KIND, before, {"Definition": text}, observed=before if captured else None).changes

    assert {kind: changed(text) for kind, text in EQUIVALENT.items() if changed(text)} == {}
    assert {kind for kind, text in EDITED.items() if not changed(text)} == set()


def test_missing_description_is_drift_only_with_capture(diff: Diff) -> None:
    before, after = {"Definition": SCHEMA}, {"Definition": SCHEMA.replace('"One item"', "")}
    assert diff(KIND, before, after).changes == ()
    assert diff(KIND, before, after, observed=before).changes
