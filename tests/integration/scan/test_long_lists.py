"""The work for a long list grows with its length, and its length hides no edit."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.scan.resource.hashing import MAX_VALUE_BYTES
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.single_resource import SingleResource
from tests.support.scan.long_lists import LONG_LISTS, LongList, build_lifecycle_rules

__all__ = ["memory_environment"]


def count_comparisons(case: LongList, template: Path) -> dict[str, int]:
    """Return how often each step compares two elements, or other values."""
    calls: list[None] = []
    is_equivalent = ResourceDiffer.is_equivalent

    def count_call(*arguments: Any) -> bool:
        calls.append(None)
        return is_equivalent(*arguments)

    declaration = {"Type": case.resource_type, "Properties": case.declared}
    template.write_text(json.dumps({"Resources": {"It": declaration}}, indent=2))
    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr(ResourceDiffer, "is_equivalent", count_call)
        resource = SingleResource(monkeypatch, case.resource_type, case.declared)
        steps: dict[str, Callable[[], bool]] = {
            "first scan": lambda: not resource.scan(case.untouched),
            "later scan": lambda: not resource.scan(case.untouched),
            "scan of an edit": lambda: bool(resource.scan(case.edited)),
            "explain": lambda: "drift" in resource.run("explain", "It").out,
            "plan": lambda: "--revert plan" in resource.run("drift", "--revert", "--dry-run").out,
            "keep": lambda: bool(resource.run("keep", "--template", str(template)).out),
        }
        counts = {}
        for name, is_right in steps.items():
            calls.clear()
            assert is_right(), name
            counts[name] = len(calls)
    return counts


@pytest.mark.sampled(1)
@pytest.mark.parametrize("build", LONG_LISTS)
def test_comparisons_grow_with_the_length_and_not_with_its_square(
    build: Callable[[int], LongList], tmp_path: Path
) -> None:
    short = count_comparisons(build(25), tmp_path / "short.json")
    long = count_comparisons(build(100), tmp_path / "long.json")
    assert short["scan of an edit"] >= 1
    assert {step: count for step, count in long.items() if count > 5 * short[step]} == {}


@pytest.mark.release
def test_edit_of_an_undeclared_field_is_found_in_a_list_that_is_longer_than_a_stored_text(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    case = build_lifecycle_rules(700)
    *others, last = case.untouched["LifecycleConfiguration"]["Rules"]
    assert len(json.dumps(others, separators=(",", ":"))) > MAX_VALUE_BYTES
    resource = SingleResource(monkeypatch, case.resource_type, case.declared)
    assert resource.scan(case.untouched) == []

    rules = [*others, last | {"ObjectSizeGreaterThan": 5}]
    (finding,) = resource.scan({"LifecycleConfiguration": {"Rules": rules}})
    assert (finding["path"], finding["source"]) == ("LifecycleConfiguration.Rules", "snapshot")
