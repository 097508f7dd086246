"""Saving reports, resuming interrupted runs and skipping recent stacks."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from driftwarden.cli.commands import sweep
from driftwarden.model import StackReport
from driftwarden.reports_bucket.folder import ReportFolder
from driftwarden.reports_bucket.keys import LATEST
from driftwarden.reports_bucket.latest import last_reports
from driftwarden.scan import scan
from driftwarden.state.store import StateStore
from tests.caller import Done
from tests.unit.cli.conftest import ACCOUNT, SECRET, Run, put_state, queue, record

NAMES = ("Alpha", "Beta", "Gamma")


@pytest.fixture(autouse=True)
def three_stacks(aws: None, monkeypatch: pytest.MonkeyPatch) -> None:
    """Three stacks, one per batch. `Alpha` has drifted."""
    for name in NAMES:
        url = queue(name, VisibilityTimeout="77" if name == "Alpha" else "60")
        put_state(name, {"Queue": record(url, VisibilityTimeout=60)})
    monkeypatch.setattr(sweep, "PART", 1)
    monkeypatch.setattr(sweep, "LOADS_AT_ONCE", 1)


@pytest.fixture
def keep(run: Run, tmp_path: Path) -> Callable[..., Done]:
    return lambda *more: run("drift", "--all", "--json", "--keep", str(tmp_path / "reports"), *more)


@pytest.fixture
def interrupted(keep: Callable[..., Done], monkeypatch: pytest.MonkeyPatch) -> Done:
    """A run interrupted during the third stack."""
    scans: list[Any] = []

    def until_the_third(*arguments: Any, **options: Any) -> list[StackReport]:
        scans.append(arguments)
        if len(scans) > 2:
            raise KeyboardInterrupt
        return scan(*arguments, **options)

    with monkeypatch.context() as patched:
        patched.setattr(sweep, "scan", until_the_third)
        return keep()


def _told(done: Done) -> list[str]:
    return [report["stack"] for report in done.reports]


def test_reports_are_saved_in_scanner_format(keep: Callable[..., Done], tmp_path: Path) -> None:
    assert keep().status == 1
    reports = ReportFolder(tmp_path / "reports")
    kept = last_reports(reports, sorted(reports.stacks(LATEST)))
    assert [(one.account, one.stack, one.exit_status) for one in kept if one] == [
        (ACCOUNT, "Alpha", 1),
        (ACCOUNT, "Beta", 0),
        (ACCOUNT, "Gamma", 0),
    ]


def test_resume_scans_remaining_stacks(interrupted: Done, keep: Callable[..., Done]) -> None:
    assert interrupted.status == 130
    assert "2 stacks are done; rerun with --resume to scan the rest." in interrupted.err
    rest = keep("--resume")
    assert _told(rest) == ["Gamma"]
    assert "2 stacks were scanned before the interruption and are skipped." in rest.err
    assert rest.status == 1, "what drifted before the interruption counts"
    assert "3 stacks in total: 1 drifted or failed, 0 not fully compared" in rest.err
    assert "before the interruption: Alpha (us-east-1)" in rest.err
    assert _told(keep()) == [*NAMES], "a finished run clears the journal"


def test_truncated_journal_entry_is_rescanned(
    interrupted: Done, keep: Callable[..., Done], tmp_path: Path
) -> None:
    journal = tmp_path / "reports" / "unfinished.jsonl"
    journal.write_text(journal.read_text()[:-9])
    assert _told(keep("--resume")) == ["Beta", "Gamma"]


def test_resume_requires_interrupted_run(run: Run, keep: Callable[..., Done]) -> None:
    assert "no interrupted run to resume" in run("drift", "--all", "--resume").err
    keep()
    assert "no interrupted run" in keep("--resume").err


def test_since_skips_recently_deployed_stacks(run: Run) -> None:
    done = run("drift", "--all", "--json", "--since", "1h")
    assert (done.status, done.reports) == (0, [])
    assert "3 stacks were deployed or scanned since" in done.err
    tomorrow = (datetime.now(UTC) + timedelta(days=1)).date().isoformat()
    assert _told(run("drift", "--all", "--json", "--since", tomorrow)) == [*NAMES]


def test_since_skips_recently_scanned_stacks(
    keep: Callable[..., Done], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(StateStore, "written", lambda _: {})
    keep()
    (beta,) = (tmp_path / "reports").rglob("Beta.json")
    os.utime(beta, (0, 0))
    assert _told(keep("--since", "2d")) == ["Beta"]


def test_since_retries_failed_stacks(keep: Callable[..., Done], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(StateStore, "written", lambda _: {})
    put_state("Beta", {}, version=99)
    keep()
    assert _told(keep("--since", "2d")) == ["Beta"]


def test_since_rejects_invalid_age(run: Run) -> None:
    assert "give an age (30m, 6h, 2d, 1w) or a date" in run("drift", "--all", "--since", "lately").err


def test_saved_report_contains_no_secret(run: Run, tmp_path: Path) -> None:
    url = queue("Delta", VisibilityTimeout="77")
    environment = {"Variables": {"DB_PASSWORD": SECRET}}
    put_state("Delta", {"Queue": record(url, VisibilityTimeout=SECRET, Environment=environment)})
    run("drift", "Delta", "--keep", str(tmp_path / "reports"))
    (kept,) = (tmp_path / "reports").rglob("Delta.json")
    assert json.loads(kept.read_text())["report"]["drifted"]
    assert SECRET not in kept.read_text()
