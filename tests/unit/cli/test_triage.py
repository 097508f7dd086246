"""`driftwarden history`, `explain`, `status`, `--format` and `--fail-on`."""

import json
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import boto3
import pytest

from driftwarden.aws.clients import Clients
from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.cloudtrail.attribution.events import WriteEvent
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.model.author import Author, AuthorState
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.parts import Timeline
from driftwarden.storage.keys import build_history_key
from driftwarden.storage.s3 import ReportBucket
from tests.support.cli.stacks import CliRunner, build_queue_state, create_queue, put_state
from tests.support.findings.severities import make_severity

pytestmark = pytest.mark.slow

WRITE_EVENT = WriteEvent(
    event_id="e-1",
    time="2026-03-01T11:00:00Z",
    name="SetQueueAttributes",
    source="sqs.amazonaws.com",
    region="us-east-1",
    person="ann\x1b@shop",
    role="Admin",
    tool="console",
)
WRITER = replace(WRITE_EVENT.to_writer("", str), certainty="exact")
EVIL = "x\x1b[31m</script><img src=x onerror=alert(1)>"


def build_tracked_finding(
    name: str = "Queue",
    level: SeverityLevel = SeverityLevel.HIGH,
    state: FindingState = FindingState.PERSISTING,
) -> TrackedFinding:
    return TrackedFinding(
        key=name,
        logical_id=name,
        type="AWS::SQS::Queue",
        path="VisibilityTimeout",
        severity=make_severity(level, "D-QUEUE"),
        live_hash="0",
        state=state,
        timeline=Timeline(
            first_seen=parse_timestamp("2026-03-01T08:00:00Z"),
            last_seen=parse_timestamp("2026-03-03T08:00:00Z"),
            since=parse_timestamp("2026-03-02T08:00:00Z"),
            count=6,
        ),
    )


def save_stack_history(stack: str, *findings: TrackedFinding) -> None:
    day = datetime.now(UTC).date().isoformat()
    stack_id = StackId("123456789012", "us-east-1", stack, SourceKind.CDKD)
    history = FindingHistory(
        stack=stack,
        region="us-east-1",
        source=SourceKind.CDKD,
        account="123456789012",
        updated_at=parse_timestamp("2026-03-03T08:00:00Z"),
        scanned_at=parse_timestamp(f"{day}T00:00:00Z"),
        findings=[replace(f, key=compute_finding_key(stack_id, f.logical_id, f.path)) for f in findings],
    )
    bucket = ReportBucket(Clients(), "reports")
    bucket.put(build_history_key(stack_id), history.to_json_bytes())


@pytest.fixture(autouse=True)
def reports(run: CliRunner) -> None:
    boto3.client("s3").create_bucket(Bucket="reports")
    put_state(
        "Shop",
        {"Queue": build_queue_state(create_queue("orders", VisibilityTimeout="77"), VisibilityTimeout=60)},
    )


class TestHistory:
    def test_unknown_stack_is_an_error(self, run: CliRunner) -> None:
        result = run("history", "Shop", "--reports-bucket", "reports")
        assert (result.status, "No stack matches Shop" in result.err) == (1, True)

    @pytest.mark.parametrize("command", ["history", "status"])
    def test_missing_bucket_is_error(self, run: CliRunner, command: str) -> None:
        result = run(command, "Shop", "--reports-bucket", "nowhere")
        assert result.status == 1
        assert "nowhere" in result.err

    @pytest.mark.parametrize("command", ["history", "status"])
    def test_names_cannot_forge_a_line(self, run: CliRunner, command: str) -> None:
        save_stack_history("Shop", build_tracked_finding(EVIL))
        output = run(command, "Shop", "--reports-bucket", "reports").out
        assert ("VisibilityTimeout" in output, "\x1b" in output) == (True, False)


