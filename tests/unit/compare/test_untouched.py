"""Unmodified resources, as AWS returns them after a deployment, must not drift.

Each line of `untouched.jsonl` is an input for `driftwarden compare --jsonl`, plus `edits`: property changes
that must be detected. Add a line, with an edit, for each new false positive.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from driftwarden.cli.compare_lines import compare_lines

PLACE = {"region": "eu-west-1", "accountId": "111122223333", "stack": "Shop"}


@cache
def cases() -> tuple[dict[str, Any], ...]:
    lines = Path(__file__).with_name("untouched.jsonl").read_text(encoding="utf-8").splitlines()
    return tuple(PLACE | json.loads(line) for line in lines)


def drifted(*resources: Mapping[str, Any]) -> Iterator[set[str]]:
    for answer in compare_lines(map(json.dumps, resources)):
        assert answer["outcome"] in ("clean", "drifted"), answer
        yield {change["path"].split(".")[0].split("[")[0] for change in answer["changes"]}


def test_unmodified_resource_is_clean() -> None:
    found = zip(cases(), drifted(*cases()), strict=True)
    assert {case["id"]: sorted(names) for case, names in found if names} == {}


def test_edit_is_reported_at_its_property() -> None:
    edits = [
        (case, name, value) for case in cases() for edit in case["edits"] for name, value in edit.items()
    ]
    found = drifted(*({**case, "aws": {**case["aws"], name: value}} for case, name, value in edits))
    missed = [
        (case["id"], name) for (case, name, _), names in zip(edits, found, strict=True) if name not in names
    ]
    assert missed == []
    assert len(edits) > len(cases())
