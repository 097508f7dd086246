"""Measure the scan that finds one edit in a list of 1,000 elements, and the search for a list's author."""

from collections.abc import Callable

import pytest

from tests.benchmarks.figures import Record, measure
from tests.benchmarks.sizes import choose
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.single_resource import SingleResource
from tests.support.scan.fake_cloudtrail import FakeCloudTrail, open_ports
from tests.support.scan.long_lists import LONG_LISTS, LongList

__all__ = ["memory_environment"]


@pytest.mark.parametrize("build", LONG_LISTS)
def test_scanning_a_list_of_1000_elements(
    record: Record, monkeypatch: pytest.MonkeyPatch, build: Callable[[int], LongList]
) -> None:
    case = build(choose(tiny=10, full=1_000))
    resource = SingleResource(monkeypatch, case.resource_type, case.declared)
    assert resource.scan(case.untouched) == []
    measured = measure(lambda: resource.scan(case.edited))
    record(f"a list of 1,000 elements in an {case.resource_type}", cpu_seconds=measured.cpu_seconds)
    assert measured.result


def test_attributing_one_request_with_300_rules(record: Record) -> None:
    group, findings, trail_record = open_ports(choose(tiny=3, full=300))
    finder = FakeCloudTrail(trail_record).create_finder(group)
    measured = measure(lambda: [finder.find(finding) for finding in findings])
    record("the author of one request with 300 rules", cpu_seconds=measured.cpu_seconds)
    assert {author.role for author in measured.result} == {"Ops"}
