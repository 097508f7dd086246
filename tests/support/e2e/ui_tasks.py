"""What on-call, an approver and a viewer do in the browser."""

import csv
import json
import re
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from flask import Flask, request
from playwright.sync_api import Browser, Locator, Page, expect

from scripts.demo.sample_stack import SampleStack
from scripts.emulator.edits import EDITS
from scripts.emulator.event_history import BOB
from scripts.emulator.sample_stacks import DATABASE_PASSWORD
from scripts.emulator.server import Emulator
from scripts.polling import poll
from tests.support.cli.printed_commands import find_command
from tests.support.e2e.gate import GateDriver, PendingRun
from tests.support.e2e.ui import PersonalRole, serve_app
from tests.support.notifications.alerts import format_email

_SCRIPT: Final = '"><script>alert(1)</script><img src=//evil.test>'
_INTRUSION: Final = {"Policies": "shop-worker", "VersioningConfiguration.Status": "shop-invoices"}
"""The physical id for each of two `EDITS`, by its path."""
_MAIL: Final = """
Resources:
  News: {Type: AWS::SNS::Topic, Properties: {TopicName: news, DisplayName: News}}
  Outbox: {Type: AWS::SQS::Queue, Properties: {QueueName: outbox, DelaySeconds: 1}}
"""


def respond_in_browser(gate: GateDriver, member: Emulator, browser: Browser) -> None:
    """Edit two stacks, and respond to the edits.

    The deployment needs `four_eyes`, the listed sample stack `Shop` in the account of `member`, and a fleet
    `hub` that includes `Mail`.
    """
    # IAM lets on-call approve, so only the two-person check can refuse that.
    on_call = PersonalRole.create(gate, "Olga", "Responder", "Approver")
    approver = PersonalRole.create(gate, "Adam", "Approver")
    viewer = PersonalRole.create(gate, "Vera", "Viewer")
    alert = _edit_shop(gate, member)
    _edit_mail(gate)

    with viewer.open_ui(browser, find_command(alert, "ui")) as page:
        expect(page.get_by_role("table")).to_contain_text("(hidden 1, with ***)")
        expect(_open_form(page, "Accept")).to_contain_text("needs the responder policy")
        _accept_without_permission(page)
    # The viewer policy denies the key for hidden values too.
    assert _take_denials(gate) == {("Vera", "s3:GetObject"), ("Vera", "s3:PutObject")}

    with on_call.open_ui(browser, find_command(alert, "ui")) as page:
        expect(_open_form(page, "Accept")).to_contain_text("--role-arn")
        first = _request_revert(gate, page)
        _attack_from_other_port(page)
        _approve_own_request(page)
        command = find_command(gate.render_notification("approvalRequested", first), "ui")
        with approver.open_ui(browser, command) as approver_page:
            with _await_next_scan(gate, member):
                _decide(approver_page, "Reject", "wait for the import")
            gate.wait_for_execution(first.execution)
            assert "wait for the import" in gate.render_notification("rejected", first)
            assert _get_timeout(member) == "300"

            second = _request_revert_of_three_edits(gate, member, page)
            _approve_from_list(approver_page)
            outcome = gate.wait_for_notification("reverted", second).body
            assert (outcome["requester"], outcome["approver"]) == (on_call.session_arn, approver.session_arn)
            _assert_three_edits_are_undone(member)
        # The UI tries to load the findings, which the approver policy does not allow.
        assert _take_denials(gate) == {("Adam", "s3:ListBucket")}

        _accept(page)
        _ignore(page)
        _read_history(page)
        _follow_author(page)
        _export_history(page)


@contextmanager
def _await_next_scan(gate: GateDriver, member: Emulator) -> Iterator[None]:
    """Wait for the scan of Shop that the block starts in the background, and for the following second.

    CloudTrail's times have only seconds. A write in the second in which a scan started may precede that scan,
    so its caller is not named as the author of what the next scan finds.
    """

    def get_scan_id() -> str:
        return str(gate.deployment.get_latest_report("Shop", account=member.account)["scanId"])

    earlier = get_scan_id()
    yield
    assert poll(lambda: get_scan_id() != earlier, 300)
    time.sleep(1)


def _edit_shop(gate: GateDriver, member: Emulator) -> str:
    """Return the text of the alert."""
    gate.deployment.scan("Shop")
    gate.emulator.client("sqs").purge_queue(QueueUrl=gate.deployment.alerts_queue)
    bob = member.for_author(BOB)
    bob.client("sqs").set_queue_attributes(
        QueueUrl=_get_queue(member), Attributes={"VisibilityTimeout": "300"}
    )
    bob.client("lambda").update_function_configuration(
        FunctionName="shop-worker", Description=f"uses {DATABASE_PASSWORD}"
    )
    gate.deployment.scan("Shop")
    return format_email(gate.deployment.wait_for_alerts({"Shop"})["Shop"].body)


