"""A failure says what to do, and loses nothing that was typed."""

from __future__ import annotations

from typing import Any
from unittest.mock import ANY

from tests.support.cli.deployment_lookup import deny
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.memory_aws import ACCOUNT, CALLER, build_client_error
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment

EXPIRED = build_client_error("ExpiredToken", message="The provided token has expired.")
SIGN_IN = "Sign in to AWS again"


def expire_once(deployment: MemoryDeployment, operation: str) -> None:
    errors = iter([EXPIRED])
    deployment.fail = lambda name, _: next(errors, None) if name == operation else None


def limit_to_approver(operation: str, request: dict[str, Any]) -> Exception | None:
    """Follows `build_user_statements` in `infra/iam`."""
    listed = ("plans/", "outcomes/", "findings/")
    is_allowed = {
        "GetObject": request.get("Key", "").startswith((*listed, "decisions/", "results/", "verifications/")),
        "ListObjectsV2": request.get("Prefix", "").startswith(listed),
        "StartExecution": request.get("stateMachineArn", "").endswith("-decide"),
        "DescribeStacks": request.get("StackName") == "Driftwarden",
    }
    if is_allowed.get(operation, operation in ("GetCallerIdentity", "DescribeExecution", "ListExecutions")):
        return None
    error: Exception = deny(operation)
    return error


def test_page_is_loaded_again_with_renewed_credentials(shop: MemoryDeployment, finding: str) -> None:
    shop.caller = f"arn:aws:sts::{ACCOUNT}:assumed-role/OnCall/botocore-session-1"
    browser = Browser()
    shop.caller += "2"
    expire_once(shop, "ListObjectsV2")
    page = browser.open("/")
    assert page.edit_ids == [finding]
    assert "botocore-session-12 (role OnCall)" in page.read(".caller")


def test_form_is_not_sent_again_by_itself(shop: MemoryDeployment, finding: str) -> None:
    page = Browser().open_edit(finding)
    expire_once(shop, "DescribeExecution")
    failed = page.press("Request revert", reason="undo")
    assert failed.headline == SIGN_IN
    assert shop.list_writes() == ["StartExecution"]
    assert "Review the requested revert" in failed.text


def test_form_survives_expired_credentials_and_is_refused_for_another_caller(
    shop: MemoryDeployment, finding: str
) -> None:
    browser = Browser()
    page = browser.open_edit(finding)
    shop.fail_with(EXPIRED)
    failed = page.press("Request revert", reason="undo")
    for result in (failed, browser.open("/"), browser.open("/approvals")):
        assert (result.status, result.headline) == (503, SIGN_IN)
        assert "bucket" not in result.text
        assert "user ann" in result.read(".caller")

    shop.recover()
    shop.caller = CALLER.replace("ann", "admin")
    refused = failed.press("Send it again")
    assert f"now belong to {shop.caller}. Sign in as {CALLER}" in refused.text
    assert shop.list_writes() == []

    shop.caller = CALLER
    assert refused.press("Send it again").headline == "Revert requested"
    assert shop.list_inputs() == [
        {"findings": [finding], "seenValues": {finding: ANY}, "reason": "undo", "requestedBy": CALLER}
    ]


def test_confirmation_with_expired_credentials_leads_to_a_new_preview(
    shop: MemoryDeployment, finding: str
) -> None:
    preview = Browser().open_edit(finding).press("Preview acceptance", reason="tuned", expires="2027-02-01")
    shop.fail_with(EXPIRED)
    failed = preview.press("Accept")
    assert failed.headline == SIGN_IN
    shop.recover()
    accepted = failed.press("Send it again").press("Accept")
    assert accepted.headline == "Accepted"
    assert "2027-02-01" in accepted.text


def test_denial_names_the_policy_and_keeps_the_reason(shop: MemoryDeployment, finding: str) -> None:
    edit = Browser().open_edit(finding)
    plan = edit.press("Request revert", reason="undo")
    shop.fail_with(deny("StartExecution"), "StartExecution")
    for page, button, policy in (
        (edit, "Request revert", "requester or responder"),
        (plan, "Cancel request", "requester or responder"),
        (plan, "Approve and revert", "approver"),
        (plan, "Reject", "approver"),
    ):
        denied = page.press(button, reason="my reason")
        assert denied.status == 403
        assert f"Driftwarden's {policy} policy" in denied.text
        assert denied.get_fields(button)["reason"] == ["my reason"]
    shop.fail_with(deny("Invoke"), "Invoke")
    assert "scan needs Driftwarden's responder policy" in edit.press("Scan the stack").text


def test_approver_starts_at_the_approvals_and_can_approve(shop: MemoryDeployment, finding: str) -> None:
    Browser().open_edit(finding).press("Request revert", reason="undo")
    shop.fail = limit_to_approver
    page = Browser().open("/")
    assert page.path == "/approvals"
    assert page.read("nav .badge") == "1 waiting"
    assert "viewer or responder policy" in page.follow("History").text
    approved = page.follow("Awaiting approval").press("Approve and revert", reason="fine")
    assert approved.headline == "Your approval was recorded"


def test_failed_refresh_is_not_followed_by_the_old_status(shop: MemoryDeployment) -> None:
    overview = Browser().open("/")
    shop.fail_with(build_client_error("InternalError"), "ListObjectsV2")
    failed = overview.follow("Refresh").follow("Try again")
    assert (failed.path, failed.headline) == ("/", "That did not work")
    shop.recover()
    assert failed.follow("Try again").status == 200


def test_unknown_id_is_not_found(finding: str) -> None:
    browser = Browser()
    unknown = finding[:13] + "0" * 24
    for kind in ("edits", "shared", "stacks", "plans"):
        for target in (unknown, unknown[:20], "0" * 12, "%3Cb%3E%00"):
            page = browser.open(f"/{kind}/{target}")
            assert (page.status, page.headline) == (404, "Not found"), page.text


def test_command_explains_a_wrong_id_and_a_missing_deployment(empty: MemoryDeployment) -> None:
    assert "Shop is not the id of a finding or a plan" in invoke_cli_without_capsys("ui", "Shop").err
    del empty.account.api.stacks["Driftwarden"]
    result = invoke_cli_without_capsys("ui", "--deployment", "Driftwarden@us-east-1")
    assert result.status == 1
    assert "drift --format html" in result.err
