"""The result of `make smoke` counts every problem, has no names, and confines a failure to its rows."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
import time_machine
from click.testing import CliRunner

from driftwarden.core.errors import DriftwardenError
from driftwarden.remediation.model.status import RevertStatus
from scripts.demo.walkthrough import CheckFailed, ProgressPrinter
from scripts.smoke import cleanup, command, run, samples
from scripts.smoke.checks import deployment, events, reverts, workflows
from scripts.smoke.checks.scans import check_clean_scans
from scripts.smoke.names import RunNames
from scripts.smoke.report import REPORT, RESULT, write_report
from scripts.smoke.results import Result, Verdict, build_table
from scripts.smoke.sample_types import ALL_TYPES, QUEUE, SampleType

pytestmark = pytest.mark.slow


def build_finding(resource_type: str, name: str, *path: str) -> Any:
    fields = {"resource_type": resource_type, "logical_id": name, "path": path}
    return SimpleNamespace(id=".".join([name, *path]), kind="modified", suppression=None, **fields)


def build_report(findings: list[Any]) -> Any:
    summary = SimpleNamespace(checked=1, resources=1)
    return Mock(error=None, during_deploy="", findings=findings, resources=[], warnings=[], summary=summary)


def test_result_has_every_problem_but_no_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    findings = [build_finding(f"AWS::A::T{n // 2}", f"Payroll{n}", "Tags", "planted-key") for n in range(60)]
    error = "arn:aws:iam::210987654321:role/Acme, dwsample-0a1b2c3d4e, sg-0123456789abcdef0, 10.0.0.0/16"
    report = build_report(findings)
    report.warnings = ["Stack Payroll is being deployed."]
    results = {
        "own stack": check_clean_scans([report]),
        "start": Result(Verdict.FAILS, "Payroll::Guard::Hook refused dwsmoke-0a1b2c3d4e-Digest"),
        "deploy": Result(Verdict.FAILS, "word " * 500 + error),
    }
    clients = Mock(region="eu-west-1", account_id="210987654321", caller_arn="user/ann")
    write_report(
        clients, location="AWS", table=build_table(results), transcript=[], logged_errors=[], recordings=[]
    )

    text = " ".join(RESULT.read_text().split())
    assert text.count("Tags modified (2)") == 30
    assert "word <iam ARN>, <name>, <id>, <address>" in text
    assert "<hook> refused <name>-Digest" in text
    assert "Warnings, which are in the full report: 1." in text
    assert "Stack Payroll is" in REPORT.read_text()
    assert "Payroll" not in text
    assert "planted-key" not in text
    assert "Payroll59 Tags.planted-key" in REPORT.read_text()


def test_results_are_saved_before_the_cleanup(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(run.SmokeRun, "run", Mock())
    clients = Mock(region="eu-west-1", account_id="210987654321", caller_arn="user/ann")
    results = {"maps": Result(Verdict.FAILS, "A map failed.")}
    smoke = run.SmokeRun(clients, RunNames(), "lambda", ProgressPrinter(), results)
    with pytest.raises(SystemExit):
        command._run_test(smoke, Mock(run=Mock(side_effect=SystemExit)))
    assert "A map failed." in RESULT.read_text()


def test_one_failed_scan_fails_the_check_of_the_maps() -> None:
    client = Mock()
    client.list_executions.return_value = {"executions": [{"executionArn": "a"}, {"executionArn": "b"}]}
    scans = [{"status": "SUCCEEDED", "output": '{"report": "key"}'}, {"status": "FAILED"}]
    client.describe_execution.side_effect = scans
    result = workflows._check_scans(client, {"mapRunArn": "map", "itemCounts": {"total": 2}})
    assert result.verdict is Verdict.FAILS


def test_revert_that_changes_something_else_fails() -> None:
    record = FakeGate().wait_for_outcome("Rule.State")
    record.outcome.results[0].reason = "also changed during the update, outside the plan: Description"
    result = reverts.check_reverted(record, "Rule", lambda: True, 0)
    assert (result.verdict, "Description" in result.evidence) == (Verdict.FAILS, True)


@pytest.mark.parametrize(("minutes", "seconds_left"), [(15, 300), (25, 0)])
def test_waits_count_from_the_installation_and_the_upload(
    monkeypatch: pytest.MonkeyPatch, minutes: int, seconds_left: int
) -> None:
    monkeypatch.setattr(run.SmokeRun, "_install", lambda _: Mock(list_targets=lambda _: [Mock()]))
    monkeypatch.setattr(run.SmokeRun, "_upload_code", Mock())
    monkeypatch.setattr(workflows, "check_schedule", check_schedule := Mock())
    monkeypatch.setattr(events, "check_author", check_author := Mock())
    start = datetime(2026, 1, 1, tzinfo=UTC)
    with time_machine.travel(start + timedelta(minutes=minutes), tick=False):
        run.SmokeRun(Mock(), RunNames(), "lambda", ProgressPrinter(), installed_at=start)._check_schedule()
        run.SmokeRun(Mock(), RunNames(), "lambda", ProgressPrinter(), uploaded_at=start)._check_author()
    assert check_schedule.call_args.args[-1] == check_author.call_args.kwargs["seconds"] == seconds_left


@pytest.mark.parametrize(
    ("concurrency", "revision", "verdict"),
    [
        ({"ReservedConcurrentExecutions": 0}, "2", Verdict.HOLDS),
        ({}, "2", Verdict.FAILS),
        ({"ReservedConcurrentExecutions": 0}, "1", Verdict.NOT_CHECKED),
    ],
)
def test_throttle_must_survive_an_update_of_the_function(
    concurrency: dict[str, int], revision: str, verdict: Verdict
) -> None:
    stack = Mock()
    client = stack.clients.retrying_client()
    client.get_function_concurrency.return_value = concurrency
    client.get_function_configuration.return_value = {
        "Environment": {"Variables": {"SmokeRevision": revision}}
    }
    assert deployment.check_throttle_survives(stack, "executor").verdict is verdict


@pytest.mark.parametrize(
    ("status", "verdict"), [("UPDATE_COMPLETE", Verdict.HOLDS), ("ROLLBACK_COMPLETE", Verdict.NOT_CHECKED)]
)
def test_deletion_counts_after_an_update_but_not_after_a_failed_creation(
    monkeypatch: pytest.MonkeyPatch, status: str, verdict: Verdict
) -> None:
    monkeypatch.setattr(cleanup, "stop_executions", Mock())
    cleaner = cleanup.Cleanup(Mock(), RunNames(), ProgressPrinter())
    stack = Mock(wait_until_idle=lambda: {"StackStatus": status})
    stack.name = cleaner.names.deployment
    cleaner._delete_stack(stack)
    assert cleaner.deletion.verdict is verdict


EXPORTED = {"AWS_ACCESS_KEY_ID": "id", "AWS_SESSION_TOKEN": "token"}
TESTER = ["--email", "ann@example.com"]
"""With a tester, the credentials must last four hours instead of two."""


@pytest.mark.parametrize(
    ("variables", "arguments", "message", "is_refused"),
    [
        (EXPORTED | {"AWS_CREDENTIAL_EXPIRATION": "2026-01-01T13:59:00Z"}, [], "valid only until", True),
        (EXPORTED | {"AWS_CREDENTIAL_EXPIRATION": "2026-01-01T15:00:00+02:00"}, [], "valid only until", True),
        (EXPORTED | {"AWS_CREDENTIAL_EXPIRATION": "soon"}, [], "is not an ISO 8601 time", True),
        (EXPORTED | {"AWS_CREDENTIAL_EXPIRATION": "2026-01-01T15:59:00Z"}, TESTER, "valid only until", True),
        (EXPORTED | {"AWS_CREDENTIAL_EXPIRATION": "2026-01-01T16:01:00Z"}, TESTER, "", False),
        (EXPORTED, [], "their expiry is unknown", False),
        (EXPORTED | {"AWS_CREDENTIAL_EXPIRATION": "2026-01-01T14:01:00Z"}, [], "", False),
        (
            EXPORTED | {"AWS_CREDENTIAL_EXPIRATION": "2026-01-01T12:30:00Z"},
            ["--cleanup", "0" * 10],
            "",
            False,
        ),
        ({"AWS_ACCESS_KEY_ID": "id"}, [], "", False),
        ({"AWS_PROFILE": "test", "AWS_CREDENTIAL_EXPIRATION": "2026-01-01T12:30:00Z"}, [], "", False),
    ],
)
def test_exported_credentials_must_last_until_the_cleanup(
    monkeypatch: pytest.MonkeyPatch,
    variables: dict[str, str],
    arguments: list[str],
    message: str,
    is_refused: bool,
) -> None:
    monkeypatch.setattr(command, "Clients", lambda: Mock(account_id="1", caller_arn="user/ann"))
    monkeypatch.setattr(command, "has_user_qualifier", lambda _: True)
    unset = dict.fromkeys([*EXPORTED, "AWS_CREDENTIAL_EXPIRATION"])
    with time_machine.travel(datetime(2026, 1, 1, 12, tzinfo=UTC), tick=False):
        output = CliRunner().invoke(command.smoke, arguments, "n", unset | variables).output
    notice = output.partition("Account 1")[0]
    assert (message in notice, bool(notice)) == (True, bool(message))
    assert ("Continue in account" not in output) == is_refused


def test_edit_that_no_read_shows_is_an_error() -> None:
    stack = Mock(fetch_physical_ids=lambda: {"Queue": "url"})
    stack.clients.retrying_client().get_queue_attributes.return_value = {"Attributes": {"DelaySeconds": "5"}}
    with pytest.raises(DriftwardenError, match="unchanged"):
        samples.edit_resource(stack, QUEUE, 0)


class FakeGate:
    """Fails to revert the bucket, and finds the table already restored. A plan's id lists its findings."""

    request_by_id = staticmethod(" ".join)
    approve = Mock()

    def wait_for_outcome(self, plan_id: str) -> Any:
        results = []
        for name in (finding.partition(".")[0] for finding in plan_id.split()):
            status = RevertStatus.FAILED if name == "Bucket" else RevertStatus.REVERTED
            results.append(Mock(logical_id=name, status=status, sent=name != "Table", reason=""))
        return Mock(plan=Mock(plan=Mock(refused=[])), outcome=Mock(results=results))


