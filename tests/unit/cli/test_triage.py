"""`driftwarden history`, `explain`, `index`, `--format` and `--fail-on`."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import boto3
import pytest

from driftwarden.attribution.events import Deed, Suspect
from driftwarden.attribution.lookup import Answer
from driftwarden.clients import Clients
from driftwarden.life import store as life_store
from driftwarden.life.findings import History, Life, State
from driftwarden.model import Level, Record, StackId
from driftwarden.reports_bucket.bucket import ReportBucket
from tests.unit.cli.conftest import Run, put_state, queue, record

DEED = Deed(
    event_id="e-1",
    time="2026-03-01T11:00:00Z",
    name="SetQueueAttributes",
    source="sqs.amazonaws.com",
    region="us-east-1",
    person="ann\x1b@shop",
    role="Admin",
    tool="console",
)
EVIL = "x\x1b[31m</script><img src=x onerror=alert(1)>"


def life(name: str = "Queue", level: Level = Level.HIGH, state: State = State.PERSISTING) -> Life:
    return Life(
        key=name,
        logical_id=name,
        type="AWS::SQS::Queue",
        path="VisibilityTimeout",
        level=level,
        rule="D-QUEUE",
        digest="0",
        state=state,
        first_seen="2026-03-01T08:00:00Z",
        last_seen="2026-03-03T08:00:00Z",
        since="2026-03-02T08:00:00Z",
        count=6,
        last_alerted="2026-03-02T08:00:00Z",
    )


def keep(stack: str, *lives: Life) -> None:
    day = datetime.now(UTC).date().isoformat()
    history = History(
        stack=stack,
        region="us-east-1",
        account="123456789012",
        updated_at="2026-03-03T08:00:00Z",
        lives=[*lives],
        days={day: "critical"},
    )
    bucket = ReportBucket(Clients(), "reports")
    assert life_store.save(bucket, StackId("123456789012", "us-east-1", stack), history, None)


@pytest.fixture(autouse=True)
def reports(run: Run) -> None:
    boto3.client("s3").create_bucket(Bucket="reports")
    put_state("Shop", {"Queue": record(queue("orders", VisibilityTimeout="77"), VisibilityTimeout=60)})


class TestHistory:
    def test_open_findings_come_first_with_their_age(self, run: Run) -> None:
        keep("Shop", life("Old", Level.CRITICAL, State.RESOLVED), life())
        done = run("history", "Shop", "--reports-bucket", "reports")
        lines = done.out.splitlines()
        assert (done.status, done.err) == (0, "")
        assert lines.index("  OPEN") < lines.index("  CLOSED")
        assert "    high: Queue (AWS::SQS::Queue) VisibilityTimeout [D-QUEUE]" in lines
        told = "persisting since 2026-03-02T08:00:00Z, first seen 2026-03-01T08:00:00Z, seen 6 times"
        assert any(told in line for line in lines)

    def test_json_output(self, run: Run) -> None:
        keep("Shop", life())
        done = run("history", "Shop", "--json", "--reports-bucket", "reports")
        assert [each["state"] for each in json.loads(done.out)["lives"]] == ["persisting"]

    def test_missing_history(self, run: Run) -> None:
        done = run("history", "Shop", "--reports-bucket", "reports")
        assert "finding history is missing" in done.out

    def test_missing_bucket_is_error(self, run: Run) -> None:
        done = run("history", "Shop", "--reports-bucket", "nowhere")
        assert done.status == 1
        assert "nowhere" in done.err

    def test_names_cannot_forge_a_line(self, run: Run) -> None:
        keep("Shop", life(EVIL))
        assert "\x1b" not in run("history", "Shop", "--reports-bucket", "reports").out


class TestExplain:
    def test_shows_drift_severity_history_and_next_step(self, run: Run) -> None:
        keep("Shop", life())
        done = run("explain", "Shop", "Queue", "--reports-bucket", "reports")
        assert done.status == 0
        for told in (
            "Queue (AWS::SQS::Queue) in Shop (us-east-1)",
            "+/- VisibilityTimeout: 60 -> 77",
            "medium: behaviour may differ [G5]",
            "VisibilityTimeout: persisting since 2026-03-02T08:00:00Z",
            "driftwarden drift Shop --stack-region us-east-1 --accept",
            "driftwarden explain Shop Queue --who",
        ):
            assert told in done.out

    def test_needs_no_reports_bucket(self, run: Run) -> None:
        done = run("explain", "Shop", "Queue")
        assert done.status == 0
        assert "HISTORY" not in done.out

    @pytest.mark.parametrize(
        ("answer", "told"),
        [
            (Answer(problem="CloudTrail lookup failed (AccessDenied)"), "CloudTrail lookup failed"),
            (Answer(), "no matching CloudTrail event"),
            (
                Answer(suspect=Suspect(deed=DEED, certainty="exact")),
                "ann\\u001b@shop as Admin, SetQueueAttributes at 2026-03-01T11:00:00Z, by console",
            ),
        ],
        ids=["denied", "no-match", "match"],
    )
    def test_attribution_is_opt_in(
        self, run: Run, monkeypatch: pytest.MonkeyPatch, answer: Answer, told: str
    ) -> None:
        asked: list[str] = []

        def look_up(record: Record, *_: Any, **__: Any) -> Answer:
            asked.append(record.logical_id)
            return answer

        monkeypatch.setattr("driftwarden.cli.commands.triage.look_up", look_up)
        assert "WHO" not in run("explain", "Shop", "Queue").out
        done = run("explain", "Shop", "Queue", "--who")
        assert (done.status, asked) == (0, ["Queue"])
        assert told in done.out
        assert "+/- VisibilityTimeout: 60 -> 77" in done.out

    def test_clean_resource_needs_no_action(self, run: Run) -> None:
        put_state("Shop", {"Queue": record(queue("other", VisibilityTimeout="60"), VisibilityTimeout=60)})
        done = run("explain", "Shop", "Queue")
        assert "all comparable properties match the state" in done.out
        assert "No action is needed." in done.out

    def test_deleted_resource_suggests_deploy(self, run: Run) -> None:
        put_state("Shop", {"Queue": record("https://sqs.us-east-1.amazonaws.com/123456789012/gone")})
        assert "Deploy the stack again" in run("explain", "Shop", "Queue").out

    def test_unknown_resource_gets_suggestion(self, run: Run) -> None:
        done = run("explain", "Shop", "Quue")
        assert done.status == 1
        assert "Queue" in done.err


class TestIndex:
    def test_sorts_stacks_by_severity(self, run: Run, tmp_path: Path) -> None:
        keep("Shop", life())
        keep("Quiet")
        keep("Billing", life(level=Level.CRITICAL))
        page = tmp_path / "index.html"
        done = run("index", "--reports-bucket", "reports", "-o", str(page))
        assert done.status == 0
        text = page.read_text(encoding="utf-8")
        order = [text.index(f">{name}<span") for name in ("Billing", "Shop", "Quiet")]
        assert order == sorted(order)
        assert "1 critical" in text
        assert "nothing open" in text
        assert ": critical" in text

    def test_escapes_hostile_names(self, run: Run) -> None:
        keep(EVIL, life(EVIL))
        text = run("index", "--reports-bucket", "reports").out
        assert "&lt;img src=x" in text
        assert "<img" not in text

    def test_no_stacks(self, run: Run) -> None:
        assert "No stack has been scanned yet." in run("index", "--reports-bucket", "reports").out


class TestFormats:
    def test_output_file_leaves_stdout_empty(self, run: Run, tmp_path: Path) -> None:
        file = tmp_path / "report.sarif"
        done = run("drift", "Shop", "--format", "sarif", "-o", str(file))
        assert (done.status, done.out) == (1, "")
        assert json.loads(file.read_text())["version"] == "2.1.0"

    def test_json_flag_equals_json_format(self, run: Run) -> None:
        assert run("drift", "Shop", "--format", "json").out == run("drift", "Shop", "--json").out

    def test_writes_text_to_file(self, run: Run, tmp_path: Path) -> None:
        file = tmp_path / "report.txt"
        run("drift", "Shop", "-o", str(file))
        assert "+/- VisibilityTimeout: 60 -> 77" in file.read_text(encoding="utf-8")

    @pytest.mark.parametrize(
        "arguments",
        [("--json", "--format", "csv"), ("--accept", "--format", "csv"), ("--revert", "--fail-on", "high")],
    )
    def test_rejects_conflicting_options(self, run: Run, arguments: tuple[str, ...]) -> None:
        done = run("drift", "Shop", *arguments)
        assert (done.status, done.out) == (1, "")

    def test_fail_on_threshold(self, run: Run) -> None:
        assert run("drift", "Shop", "--fail-on", "high").status == 0
        assert run("drift", "Shop", "--fail-on", "medium").status == 1
