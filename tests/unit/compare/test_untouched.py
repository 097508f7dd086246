"""Unmodified resources, as AWS returns them after a deploy, must not drift.

Each line of `untouched.jsonl` is an input for `driftwarden compare --jsonl`, plus `edits`: property changes
that must be detected. A new false alarm belongs in `tests/cases/comparison`.
"""

import json
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from driftwarden.cli.commands.compare.run import compare_lines

STACK_FIELDS = {"region": "eu-west-1", "accountId": "111122223333", "stack": "Shop"}


@cache
def load_cases() -> tuple[dict[str, Any], ...]:
    lines = Path(__file__).with_name("untouched.jsonl").read_text(encoding="utf-8").splitlines()
    return tuple(STACK_FIELDS | json.loads(line) for line in lines)


def iter_drifted_properties(*resources: Mapping[str, Any]) -> Iterator[set[str]]:
    for result in compare_lines(map(json.dumps, resources)):
        assert result["outcome"] in ("clean", "drifted"), result
        yield {change["path"].split(".")[0].split("[")[0] for change in result["changes"]}


def test_unmodified_resource_is_clean() -> None:
    results = zip(load_cases(), iter_drifted_properties(*load_cases()), strict=True)
    assert {case["id"]: sorted(names) for case, names in results if names} == {}


def test_edit_is_reported_at_its_property() -> None:
    edits = [
        (case, name, value) for case in load_cases() for edit in case["edits"] for name, value in edit.items()
    ]
    results = iter_drifted_properties(
        *({**case, "aws": {**case["aws"], name: value}} for case, name, value in edits)
    )
    missed = [
        (case["id"], name) for (case, name, _), names in zip(edits, results, strict=True) if name not in names
    ]
    assert missed == []
    assert len(edits) > len(load_cases())
