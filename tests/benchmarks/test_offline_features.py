"""Measure the features that send no request, at a usual size and at ten times that."""

import json
import tomllib
from collections.abc import Callable
from pathlib import Path

import pytest

from driftwarden.cli.commands.compare.run import compare_lines
from driftwarden.findings.model.history import FindingHistory
from driftwarden.scan.snapshots.storage.document import StackSnapshot, _compute_checksum
from driftwarden_cdk.config.models import load_config
from tests.benchmarks.features import list_sizes
from tests.benchmarks.figures import RecordFeature, measure
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.release_recordings import list_records

_OLD_RELEASE = "0.4.0"

Job = tuple[Callable[[], int], Callable[[], object]]
"""A call that returns how many items it has handled, and a call that only parses the same input."""


def load_stacks(size: int, folder: Path) -> Job:
    path = folder / "driftwarden.toml"
    table = '[[stacks]]\nname = "App{}"\nregion = "eu-central-1"\nsource = "cloudformation"\nrevert = true\n'
    path.write_text("".join(map(table.format, range(size))))
    return lambda: len(load_config(path).stacks), lambda: tomllib.loads(path.read_text())


def find_old_record(model: type, field: str) -> dict:
    records = (json.loads(body) for found, body in list_records(_OLD_RELEASE) if found is model)
    return next(record for record in records if record[field])


def migrate_history(size: int, folder: Path) -> Job:
    history = find_old_record(FindingHistory, "findings")
    finding = history["findings"][0]
    history["findings"] = [
        finding | {"key": f"{number:012x}{'0' * 20}", "logicalId": f"Item{number}"} for number in range(size)
    ]
    body = json.dumps(history).encode()
    return lambda: len(FindingHistory.parse(body).findings), lambda: json.loads(body)


def migrate_snapshot(size: int, folder: Path) -> Job:
    snapshot = find_old_record(StackSnapshot, "resources")
    resource = next(iter(snapshot["resources"].values()))
    snapshot["resources"] = {f"Item{number}": resource for number in range(size)}
    del snapshot["checksum"]
    body = json.dumps(snapshot | {"checksum": _compute_checksum(snapshot)}).encode()
    return lambda: len(StackSnapshot.parse(body).resources), lambda: json.loads(body)


def compare_queues(size: int, folder: Path) -> Job:
    queue = {"resourceType": "AWS::SQS::Queue", "properties": {"DelaySeconds": 0}}
    lines = [json.dumps(queue | {"id": n, "aws": {"DelaySeconds": n + 1}}) for n in range(size)]
    return (
        lambda: sum(verdict["outcome"] == "drifted" for verdict in compare_lines(lines)),
        lambda: list(map(json.loads, lines)),
    )


def validate_rules(size: int, folder: Path) -> Job:
    path = folder / "ignore.toml"
    rule = '[[ignore]]\nlogical_id = "Queue{}"\npath = "DelaySeconds"\nreason = "tuned"\n'
    path.write_text("".join(map(rule.format, range(size))))

    def validate() -> int:
        result = invoke_cli_without_capsys("rules", "validate", str(path))
        return size if result.status == 0 and f"{size:,} " in result.out else 0

    return validate, lambda: tomllib.loads(path.read_text())


JOBS = {
    "Loading a configuration file, 500 stacks": (500, load_stacks),
    f"Opening a finding history of {_OLD_RELEASE}, 500 findings": (500, migrate_history),
    f"Opening a snapshot of {_OLD_RELEASE}, 500 resources": (500, migrate_snapshot),
    "`compare --jsonl`, 200 lines": (200, compare_queues),
    "`rules validate`, 1,000 rules": (1_000, validate_rules),
}


@pytest.mark.parametrize("name", JOBS)
def test_offline_features(record_feature: RecordFeature, tmp_path: Path, name: str) -> None:
    usual_size, build_job = JOBS[name]
    figures = []
    for size in list_sizes(usual_size):
        run, parse = build_job(size, tmp_path)
        measured = measure(run, rounds=2)
        assert measured.result == size
        figures.append({"cpu_seconds": measured.cpu_seconds})
    floor = measure(parse, rounds=2).cpu_seconds / 10
    record_feature(name, *figures, floor=f"Parsing the input: {floor:.3f} CPU seconds")
