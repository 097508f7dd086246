"""`driftwarden scan STACK` and `driftwarden explain STACK` over the results of real scans."""

import io
import json
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.cli.commands.explain import ExplainOptions
from driftwarden.cli.commands.explain.stack import explain_stack
from driftwarden.cli.commands.scan.alerts import describe_alert
from driftwarden.cli.session import CommandSession
from driftwarden.core.deployment_outputs import ALERTS_OUTPUT, CHAT_OUTPUT
from driftwarden.core.errors import DeploymentNotFound, PublishError, UsageError
from driftwarden.core.stack_query import StackQuery
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.deployment.lookup import Deployment, FleetScanTarget, ScanTarget, StackScanTarget
from driftwarden.deployment.region_search import DescribedStack
from driftwarden.deployment.scanners import invoke_scanner
from driftwarden.findings.model.history import FindingHistory
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.storage.s3 import ReportBucket
from scripts.demo.walkthrough import format_message
from tests.support.cli.runner import invoke_cli_without_capsys as invoke
from tests.support.memory.commands import list_rows
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import PUBLIC, RULE, STACKS, Shops, fleet, get_body, new_fleet
from tests.support.memory.watched_stack import HISTORY, WatchedStack
from tests.support.notifications.digests import run_digest

__all__ = ["fleet", "new_fleet"]

FLEET = FleetScanTarget(
    name="all", arn="machine", manual_arn="machine", scanner_arn="scanner", interval_minutes=75
)
LISTED = StackScanTarget(
    name="Shop",
    arn="scanner",
    manual_arn="scanner",
    interval_minutes=114,
    account=ACCOUNT,
    region="us-east-1",
    source=SourceKind.CDKD,
    state_bucket="state",
    state_prefix="cdkd",
)


def deploy(monkeypatch: pytest.MonkeyPatch, target: ScanTarget) -> None:
    """Make the CLI find a deployment with one fleet or listed stack."""
    outputs = {"ReportsBucket": "reports", type(target).__name__: target.model_dump_json()}
    outputs[ALERTS_OUTPUT] = f"arn:aws:sns:us-east-1:{ACCOUNT}:alerts"
    outputs[CHAT_OUTPUT] = f"arn:aws:sns:us-east-1:{ACCOUNT}:chat"
    main = DescribedStack(name="Driftwarden", status="CREATE_COMPLETE", description="", outputs=outputs)
    monkeypatch.delenv("DRIFTWARDEN_REPORTS_BUCKET")
    monkeypatch.setattr("driftwarden.cli.commands.explain.run.explain_stack", _explain_without_bucket)
    monkeypatch.setattr(
        "driftwarden.deployment.lookup.find_deployment",
        lambda *_, **__: Deployment(clients=Clients(), main=main),
    )


def _explain_without_bucket(session: CommandSession, options: ExplainOptions) -> int:
    """The handlers' `REPORTS_BUCKET` is also a variable of the CLI, which would then skip the deployment."""
    return explain_stack(session, replace(options, reports_bucket=None))


def explain(*arguments: str) -> str:
    result = invoke("explain", *arguments)
    assert result.status == 0, result.err
    return result.out


def list_requested(monkeypatch: pytest.MonkeyPatch, *names: str) -> list[str]:
    """Return the stacks for which `scan` invokes a scanner."""
    monkeypatch.setattr(
        "driftwarden.cli.commands.scan.run.invoke_scanner",
        lambda _, scanner: scanner.event | {"skipped": "busy"},
    )
    return [result["name"] for result in json.loads(invoke("scan", *names, "--json").out)]