class TestExplain:
    def test_shows_drift_severity_history_and_next_step(self, run: CliRunner) -> None:
        save_stack_history("Shop", build_tracked_finding())
        result = run("explain", "Shop", "Queue", "--reports-bucket", "reports", "--verbose")
        assert result.status == 0
        for expected in (
            "Queue (AWS::SQS::Queue orders) in Shop (us-east-1)",
            "+/- VisibilityTimeout: 60 -> 77",
            "MEDIUM  VisibilityTimeout changed from 60 to 77",
            "VisibilityTimeout: persisting since 2026-03-02 08:00 UTC",
            "or accept it: driftwarden accept ",
        ):
            assert expected in result.out

    def test_json_prints_the_live_properties(self, run: CliRunner) -> None:
        result = run("explain", "Shop", "Queue", "--json")
        assert result.reports["VisibilityTimeout"] == 77

    def test_verbose_lists_the_decisions(self, run: CliRunner) -> None:
        assert "VisibilityTimeout: drift" in run("explain", "Shop", "Queue", "--verbose").out

    def test_verbose_shows_the_rule_code(self, run: CliRunner) -> None:
        assert "to 77 [G5]" in run("explain", "Shop", "Queue", "--verbose").out

    def test_needs_no_reports_bucket(self, run: CliRunner) -> None:
        result = run("explain", "Shop", "Queue")
        assert result.status == 0
        assert "HISTORY" not in result.out

    @pytest.mark.parametrize(
        ("response", "expected"),
        [
            (
                Author(state=AuthorState.PENDING, doubt="the lookup failed"),
                "unknown who made the edit, because the lookup failed",
            ),
            (
                Author(state=AuthorState.PENDING, identities=(replace(WRITER, is_earlier=True),)),
                "earlier write by ann\\u001b@shop (role Admin), 2026-03-01 11:00 UTC, "
                "with SetQueueAttributes",
            ),
            (
                Author(state=AuthorState.UNCONFIRMED, identities=(WRITER,)),
                "ann\\u001b@shop (role Admin), 2026-03-01 11:00 UTC, with SetQueueAttributes",
            ),
        ],
        ids=["denied", "earlier writer", "match"],
    )
    def test_author_is_looked_up(
        self, run: CliRunner, monkeypatch: pytest.MonkeyPatch, response: Any, expected: str
    ) -> None:
        requested: list[str] = []

        def look_up(_finder: Any, finding: Any) -> Any:
            requested.append(finding.logical_id)
            return response

        monkeypatch.setattr(AuthorFinder, "find", look_up)
        result = run("explain", "Shop", "Queue")
        assert (result.status, requested) == (0, ["Queue"])
        assert expected in result.out
        assert "+/- VisibilityTimeout: 60 -> 77" in result.out

    def test_clean_resource_is_not_cleared_without_the_scanner(self, run: CliRunner) -> None:
        put_state(
            "Shop",
            {"Queue": build_queue_state(create_queue("other", VisibilityTimeout="60"), VisibilityTimeout=60)},
        )
        result = run("explain", "Shop", "Queue")
        assert "all comparable properties have their expected values" in result.out
        assert "were not checked" in result.out
        save_stack_history("Shop", build_tracked_finding())
        assert "still open" in run("explain", "Shop", "Queue", "--reports-bucket", "reports").out

    def test_deleted_resource_suggests_cdkd_orphan(self, run: CliRunner) -> None:
        put_state(
            "Shop", {"Queue": build_queue_state("https://sqs.us-east-1.amazonaws.com/123456789012/gone")}
        )
        assert "cdkd orphan Shop/" in run("explain", "Shop", "Queue").out

    def test_unknown_resource_gets_suggestion(self, run: CliRunner) -> None:
        result = run("explain", "Shop", "Quue")
        assert result.status == 1
        assert "Queue" in result.err


class TestStatusPage:
    def test_sorts_stacks_by_severity(self, run: CliRunner, tmp_path: Path) -> None:
        save_stack_history("Shop", build_tracked_finding())
        save_stack_history("Quiet")
        save_stack_history("Billing", build_tracked_finding(level=SeverityLevel.CRITICAL))
        page = tmp_path / "index.html"
        result = run("status", "--format", "html", "--reports-bucket", "reports", "-o", str(page))
        assert result.status == 0
        text = page.read_text(encoding="utf-8")
        order = [text.rindex(f"<h2>{name}</h2>") for name in ("Billing", "Shop", "Quiet")]
        assert order == sorted(order)
        assert '<b>1</b> <span class="level">critical' in text
        assert "No drift" in text[order[-1] :]

    def test_escapes_hostile_names(self, run: CliRunner) -> None:
        save_stack_history(EVIL, build_tracked_finding(EVIL))
        text = run("status", "--format", "html", "--reports-bucket", "reports").out
        assert "&lt;img src=x" in text
        assert "<img" not in text

    def test_no_stacks(self, run: CliRunner) -> None:
        assert (
            "No stack has been scanned yet."
            in run("status", "--format", "html", "--reports-bucket", "reports").out
        )


class TestFormats:
    def test_output_file_leaves_stdout_empty(self, run: CliRunner, tmp_path: Path) -> None:
        file = tmp_path / "report.sarif"
        result = run("drift", "Shop", "--format", "sarif", "-o", str(file))
        assert (result.status, result.out) == (1, "")
        assert json.loads(file.read_text())["version"] == "2.1.0"

    def test_json_flag_equals_json_format(self, run: CliRunner) -> None:
        assert run("drift", "Shop", "--format", "json").out == run("drift", "Shop", "--json").out

    def test_writes_text_to_file(self, run: CliRunner, tmp_path: Path) -> None:
        file = tmp_path / "report.txt"
        run("drift", "Shop", "-o", str(file))
        assert "+/- VisibilityTimeout: 60 -> 77" in file.read_text(encoding="utf-8")

    @pytest.mark.parametrize(
        "arguments",
        [("--json", "--format", "csv"), ("--accept", "--format", "csv"), ("--revert", "--fail-on", "high")],
    )
    def test_rejects_conflicting_options(self, run: CliRunner, arguments: tuple[str, ...]) -> None:
        result = run("drift", "Shop", *arguments)
        assert (result.status, result.out) == (1, "")

    def test_fail_on_threshold(self, run: CliRunner) -> None:
        assert run("drift", "Shop", "--fail-on", "high").status == 0
        assert run("drift", "Shop", "--fail-on", "medium").status == 1
