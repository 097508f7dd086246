"""The cases in `tests/cases/comparison`: false alarms, and the real edits that resemble them."""

import json
import re
from collections.abc import Iterator
from typing import Any

from driftwarden.cli.commands.compare.run import compare_lines
from driftwarden.core.model import PropertyPath
from tests.support.cases.comparison import ComparisonCase
from tests.support.cases.loading import for_each_case
from tests.support.recordings.readbacks import change, put


def compare(request: dict[str, Any]) -> dict[str, Any]:
    (result,) = compare_lines([json.dumps(request)])
    return result


def get_properties(result: dict[str, Any], group: str) -> set[str]:
    return {re.split(r"[.\[]", item["path"])[0] for item in result.get(group, ())}


def iter_unchanged_scalars(
    declared: Any, live: Any, path: PropertyPath = ()
) -> Iterator[tuple[PropertyPath, Any]]:
    """Yield the values that AWS returns exactly as declared. AWS resolves `LATEST` to other values."""
    if isinstance(declared, dict) and isinstance(live, dict):
        for key in declared.keys() & live.keys():
            yield from iter_unchanged_scalars(declared[key], live[key], (*path, key))
    elif declared == live and isinstance(live, list):
        for index, element in enumerate(live):
            yield from iter_unchanged_scalars(element, element, (*path, index))
    elif declared == live != "LATEST":
        yield path, live


def can_be_edited(case: ComparisonCase) -> bool:
    if case.outcome != "clean" or "observedProperties" in case.resource:
        return False
    return any(iter_unchanged_scalars(case.resource["properties"], case.resource["aws"]))


@for_each_case(ComparisonCase, lambda case: case.is_unedited)
def test_unedited_resource_has_no_finding(case: ComparisonCase) -> None:
    result = compare(case.request)
    assert (result["outcome"], result["changes"], result.get("appeared", [])) == ("clean", [], []), case.why
    assert [secret for secret in case.secrets if secret in json.dumps(result)] == []


@for_each_case(ComparisonCase, lambda case: not case.is_unedited)
def test_edit_or_gap_is_reported(case: ComparisonCase) -> None:
    result = compare(case.request)
    assert result["outcome"] == case.outcome, case.why
    assert get_properties(result, "changes") == case.changed, case.why
    assert get_properties(result, "appeared") == case.undeclared, case.why
    assert [secret for secret in case.secrets if secret in json.dumps(result)] == []


@for_each_case(ComparisonCase, can_be_edited)
def test_edit_of_each_declared_value_is_reported(case: ComparisonCase) -> None:
    """The rule that removes a false alarm must not hide an edit beside it."""
    live = case.resource["aws"]
    for path, value in iter_unchanged_scalars(case.resource["properties"], live):
        result = compare(case.request | {"aws": put(live, path, change(value))})
        assert path[0] in get_properties(result, "changes"), path
