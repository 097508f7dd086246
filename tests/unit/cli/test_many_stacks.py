"""Batched scans: memory use, progress and output."""

import json
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from driftwarden.cli.commands.drift import batches, scan_many
from driftwarden.cli.session import CommandSession
from driftwarden.core.findings import StackReport
from driftwarden.core.model import Outcome, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.scan.resource.jobs import ProgressCallback
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import BatchScan, PreviewCallback
from tests.support.cli.stacks import CliRunner, build_queue_state, create_queue, put_state
from tests.support.reports.builders import make_report, make_resource

pytestmark = pytest.mark.slow

RESOURCES = 50


class FakeStateStore:
    """State store that returns identical stacks and counts loads."""

    def __init__(self) -> None:
        self.loaded = 0

    def load(self, ref: StackRef) -> StackState:
        self.loaded += 1
        row = ResourceState(logical_id="Q", resource_type="AWS::SQS::Queue", physical_id="q", properties={})
        origin = StateOrigin(bucket="b", key="k", etag="e")
        return StackState(
            ref=ref, version=8, records=dict.fromkeys(map(str, range(RESOURCES)), row), origin=origin
        )


class FakeScan:
    """A batch scan that finds every stack clean."""

    def __init__(self, *_: object) -> None:
        self._states: list[StackState] = []

    def compare(
        self, states: Sequence[StackState], progress: ProgressCallback, preview: PreviewCallback | None
    ) -> None:
        self._states += states
        for number, state in enumerate(states, 1):
            progress(number * RESOURCES, len(states) * RESOURCES, "")
            if preview:
                preview(make_report(ref=state.ref))

    def build_reports(self) -> list[StackReport]:
        resource = make_resource(logical_id="Q", resource_type="AWS::SQS::Queue", outcome=Outcome.CLEAN)
        return [make_report(resource, ref=state.ref) for state in self._states]


def _build_source(bucket: FakeStateStore, names: Sequence[str]) -> batches.SourceStacks:
    session = SimpleNamespace(store=bucket, clients=None, redactor=None, limits=None)
    refs = [StackRef(name, "eu-west-1", SourceKind.CDKD) for name in names]
    return batches.SourceStacks(
        session=cast(CommandSession, session), refs=refs, settings=ScanSettings(strict=False)
    )


@pytest.fixture(autouse=True)
def stub_scan(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if "run" not in request.fixturenames:
        monkeypatch.setattr(scan_many, "BatchScan", FakeScan)


def test_loaded_states_are_bounded_by_batch_size() -> None:
    bucket = FakeStateStore()
    names = [f"S{number:05}" for number in range(10_000)]
    buffered = []
    for consumed, report in enumerate(scan_many.scan_sources([_build_source(bucket, names)])):
        assert report.ref.name == names[consumed]
        buffered.append(bucket.loaded - consumed)
    assert len(buffered) == len(names)
    assert 2_000 // RESOURCES <= max(buffered) <= 2_000 // RESOURCES + 16


def test_first_preview_does_not_wait_until_all_states_are_loaded() -> None:
    bucket = FakeStateStore()
    source = _build_source(bucket, [f"S{number}" for number in range(40)])
    loaded: list[int] = []
    next(scan_many.scan_sources([source], preview=lambda _: loaded.append(bucket.loaded)))
    assert loaded == [2] * 2 + [40] * 38


def test_progress_estimates_total_across_sources() -> None:
    updates: list[tuple[int, int]] = []
    sources = [
        _build_source(FakeStateStore(), [f"{name}{number}" for number in range(100)]) for name in "ABC"
    ]
    actual = list(scan_many.scan_sources(sources, lambda done, total, _: updates.append((done, total))))
    assert [report.ref.name[0] for report in actual] == [*"A" * 100, *"B" * 100, *"C" * 100]
    assert {total for _, total in updates} == {300 * RESOURCES}
    assert max(updates) == (300 * RESOURCES, 300 * RESOURCES)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "options", [("--json",), ("--format", "jsonl"), ("--format", "csv"), ()], ids=" ".join
)
def test_batching_does_not_change_output(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, options: tuple[str, ...]
) -> None:
    url = create_queue("orders", VisibilityTimeout="77")
    for number in range(3):
        put_state(f"Shop{number}", {"Queue": build_queue_state(url, VisibilityTimeout=60 + number)})
    single_batch = run("drift", "--all", *options)
    monkeypatch.setattr(batches, "RESOURCES_PER_BATCH", 1)
    monkeypatch.setattr(batches, "MAX_CONCURRENT_LOADS", 1)
    batched = run("drift", "--all", *options)
    assert single_batch.status == batched.status == 1
    assert _list_report_lines(batched.out) == _list_report_lines(single_batch.out)
    run("drift", "--all", *options, "-o", str(tmp_path / "file"))
    assert "Shop2" in (tmp_path / "file").read_text()


def test_ignore_rule_usage_spans_batches(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    for name in ("Alpha", "Beta", "Gamma"):
        put_state(
            name, {name: build_queue_state(create_queue(name, VisibilityTimeout="77"), VisibilityTimeout=60)}
        )
    rules = tmp_path / "ignore.toml"
    rule = "[[ignore]]\nlogical_id = '{}'\npath = 'VisibilityTimeout'\nreason = 'tuned'\n"
    rules.write_text(rule.format("Beta") + rule.format("Gone"))
    monkeypatch.setattr(batches, "RESOURCES_PER_BATCH", 1)
    monkeypatch.setattr(batches, "MAX_CONCURRENT_LOADS", 1)
    result = run("drift", "--all", "--ignore-file", str(rules))
    assert "ignore rule 2 (line 5: tuned) matches nothing" in result.err
    assert "matches nothing" not in result.out
    assert "ignore rule 1" not in result.err


def _list_report_lines(text: str) -> list[str]:
    """Return the lines without timestamps, and without previews, which come before each batch's reports."""
    return [line.partition("20")[0] for line in text.splitlines() if not line.startswith(("…", "    medium"))]


def test_interrupted_output_is_invalid_json(run: CliRunner, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("Alpha", "Beta"):
        put_state(name, {"Queue": build_queue_state(create_queue("orders"))})
    monkeypatch.setattr(batches, "RESOURCES_PER_BATCH", 1)
    monkeypatch.setattr(batches, "MAX_CONCURRENT_LOADS", 1)
    real, calls = BatchScan.build_reports, []

    def interrupted(*arguments: Any, **options: Any) -> list[StackReport]:
        calls.append(1)
        if len(calls) > 1:
            raise KeyboardInterrupt
        return real(*arguments, **options)

    monkeypatch.setattr(BatchScan, "build_reports", interrupted)
    result = run("drift", "--all", "--json")
    assert result.status == 130
    assert '"stack": "Alpha"' in result.out
    with pytest.raises(json.JSONDecodeError):
        json.loads(result.out)
