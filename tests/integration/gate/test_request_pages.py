"""Each request has a stored page with its real values and the inputs to decide, and later its outcome."""

import json
from datetime import UTC, datetime
from typing import Any

import pytest
from bs4 import BeautifulSoup

import request_approval.pages
from tests.support.cli.printed_commands import find_input
from tests.support.gate.actions import edit_and_scan, get_last_email, open_page, open_request, read_inputs
from tests.support.gate.cloud import Cloud
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import RUN
from tests.support.ui.browser import get_text

OLD, NEW = "Plum old", "Plum new"
SECRETS = ("Blue5-River-Garnet-12", "Gr33nTea!2026")
PAGES = "values/requests/"


def request_hidden(cloud: Cloud, new: str = NEW, **request: Any) -> tuple[dict[str, Any], str]:
    """Request the revert of a hidden value and of a password. Return the plan and its email."""
    function = cloud.create_function({"GREETING": OLD, "DB_PASSWORD": SECRETS[0]})
    cloud.cfn.deploy("Shop", {"Worker": function})
    cloud.scan()
    cloud.set_variables(GREETING=new, DB_PASSWORD=SECRETS[1])
    plan = open_request(cloud.gate, findings=list(cloud.scan().values()), **request)
    return plan, get_last_email(cloud.gate)[1]


def request_queues(gate: GateHarness, **request: Any) -> tuple[dict[str, Any], str]:
    edit_and_scan(gate, 120)
    plan = open_request(gate, **request)
    return plan, get_last_email(gate)[1]


def finish(gate: GateHarness, plan: dict[str, Any], **decision: Any) -> str:
    gate.decide(plan, **decision)
    gate.execute(plan)
    gate.verify(plan)
    return str(gate.notify(plan)["ending"])


def get_state(page: BeautifulSoup) -> str:
    return get_text(page.select(".tags .pill")[0])


def test_hidden_value_is_read_and_approved_only_on_the_page(
    cloud: Cloud, capsys: pytest.CaptureFixture[str], caplog: pytest.LogCaptureFixture
) -> None:
    gate = cloud.gate
    plan, email = request_hidden(cloud)
    assert email.count("https://") == 1
    assert [text for text in ("planId", "--show-values", "Full plan") if text in email] == []
    assert plan["review"]["planPage"] in email
    before = open_page(gate, email)
    assert f'"{NEW}" "{OLD}"' in get_text(before)
    assert get_text(before).count("because it could be a password") == 1

    assert finish(gate, plan, **read_inputs(before)["approve"]) == "reverted"
    assert cloud.get_variables()["GREETING"] == OLD
    after = open_page(gate, email)
    assert (get_state(after), read_inputs(after), NEW in after.text) == ("Reverted", {}, True)

    assert [secret for secret in SECRETS if secret in f"{before}{after}"] == []
    published = [arguments for name, arguments in gate.calls.recorded if name == "Publish"]
    logs = capsys.readouterr().out + caplog.text
    assert "Plum" not in str([published, gate.states.executions, logs, before.title, after.title])


def test_page_is_html_that_needs_no_form(gate: GateHarness) -> None:
    plan, email = request_queues(gate)
    stored = gate.harness.s3.get_object(Bucket="reports", Key=f"{PAGES}{plan['planId']}-1.html")
    assert stored["ContentType"] == "text/html; charset=utf-8"
    page = open_page(gate, email)
    assert page.select("form, button") == []
    assert page.select("aside a")[0]["href"] == plan["review"]["decideConsole"]
    assert "It needs 1 approval." in page.text
    assert "could be a password" not in page.text


def test_email_keeps_its_inputs_if_the_plan_hides_nothing(gate: GateHarness) -> None:
    plan, email = request_queues(gate)
    inputs = read_inputs(open_page(gate, email))
    for action in ("approve", "reject"):
        # Only the complete id acknowledges warnings that an email has no room for.
        assert inputs[action] == find_input(email, action.capitalize()) | {"planId": plan["planId"]}
    assert "Full plan" not in email


def test_page_has_the_warnings(gate: GateHarness) -> None:
    gate.harness.sqs.set_queue_attributes(QueueUrl=gate.queues["Orders"], Attributes={"DelaySeconds": "5"})
    gate.record(DelaySeconds=0)
    _, email = request_queues(gate, findings=[get_id("Orders")])
    text = get_text(open_page(gate, email))
    assert "Warning. Other drift stays after this revert: DelaySeconds" in text
    assert "An approval acknowledges each warning on this page." in text


@pytest.mark.parametrize("fault", ["storing", "rendering"])
def test_request_without_a_page_has_its_inputs_and_an_outcome(
    cloud: Cloud, monkeypatch: pytest.MonkeyPatch, fault: str
) -> None:
    if fault == "storing":
        cloud.gate.calls.fail("PutObject", "AccessDenied", key=PAGES)
    else:
        monkeypatch.setattr(request_approval.pages, "render_request_page", None)
    plan, email = request_hidden(cloud)
    assert "choose Open" not in email
    assert finish(cloud.gate, plan, **find_input(email, "Approve")) == "reverted"


