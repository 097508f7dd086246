"""What a deployed scanner concludes from event history: authors, and the side effects of a deploy."""

import json
import re
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.schedule import is_scan_due
from tests.support import clock
from tests.support.cloudformation.account import REGION, Account
from tests.support.memory.memory_aws import build_client_error
from tests.support.scan.cloudtrail_records import build_lookup_response

SECRET = "Zq7c41be09d3f5a8x2Lm6Tt0"
OTHER_QUEUE = "https://sqs.us-east-1.amazonaws.com/123456789012/mail"
DEPLOYER = {"type": "IAMUser", "arn": "arn:aws:iam::123456789012:user/ci", "userName": "ci"}
BY_CLOUDFORMATION = DEPLOYER | {"invokedBy": "cloudformation.amazonaws.com"}
DERIVED = "MaximumMessageSize"
"""An undeclared attribute. Only the snapshot shows a change to its earlier default, 262144."""
ROLE = "arn:aws:iam::123456789012:role/deploy"


class Shop:
    """A stack with one queue, its scanner and its event history. Scans and writes are a minute apart."""

    def __init__(
        self, account: Account, run_scanner: Callable[..., list[Any]], patch: pytest.MonkeyPatch
    ) -> None:
        self.account, self._run_scanner = account, run_scanner
        self.records: list[dict[str, Any]] = []
        self.requests: list[dict[str, Any]] = []
        self.response: dict[str, Any] | Exception = {}
        self.now = clock.START
        clock.freeze(self.now)
        original = BaseClient._make_api_call

        def call(client: Any, operation: str, params: Any) -> Any:
            if operation != "LookupEvents":
                return original(client, operation, params)
            self.requests.append(params)
            if isinstance(self.response, Exception):
                raise self.response
            return build_lookup_response(self.records) | self.response

        patch.setattr(BaseClient, "_make_api_call", call)
        patch.setattr("driftwarden.cloudtrail.event_history.REQUEST_INTERVAL_SECONDS", 0)
        self.postponed: list[Any] = []
        patch.setattr("scan_stack.partial.send_to_queue", lambda *call: self.postponed.append(call[2:]))
        patch.setenv("CHANGES_QUEUE", "changes")
        self.stack = account.deploy_queue()
        assert self.scan() == []

    def wait(self, minutes: int = 1) -> str:
        self.now += timedelta(minutes=minutes)
        clock.freeze(self.now)
        return format_timestamp(self.now)

    def scan(self, **fields: Any) -> list[str]:
        """Return the paths of the alerted findings."""
        self.wait()
        self.alerts = self._run_scanner(**fields)
        return [finding["path"] for alert in self.alerts for finding in alert.get("findings", ())]

    def scan_queue(self) -> list[str]:
        return self.scan(touched=[{"logicalId": "Jobs", "at": format_timestamp(self.now)}])

    def build_record(self, user: str = "mal", **fields: Any) -> dict[str, Any]:
        return {
            "eventSource": "sqs.amazonaws.com",
            "eventName": "SetQueueAttributes",
            "eventTime": format_timestamp(self.now),
            "userIdentity": {"type": "IAMUser", "userName": user},
            "requestParameters": {"queueUrl": self.account.url},
            **fields,
        }

    def edit(self, user: str, **attributes: str) -> dict[str, Any]:
        self.wait()
        self.account.sqs.set_queue_attributes(QueueUrl=self.account.url, Attributes=attributes)
        request = {"queueUrl": self.account.url, "attributes": attributes}
        self.records.append(self.build_record(user, requestParameters=request))
        return self.records[-1]

    def deploy(self, timeout: int = 60, **derived: str) -> None:
        """Deploy a timeout, from which AWS derives other attributes."""
        record = self.edit("ci", VisibilityTimeout=str(timeout), **(derived or {DERIVED: "262144"}))
        record["userIdentity"] = BY_CLOUDFORMATION
        self.account.deploy_queue({"VisibilityTimeout": timeout})

    def load(self, prefix: str) -> Any:
        key = f"{prefix}/123456789012/{REGION}/cfn.Shop.json"
        return json.load(self.account.client("s3").get_object(Bucket="reports", Key=key)["Body"])

    def load_history(self) -> FindingHistory:
        return FindingHistory.model_validate(self.load("findings"))

    def list_authors(self) -> dict[str, str]:
        return {
            f.path: f.attribution.who.summary if f.attribution.who else ""
            for f in self.load_history().open_findings
        }


