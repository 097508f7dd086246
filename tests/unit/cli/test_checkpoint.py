"""Saving reports, resuming interrupted runs and skipping recent stacks."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from driftwarden.cli.commands import scan_many
from driftwarden.core.model import StackReport
from driftwarden.reports.storage.keys import LATEST
from driftwarden.reports.storage.latest import load_latest_reports
from driftwarden.reports.storage.local import ReportFolder
from driftwarden.scan.stack import scan_stacks
from driftwarden.state.store import StateStore
from tests.support.cli import CliResult
from tests.unit.cli.conftest import ACCOUNT, SECRET, CliRunner, build_queue_state, create_queue, put_state

NAMES = ("Alpha", "Beta", "Gamma")


@pytest.fixture(autouse=True)
def three_stacks(aws: None, monkeypatch: pytest.MonkeyPatch) -> None:
    """Three stacks, one per batch. `Alpha` has drifted."""
    for name in NAMES:
        url = create_queue(name, VisibilityTimeout="77" if name == "Alpha" else "60")
        put_state(name, {"Queue": build_queue_state(url, VisibilityTimeout=60)})
    monkeypatch.setattr(scan_many, "RESOURCES_PER_BATCH", 1)
    monkeypatch.setattr(scan_many, "MAX_CONCURRENT_LOADS", 1)


@pytest.fixture
def run_with_checkpoint(run: CliRunner, tmp_path: Path) -> Callable[..., CliResult]:
    return lambda *more: run("drift", "--all", "--json", "--reports-dir", str(tmp_path / "reports"), *more)


@pytest.fixture
def interrupted(run_with_checkpoint: Callable[..., CliResult], monkeypatch: pytest.MonkeyPatch) -> CliResult:
    """A run interrupted during the third stack."""
    scans: list[Any] = []

    def interrupt_third_scan(*arguments: Any, **options: Any) -> list[StackReport]:
        scans.append(arguments)
        if len(scans) > 2:
            raise KeyboardInterrupt
        return scan_stacks(*arguments, **options)

    with monkeypatch.context() as patched:
        patched.setattr(scan_many, "scan_stacks", interrupt_third_scan)
        return run_with_checkpoint()


def _list_reported_stacks(result: CliResult) -> list[str]:
    return [report["stack"] for report in result.reports]


def test_reports_are_saved_in_scanner_format(
    run_with_checkpoint: Callable[..., CliResult], tmp_path: Path
) -> None:
    assert run_with_checkpoint().status == 1
    reports = ReportFolder(tmp_path / "reports")
    saved = load_latest_reports(reports, sorted(reports.list_stacks(LATEST)))
    assert [(item.account, item.stack, item.exit_status) for item in saved if item] == [
        (ACCOUNT, "Alpha", 1),
        (ACCOUNT, "Beta", 0),
        (ACCOUNT, "Gamma", 0),
    ]


def test_resume_scans_remaining_stacks(
    interrupted: CliResult, run_with_checkpoint: Callable[..., CliResult]
) -> None:
    assert interrupted.status == 130
    assert "2 stacks are done; rerun with --resume to scan the rest." in interrupted.err
    resumed = run_with_checkpoint("--resume")
    assert _list_reported_stacks(resumed) == ["Gamma"]
    assert "2 stacks were scanned before the interruption and are skipped." in resumed.err
    assert resumed.status == 1, "what drifted before the interruption counts"
    assert "3 stacks in total: 1 drifted or failed, 0 not fully compared" in resumed.err
    assert "before the interruption: Alpha (us-east-1)" in resumed.err
    assert _list_reported_stacks(run_with_checkpoint()) == [*NAMES], "a finished run clears the journal"


def test_truncated_journal_entry_is_rescanned(
    interrupted: CliResult, run_with_checkpoint: Callable[..., CliResult], tmp_path: Path
) -> None:
    journal = tmp_path / "reports" / "unfinished.jsonl"
    journal.write_text(journal.read_text()[:-9])
    assert _list_reported_stacks(run_with_checkpoint("--resume")) == ["Beta", "Gamma"]


def test_resume_requires_interrupted_run(
    run: CliRunner, run_with_checkpoint: Callable[..., CliResult]
) -> None:
    assert "no interrupted run to resume" in run("drift", "--all", "--resume").err
    run_with_checkpoint()
    assert "no interrupted run" in run_with_checkpoint("--resume").err


def test_since_skips_recently_deployed_stacks(run: CliRunner) -> None:
    result = run("drift", "--all", "--json", "--since", "1h")
    assert (result.status, result.reports) == (0, [])
    assert "3 stacks were deployed or scanned since" in result.err
    tomorrow = (datetime.now(UTC) + timedelta(days=1)).date().isoformat()
    assert _list_reported_stacks(run("drift", "--all", "--json", "--since", tomorrow)) == [*NAMES]


def test_since_skips_recently_scanned_stacks(
    run_with_checkpoint: Callable[..., CliResult], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(StateStore, "list_modified_times", lambda _: {})
    run_with_checkpoint()
    (beta,) = (tmp_path / "reports").rglob("Beta.json")
    os.utime(beta, (0, 0))
    assert _list_reported_stacks(run_with_checkpoint("--since", "2d")) == ["Beta"]


def test_since_retries_failed_stacks(
    run_with_checkpoint: Callable[..., CliResult], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(StateStore, "list_modified_times", lambda _: {})
    put_state("Beta", {}, version=99)
    run_with_checkpoint()
    assert _list_reported_stacks(run_with_checkpoint("--since", "2d")) == ["Beta"]


def test_since_rejects_invalid_age(run: CliRunner) -> None:
    assert "expected an age (30m, 6h, 2d, 1w) or a date" in run("drift", "--all", "--since", "lately").err


def test_saved_report_contains_no_secret(run: CliRunner, tmp_path: Path) -> None:
    url = create_queue("Delta", VisibilityTimeout="77")
    environment = {"Variables": {"DB_PASSWORD": SECRET}}
    put_state("Delta", {"Queue": build_queue_state(url, VisibilityTimeout=SECRET, Environment=environment)})
    run("drift", "Delta", "--reports-dir", str(tmp_path / "reports"))
    (saved,) = (tmp_path / "reports").rglob("Delta.json")
    assert json.loads(saved.read_text())["report"]["drifted"]
    assert SECRET not in saved.read_text()
