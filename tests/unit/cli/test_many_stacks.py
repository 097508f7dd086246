"""Batched scans: memory use, progress and output."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from driftwarden.cli.commands import sweep
from driftwarden.cli.commands.session import Session
from driftwarden.model import Finding, Outcome, Record, StackRef, StackReport, StackState, StateOrigin
from driftwarden.scan import Progress, ScanSettings, scan
from tests.unit.cli.conftest import Run, put_state, queue, record

RESOURCES = 50


class Bucket:
    """State store that returns identical stacks and counts loads."""

    def __init__(self) -> None:
        self.loaded = 0

    def load(self, ref: StackRef) -> StackState:
        self.loaded += 1
        row = Record(logical_id="Q", resource_type="AWS::SQS::Queue", physical_id="q", properties={})
        origin = StateOrigin(bucket="b", key="k", etag="e")
        return StackState(
            ref=ref, version=8, records=dict.fromkeys(map(str, range(RESOURCES)), row), origin=origin
        )


def _scan(
    states: Sequence[StackState], clients: object, *, progress: Progress, **_: Any
) -> list[StackReport]:
    resources = sum(len(state.records) for state in states)
    for number in range(RESOURCES, resources + 1, RESOURCES):
        progress(number, resources)
    fine = Finding(logical_id="Q", resource_type="AWS::SQS::Queue", outcome=Outcome.CLEAN)
    return [StackReport(ref=state.ref, findings=(fine,)) for state in states]


def _stacks(bucket: Bucket, names: Sequence[str]) -> sweep.Stacks:
    session = SimpleNamespace(store=bucket, clients=None, redactor=None, limits=None)
    refs = [StackRef(name, "eu-west-1") for name in names]
    return sweep.Stacks(session=cast(Session, session), refs=refs, settings=ScanSettings())


@pytest.fixture(autouse=True)
def no_reading(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if "run" not in request.fixturenames:
        monkeypatch.setattr(sweep, "scan", _scan)


def test_loaded_states_are_bounded_by_batch_size() -> None:
    bucket = Bucket()
    names = [f"S{number:05}" for number in range(10_000)]
    ahead = []
    for taken, one in enumerate(sweep.sweep([_stacks(bucket, names)])):
        assert one.report.ref.name == names[taken]
        ahead.append(bucket.loaded - taken)
    assert len(ahead) == len(names)
    assert max(ahead) <= sweep.PART // RESOURCES + 16


def test_progress_estimates_total_across_accounts() -> None:
    heard: list[tuple[int, int]] = []
    accounts = [_stacks(Bucket(), [f"{name}{number}" for number in range(100)]) for name in "ABC"]
    found = list(sweep.sweep(accounts, lambda done, total: heard.append((done, total))))
    assert [one.report.ref.name[0] for one in found] == [*"A" * 100, *"B" * 100, *"C" * 100]
    assert {total for _, total in heard} == {300 * RESOURCES}
    assert max(heard) == (300 * RESOURCES, 300 * RESOURCES)


@pytest.mark.parametrize(
    "options", [("--json",), ("--format", "jsonl"), ("--format", "csv"), ()], ids=" ".join
)
def test_batching_does_not_change_output(
    run: Run, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, options: tuple[str, ...]
) -> None:
    url = queue("orders", VisibilityTimeout="77")
    for number in range(3):
        put_state(f"Shop{number}", {"Queue": record(url, VisibilityTimeout=60 + number)})
    whole = run("drift", "--all", *options)
    monkeypatch.setattr(sweep, "PART", 1)
    monkeypatch.setattr(sweep, "LOADS_AT_ONCE", 1)
    parts = run("drift", "--all", *options)
    assert whole.status == parts.status == 1
    assert _without_times(parts.out) == _without_times(whole.out)
    run("drift", "--all", *options, "-o", str(tmp_path / "file"))
    assert "Shop2" in (tmp_path / "file").read_text()


def test_ignore_rule_usage_spans_batches(run: Run, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    for name in ("Alpha", "Beta", "Gamma"):
        put_state(name, {name: record(queue(name, VisibilityTimeout="77"), VisibilityTimeout=60)})
    rules = tmp_path / "ignore.toml"
    rule = "[[ignore]]\nlogical_id = '{}'\npath = 'VisibilityTimeout'\nreason = 'tuned'\n"
    rules.write_text(rule.format("Beta") + rule.format("Gone"))
    monkeypatch.setattr(sweep, "PART", 1)
    monkeypatch.setattr(sweep, "LOADS_AT_ONCE", 1)
    result = run("drift", "--all", "--ignore-file", str(rules))
    assert "ignore rule 2 (line 5: tuned) matches nothing" in result.err
    assert "matches nothing" not in result.out
    assert "ignore rule 1" not in result.err


def _without_times(text: str) -> list[str]:
    return [line.partition("20")[0] for line in text.splitlines()]


def test_interrupted_output_is_invalid_json(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("Alpha", "Beta"):
        put_state(name, {"Queue": record(queue("orders"))})
    monkeypatch.setattr(sweep, "PART", 1)
    monkeypatch.setattr(sweep, "LOADS_AT_ONCE", 1)
    real, calls = scan, []

    def interrupted(*arguments: Any, **options: Any) -> list[StackReport]:
        calls.append(1)
        if len(calls) > 1:
            raise KeyboardInterrupt
        return real(*arguments, **options)

    monkeypatch.setattr(sweep, "scan", interrupted)
    result = run("drift", "--all", "--json")
    assert result.status == 130
    assert '"stack": "Alpha"' in result.out
    with pytest.raises(json.JSONDecodeError):
        json.loads(result.out)
