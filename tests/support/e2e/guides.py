"""The guides for reviewers and operators, followed by people who have exactly one of the shipped policies."""

import json
import re
import shlex
from contextlib import chdir
from datetime import UTC, datetime, timedelta
from itertools import product
from typing import Any
from urllib.parse import unquote

import pytest
from botocore.exceptions import ClientError

from scripts.emulator.server import ACCOUNT, REGION
from tests.support.cli.printed_commands import find_command
from tests.support.e2e.gate import GateDriver, PendingRun
from tests.support.e2e.on_call import Person
from tests.support.paths import ROOT
from tests.support.reports.page_rows import list_rows


def review_findings(gate: GateDriver, deployment: str) -> Person:
    """Follow `review-findings.md` while `Billing` has a finding, and return the reviewer."""
    viewer = Person.create(gate, "Viewer", user="Reviewer")
    guide = (ROOT / "docs/guides/review-findings.md").read_text()
    # `ui` runs until it is interrupted, and has a test of its own.
    commands = re.findall(r"^(?:\$ )?driftwarden (?!ui )([^#>\n]+)", guide, re.MULTILINE)
    assert {"status", "history"} <= {command.split()[0] for command in commands}
    folder = gate.emulator.folder
    with chdir(folder):
        for command in commands:
            viewer.run(*shlex.split(command.replace("Shop-*", "Bill*")), "--deployment", deployment)

    pages = "".join(page.read_text() for page in (folder / "drift-report").rglob("*.html"))
    for text in (pages, (folder / "drift.csv").read_text()):
        assert "DelaySeconds" in text
        assert "AccessDenied" not in text

    found = viewer.run("history", "--search", "DelaySeconds", "--deployment", deployment).out
    assert "Unreadable reports: 0" in " ".join(found.split())

    s3 = viewer.create_client("s3")
    bucket = gate.deployment.outputs["ReportsBucket"]
    report = s3.get_object(Bucket=bucket, Key=f"latest/{ACCOUNT}/{REGION}/cfn.Billing.json")
    assert b"DelaySeconds" in report["Body"].read()

    # What is open?
    assert "pages" in gate.deployment.write_pages()
    page = _follow_link(viewer, _open_page(viewer, "START-HERE.html"), "status.html")
    assert any("MEDIUM DelaySeconds" in row and "in Billing" in row for row in list_rows(page))
    return viewer


def check_hidden_values(reviewer: Person) -> None:
    """A responder can read each object under `values/`, and the reviewer none."""
    gate = reviewer.gate
    s3, bucket = gate.emulator.client("s3"), gate.deployment.outputs["ReportsBucket"]
    # The edits of `Billing` are numbers, for which the scanner stores nothing there.
    planted = f"values/reports/{ACCOUNT}/{REGION}/cfn.Other/planted.json"
    s3.put_object(Bucket=bucket, Key=planted, Body=b'{"live": "Plum"}', IfNoneMatch="*")
    keys = [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket, Prefix="values/")["Contents"]]
    assert planted in keys

    responder = Person.create(gate, "Responder", user="ValueReader")
    for key in keys:
        assert responder.create_client("s3").get_object(Bucket=bucket, Key=key)["Body"].read()
        with pytest.raises(ClientError, match="AccessDenied"):
            _open_page(reviewer, key)
        assert {denial.action for denial in gate.emulator.take_denials()} == {"s3:GetObject"}


def answer_audit(reviewer: Person) -> None:
    """Find who hid the finding of `Billing`, and who decided on its revert, with only the S3 console."""
    assert "pages" in reviewer.gate.deployment.write_pages()
    page = _follow_link(reviewer, _open_page(reviewer, "pages/status.html"), "history.html")
    text = " ".join(row for row in list_rows(page) if "in Billing" in row and "DelaySeconds" in row)
    assert "Name not available" not in text
    users = f"arn:aws:iam::{ACCOUNT}:user"
    text = re.sub(r" \S+ \S+ UTC", "", text)
    assert f'accepted by {users}/Responder (self-reported) : "intended change"' in text
    assert f'ignored by {users}/Responder (self-reported) : "changed by another tool"' in text
    assert re.search(rf'approved by {users}/Approver \((self-reported|verified)\)(?! : ")', text), "no reason"
    assert re.search(r"rejected by Ada \(self-reported\) .*? who started arn:\S+:execution:\S+-decide:", text)
    record = re.findall('prefix=([^"]+)">Audit record', page)[0]
    assert '"ending"' in _open_page(reviewer, unquote(record))