@pytest.fixture
def shop(account: Account, run_scanner: Callable[..., list[Any]], monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(account, run_scanner, monkeypatch)


class TestAuthors:
    def test_each_finding_has_its_own_author(self, shop: Shop) -> None:
        shop.edit("ana", VisibilityTimeout="90")
        shop.edit("mal", DelaySeconds="9")
        shop.scan()
        assert shop.list_authors() == {"VisibilityTimeout": "ana", "DelaySeconds": "mal"}

    @pytest.mark.parametrize("scan", [Shop.scan, Shop.scan_queue])
    def test_writer_before_the_last_scan_is_not_blamed_while_history_lags(
        self, shop: Shop, scan: Any
    ) -> None:
        shop.edit("ana", VisibilityTimeout="90")
        scan(shop)
        late = shop.edit("mal", VisibilityTimeout="120")
        shop.records.remove(late)
        shop.scan()
        assert shop.list_authors() == {"VisibilityTimeout": ""}
        shop.records.append(late)
        shop.wait(24 * 60)
        shop.scan()
        assert shop.list_authors() == {"VisibilityTimeout": "mal"}

    def test_correction_and_doubt_reach_status_csv_and_history(self, shop: Shop) -> None:
        shop.edit("ana", VisibilityTimeout="120")
        late = shop.edit("mal", VisibilityTimeout="120")
        shop.records.remove(late)
        shop.scan()
        assert shop.list_authors() == {"VisibilityTimeout": "ana"}
        shop.records.append(late)
        assert shop.scan() == []
        assert "possibly by mal (IAM user) or ana (IAM user)" in shop.account.run("status").out
        assert "possibly by mal or ana" in shop.account.run("history").out
        assert "possibly mal or ana" in shop.account.run("status", "--format", "csv").out

    def test_writer_of_another_value_is_named_only_as_an_earlier_writer(self, shop: Shop) -> None:
        shop.edit("ana", VisibilityTimeout="90")
        late = shop.edit("mal", VisibilityTimeout="120")
        shop.records.remove(late)
        shop.scan()
        status = shop.alerts[0]["findings"][0]["status"]
        assert (status.get("who"), status["earlierWriters"]) == (None, ["ana"])
        shop.records.append(late)
        text = shop.account.run("explain", "Shop", "Jobs", "--source", "cloudformation").out
        assert re.search(r"[Bb]y mal \(IAM user\), .* UTC, with SetQueueAttributes", text)
        assert re.search(r"earlier write by ana, .* UTC, with SetQueueAttributes", text)

    @pytest.mark.parametrize("is_late", [False, True])
    def test_deletion_alerts_at_once_and_names_only_who_deleted(self, shop: Shop, is_late: bool) -> None:
        shop.edit("ana", DelaySeconds="9")
        shop.account.sqs.delete_queue(QueueUrl=shop.account.url)
        deletion = shop.build_record("mal", eventName="DeleteQueue")
        if not is_late:
            shop.records.append(deletion)
        assert shop.scan() == [""]
        assert "ana" not in json.dumps(shop.alerts[0]["findings"])
        assert ("who" in shop.alerts[0]["findings"][0]["status"]) is not is_late
        shop.records.append(deletion)
        assert shop.scan() == []
        assert shop.list_authors() == {"": "probably mal"}

    def test_author_is_final_once_history_has_caught_up(self, shop: Shop) -> None:
        record = shop.edit("ana", VisibilityTimeout="90")
        shop.scan()
        shop.edit("bob", VisibilityTimeout="90")
        shop.wait(15)
        shop.scan()
        shop.records.append(record | {"userIdentity": DEPLOYER})
        shop.scan()
        assert shop.list_authors() == {"VisibilityTimeout": "ana"}

    def test_edit_before_a_deploy_keeps_its_author(self, shop: Shop) -> None:
        shop.edit("mal", DelaySeconds="9")
        shop.deploy()
        assert "DelaySeconds" in shop.scan()
        assert shop.list_authors()["DelaySeconds"] == "mal"


class TestSideEffects:
    def test_is_listed_without_an_alert_and_then_becomes_the_baseline(self, shop: Shop) -> None:
        shop.deploy()
        assert shop.scan() == shop.scan() == []
        report = shop.load("latest")
        assert (report["exitStatus"], [f["path"] for f in report["findings"]]) == (0, [DERIVED])
        shop.wait(15)
        shop.scan()
        assert (shop.alerts, shop.load("latest").get("findings", [])) == ([], [])
        shop.edit("mal", MaximumMessageSize="1048576")
        assert shop.scan() == [DERIVED]
        assert shop.alerts[0]["findings"][0]["expected"] == 262144

    def test_earlier_value_cannot_return_unseen_with_the_undo_of_an_edit(self, shop: Shop) -> None:
        shop.edit("bob", ReceiveMessageWaitTimeSeconds="5")
        shop.wait(60)
        assert shop.scan() == ["ReceiveMessageWaitTimeSeconds"]
        shop.wait(60)
        shop.records.clear()
        shop.deploy()
        shop.scan()
        shop.wait(15)
        shop.scan()
        assert [item["path"] for item in shop.load("latest")["findings"]] == ["ReceiveMessageWaitTimeSeconds"]
        shop.edit("mal", ReceiveMessageWaitTimeSeconds="0", MaximumMessageSize="1048576")
        shop.scan()
        assert [item["path"] for item in shop.load("latest")["findings"]] == [DERIVED]

    def test_recheck_reads_only_the_time_that_can_have_late_events(self, shop: Shop) -> None:
        shop.wait(600)
        shop.deploy()
        shop.scan()
        shop.requests.clear()
        shop.wait(15)
        assert shop.scan() == []
        assert [(r["EndTime"] - r["StartTime"]).seconds // 60 for r in shop.requests] == [15]

    def test_cli_lists_it_before_any_scanner_has_run(self, shop: Shop) -> None:
        shop.deploy()
        arguments = ("drift", "Shop", "--source", "cloudformation", "--strict")
        result = shop.account.run(*arguments)
        assert (result.status, f"{DERIVED}: side effect of the stack update" in result.out) == (0, True)
        shop.records.append(shop.build_record())
        assert shop.account.run(*arguments).status == 1

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("first", [Shop.scan, Shop.scan_queue])
    @pytest.mark.parametrize("second", [Shop.scan, Shop.scan_queue])
    def test_write_that_history_shows_late_alerts(self, shop: Shop, first: Any, second: Any) -> None:
        late = shop.edit("mal", MaximumMessageSize="262144")
        shop.records.remove(late)
        shop.deploy()
        assert first(shop) == []
        shop.records.append(late)
        shop.wait(15)
        assert DERIVED in second(shop)
        assert "mal" in shop.list_authors()[DERIVED]

    def test_fleet_scans_again_after_15_minutes(self, shop: Shop) -> None:
        def is_due() -> bool:
            history = shop.load_history().model_copy(
                update={"revision": "1", "scanned_at": parse_timestamp(shop.wait(0))}
            )
            return is_scan_due(history, "1", parse_timestamp(shop.wait(0)))

        shop.deploy()
        shop.scan()
        shop.wait(14)
        assert not is_due()
        shop.scan_queue()
        assert is_due()
        shop.scan()
        assert not is_due()

    def test_rescan_is_postponed_by_15_minutes(self, shop: Shop) -> None:
        shop.deploy()
        shop.scan()
        ((body, delay),) = shop.postponed
        assert ([write["logicalId"] for write in body["postponed"]["touched"]], delay) == (
            ["Jobs"],
            timedelta(minutes=15),
        )

    @pytest.mark.sampled(2)
    @pytest.mark.parametrize(
        ("fields", "is_alerted"),
        [
            ({}, True),
            ({"requestParameters": {"omitted": True, "reason": "too large"}}, True),
            (
                {"requestParameters": {"resourceArn": "arn%3Aaws%3Asqs%3Aus-east-1%3A123456789012%3Ajobs"}},
                True,
            ),
            ({"userAgent": "cloudformation.amazonaws.com"}, True),
            (
                {
                    "eventSource": "cloudcontrolapi.amazonaws.com",
                    "eventName": "UpdateResource",
                    "requestParameters": {"typeName": "AWS::SQS::Queue", "identifier": "https://sqs/1/jobs"},
                },
                True,
            ),
            ({"requestParameters": {"queueUrl": OTHER_QUEUE}}, False),
            ({"eventName": "PurgeQueue"}, False),
            ({"errorCode": "AccessDenied"}, False),
            ({"eventSource": "sns.amazonaws.com", "requestParameters": None}, False),
        ],
        ids=[
            "named",
            "no name",
            "encoded",
            "user agent",
            "Cloud Control",
            "other",
            "traffic",
            "failed",
            "service",
        ],
    )
    def test_write_during_the_deploy(self, shop: Shop, fields: dict[str, Any], is_alerted: bool) -> None:
        shop.deploy()
        shop.records.append(shop.build_record(**fields))
        assert bool(shop.scan()) is is_alerted

    @pytest.mark.parametrize("clue", ["time", "role", "caller"])
    def test_another_stack_is_not_the_deploy(self, shop: Shop, clue: str) -> None:
        shop.deploy()
        if clue == "time":
            shop.wait()
        elif clue == "role":
            shop.stack.description["RoleARN"] = ROLE
            shop.records[0]["userIdentity"] = BY_CLOUDFORMATION | {
                "sessionContext": {"sessionIssuer": {"arn": ROLE}}
            }
        else:
            update = {"eventSource": "cloudformation.amazonaws.com", "eventName": "UpdateStack"}
            shop.records.append(
                shop.build_record(**update, userIdentity=DEPLOYER, requestParameters={"stackName": "Shop"})
            )
        late = shop.build_record(
            userIdentity=BY_CLOUDFORMATION | {"arn": "arn:aws:iam::123456789012:user/mal"}
        )
        assert shop.scan() == []
        shop.records.append(late)
        assert shop.scan() == [DERIVED]

    @pytest.mark.parametrize("problem", ["denied", "truncated"])
    def test_unreadable_history_alerts(self, shop: Shop, problem: str) -> None:
        shop.deploy()
        denied = build_client_error("AccessDeniedException", "LookupEvents")
        shop.response = denied if problem == "denied" else {"NextToken": "more"}
        assert shop.scan() == [DERIVED]

    def test_unsafe_value_alerts(self, shop: Shop) -> None:
        shop.deploy(KmsMasterKeyId="arn:aws:kms:us-east-1:999988887777:key/1")
        assert "KmsMasterKeyId" in shop.scan()

    def test_change_without_a_deploy_or_after_it_alerts(self, shop: Shop) -> None:
        shop.deploy()
        assert shop.scan() == []
        shop.records.remove(shop.edit("mal", MaximumMessageSize="6000", MessageRetentionPeriod="600"))
        assert sorted(shop.scan()) == [DERIVED, "MessageRetentionPeriod"]

    def test_finding_of_a_partial_scan_stays_open(self, shop: Shop) -> None:
        shop.records.remove(shop.edit("mal", MaximumMessageSize="262144"))
        assert shop.scan_queue() == [DERIVED]
        shop.deploy()
        shop.scan()
        assert list(shop.list_authors()) == [DERIVED]

    def test_edit_of_another_property_before_the_last_scan_is_no_obstacle(self, shop: Shop) -> None:
        shop.edit("ana", VisibilityTimeout="90")
        shop.scan_queue()
        shop.deploy()
        assert shop.scan() == []

    def test_edit_that_took_effect_after_the_last_scan_alerts(self, shop: Shop) -> None:
        request = {"queueUrl": shop.account.url, "attributes": {DERIVED: "262144"}}
        shop.records.append(shop.build_record(requestParameters=request))
        shop.scan()
        shop.deploy()
        assert shop.scan() == [DERIVED]

    def test_scan_during_the_deploy_changes_nothing(self, shop: Shop) -> None:
        shop.deploy()
        shop.stack.set_status("UPDATE_IN_PROGRESS")
        assert shop.scan() == []
        shop.stack.set_status("UPDATE_COMPLETE")
        shop.scan()
        assert (shop.alerts, shop.list_authors(), shop.load("latest")["exitStatus"]) == ([], {}, 0)

    def test_second_deploy_before_the_recheck_is_quiet(self, shop: Shop) -> None:
        for timeout, size in ((60, "262144"), (70, "1048576")):
            shop.deploy(timeout, MaximumMessageSize=size)
            assert shop.scan() == []
        shop.wait(15)
        assert shop.scan() == shop.scan() == []

    def test_requests_are_not_stored(self, shop: Shop) -> None:
        shop.deploy()
        shop.records[0]["requestParameters"]["password"] = SECRET
        shop.scan()
        shop.edit("mal", DelaySeconds="9")["requestParameters"]["password"] = SECRET
        assert shop.scan()
        assert SECRET not in shop.account.read_bucket("reports") + json.dumps(shop.alerts)