@pytest.fixture
def shops(fleet: Shops, monkeypatch: pytest.MonkeyPatch) -> Shops:
    """A fleet after its first run, whose scanner the CLI can invoke."""
    call = fleet.account.call

    def intercept(operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation != "Invoke":
            return call(operation, request)
        response = fleet.account.handlers.scan(
            json.loads(request["Payload"]), fleet.account._create_context()
        )
        return {"Payload": io.BytesIO(json.dumps(response).encode())}

    monkeypatch.setattr(fleet.account, "call", intercept)
    deploy(monkeypatch, FLEET)
    return fleet


def act_after_scanner(monkeypatch: pytest.MonkeyPatch, action: Callable[[], object]) -> None:
    """Run an action between the scanner's response and the command's look at the history."""

    def invoke_and_act(*arguments: Any) -> Any:
        response = invoke_scanner(*arguments)
        action()
        return response

    monkeypatch.setattr("driftwarden.cli.commands.scan.run.invoke_scanner", invoke_and_act)


def scan_message(name: str) -> str:
    (result,) = json.loads(invoke("scan", name, "--json").out)
    return str(result["message"])


class TestScan:
    def test_alert_that_the_fleet_sends_at_once_is_not_denied(
        self, shops: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        act_after_scanner(monkeypatch, lambda: shops.wait(1 / 60))
        shops.edit("Shop1", Policy=PUBLIC)
        assert (scan_message("Shop1"), len(shops.receive_alerts())) == ("An alert was sent.", 1)
        assert scan_message("Shop1").startswith("No new alert was sent. The last alert was sent 20")
        del shops.account.get("Shop1", "Queue")["Policy"]
        assert scan_message("Shop1") == "An alert was sent to say that the finding has closed."

    @pytest.mark.parametrize("fault", ["corrupt", "outdated", "denied"])
    def test_unusable_history_does_not_read_as_no_alert(
        self, shops: Shops, monkeypatch: pytest.MonkeyPatch, fault: str
    ) -> None:
        objects = shops.account.objects
        key = next(key for key in objects if key.startswith("findings/") and "Shop1" in key)
        bodies = {"corrupt": b"{", "outdated": objects[key]}
        shops.wait(0.1)
        shops.edit("Shop1", Policy=PUBLIC)
        if fault == "denied":
            error = PublishError("s3:GetObject failed")
            monkeypatch.setattr("driftwarden.cli.commands.scan.alerts.load_history", Mock(side_effect=error))
        else:
            act_after_scanner(monkeypatch, lambda: objects.update({key: bodies[fault]}))
        assert scan_message("Shop1").startswith("Whether an alert was sent is unknown")

    def test_news_whose_record_is_gone_does_not_read_as_no_alert(
        self, shops: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        shops.edit("Shop1", VisibilityTimeout=5)
        shops.run()
        shops.wait(0.1)
        objects = shops.account.objects
        key = next(key for key in objects if key.startswith("findings/") and "Shop1" in key)
        history = FindingHistory.parse(objects[key])
        notice = Notice(kind="corruptObject", message="An object was replaced.")
        objects[key] = history.add_notices([notice]).to_json_bytes()
        act_after_scanner(monkeypatch, lambda: shops.wait(1 / 60))
        assert "No new alert" not in scan_message("Shop1")
        assert [alert["kind"] for alert in shops.receive_alerts()] == ["notice"]

    def test_listed_stack_says_that_an_alert_is_sent_or_still_to_come(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        stack = WatchedStack(monkeypatch)
        stack.scan()

        def describe(*, is_sent: bool = False) -> str:
            deployment = Mock(reports=ReportBucket(Clients(), "reports"))
            key = max(key for key in stack.objects if key.startswith("reports/"))
            report = ScanReport.parse(stack.objects[key])
            return describe_alert(deployment, report, "", is_sent=is_sent, was_due=False)

        assert describe() == ""
        stack.live["Queue"] = 41
        stack.scan(fault="Publish")
        assert describe().startswith("An alert may still follow.")
        stack.scan()
        assert describe(is_sent=True) == "An alert was sent."
        stack.scan()
        assert describe().startswith("No new alert was sent.")

    def test_status_changes_at_once_and_the_fleet_alerts_once(self, shops: Shops) -> None:
        for value, rows, kind in ((5, ["open"], "drift"), (30, [], "resolved")):
            shops.edit("Shop1", VisibilityTimeout=value)
            shops.wait(0.01)
            result = invoke("scan", "Shop1")
            assert (result.status, "Fleet all will send an alert" in result.out) == (len(rows), True)
            assert (list_rows("Shop1"), shops.receive_alerts()) == (rows, [])
            shops.wait(1 / 60)
            assert [alert["kind"] for alert in shops.receive_alerts()] == [kind]
            again = invoke("scan", "Shop1").out
            assert ("No new alert" in again, "announces" in again) == (bool(rows), False)
            assert shops.run() == []

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(
        ("empty_topics", "fault", "expected"),
        [
            ({"alerts", "chat"}, "", "will be retried, because its SNS topic has no confirmed subscriber."),
            ({"alerts"}, "", "within a few minutes."),
            (set(), "ListSubscriptionsByTopic", "unless the SNS subscription is unconfirmed."),
        ],
    )
    def test_says_whether_anyone_can_receive_the_alert(
        self, shops: Shops, empty_topics: set[str], fault: str, expected: str
    ) -> None:
        shops.account.empty_topics = empty_topics
        shops.account.fault = fault
        shops.edit("Shop1", VisibilityTimeout=5)
        assert expected in " ".join(invoke("scan", "Shop1").out.split())

    def test_run_names_the_stacks_whose_alerts_wait(
        self, shops: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        shops.account.empty_topics = {"alerts"}
        shops.edit("Shop1", VisibilityTimeout=5)
        shops.run()
        started = datetime(2020, 1, 1, tzinfo=UTC)
        monkeypatch.setattr("driftwarden.cli.commands.scan.run._run_fleet", lambda *_: started)
        results = json.loads(invoke("scan", "all", "--json").out)
        assert [item["name"] for item in results if "no confirmed subscriber" in item["message"]] == ["Shop1"]

    def test_critical_finding_alerts_although_it_is_undone(self, shops: Shops) -> None:
        shops.edit("Shop1", Policy=PUBLIC)
        invoke("scan", "Shop1")
        del shops.account.get("Shop1", "Queue")["Policy"]
        invoke("scan", "Shop1")
        assert [(alert["kind"], alert["severity"]) for alert in shops.run()] == [("ended", "critical")]

    def test_critical_finding_in_many_stacks_is_one_alert(self, shops: Shops) -> None:
        shops.subscribe(*STACKS)
        for stack in STACKS:
            invoke("scan", stack)
        (alert,) = shops.run()
        assert alert["stackCount"] == 6
        text = format_message(get_body(alert))  # As `make emulator` prints it.
        assert ("in 6 stacks" in text, "All open findings: driftwarden status" in text) == (True, True)

    def test_pattern_scans_each_match(self, shops: Shops) -> None:
        assert shops
        results = json.loads(invoke("scan", "Shop[12]", "Shop1", "--json").out)
        assert [result["name"] for result in results] == ["Shop1", "Shop2"]

    def test_nested_members_are_scanned_with_their_parent(
        self, shops: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        inventory = json.loads(shops.account.objects[key := "fleets/all/inventory.json"])
        inventory["members"].append(inventory["members"][0] | {"stack": "Shop1~Data"})
        shops.account.objects[key] = json.dumps(inventory).encode()
        assert list_requested(monkeypatch, "Shop1") == ["Shop1", "Shop1~Data"]

    def test_stack_nested_in_a_listed_one_is_scanned_once(
        self, stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        deploy(monkeypatch, LISTED)
        stack.objects[HISTORY.replace("Shop", "Shop~Data")] = b"{}"
        assert list_requested(monkeypatch, "Shop~Data") == ["Shop~Data"]
        assert list_requested(monkeypatch, "Shop~Data", "Shop") == ["Shop"]
        assert "`driftwarden scan Shop` finds it" in invoke("scan", "Shop~New").err

    def test_new_stack_names_the_command_that_discovers_it(self, shops: Shops) -> None:
        shops.deploy("Billing")
        result = invoke("scan", "Billing")
        assert (result.status, "`driftwarden scan all` starts one now" in result.err) == (1, True)
        shops.run()
        assert invoke("scan", "Billing").status == 0

    def test_ambiguous_name_lists_the_options_that_select_each_stack(self) -> None:
        stacks = [
            StackId("1" * 12, "eu-west-1", "Shop", SourceKind.CDKD),
            StackId("2" * 12, "us-east-1", "Shop", SourceKind.CDKD),
        ]
        with pytest.raises(
            UsageError, match=r"1/Shop --stack-region eu-west-1, 2+/Shop --stack-region us-east-1$"
        ):
            StackQuery("Shop").select(stacks)
        assert StackQuery("Shop", account="2" * 12).select(stacks) == stacks[1:]
        assert StackQuery("Shop", regions=["eu-west-1"]).select(stacks) == stacks[:1]
        assert StackQuery("Sh*").select([*stacks, StackId("1", "r", "Shed", SourceKind.CDKD)])[1:] == stacks
        with pytest.raises(UsageError, match="--source cloudformation"):
            StackQuery("Shop").select(
                [stacks[0], StackId("1" * 12, "eu-west-1", "Shop", SourceKind.CLOUDFORMATION)]
            )


class TestFleetStack:
    def test_finding_waits_and_is_alerted_and_ends(self, shops: Shops) -> None:
        assert "no open or recent findings" in explain("Shop1")
        shops.edit("Shop1", VisibilityTimeout=5)
        invoke("scan", "Shop1")
        assert "will be sent by the next scan of fleet all at the latest." in explain("Shop1")
        shops.edit("Shop1", VisibilityTimeout=30, Policy=PUBLIC)
        shops.run()
        text = explain("Shop1")
        assert all(
            part in text
            for part in ("watched by fleet all", "Next scan of the fleet: by", "Alerted at", "it every day")
        )
        del shops.account.get("Shop1", "Queue")["Policy"]
        shops.run()
        assert "The closure was announced at" in explain("Shop1")

    def test_burst_is_held_and_then_grouped(self, shops: Shops) -> None:
        shops.subscribe(*STACKS)
        held = [stack for stack in STACKS if not shops.send_event(stack, "Logs")]
        assert "delayed, because an alert about the same kind of change was sent" in explain(held[0])
        shops.run()
        assert "with other findings" in explain(held[0])

    def test_event_that_waits_for_the_next_run_is_named(self, shops: Shops) -> None:
        for _ in range(3):
            shops.send_event("Shop1", "Logs")
        shops.edit("Shop1", Policy=PUBLIC)
        assert shops.send_event("Shop1", "Queue") == []
        text = explain("Shop1")
        assert ("wait for the next scheduled scan" in text, "nothing to alert" in text) == (True, False)
        shops.record_writes(sqs="SetQueueAttributes")
        assert len(shops.run(is_scheduled=True)) == 1
        assert "was not scanned" not in explain("Shop1")

    def test_reported_addition_does_not_count_as_drift(self, shops: Shops) -> None:
        shops.fields["undeclared"] = "report"
        shops.subscribe("Shop1", destination=f"arn:aws:logs:us-east-1:{ACCOUNT}:destination:own")
        assert shops.run() == []
        assert "No alert is sent, because the template does not declare this value" in explain("Shop1")

    def test_missing_subscriber_is_named(self, shops: Shops) -> None:
        shops.account.empty_topics.add("alerts")
        shops.edit("Shop1", VisibilityTimeout=5)
        shops.run()
        assert "no confirmed subscriber. It will be retried by the next scan" in explain("Shop1")

    def test_rule_and_exclusion_are_given_with_their_reasons(self, shops: Shops) -> None:
        shops.account.objects["ignore.toml"] = RULE + b'[[exclude]]\nstack = "Shop2"\nreason = "a sandbox"\n'
        shops.subscribe("Shop1")
        shops.run()
        assert "Suppressed: ignored" in explain("Shop1")
        assert "is not watched.\nFleet all excludes Shop2: a sandbox." in explain("Shop2")
        assert "a sandbox" in invoke("scan", "Shop2").err

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(
        ("arguments", "reason"),
        [
            (["Billing"], "selects only the names Shop*"),
            (["Shop9", "--stack-region", "eu-west-1"], "selects only the regions us-east-1"),
            (["Shop9", "--source", "cdkd"], "selects only cloudformation stacks"),
            (["Shop1", "--account", "999988887777"], "does not cover account 999988887777"),
            (["Shop9"], "It searches only us-east-1 of 1 account"),
        ],
    )
    def test_unknown_stack_has_a_reason(self, shops: Shops, arguments: list[str], reason: str) -> None:
        shops.table["include"] = ["Shop*"]
        shops.run(is_scheduled=True)
        result = invoke("explain", *arguments)
        assert (result.status, "No stack matches" in result.err, reason in result.err) == (1, True, True)


def test_reports_bucket_is_enough_to_explain_the_findings(stack: WatchedStack) -> None:
    stack.live["Ssh"] = 1
    stack.scan()
    text = explain("Shop")
    assert all(part in text for part in ("port 22 is open", "Alerted at", "Not compared: Function"))


class TestListedStack:
    @pytest.fixture(autouse=True)
    def _deploy(self, stack: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> None:
        assert stack
        deploy(monkeypatch, LISTED)

    def test_finding_is_listed_as_often_as_is_shown(self, stack: WatchedStack) -> None:
        stack.live["Ssh"] = 1
        stack.scan()
        assert "the digest includes it every day." in explain("Shop")
        stack.wait(24.01)
        assert "Next scan: overdue" in explain("Shop")
        assert [digest["severity"] for digest in run_digest(stack)] == ["critical"]

    def test_deploy_holds_the_alert(self, stack: WatchedStack) -> None:
        stack.live["Queue"] = 90
        stack.lock()
        assert stack.scan() == []
        assert "an update of this stack" in explain("Shop")

    def test_failed_publish_is_named(self, stack: WatchedStack) -> None:
        stack.live["Queue"] = 90
        stack.scan(fault="Publish")
        assert "was not delivered" in explain("Shop")

    def test_acceptance_is_shown_without_a_secret(
        self, stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        key = "AKIA" + "IOSFODNN7EXAMPLE"
        stack.live["Ssh"] = 1
        stack.accept("Ssh", "--reason", f"vendor {key} \x1b[2J")
        stack.scan()
        text = explain("Shop")
        assert ("Suppressed: accepted" in text, "\x1b" in text, key in text) == (True, False, False)

    def test_failed_scan_is_not_called_clean_or_full(self, stack: WatchedStack) -> None:
        stack.deny_state()
        stack.scan()
        text = explain("Shop")
        assert ("The last scan failed at " in text, "no open or recent findings" in text) == (True, False)
        assert "Last full scan" not in text

    def test_unreadable_history_is_an_error(self, stack: WatchedStack) -> None:
        stack.denied.add(HISTORY)
        result = invoke("explain", "Shop")
        assert (result.status, "is unreadable" in result.err) == (1, True)

    def test_missing_deployment_is_the_reason(self, monkeypatch: pytest.MonkeyPatch) -> None:
        def fail(*_: object, **__: object) -> None:
            raise DeploymentNotFound("There is no deployment.")

        monkeypatch.setattr("driftwarden.deployment.lookup.find_deployment", fail)
        assert "There is no deployment. No scheduled scan of Shop" in invoke("explain", "Shop").err
