"""How many edits of omitted properties a scan finds, in the recordings of freshly deployed resources.

The recorded properties stand in for a read through the Cloud Control API, so no service's own reader is
measured. AWS would refuse some of the edited values.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.model import PropertyPath
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.resources.schema.store import get_schema
from tests.benchmarks.figures import Record
from tests.benchmarks.sizes import choose
from tests.support.recordings.folders import CORPUS, needs_corpus
from tests.support.recordings.readbacks import load_cases, put, to_record
from tests.support.scan.captures import WatchedResource


def list_edits(
    schema: Any, shape: Any, declared: Mapping[str, Any], live: Mapping[str, Any], path: PropertyPath = ()
) -> Iterator[tuple[PropertyPath, Any]]:
    """Yield the path and a new value of each editable flag, number and text that the template omits."""
    for name, value in live.items():
        here, field = (*path, name), shape.get_field(name)
        if not field.known or name.startswith("aws:") or here in schema.read_only + schema.create_only:
            continue
        if isinstance(value, dict) and isinstance(declared.get(name, {}), dict):
            yield from list_edits(schema, field, declared.get(name, {}), value, here)
        elif name in declared:
            continue
        elif isinstance(value, bool):
            yield here, not value
        elif isinstance(value, int | float):
            yield here, value + 7
        elif isinstance(value, str):
            yield here, next((option for option in field.enum if option != value), f"{value}-edited")


def watch(case: Mapping[str, Any]) -> WatchedResource:
    ref = StackRef("Shop", case["region"], SourceKind.CLOUDFORMATION)
    record = to_record(case, case["logicalId"])
    return WatchedResource("cloudformation", record, case["aws"], ref=ref, account=case["accountId"])


@needs_corpus
def test_edits_of_omitted_properties(record: Record) -> None:
    cases = [
        case for case in load_cases(CORPUS / "readbacks.jsonl") if case["expected"]["outcome"] == "clean"
    ]
    counts: Counter[str] = Counter()
    for case in cases[:: choose(tiny=40, full=1)]:
        counts["resources"] += 1
        if watch(case).scan():
            counts["resources_with_a_finding"] += 1
            continue
        schema = get_schema(case["resourceType"])
        for path, value in list_edits(schema, schema.root, case["properties"], case["aws"]):
            live = put(case["aws"], path, value)
            first, later = watch(case), watch(case)
            later.scan()
            counts["edits"] += 1
            counts["found_by_a_first_scan"] += bool(first.scan(live))
            counts["found_by_a_later_scan"] += bool(later.scan(live))

    record("edits of omitted properties", **counts)
    assert 0 < counts["found_by_a_first_scan"] < counts["found_by_a_later_scan"]