def test_failure_affects_only_its_own_rows(monkeypatch: pytest.MonkeyPatch) -> None:
    def edit(stack: Any, sample: SampleType, seconds: float) -> samples.Edit:
        if sample.logical_id == "Topic":
            raise DriftwardenError("denied")
        return samples.Edit(Mock(), datetime.now(UTC), lambda: True)

    found = [sample for sample in ALL_TYPES if sample.logical_id != "Alarm"]
    report = build_report([build_finding(s.name, s.logical_id, name) for s in found for name in s.properties])
    monkeypatch.setattr(samples, "edit_resource", edit)
    monkeypatch.setattr(samples, "create_network", Mock(side_effect=DriftwardenError("VpcLimitExceeded")))
    for name in ("_create_sample", "_upload_code", "_record", "_check_history", "_check_same_scan"):
        monkeypatch.setattr(run.SmokeRun, name, Mock())
    for name, value in {"_scan": report, "_load_report": report, "_connect_gate": FakeGate()}.items():
        monkeypatch.setattr(run.SmokeRun, name, Mock(return_value=value))
    monkeypatch.setattr(run.SmokeRun, "_receive_alert", Mock(side_effect=CheckFailed("No alert arrived.")))

    smoke = run.SmokeRun(Mock(), RunNames(), "local", ProgressPrinter())
    smoke._check_reverts()

    def list_rows(verdict: Verdict) -> set[str]:
        return {sample.logical_id for sample in ALL_TYPES if smoke.results[sample.name].verdict is verdict}

    network = {"Group", "Ingress", "Route", "Subnet", "Vpc"}
    assert smoke.results["command"].verdict is Verdict.FAILS
    assert list_rows(Verdict.FAILS) == {"Alarm", "Bucket"}
    assert list_rows(Verdict.NOT_CHECKED) == {"Filter", "Table", "Topic", *network}
    assert "VpcLimitExceeded" in smoke.results["AWS::EC2::Route"].evidence
    assert smoke._list_sample_stacks() == [smoke.names.sample]
