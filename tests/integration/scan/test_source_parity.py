"""Both sources find the same edits of undeclared fields, and are equally quiet about the same reads."""

from collections import Counter
from collections.abc import Iterator, Mapping
from copy import copy
from functools import reduce
from operator import getitem
from pathlib import Path
from typing import Any

import pytest

from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from tests.support.cases.comparison import ComparisonCase
from tests.support.cases.loading import for_each_case
from tests.support.paths import ROOT
from tests.support.recordings.folders import CORPUS, needs_corpus
from tests.support.recordings.readbacks import change, load_cases, put, watch
from tests.support.scan.captures import SOURCES, WatchedResource

MIN_FOUND_FOR_CDKD = {
    "changed top": 294,
    "changed nested": 226,
    "changed in a list": 39,
    "set top": 179,
    "set nested": 88,
    "set in a list": 42,
}
"""A new default can lower these: setting it is no edit, and a case that the first scan finds is skipped."""


def scan_quietly(case: Mapping[str, Any], live: Any) -> dict[str, WatchedResource]:
    """Return the resource by source after its first scan, or nothing if that has a finding."""
    resources = {source: watch(source, case, live) for source in SOURCES}
    return {} if any(resource.scan() for resource in resources.values()) else resources


def iter_edits(
    prop: PropertyContext, declared: Any, live: Any, path: PropertyPath
) -> Iterator[tuple[str, PropertyPath]]:
    """Yield the undeclared scalars to change, and the optional declared ones to set after the deploy."""
    if isinstance(live, list) and isinstance(declared, list) and len(live) == len(declared) == 1:
        if isinstance(live[0], dict):
            yield from iter_edits(prop.element, declared[0], live[0], (*path, 0))
        return
    fields = declared if isinstance(declared, dict) else {}
    for name, value in live.items() if isinstance(live, dict) else ():
        child = prop.get_child(name)
        if (
            child.is_free_form
            or child.read_only
            or child.create_only
            or child.is_resource_tags
            or child.is_document
        ):
            continue
        is_optional = not child.shape.required and child.get_default({}) is ABSENT
        if isinstance(value, dict | list):
            yield from iter_edits(child, fields.get(name), value, (*path, name))
        elif value not in (None, "") and name not in fields:
            yield "changed", (*path, name)
        elif value is not False and value != "" and fields[name] == value and len(fields) > 1 and is_optional:
            yield "set", (*path, name)


def count_found(file: Path) -> dict[str, Counter[str]]:
    """Make each edit once per type, after a quiet first scan. Count those found, by source and kind."""
    found: dict[str, Counter[str]] = {source: Counter() for source in SOURCES}
    seen = set()
    for case in load_cases(file):
        kind, declared, live = case["resourceType"], case["properties"], case["aws"]
        edits = [e for e in iter_edits(get_root_context(kind), declared, live, ()) if (kind, e) not in seen]
        scanned = scan_quietly(case, live) if edits else {}
        for action, path in edits if scanned else ():
            seen.add((kind, (action, path)))
            if action == "set":
                variant = case | {"properties": put(declared, path, ABSENT)}
                resources, after = scan_quietly(variant, put(live, path, ABSENT)), live
            else:
                resources, after = scanned, put(live, path, change(reduce(getitem, path, live)))
            place = "in a list" if 0 in path else "nested" if path[1:] else "top"
            for source, resource in resources.items():
                found[source][f"{action} {place}"] += bool(copy(resource).scan(after))
    return found


def list_rows_below_parity(found: Mapping[str, Counter[str]]) -> dict[str, tuple[int, int]]:
    rows = {row: (found["cloudformation"][row], count) for row, count in found["cdkd"].items()}
    return {row: counts for row, counts in rows.items() if counts[0] < 0.95 * counts[1]}


def test_sources_find_the_same_edits() -> None:
    found = count_found(ROOT / "tests" / "unit" / "compare" / "untouched.jsonl")
    assert found["cdkd"].total() > 100
    assert list_rows_below_parity(found) == {}


@pytest.mark.release
@needs_corpus
@pytest.mark.recorded
def test_sources_find_the_same_edits_of_recorded_resources() -> None:
    found = count_found(CORPUS / "readbacks.jsonl")
    assert Counter(MIN_FOUND_FOR_CDKD) - found["cdkd"] == Counter()
    assert list_rows_below_parity(found) == {}


def find_added_by_snapshot(source: str, case: Mapping[str, Any]) -> set[str]:
    """Scan the read after the deploy, then the later one. Return the findings that a first scan lacks."""
    resource = watch(source, case, case["observedProperties"])
    resource.scan()
    return set(resource.scan(case["aws"])) - set(watch(source, case, case["aws"]).scan())


def has_first_read(case):
    """A capture with cdkd's mask is not what AWS returned, so it cannot stand for the first read."""
    observed = case.resource.get("observedProperties")
    return bool(observed) and "***" not in observed.values()


@for_each_case(ComparisonCase, lambda case: case.is_unedited and has_first_read(case))
@pytest.mark.parametrize("source", SOURCES)
def test_capture_adds_no_finding_for_changes_that_aws_makes(source: str, case: ComparisonCase) -> None:
    assert find_added_by_snapshot(source, case.request) == set()


@needs_corpus
@pytest.mark.recorded
@pytest.mark.parametrize("source", SOURCES)
def test_capture_adds_no_finding_for_recorded_resources(source: str) -> None:
    added = {
        case["id"]: find_added_by_snapshot(source, case)
        for case in load_cases(CORPUS / "open" / "reported-6.jsonl")
        if case.get("observedProperties") and case["expected"]["outcome"] == "clean"
    }
    assert added
    assert not any(added.values()), added