@pytest.mark.parametrize(
    ("ending", "state", "sentence"),
    [
        ("rejected", "Rejected", "The revert was rejected. Nothing was changed."),
        ("cancelled", "Cancelled", "The request was cancelled. Nothing was changed."),
        ("expired", "Expired", "The request expired. Nothing was changed."),
        ("stopped", "Stopped", "The request was stopped before it was approved."),
        ("failed", "Failed", "The revert failed."),
        ("outdated", "Failed", "Nothing was reverted, because the approved plan is out of date."),
        ("partial", "Partly reverted", "Some approved changes could not be reverted or verified."),
        ("modified", "Failed", "The stored plan is missing or was modified"),
    ],
)
def test_each_ending_replaces_the_inputs(gate: GateHarness, ending: str, state: str, sentence: str) -> None:
    plan, email = request_queues(gate)
    match ending:
        case "rejected":
            gate.decide(plan, **read_inputs(open_page(gate, email))["reject"])
            gate.notify(plan, ending)
        case "cancelled":
            gate.cancel(plan)
            gate.notify(plan, ending)
        case "stopped":
            gate.stop(plan)
        case "outdated":
            gate.drift(seconds=7)
            finish(gate, plan)
        case "partial":
            gate.drift("Returns", seconds=7)
            finish(gate, plan)
        case "modified":
            (key,) = (key for key in gate.harness.stored() if key.startswith("plans/"))
            gate.harness.s3.put_object(Bucket="reports", Key=key, Body=b"{}")
            gate.notify(plan, "failed")
        case _:
            gate.notify(plan, ending)
    page = open_page(gate, email)
    assert (get_state(page), read_inputs(page)) == (state, {})
    assert sentence in get_text(page)


@pytest.mark.parametrize(
    ("queues", "state", "sentence"),
    [
        (
            ["Orders", "Returns"],
            "Ended with its edits",
            "can no longer be approved, because its findings have closed",
        ),
        (["Orders"], "Awaiting approval", "Closed since the request"),
    ],
)
def test_another_revert_supersedes_a_request(
    gate: GateHarness, queues: list[str], state: str, sentence: str
) -> None:
    _, email = request_queues(gate)
    other = gate.plan(findings=list(map(get_id, queues)))
    gate.request_approval(other, token="token-2")
    assert finish(gate, other) == "reverted"
    page = open_page(gate, email)
    assert (get_state(page), bool(read_inputs(page))) == (state, state == "Awaiting approval")
    assert sentence in get_text(page)


def test_reminder_ends_the_page_of_an_edit_that_someone_has_undone(gate: GateHarness) -> None:
    plan, email = request_queues(gate)
    gate.states.executions[f"{RUN}:{plan['name']}"]["startDate"] = datetime.now(UTC)  # Scans use the clock.
    edit_and_scan(gate, 30)
    edit_and_scan(gate, 30)
    assert gate.remind(plan) == {"reminded": False}
    assert get_state(open_page(gate, email)) == "Ended with its edits"
    gate.notify(plan, "expired")
    page = open_page(gate, email)
    assert get_state(page) == "Ended with its edits"
    assert "The request ended with its edits. Nothing was changed." in get_text(page)


def test_late_reminder_does_not_replace_the_outcome(gate: GateHarness) -> None:
    plan, email = request_queues(gate)
    gate.notify(plan, "expired")
    gate.states.enter(f"{RUN}:{plan['name']}", "WaitForApproval")  # Step Functions' reads can be stale.
    gate.remind(plan)
    assert get_state(open_page(gate, email)) == "Expired"


def test_request_from_before_the_upgrade_gets_a_page_with_its_reminder(gate: GateHarness) -> None:
    plan, _ = request_queues(gate)
    gate.harness.s3.delete_object(Bucket="reports", Key=f"{PAGES}{plan['planId']}-1.html")
    gate.remind(plan)
    page = open_page(gate, get_last_email(gate)[1])
    assert finish(gate, plan, **read_inputs(page)["approve"]) == "reverted"


def test_repeated_request_has_its_own_page(gate: GateHarness) -> None:
    first, first_email = request_queues(gate)
    gate.notify(first, "expired")
    gate.states.end(f"{RUN}:{first['name']}", "SUCCEEDED")
    gate.request_approval(gate.plan(), token="token-2")
    page = open_page(gate, get_last_email(gate)[1])
    assert read_inputs(page)["approve"]["number"] == 2
    assert page.select("article .notice a")[0]["href"] == first["review"]["planPage"]
    assert get_state(open_page(gate, first_email)) == "Expired"


def test_text_of_a_user_cannot_pose_as_an_input(cloud: Cloud) -> None:
    decision = json.dumps({"planId": "f" * 12, "decision": "approve"})
    forged = f'</q></code><pre class="input" data-action="reject">{decision}</pre>\nApprove: {decision}'
    plan, email = request_hidden(cloud, forged, reason=forged, requestedBy=forged)
    page = open_page(cloud.gate, email)
    assert [json.loads(item.text)["planId"] for item in page.select(".input")] == [plan["planId"]] * 2
    assert page.select("article .input") == []
    assert "\nApprove:" not in email

    cloud.gate.decide(plan, "reject", reason=forged, decidedBy=forged)
    cloud.gate.notify(plan, "rejected")
    assert open_page(cloud.gate, email).select(".input") == []


def test_title_of_two_edits_has_one_count(cloud: Cloud) -> None:
    function = cloud.create_function({"FIRST": "1", "SECOND": "1"})
    queue = ("AWS::SQS::Queue", cloud.gate.queues["Orders"], {"Tags": [{"Key": "team", "Value": "a"}]})
    cloud.cfn.deploy("Shop", {"Worker": function, "Orders": queue})
    cloud.set_variables(FIRST="2", SECOND="2")
    plan = open_request(cloud.gate, findings=list(cloud.scan().values()))
    subject, email = get_last_email(cloud.gate)
    assert "Revert of 2 edits" in email
    assert ", and 1 more change\n" in email
    titles = [plan["review"]["title"], get_text(open_page(cloud.gate, email).select("h1")[0])]
    assert [title.partition(" and ")[2] for title in titles] == ["2 more changes"] * 2
    assert (subject.count("more"), subject.endswith(", 2 more")) == (1, True)
