"""Edits of YAML and JSON text."""

import json
from random import Random
from typing import Any

import pytest
import yaml

from driftwarden.core.model import ABSENT
from driftwarden.keep.text.editing import TemplateOperation, apply_operations
from driftwarden.keep.text.refusal import Refusal
from driftwarden.state.template.parser import parse_document

ARN = {"Fn::GetAtt": ["Jobs", "Arn"]}
CASES = {
    "scalar": ("a: 1  # why\nb: 2\n", TemplateOperation(("a",), 5), "a: 5  # why\nb: 2\n"),
    "quotes": ("a: 'x'\n", TemplateOperation(("a",), "it's"), "a: 'it''s'\n"),
    "after non-ASCII text": ("a: é😀 ?\nb: 2\n", TemplateOperation(("b",), 3), "a: é😀 ?\nb: 3\n"),
    "CRLF": ("a: 1\r\n", TemplateOperation(("b", "c"), 2), "a: 1\r\nb:\r\n  c: 2\r\n"),
    "null map": ("a:\nb: 1\n", TemplateOperation(("a", "c"), 2), "a:\n  c: 2\nb: 1\n"),
    "empty flow map": ("a: {}\n", TemplateOperation(("a", "c"), 2), "a:\n  c: 2\n"),
    "after a block scalar": (
        "a: |\n  # x\n\n# end\n",
        TemplateOperation(("b",), 1),
        "a: |\n  # x\nb: 1\n\n# end\n",
    ),
    "block scalar": ("a: |\n  x\n  y\nb: 1\n", TemplateOperation(("a",), "x\nz\n"), "a: |\n  x\n  z\nb: 1\n"),
    "block scalar's comment": ("a: > # why\n  x\n", TemplateOperation(("a",), "z"), "# why\na: z\n"),
    "block scalar at the end": ("a: |\n  x", TemplateOperation(("b",), 1), "b: 1\na: |\n  x"),
    "block scalar that keeps lines": ("a: |+\n  x\n\n", TemplateOperation(("b",), 1), "b: 1\na: |+\n  x\n\n"),
    "folded plain scalar": ("a: x\n  y\nb: 1\n", TemplateOperation(("a",), "z"), "a: z\nb: 1\n"),
    "removed line's comment": ("a: '#1' # why\nb: 2\n", TemplateOperation(("a",), ABSENT), "# why\nb: 2\n"),
    "last line": ("a: 1\nb: 2", TemplateOperation(("b",), ABSENT), "a: 1"),
    "only key": ("a:\n  b: 1\n", TemplateOperation(("a", "b"), ABSENT), "a: {}\n"),
    "key after a dash": ("a:\n- b: 1\n  c: 2\n", TemplateOperation(("a", 0, "b"), ABSENT), "a:\n- c: 2\n"),
    "first element": (
        "a:\n  - x\n",
        TemplateOperation(("a", 0), ARN, "insert"),
        "a:\n  - !GetAtt Jobs.Arn\n  - x\n",
    ),
    "last element": (
        "a:\n- x # - y\n",
        TemplateOperation(("a", 1), {"b": [1]}, "insert"),
        "a:\n- x # - y\n- b:\n  - 1\n",
    ),
    "long form": ("a:\n  Ref: X\n", TemplateOperation(("b",), {"Ref": "Q"}), "a:\n  Ref: X\nb:\n  Ref: Q\n"),
    "flow list": ("a: [x, z]\n", TemplateOperation(("a", 1), "s3:Get", "insert"), 'a: [x, "s3:Get", z]\n'),
    "flow map": ("a: {b: 1, c: 2}\n", TemplateOperation(("a", "c"), ABSENT), "a: {b: 1}\n"),
    "short function": ("a: !If [C, 1, 2]\n", TemplateOperation(("a", "Fn::If", 2), 3), "a: !If [C, 1, 3]\n"),
    "alias": ("a: &x 1\nb: *x\n", TemplateOperation(("b",), 2), "a: &x 2\nb: *x\n"),
    "merge key": (
        "a: &x {c: 1}\nb:\n  <<: *x\n",
        TemplateOperation(("b", "c"), 2),
        "a: &x {c: 1}\nb:\n  <<: *x\n  c: 2\n",
    ),
    "wrap": (
        "a:\n  b: 1\n  c: 2\n",
        TemplateOperation(("a",), [{"b": 1, "c": 2}], "wrap"),
        "a:\n- b: 1\n  c: 2\n",
    ),
    "JSON with tabs": (
        '{\n\t"a": "\\ud83d\\ude00"\n}',
        TemplateOperation(("b",), [1]),
        '{\n\t"a": "\\ud83d\\ude00",\n\t"b": [\n\t\t1\n\t]\n}',
    ),
    "last JSON key": ('{\n  "a": 1,\n  "b": 2\n}', TemplateOperation(("b",), ABSENT), '{\n  "a": 1\n}'),
    "compact JSON": ('{"a":{"b":1}}', TemplateOperation(("a", "c"), "x"), '{"a":{"b":1, "c": "x"}}'),
}


@pytest.mark.parametrize(("before", "edit", "after"), CASES.values(), ids=CASES)
def test_edit_changes_nothing_else(before: str, edit: TemplateOperation, after: str) -> None:
    assert apply_operations(before, [edit]) == after


@pytest.mark.parametrize("text", ["a:\n  b: 1\n", "a: {b: 1}\n"])
@pytest.mark.parametrize(
    "value",
    ["012345678901", "on", "No", "2024-01-01", "*", "1e3", "", " x", "a: b #c", "a, b", "x\ny", "é", 1.5],
)
def test_value_keeps_its_type(text: str, value: Any) -> None:
    patched = apply_operations(text, [TemplateOperation(("a", str(value)), value)])
    assert yaml.safe_load(patched) == parse_document(patched) == {"a": {"b": 1, str(value): value}}


def test_merged_key_cannot_be_removed() -> None:
    with pytest.raises(Refusal, match="merge key"):
        apply_operations("a: &x {c: 1}\nb:\n  <<: *x\n", [TemplateOperation(("b", "c"), ABSENT)])


@pytest.mark.parametrize("style", ["block", "comments", "json", "one line"])
def test_many_operations_give_the_same_text_as_one_after_another(style: str) -> None:
    document = {name: {"list": [1, 2, 3], "map": {"x": 1}, "value": "old"} for name in "abcd"}
    text = {
        "block": yaml.dump(document).rstrip(),
        "comments": yaml.dump(document).replace("\n", " # why\n"),
        "json": json.dumps(document, indent=2),
        "one line": json.dumps(document),
    }[style]
    steps = [
        (("list", 0), ABSENT, "set"),
        (("list", 1), 8, "set"),
        (("list", 1), 9, "insert"),
        (("map", "x"), ABSENT, "set"),
        (("map", "y"), [2], "set"),
        (("new", "inner"), True, "set"),
        (("value",), ABSENT, "set"),
        (("value",), {"k": "new"}, "set"),
    ]
    for seed in range(15):
        random = Random(seed)  # noqa: S311
        operations = [
            TemplateOperation((name, *path), value, mode)
            for name in "abcd"
            for path, value, mode in steps
            if random.random() < 0.4
        ]
        in_turn = text
        for operation in operations:
            in_turn = apply_operations(in_turn, [operation])
        assert apply_operations(text, operations) == in_turn
