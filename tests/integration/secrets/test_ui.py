"""No page of the UI has a secret, or markup or a link that an intruder wrote."""

import json
from collections.abc import Callable
from typing import Any
from urllib.parse import urljoin

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.shops import PUBLIC, SECRET
from tests.support.memory.tool_estate import build_queue
from tests.support.ui.browser import Browser, open_every_page
from tests.support.ui.deployment import MemoryDeployment, empty, finding, shop

__all__ = ["empty", "finding", "memory_environment", "shop"]

MARKUP = "\"'></textarea></title><img src=x onerror=alert(1)>\u202e"
PASSWORD = "Zq7planted9Xw4Lk2"


def use_every_form(browser: Browser, reason: str) -> None:
    for finding_id in browser.open("/").edit_ids:
        page = browser.open_edit(finding_id)
        for button in ("Preview acceptance", "Preview rule", "Request revert"):
            if button in page.buttons:
                page.press(button, reason=reason)
    stack = browser.open("/").follow("Shop")
    for first, second in (("Accept…", "Preview acceptance"), ("Revert…", "Request revert")):
        review = stack.press(first, id=stack.list_values("[name=id]"))
        review.press(second, reason=reason, forged={"also": review.list_values("[name=also]")})
    for url in stack.list_values(".author a", "href"):
        browser.send("GET", urljoin(stack.url, url))
    assert any(page.path.startswith("/plans/") for page in open_every_page(browser))
    assert all(page.status < 500 for page in browser.pages)


def open_edits_as_requester(deployment: MemoryDeployment, browser: Browser) -> None:
    ids = browser.open("/").edit_ids
    denial = build_client_error("AccessDenied")
    deployment.fail = lambda _, request: denial if request.get("Prefix") == "fleets/" else None
    for finding_id in ids:
        assert "cannot read the scan reports" in browser.open(f"/edits/{finding_id}?refresh=1").text
    deployment.recover()


@pytest.mark.parametrize("source", ["cloudformation", "cdkd"])
def test_planted_secret_is_in_no_page(
    empty: MemoryDeployment, source: str, monkeypatch: pytest.MonkeyPatch, leaks: Callable[[str, str], bool]
) -> None:
    call = empty.account.call

    def respond(operation: str, request: dict[str, Any]) -> Any:
        if operation == "GetSecretValue":
            return {"SecretString": SECRET}
        return call(operation, request)

    monkeypatch.setattr(empty.account, "call", respond)
    variables = {"DB": "{{resolve:secretsmanager:db}}", "MODE": "on"}
    function = ("AWS::Lambda::Function", "worker", {"Environment": {"Variables": variables}})
    empty.watch(source=source, Queue=build_queue("Shop"), Worker=function)
    live = empty.account.resources["worker"]["Environment"]["Variables"]
    live["DB"] = SECRET
    empty.scan()
    live |= {"MODE": f"copy {SECRET}", "URL": f"postgres://app:{PASSWORD}@db/shop"}
    empty.drift(role="ops", VisibilityTimeout=60)

    browser = Browser()
    use_every_form(browser, "undo")
    open_edits_as_requester(empty, browser)
    pages = "\n".join(str(page.document.select("title, nav, .content")) for page in browser.pages)
    assert "Variables.MODE" in pages
    assert "Variables.URL" in pages
    assert not leaks(pages, SECRET)
    assert not leaks(pages, PASSWORD)

    history = browser.open("/history")
    assert "1 edit found" in history.press("Filter", text="Variables.URL").text
    for secret in (SECRET, PASSWORD):
        assert "0 edits found" in history.press("Filter", text=secret).text
        assert "Found 0 edits" in invoke_cli_without_capsys("history", "--search", secret).out
    files = [history.follow("Download CSV").html]
    for output_format in ("text", "json", "csv"):
        files.append(
            invoke_cli_without_capsys("history", "--search", "worker", "--format", output_format).out
        )
    for text in files:
        assert "Variables.URL" in text
        assert not leaks(text, SECRET)
        assert not leaks(text, PASSWORD)


def test_secret_is_not_in_an_earlier_acceptance_or_an_outcome(shop: MemoryDeployment, finding: str) -> None:
    text = f"postgres://app:{PASSWORD}@db/shop"
    Browser().open_edit(finding).press("Preview acceptance", reason=text).press("Accept")
    shop.drift(VisibilityTimeout=90, Policy=PUBLIC.replace("sqs:*", text))
    browser = Browser()
    edit = browser.open_edit(finding)
    assert "postgres://app:" in edit.press("Withdraw the acceptance").text
    plan = edit.press("Request revert", reason=text).press("Approve and revert", reason=text)
    shop.finish_run()
    assert "Policy" in plan.reload().read(".remaining")
    open_every_page(browser)
    assert [page.path for page in browser.pages if PASSWORD in page.html] == []