def read_finished_month(reviewer: Person) -> None:
    """Copy the events and reports of `Billing` into the last month, and read the files of that month."""
    s3 = reviewer.gate.emulator.client("s3")
    bucket = reviewer.gate.deployment.outputs["ReportsBucket"]
    today = datetime.now(UTC).date()
    end = today - timedelta(days=today.day)

    def move_back(text: str) -> str:
        for day, form in product((today - timedelta(days=1), today), ("%Y-%m-%d", "%Y/%m/%d", "%Y%m%dT")):
            text = text.replace(day.strftime(form), end.strftime(form))
        return text

    copies = {}
    for prefix in ("events/", f"reports/{ACCOUNT}/{REGION}/cfn.Billing/"):
        for entry in s3.list_objects_v2(Bucket=bucket, Prefix=prefix)["Contents"]:
            if "/cfn.Billing/" in entry["Key"] and (key := move_back(entry["Key"])) != entry["Key"]:
                copies[key] = move_back(_open_page(reviewer, entry["Key"]))
    with reviewer.gate.deployment.lift_bucket_policy():  # It lets only the gate write the gate's events.
        for key, body in copies.items():
            s3.put_object(Bucket=bucket, Key=key, Body=body.encode(), IfNoneMatch="*")
    s3.delete_object(Bucket=bucket, Key="pages/months-state.json")  # It says that the deployment is new.

    assert "pages" in reviewer.gate.deployment.write_pages()
    (folder,) = re.findall(r'prefix=([^"&]*months%2F)', _open_page(reviewer, "START-HERE.html"))
    listing = reviewer.create_client("s3").list_objects_v2(Bucket=bucket, Prefix=unquote(folder))
    edits, scans = (_open_page(reviewer, entry["Key"]) for entry in listing["Contents"])
    assert "INCOMPLETE" not in edits
    assert re.search(r"Billing,.*user/Approver.*DelaySeconds: 1 -> 9", edits)
    assert f"{REGION},Billing,cloudformation,1,none" in scans


def _open_page(person: Person, key: str) -> str:
    bucket = person.gate.deployment.outputs["ReportsBucket"]
    return str(person.create_client("s3").get_object(Bucket=bucket, Key=key)["Body"].read().decode())


def _follow_link(person: Person, page: str, name: str) -> str:
    (key,) = re.findall(rf'href="[^"]*prefix=([^"&]*{name})', page)
    return _open_page(person, unquote(key))


def revert_with_approval(gate: GateDriver, deployment: str, plan_id: str) -> None:
    """Follow the guides to reverts: reject the open request, cancel a second one, and approve a third."""
    requester = Person.create(gate, "Requester")
    approver = Person.create(gate, "Approver")
    option = ("--deployment", deployment)

    run, review = _find_waiting_run(approver)
    assert f"{plan_id}  open until" in approver.run("revert", "list", *option).out
    assert "DelaySeconds: 9 -> 1" in approver.run("revert", "show", plan_id, *option).out
    with pytest.raises(ClientError, match="AccessDenied"):
        approver.create_client("stepfunctions").get_execution_history(executionArn=run.execution)
    assert [denial.action for denial in gate.emulator.take_denials()] == ["states:GetExecutionHistory"]
    rejection = review["decisions"]["reject"]
    assert rejection["decidedBy"] == ""
    _start(approver, "Decide", rejection | {"planId": run.execution.rpartition(":")[2], "decidedBy": "Ada"})
    _check_output(approver, run, "rejected", "The revert was rejected. Nothing was changed.")

    request = ("revert", "request", *review["scope"]["findings"], "--reason", "undo drift", *option)
    assert "requester or responder policy" in _run_denied(approver, *request)
    requester.run(*find_command(requester.run(*request).out, "show"))
    run, _ = _find_waiting_run(requester)
    requester.run("revert", "cancel", run.plan_id[:12], "--reason", "not needed", *option)
    _check_output(requester, run, "cancelled", "The request was cancelled. Nothing was changed.")

    _start(requester, "Revert", review["scope"] | {"reason": "undo drift"})
    run, _ = _find_waiting_run(approver)
    approve = find_command(gate.render_notification("approvalRequested", run), "approve")
    assert "approver policy" in _run_denied(requester, *approve)
    approved = approver.run(*approve)
    _check_output(approver, run, "reverted", "All approved changes were reverted")
    assert "Queue (AWS::SQS::Queue bills): reverted" in approver.run(*find_command(approved.out, "show")).out


def _run_denied(person: Person, *arguments: str) -> str:
    """Run a command that needs another policy, and return what it prints before AWS's error."""
    result = person.run(*arguments, status=1, denied=("states:StartExecution",))
    return " ".join(result.err.split()).partition("AccessDenied")[0]


def _find_waiting_run(person: Person) -> tuple[PendingRun, dict[str, Any]]:
    """Find the only open request as the console does, and return it with its review."""
    states = person.create_client("stepfunctions")
    machine = person.gate.deployment.outputs["RunStateMachineArn"]
    (execution,) = states.list_executions(stateMachineArn=machine, statusFilter="RUNNING")["executions"]
    given = json.loads(states.describe_execution(executionArn=execution["executionArn"])["input"])
    run = PendingRun(plan_id=given["planId"], number=given["number"], execution=execution["executionArn"])
    person.gate.wait_for_notification("approvalRequested", run)
    return run, given["review"]


def _start(person: Person, machine: str, execution_input: dict[str, Any]) -> None:
    arn = person.gate.deployment.outputs[f"{machine}StateMachineArn"]
    states = person.create_client("stepfunctions")
    started = states.start_execution(stateMachineArn=arn, input=json.dumps(execution_input))
    ended = person.gate.wait_for_execution(started["executionArn"])
    assert ended["status"] == "SUCCEEDED", ended


def _check_output(person: Person, run: PendingRun, ending: str, summary: str) -> None:
    person.gate.wait_for_execution(run.execution)
    ended = person.create_client("stepfunctions").describe_execution(executionArn=run.execution)
    assert ended["status"] == "SUCCEEDED", ended
    output = json.loads(ended["output"])
    assert output.pop("summary").startswith(summary)
    assert output == {"ending": ending}