def _edit_mail(gate: GateDriver) -> None:
    hub = gate.emulator
    template = hub.folder / "mail.yaml"
    template.write_text(_MAIL)
    stack = SampleStack("Mail", hub.client)
    stack.create(template)
    assert "Mail" in gate.run_cli("scan", "hub").out
    hub.for_author(BOB).client("sns").set_topic_attributes(
        TopicArn=stack.get_physical_id("News"), AttributeName="DisplayName", AttributeValue=_SCRIPT
    )
    hub.for_author("nightly", role="Tuner").client("sqs").set_queue_attributes(
        QueueUrl=stack.get_physical_id("Outbox"), Attributes={"DelaySeconds": "7"}
    )
    assert "DisplayName" in gate.run_cli("scan", "Mail").out


def _get_queue(member: Emulator) -> str:
    return str(member.client("sqs").get_queue_url(QueueName="shop-orders")["QueueUrl"])


def _get_timeout(member: Emulator) -> str:
    response = member.client("sqs").get_queue_attributes(QueueUrl=_get_queue(member), AttributeNames=["All"])
    return str(response["Attributes"]["VisibilityTimeout"])


def _take_denials(gate: GateDriver) -> set[tuple[str, str]]:
    """Return the session name and the action of each denied request."""
    return {(denial.principal.rpartition("/")[2], denial.action) for denial in gate.emulator.take_denials()}


def _navigate(page: Page, name: str) -> None:
    page.get_by_role("navigation", name="Pages").get_by_role("link", name=name).click()


def _open_edit(page: Page, stack: str, title: str) -> None:
    _navigate(page, "Overview")
    page.get_by_role("heading").get_by_role("link", name=stack, exact=True).click()
    page.get_by_role("link", name=title).click()
    expect(page.get_by_role("heading", name="What changed")).to_be_visible()


def _open_form(page: Page, name: str) -> Locator:
    page.get_by_role("complementary").get_by_text(name, exact=True).click()
    return page.get_by_role("form", name=name)


def _submit_acceptance(page: Page, reason: str) -> None:
    _open_edit(page, "Mail", "DisplayName")
    expect(page.get_by_role("main")).to_contain_text(_SCRIPT)
    form = _open_form(page, "Accept")
    form.get_by_label("Why").fill(reason)
    form.get_by_role("button", name="Preview").click()
    page.get_by_role("button", name="Accept", exact=True).click()


def _accept_without_permission(page: Page) -> None:
    reason = f"looks fine </textarea>{_SCRIPT}"
    _submit_acceptance(page, reason)
    expect(page.get_by_role("alert")).to_contain_text("responder policy")
    expect(page.get_by_role("form", name="Accept").get_by_label("Why")).to_have_value(reason)


def _request_revert(gate: GateDriver, page: Page) -> PendingRun:
    _open_edit(page, "Shop", "VisibilityTimeout")
    expect(page.get_by_role("row", name="VisibilityTimeout 60 300")).to_be_visible()
    expect(page.get_by_role("main")).to_contain_text(BOB)
    return _submit_request(gate, page)


def _request_revert_of_three_edits(gate: GateDriver, member: Emulator, page: Page) -> PendingRun:
    """Add two edits to the changed timeout, and select these three of the stack's edits."""
    for edit in EDITS:
        if edit.path in _INTRUSION:
            edit.apply(member.for_author(BOB), _INTRUSION[edit.path])
    gate.deployment.scan("Shop")
    _navigate(page, "Shop")
    page.get_by_role("link", name="Refresh").click()
    for resource in ("Orders", "Invoices", "WorkerRole"):
        page.get_by_role("checkbox", name=re.compile(f", {resource}$")).check()
    page.get_by_role("button", name="Revert…").click()

    expect(page.get_by_role("heading", name="Revert 3 edits in Shop?")).to_be_visible()
    for value in ("VisibilityTimeout 60 300", "Suspended"):
        expect(page.get_by_role("row", name=value)).to_be_visible()
    expect(page.get_by_role("main")).to_contain_text("break-glass")
    return _submit_request(gate, page)


def _assert_three_edits_are_undone(member: Emulator) -> None:
    assert _get_timeout(member) == "60"
    assert member.client("s3").get_bucket_versioning(Bucket="shop-invoices")["Status"] == "Enabled"
    assert member.client("iam").list_role_policies(RoleName="shop-worker")["PolicyNames"] == ["read-orders"]


