"""The page that a scan writes for its stack: what it shows and offers, and when it is replaced."""

import io
import json
import re
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.core.value_key import ValueKey
from driftwarden.findings.model.history import FindingHistory
from driftwarden.responses.inputs import InputScope, has_shown_values, verify_token
from runtime.function import logger
from scan_stack.context import ScanContext, create_context
from tests.support import clock
from tests.support.memory import commands
from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.fixtures import memory_environment, stack
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import (
    REGION,
    MemoryAccount,
    Resource,
    build_queue,
    build_role,
)
from tests.support.memory.unmanaged import CreationFleet
from tests.support.memory.watched_stack import WatchedStack
from tests.support.reports.stack_page import StackPage
from tests.support.scan.cloudtrail_records import build_record, build_role_session

__all__ = ["memory_environment", "stack"]

PATH = f"{ACCOUNT}/{REGION}/cfn.Shop"
PAGE = f"values/reports/{PATH}/respond.html"
STACK = StackId(account=ACCOUNT, region=REGION, name="Shop", source=SourceKind.CLOUDFORMATION)
ADMIN = "arn:aws:iam::aws:policy/AdministratorAccess"
BOB = {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/bob", "userName": "bob", "accountId": ACCOUNT}


def build_function(**variables: Any) -> Resource:
    return (
        "AWS::Lambda::Function",
        "till",
        {"Environment": {"Variables": {"UPSTREAM": "Plum old", **variables}}},
    )


class Shop:
    """A listed stack with a gate, after its first scan. `requests` has those of the last scan."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.account = MemoryAccount(monkeypatch)
        self.trail = CloudTrailFleet(self.account, monkeypatch, has_events=False)
        monkeypatch.setattr("time.sleep", lambda _: None)
        self.log = io.StringIO()
        monkeypatch.setattr(logger.registered_handler, "stream", self.log)
        self.requests: list[tuple[str, dict[str, Any]]] = []
        call = self.account.call

        def record(operation: str, request: dict[str, Any]) -> dict[str, Any]:
            self.requests.append((operation, request))
            return call(operation, request)

        monkeypatch.setattr(self.account, "call", record)
        self.resources = {
            "Till": build_function(),
            "Orders": build_queue("orders"),
            "Retries": build_queue("retries"),
            "Worker": build_role("worker"),
        }
        self.deploy()
        self.scan()

    def deploy(self, **resources: Resource) -> None:
        self.resources |= resources
        self.account.deploy("Shop", **self.resources)

    def scan(self, only: str = "", *, hours: float = 1, **settings: Any) -> list[dict[str, Any]]:
        self.trail.wait(hours)
        self.requests.clear()
        event = {"hasGate": True, "revertSources": ["cloudformation"], **settings}
        if only:
            touched = [{"logicalId": only, "at": datetime.now(UTC).isoformat()}]
            event |= {"touched": touched, "changesQueue": "changes", "postponed": 1}
        return self.account.scan("Shop", **event)

    def fail_scan(self) -> None:
        self.account.api.errors = {"GetTemplate": "AccessDenied"}
        with pytest.raises(DriftwardenError):
            self.scan()
        self.account.api.errors = {}

    def set_variable(self, value: str) -> None:
        self.account.get("Shop", "Till")["Environment"]["Variables"]["UPSTREAM"] = value

    def set_timeout(self, name: str, seconds: int, identity: dict[str, Any] = BOB) -> None:
        self.account.get("Shop", name)["VisibilityTimeout"] = seconds
        request = {"queueUrl": self.resources[name][1], "attributes": {"VisibilityTimeout": str(seconds)}}
        self.trail.log_write(build_record("sqs", "SetQueueAttributes", request) | {"userIdentity": identity})

    def respond(self, *arguments: str) -> None:
        result = commands.run(*arguments, "--yes")
        assert result.status == 0, result.output
        self.scan()

    def list_keys(self, operation: str) -> list[str]:
        return [request["Key"] for name, request in self.requests if name == operation]

    def get_id(self, logical_id: str) -> str:
        return next(key for key, item in self.history.findings_by_id.items() if item.logical_id == logical_id)

    @property
    def page(self) -> StackPage:
        return StackPage(self.account.objects[PAGE])

    @property
    def history(self) -> FindingHistory:
        return FindingHistory.parse(self.account.objects[f"findings/{PATH}.json"])


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(monkeypatch)


def test_stack_without_edits_has_no_page_and_makes_no_request_for_one(shop: Shop) -> None:
    shop.scan()
    assert [request["Key"] for _, request in shop.requests if "values/" in request.get("Key", "")] == []
    assert PAGE not in shop.account.objects
    assert not shop.history.has_page


def test_page_links_the_status_page_and_the_history_page(shop: Shop) -> None:
    shop.set_variable("Plum new")
    shop.scan()
    links = {text: url for url, text in re.findall(r'<a href="(https://[^"]+)">([^<]+)</a>', shop.page.html)}
    assert links["All open findings"].endswith("prefix=pages%2Fstatus.html")
    assert links["History"].endswith("prefix=pages%2Fhistory.html")


def test_page_has_the_hidden_value_and_is_stored_before_the_alert(shop: Shop) -> None:
    shop.set_variable("Plum new")
    assert shop.scan()
    order = [request.get("Key", operation) for operation, request in shop.requests if operation[:2] == "Pu"]
    assert order.index(PAGE) < order.index("Publish")
    (put,) = [request for name, request in shop.requests if name == "PutObject" and request["Key"] == PAGE]
    assert put["ContentType"] == "text/html; charset=utf-8"
    assert shop.history.has_page

    page = shop.page
    assert 'Environment.Variables.UPSTREAM "Plum old" "Plum new"' in page.text
    assert f"Written {datetime.now(UTC):%Y-%m-%d %H:}" in page.text
    assert page.title == "Edits of Shop (us-east-1)"
    assert "<script" not in page.html
    assert "Plum" not in f"{shop.account.messages} {shop.log.getvalue()} {shop.account.response}"
    assert {key.split("/")[0] for key, body in shop.account.objects.items() if b"Plum" in body} == {"values"}


def test_each_signed_input_is_valid_for_the_stored_history(shop: Shop) -> None:
    shop.set_timeout("Orders", 90, build_role_session("Release", ACCOUNT))
    shop.scan()
    page = shop.page
    assert page.actions == ["revert", "accept", "ignore", "ignore", "scan"]
    assert [fields.get("by") for fields in page.list_inputs("ignore")] == ["Release", None]
    assert page.list_inputs("scan") == [{"action": "scan", "stack": PATH}]
    assert page.list_inputs("revert")[0]["findings"] == [shop.get_id("Orders")]
    key = ValueKey(shop.account.objects["values/key"])
    for action in ("accept", "ignore"):
        for fields in page.list_inputs(action):
            scope = InputScope(action, STACK, [shop.get_id("Orders")], fields.get("by", ""))
            verify_token(fields["token"], scope, key, datetime.now(UTC))
            assert has_shown_values(fields["token"], shop.history.open_findings, key)
    for machine in ("respond", "revert"):
        assert f"view/arn:aws:states:{REGION}:{ACCOUNT}:stateMachine:Driftwarden-{machine}" in page.html


def test_page_says_what_each_response_covers(shop: Shop) -> None:
    shop.set_timeout("Orders", 90, build_role_session("Release", ACCOUNT))
    shop.scan()
    text = shop.page.text
    assert "An acceptance covers only the live value above" in text
    assert "also covers any later value of this property that role Release sets, up to medium" in text
    assert "also covers any later value of this property, whoever sets it, up to medium" in text


def test_each_value_of_an_edit_can_be_accepted_alone_or_with_the_other(shop: Shop) -> None:
    shop.deploy(Till=build_function(SENDER="Plum team"))
    shop.account.get("Shop", "Till")["Environment"]["Variables"].update(UPSTREAM="Pear a", SENDER="Pear b")
    shop.scan()
    first, second, both = (fields["findings"] for fields in shop.page.list_inputs("accept"))
    assert first + second == both
    assert set(both) == shop.history.findings_by_id.keys()


def test_masked_value_that_changed_again_can_be_accepted_from_its_alert(shop: Shop) -> None:
    for password in ("maple-lantern-4471", "maple-lantern-9032"):
        shop.set_variable(f"postgres://shop:{password}@db.example.com/shop")
        assert shop.scan()
        assert "accept" in shop.page.actions
    assert shop.history.open_findings[0].timeline.is_changed_again


@pytest.mark.parametrize(
    ("deployment_account", "actions"), [(ACCOUNT, ["accept", "ignore", "scan"]), ("210987654321", ["scan"])]
)
def test_cdkd_stack_of_another_account_gets_only_commands(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch, deployment_account: str, actions: list[str]
) -> None:
    monkeypatch.setenv("ALERTS_TOPIC_ARN", f"arn:aws:sns:{REGION}:{deployment_account}:alerts")
    stack.live["Queue"] = 90
    stack.scan()
    page = StackPage(stack.objects[f"values/reports/{ACCOUNT}/{REGION}/Shop/respond.html"])
    assert page.actions == actions
    assert ("--role-arn ROLE_ARN" in page.text) == (deployment_account != ACCOUNT)


def test_unmanaged_resources_of_a_fleet_have_a_page(monkeypatch: pytest.MonkeyPatch) -> None:
    fleet = CreationFleet(monkeypatch)
    fleet.create_queue("scratch", build_role_session("Release", ACCOUNT))
    fleet.run_hours()
    (body,) = [body for key, body in fleet.account.objects.items() if key.endswith("/respond.html")]
    page = StackPage(body)
    assert fleet.history.has_page
    assert "accept" in page.actions
    assert "revert" not in page.actions
    assert "whatever role Release creates in this account and region" in page.text


def test_critical_edit_has_no_input_that_ignores_it(shop: Shop) -> None:
    shop.account.get("Shop", "Worker")["ManagedPolicyArns"] = [ADMIN]
    shop.scan()
    assert shop.page.actions == ["revert", "accept", "scan"]
    assert "This value is critical. It stays live" in shop.page.text
    assert "An ignore rule is seldom right for a critical edit" in shop.page.text


def test_stack_without_a_gate_gets_a_command_to_revert(shop: Shop) -> None:
    shop.set_timeout("Orders", 90)
    shop.set_timeout("Retries", 90)
    shop.scan(hasGate=False)
    assert "revert" not in shop.page.actions
    assert f"driftwarden drift {shop.get_id('Orders')} --revert" in shop.page.text


def test_author_of_several_edits_gets_one_revert_of_only_those(shop: Shop) -> None:
    shop.set_timeout("Orders", 90)
    shop.set_timeout("Retries", 91)
    shop.set_variable("Plum new")
    shop.scan()
    *single, whole = (set(fields["findings"]) for fields in shop.page.list_inputs("revert"))
    assert list(map(len, single)) == [1, 1, 1]
    assert whole == {shop.get_id("Orders"), shop.get_id("Retries")}
    assert "Revert 2 edits, by bob (IAM user)" in shop.page.text


def test_accepted_edit_shows_its_value_and_can_only_be_withdrawn(shop: Shop) -> None:
    shop.set_variable("Plum new")
    shop.scan()
    shop.respond("accept", shop.get_id("Till"), "--reason", "agreed with Ann")
    page = shop.page
    assert page.actions == ["withdraw", "scan"]
    assert "Plum new" in page.text
    assert "agreed with Ann" in page.text
    key = ValueKey(shop.account.objects["values/key"])
    assert has_shown_values(page.inputs[0][1]["token"], shop.history.suppressed, key)


@pytest.mark.parametrize(
    ("scope", "actions"),
    [
        (f"stack = 'Shop'\naccount = '{ACCOUNT}'\nregion = '{REGION}'", ["withdraw", "scan"]),
        (f"stack = 'Sho*'\naccount = '{ACCOUNT}'\nregion = '{REGION}'", ["scan"]),
        (f"stack = 'Shop'\nregion = '{REGION}'", ["scan"]),
        (f"stack = 'Shop'\naccount = '{ACCOUNT}'", ["scan"]),
    ],
)
def test_only_a_rule_for_this_stack_alone_can_be_withdrawn(
    shop: Shop, scope: str, actions: list[str]
) -> None:
    rule = f"[[ignore]]\n{scope}\nlogical_id = 'Orders'\npath = 'VisibilityTimeout'\nreason = 'tuned'\n"
    shop.account.objects["ignore.toml"] = rule.encode()
    shop.set_timeout("Orders", 90)
    shop.scan()
    assert shop.page.actions == actions
    has_command = f"driftwarden ignore {shop.get_id('Orders')} --withdraw" in shop.page.text
    assert has_command == (actions == ["scan"])


def test_lost_hotfix_can_be_read_for_30_days(shop: Shop) -> None:
    shop.set_variable("Plum hotfix")
    shop.set_timeout("Orders", 90)
    shop.scan()
    shop.deploy(Till=build_function(UPSTREAM="Plum release"))
    shop.scan()
    shop.scan(hours=29 * 24)
    closed = shop.page.text.partition("Closed in the last 30 days")[2]
    assert '"Plum old" "Plum hotfix"' in closed
    assert "A stack update overwrote the edit" in closed
    assert "by bob (IAM user)" in closed
    assert shop.page.actions == ["scan"]

    shop.scan(hours=25)
    assert "Plum" not in shop.page.html
    assert not shop.history.has_page
    shop.scan()
    assert PAGE not in shop.list_keys("GetObject") + shop.list_keys("PutObject")


def test_partial_scan_keeps_the_values_and_inputs_of_other_resources(shop: Shop) -> None:
    shop.set_variable("Plum new")
    shop.scan()
    shop.set_timeout("Orders", 90)
    shop.scan("Orders")
    assert shop.account.response["summary"]["resources"] == 1
    assert "Plum new" in shop.page.text
    accepted = {fields["findings"][0] for fields in shop.page.list_inputs("accept")}
    assert accepted == {shop.get_id("Till"), shop.get_id("Orders")}
    assert not [name for name, _ in shop.requests if name.startswith("ListObjects")]


@pytest.mark.parametrize("prefix", ["reports/", "values/reports/"])
def test_edit_whose_earlier_values_are_gone_has_no_input(shop: Shop, prefix: str) -> None:
    shop.set_variable("Plum new")
    shop.scan()
    for key in [key for key in shop.account.objects if key.startswith(prefix)]:
        del shop.account.objects[key]
    shop.scan("Orders")
    assert shop.page.actions == ["scan"]
    assert "A value is not shown" in shop.page.text
    assert shop.history.has_page


def test_at_most_20_earlier_reports_are_read(shop: Shop) -> None:
    names = [f"Queue{number}" for number in range(23)]
    shop.deploy(**{name: build_queue(name) for name in names})
    for name in names:
        shop.set_timeout(name, 90)
        shop.scan(name, hours=0.01)
    assert len([key for key in shop.list_keys("GetObject") if key.startswith("reports/")]) == 20
    assert len(shop.page.list_inputs("accept")) == 21
    assert shop.page.text.count("A value is not shown") == 2


def test_failed_scan_says_so_and_keeps_the_values(shop: Shop) -> None:
    shop.set_variable("Plum new")
    shop.scan()
    shop.fail_scan()
    assert "The last scan failed, so these values may be outdated" in shop.page.text
    assert "Plum new" in shop.page.text


def test_deleted_stack_keeps_its_values_but_offers_nothing(shop: Shop) -> None:
    shop.set_variable("Plum new")
    shop.scan()
    del shop.account.api.stacks["Shop"]
    with suppress(DriftwardenError):
        shop.scan()
    assert "The stack was deleted" in shop.page.text
    assert "Plum new" in shop.page.text
    assert shop.page.inputs == []


def test_page_of_a_later_scan_stays(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    """The later scan has written its page, after the earlier one had saved the history."""
    shop.set_variable("Plum first")
    shop.scan()
    earlier = dict(shop.account.objects)
    shop.set_variable("Plum second")
    shop.scan()
    later, later_time = shop.account.objects[PAGE], datetime.now(UTC)
    shop.account.objects = earlier | {PAGE: later}

    def finish_late(operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if request.get("Key") == PAGE:
            clock.freeze(later_time + timedelta(minutes=1))
        return call(operation, request)

    call = shop.account.call
    monkeypatch.setattr(shop.account, "call", finish_late)
    clock.freeze(later_time - timedelta(minutes=5))
    shop.set_variable("Plum first")
    shop.scan(hours=0)
    assert PAGE in shop.list_keys("GetObject")
    assert shop.account.objects[PAGE] == later


@pytest.mark.parametrize(("seconds", "has_page"), [(30, True), (90, False)])
def test_overtaken_scan_writes_no_page(
    shop: Shop, monkeypatch: pytest.MonkeyPatch, seconds: int, has_page: bool
) -> None:
    """If only the earlier scan saw an edit, the page lacks it, so no alert may link to the page."""
    shop.set_variable("Plum new")
    shop.scan()
    later = shop.account.objects[PAGE]
    started = datetime.now(UTC) - timedelta(minutes=1)

    def start_earlier(*arguments: Any) -> ScanContext:
        context = create_context(*arguments)
        return replace(context, metadata=replace(context.metadata, started=started))

    monkeypatch.setattr("scan_stack.run.create_context", start_earlier)
    shop.account.get("Shop", "Orders")["VisibilityTimeout"] = seconds
    shop.scan(hours=0.01)
    assert shop.account.objects[PAGE] == later
    assert shop.history.has_page == has_page


@pytest.mark.parametrize("fault", ["GetObject", "PutObject"])
def test_page_that_cannot_be_stored_does_not_stop_the_alert(shop: Shop, fault: str) -> None:
    shop.set_timeout("Orders", 90)
    shop.scan()
    shop.set_variable("Plum new")
    shop.account.fault = f"{fault} {PAGE}"
    assert shop.scan()
    assert not shop.history.has_page
    (problem,) = shop.account.response["problems"]
    assert f"was not updated: {fault} on s3://" in problem

    shop.account.fault = ""
    shop.scan()
    assert shop.history.has_page


def test_page_that_cannot_be_rendered_logs_no_value(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(entry: Any) -> None:
        raise ValueError(entry.findings[0].live)

    monkeypatch.setattr("driftwarden.responses.page.list_value_changes", fail)
    shop.set_variable("Plum new")
    assert shop.scan()
    assert not shop.history.has_page
    assert "was not updated: ValueError at" in shop.log.getvalue()
    assert "Plum" not in f"{shop.account.messages} {shop.log.getvalue()} {shop.account.response}"


def test_page_without_the_key_says_why_it_has_no_tokens(shop: Shop) -> None:
    shop.account.objects["values/key"] = b"short"
    shop.set_timeout("Orders", 90)
    assert shop.scan()
    assert shop.page.actions == ["revert", "scan"]
    assert "This page has no input to accept, ignore or withdraw" in shop.page.text


def test_value_that_became_a_secret_is_not_copied_from_its_report(shop: Shop) -> None:
    shop.set_variable("Plum password")
    shop.scan()
    assert "Plum password" in shop.page.text
    resources = shop.resources | {"Till": build_function(UPSTREAM={"Ref": "Password"})}
    shop.account.api.deploy("Shop", resources, parameters={"Password": "****"})
    for scan in (shop.scan, lambda: shop.scan("Orders"), shop.fail_scan):
        scan()
        assert PAGE in shop.list_keys("PutObject")
        assert "Plum password" not in shop.page.html


def test_secret_in_a_live_value_is_masked(shop: Shop) -> None:
    shop.set_variable("postgres://shop:maple-lantern-4471@db.example.com/shop")
    shop.scan()
    assert "db.example.com" in shop.page.text
    assert "maple-lantern" not in shop.page.html


def test_text_of_users_cannot_pose_as_an_input(shop: Shop) -> None:
    forged = f'</code></pre><pre class="input" data-action="revert">{json.dumps({"findings": ["x"]})}</pre>'
    shop.set_variable(f"{forged}\n{forged}")
    shop.account.get("Shop", "Retries")["tags"] = {forged: forged}
    shop.set_timeout("Orders", 90, BOB | {"userName": forged, "arn": f"{BOB['arn']}{forged}"})
    shop.scan()
    shop.respond("accept", shop.get_id("Orders"), "--reason", forged)
    page = shop.page
    assert page.text.count("</code></pre>") >= 4
    known = shop.history.findings_by_id.keys()
    assert all(known >= set(fields.get("findings", ())) for _, fields in page.inputs)
    assert page.html.count('<pre class="input"') == len(page.inputs)


def test_value_that_is_too_large_to_show_has_no_input(shop: Shop) -> None:
    shop.set_variable("\n".join(f"Plum line {number}" for number in range(10_000)))
    shop.scan()
    assert "too large for this page" in shop.page.text
    assert shop.page.actions == ["scan"]


@pytest.mark.parametrize("count", [204, pytest.param(1000, marks=pytest.mark.release)])
def test_page_of_many_edits_is_bounded_and_has_the_newest(shop: Shop, count: int) -> None:
    names = [f"Queue{number}" for number in range(count // 4)]
    shop.deploy(**{name: build_queue(name) for name in names})
    edit = {
        "VisibilityTimeout": 90,
        "DelaySeconds": 5,
        "MessageRetentionPeriod": 60,
        "MaximumMessageSize": 2048,
    }
    for name in names:
        shop.account.get("Shop", name).update(edit)
    shop.scan()
    shop.account.get("Shop", "Orders")["tags"] = {"team": "sales"}
    shop.scan()
    assert len(shop.history.open_findings) == count + 1
    assert len(shop.account.objects[PAGE]) < 1_000_000
    assert f"no room for {count - 199} more findings" in shop.page.text
    assert [shop.get_id("Orders")] in [fields["findings"] for fields in shop.page.list_inputs("accept")]