def test_list_of_rules_has_no_value_of_a_rule_and_no_secret_or_markup(shop: MemoryDeployment) -> None:
    text = json.dumps(f"postgres://app:{PASSWORD}@db/shop {MARKUP}")
    rule = f"[[ignore]]\nlogical_id = {text}\npath = 'Policy'\nowner = {text}\nreason = {text}\n"
    shop.account.objects["ignore.toml"] = f"{rule}value = '{SECRET}'".encode()
    shop.scan()
    page = Browser().open("/not-watched")
    assert page.read(".rule").count("postgres://app:") == 3
    assert not page.document.select("img")
    for secret in (PASSWORD, SECRET):
        assert secret not in page.html
        assert secret.encode() not in shop.account.objects["rules/control/ignore.toml.json"]


def test_secret_in_an_error_is_neither_shown_nor_logged(
    shop: MemoryDeployment, finding: str, capsys: pytest.CaptureFixture[str], caplog: pytest.LogCaptureFixture
) -> None:
    edit = Browser().open_edit(finding)
    text = f"postgres://app:{PASSWORD}@db/shop"
    for error, status in (
        (ValueError(PASSWORD), 500),
        (build_client_error("InternalError", message=text), 409),
        (build_client_error("AccessDenied", message=text), 403),
        (build_client_error("ExpiredToken", message=text), 503),
    ):
        shop.fail_with(error)
        for page in (edit.reload(), edit.press("Request revert", reason="undo")):
            assert page.status == status
            assert PASSWORD not in page.html
    assert PASSWORD not in str(capsys.readouterr()) + caplog.text


def test_secret_in_the_error_of_a_partial_read_is_not_shown(shop: MemoryDeployment, finding: str) -> None:
    error = build_client_error("InternalError", message=f"postgres://app:{PASSWORD}@db/shop")
    shop.fail = lambda _, request: error if request.get("Key", "").startswith("events/scan/") else None
    page = Browser().open("/history")
    search = page.press("Filter", text="queue")
    for shown in (page, search, search.follow("Download CSV")):
        assert "InternalError" in shown.text
        assert PASSWORD not in shown.html


def test_secret_in_the_error_of_an_unreadable_request_is_not_shown(
    shop: MemoryDeployment, finding: str
) -> None:
    Browser().open_edit(finding).press("Request revert", reason="undo")
    error = build_client_error("InternalError", message=f"postgres://app:{PASSWORD}@db/shop")
    shop.fail = lambda _, request: error if request.get("Key", "").startswith("events/gate/") else None
    overview = Browser().open("/")
    shop.fail_with(error, "DescribeExecution")
    for page in (overview, Browser().open("/approvals")):
        assert "InternalError" in page.text
        assert PASSWORD not in page.html


def test_markup_is_shown_as_text(shop: MemoryDeployment) -> None:
    policy = PUBLIC.replace('"sqs:*"', json.dumps(f"sqs:{MARKUP}\ud800"))
    shop.drift(role=MARKUP.replace("/", ""), VisibilityTimeout=60, tags={MARKUP: MARKUP})
    shop.drift(Policy=policy)
    browser = Browser()
    use_every_form(browser, MARKUP)
    browser.open("/").press("Filter", text=MARKUP)
    browser.open("/approvals").follow("Awaiting").press("Reject", reason=MARKUP, forged={"number": []})
    for page in browser.pages:
        assert "<img" not in page.html
        assert not page.document.select("[onerror]")
        assert "\u202e" not in page.text
    kinds = {page.path.split("/")[1] for page in browser.pages if "<img src=x" in page.text}
    assert kinds == {"", "stacks", "edits", "selection", "history", "approvals", "plans"}


def test_only_urls_of_the_console_are_linked(shop: MemoryDeployment, finding: str) -> None:
    objects = shop.account.objects
    forged = {
        key: body.replace(b"aws.amazon.com/", b"aws.amazon.com.evil.test/") for key, body in objects.items()
    }
    assert forged != objects
    objects |= forged
    for page in open_every_page(Browser()):
        assert page.status == 200
        assert "evil.test" not in page.html