def _submit_request(gate: GateDriver, page: Page) -> PendingRun:
    page.get_by_role("form", name="Revert").get_by_label("Reason").fill(f"orders are late {_SCRIPT}")
    page.get_by_role("button", name="Request revert").click()
    expect(page.get_by_role("status")).to_contain_text("Revert requested")

    states = gate.emulator.client("stepfunctions")
    machine = gate.deployment.outputs["RunStateMachineArn"]
    (execution,) = states.list_executions(stateMachineArn=machine, statusFilter="RUNNING")["executions"]
    given = json.loads(states.describe_execution(executionArn=execution["executionArn"])["input"])
    run = PendingRun(plan_id=given["planId"], number=given["number"], execution=execution["executionArn"])
    gate.wait_for_notification("approvalRequested", run)
    return run


def _attack_from_other_port(page: Page) -> None:
    """Send a copy of a plan's form from a local server that knows the page's URL."""
    url = page.url
    fields = page.get_by_role("form", name="Decide").inner_html()
    cookies: list[str] = []
    app = Flask(__name__)

    @app.get("/")
    def show_form() -> str:
        cookies.extend(request.cookies)
        return f'<form method="post" action="{url}">{fields}</form>'

    with serve_app(app) as other_origin, page.context.new_page() as tab:
        tab.goto(other_origin)
        tab.get_by_label("Reason").fill("forged")
        tab.get_by_role("button", name="Reject").click()
        expect(tab.get_by_text("did not come from one of Driftwarden's pages")).to_be_visible()
    assert cookies == []


def _decide(page: Page, button: str, reason: str) -> None:
    expect(page.get_by_role("row", name="VisibilityTimeout 300 60")).to_be_visible()
    form = page.get_by_role("form", name="Decide")
    form.get_by_label("Reason").fill(reason)
    form.get_by_role("button", name=button).click()


def _approve_own_request(page: Page) -> None:
    _decide(page, "Approve", "it is urgent")
    expect(page.get_by_role("alert")).to_contain_text("You cannot approve a request of your own")
    expect(page.get_by_role("form", name="Decide").get_by_label("Reason")).to_have_value("it is urgent")


def _approve_from_list(page: Page) -> None:
    """The start page leads an approver to the requests. The plan's page reloads until the revert ends."""
    page.goto(page.url.partition("/plans/")[0] + "/")
    page.get_by_role("link", name=re.compile("orders are late.*Expires")).click()
    _decide(page, "Approve", "the import is done")
    expect(page.get_by_role("main")).to_contain_text("All approved changes were reverted")


def _accept(page: Page) -> None:
    _submit_acceptance(page, "renamed for the campaign")
    expect(page.get_by_role("status")).to_contain_text("Accepted")
    expect(page.get_by_role("button", name="Withdraw the acceptance")).to_be_visible()


def _ignore(page: Page) -> None:
    _open_edit(page, "Mail", "DelaySeconds")
    form = _open_form(page, "Ignore")
    # CloudTrail confirms an author only after 15 minutes, so a rule for the role would not apply yet.
    form.get_by_label("Only this role: Tuner").uncheck()
    form.get_by_label("Why").fill("set by the nightly tuning")
    form.get_by_label("Last day").fill("2099-01-31")
    form.get_by_role("button", name="Preview").click()
    page.get_by_role("button", name="Add rule").click()
    expect(page.get_by_role("status")).to_contain_text("Rule added")
    expect(page.get_by_role("button", name="Withdraw the rule")).to_be_visible()
    expect(page.get_by_role("main")).to_contain_text("2099-01-31")


def _read_history(page: Page) -> None:
    _navigate(page, "History")
    for reason in ("wait for the import", "the import is done", "for the campaign", "the nightly tuning"):
        expect(page.get_by_role("main")).to_contain_text(reason)


def _follow_author(page: Page) -> None:
    """Bob made the three reverted edits of one stack, and the accepted edit of the other."""
    page.get_by_role("link", name=f"by {BOB}").first.click()
    expect(page.get_by_role("searchbox")).to_have_value(f"by:{BOB}")
    expect(page.locator(".entry[data-category=reverted]")).to_have_count(3)
    expect(page.locator(".entry[data-category=accepted]")).to_contain_text("DisplayName")
    expect(page.get_by_role("main")).not_to_contain_text("DelaySeconds")


def _export_history(page: Page) -> None:
    """The bucket's name is only in the reports, and the file must arrive despite the CSP."""
    page.get_by_role("searchbox").fill(f"shop-invoices versioning by:{BOB}")
    page.get_by_role("button", name="Filter").click()
    expect(page.get_by_role("main")).to_contain_text("1 edit found")
    with page.expect_download() as download:
        page.get_by_role("link", name="Download CSV").click()
    expect(page.locator("#busy")).to_contain_text("The download starts")
    (line,) = csv.DictReader(download.value.path().read_text(encoding="utf-8-sig").splitlines())
    assert (line["physicalId"], line["state"]) == ("shop-invoices", "reverted")
