"""`drift` prints each of several stacks when it is done, without showing a later stack's secret."""

import io
import sys
import threading
from typing import Any

import pytest

from driftwarden.cli.commands.drift import batches
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.core.findings import Gap, StackReport
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.reports.preview import format_preview
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.cli.stacks import SECRET, CliRunner, build_queue_state, create_queue, put_state
from tests.support.clients import get_client
from tests.support.reports.builders import make_report, make_resource

pytestmark = pytest.mark.slow

EARLY_PREVIEW = (
    "… Early (us-east-1): 1 difference; report follows\n    medium    Queue:VisibilityTimeout 60 -> 77\n"
)


def delay_late_stack(monkeypatch: pytest.MonkeyPatch, *, interrupt: bool = False) -> None:
    """Read the stack `Late` only after another one was printed, or press Ctrl-C at that point."""
    printed = threading.Event()
    print_preview = ConsoleOutput.print_preview
    scan_resource = ResourceScanner.scan_resource

    def print_and_signal(out: ConsoleOutput, report: StackReport) -> None:
        print_preview(out, report)
        printed.set()

    def wait_and_scan(scanner: ResourceScanner, *arguments: Any) -> ComparedResource:
        if scanner.state.ref.name == "Late":
            assert printed.wait(120)
            if interrupt:
                raise KeyboardInterrupt
        return scan_resource(scanner, *arguments)

    monkeypatch.setattr(ConsoleOutput, "print_preview", print_and_signal)
    monkeypatch.setattr(ResourceScanner, "scan_resource", wait_and_scan)


@pytest.fixture
def two_stacks(aws: None) -> None:
    edited = create_queue("early", VisibilityTimeout="77")
    put_state("Early", {"Queue": build_queue_state(edited, VisibilityTimeout=60)})
    put_state("Late", {"Queue": build_queue_state(create_queue("late"))})


@pytest.mark.usefixtures("two_stacks")
@pytest.mark.parametrize("arguments", ["--all", "Late Early"])
def test_stack_is_printed_before_a_slower_one_is_read(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, arguments: str
) -> None:
    alone = run("drift", "Early").out
    delay_late_stack(monkeypatch)
    result = run("drift", *arguments.split())
    clean = "✓ Late (us-east-1): no drift detected — 1 resource checked\n"
    assert result.out.partition("Total:")[0] == f"{EARLY_PREVIEW}{clean}\n{alone}"
    assert (result.status, "Early" in result.err) == (1, False)


@pytest.mark.usefixtures("two_stacks")
def test_interrupt_keeps_the_finished_stacks(run: CliRunner, monkeypatch: pytest.MonkeyPatch) -> None:
    delay_late_stack(monkeypatch, interrupt=True)
    result = run("drift", "--all")
    assert (result.status, result.out) == (130, EARLY_PREVIEW)


@pytest.mark.usefixtures("two_stacks")
@pytest.mark.parametrize("arguments", ["--json", "--format csv", "--format markdown"])
def test_documents_have_no_previews(run: CliRunner, arguments: str) -> None:
    result = run("drift", "--all", *arguments.split())
    assert "Early" in result.out
    assert "report follows" not in result.output


@pytest.mark.parametrize("early_share", [0, 0.5], ids=["loaded", "not loaded yet"])
@pytest.mark.parametrize("origin", ["reference", "NoEcho", "added by hand"])
def test_secret_that_only_a_later_stack_identifies_is_masked(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, origin: str, early_share: float
) -> None:
    sqs = get_client("sqs")
    early = create_queue(f"early-{SECRET}")
    sqs.tag_queue(QueueUrl=early, Tags={"note": f"use {SECRET}", SECRET: "x"})
    put_state("Early", {"Queue": build_queue_state(early, Tags=[{"Key": "note", "Value": "none"}])})
    get_client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    key, declared = {
        "reference": ("db", [{"Key": "db", "Value": "{{resolve:secretsmanager:db}}"}]),
        "NoEcho": ("db", [{"Key": "db", "Value": "***"}]),
        "added by hand": ("DB_PASSWORD", []),
    }[origin]
    late = create_queue("late")
    sqs.tag_queue(QueueUrl=late, Tags={key: SECRET})
    put_state("Late", {"Queue": build_queue_state(late, Tags=declared)})
    assert SECRET in run("drift", "Early").out, "the first stack alone must not identify the secret"

    monkeypatch.setattr(batches, "_EARLY_SHARE", early_share)
    delay_late_stack(monkeypatch)
    result = run("drift", "--all")
    assert result.out.startswith("… Early")
    assert "use ***" in result.out
    assert SECRET not in result.output


def test_preview_omits_error_messages() -> None:
    resource = make_resource(
        logical_id="Db",
        resource_type="AWS::SQS::Queue",
        outcome=Outcome.NOT_COMPARED,
        cause=NotComparedCause.READ_FAILED,
        reason=SECRET,
    )
    (line,) = format_preview(make_report(resource), verbose=False)
    assert line.text.endswith("(1 not compared at all); report follows")
    assert SECRET not in line.text


@pytest.mark.parametrize(("verbose", "end"), [(False, "not compared: Db:Tags.…"), (True, "report follows")])
def test_clean_stack_names_its_gaps_on_the_same_line(verbose: bool, end: str) -> None:
    gap = Gap(path=("Tags", SECRET), reason=SECRET)
    resource = make_resource(
        logical_id="Db", resource_type="AWS::SQS::Queue", outcome=Outcome.CLEAN, gaps=(gap,)
    )
    (line,) = format_preview(make_report(resource), verbose=verbose)
    assert line.text.endswith(end)
    assert SECRET not in line.text


def test_preview_reaches_a_pipe_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    pipe = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(pipe, encoding="utf-8"))
    ConsoleOutput(json=False, redactor=Redactor()).print_preview(make_report())
    assert b"no drift detected" in pipe.getvalue()
