"""What on-call reads about a policy, an author and a new rule, through a fleet's handlers."""

import os
import re
import shlex
from typing import Any

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.commands import run_status
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import build_queue, build_role, build_security_group
from tests.support.memory.unmanaged import CreationFleet
from tests.support.memory.watched_stack import WatchedCloudFormationStack, WatchedStack
from tests.support.notifications.digests import run_digest
from tests.support.paths import ROOT
from tests.support.scan.cloudtrail_records import build_role_session

CUSTOMER = "444455556666"
INTRUDER = "999988887777"
LAMBDA = {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
DENY = {"Effect": "Deny", "Principal": "*", "Action": "sts:*", "Condition": {"Bool": {"aws:X": "false"}}}
GROUP = "sg-0123456789abcdef0"


def allow(*accounts: str, **fields: Any) -> dict[str, Any]:
    principals = [f"arn:aws:iam::{account}:root" for account in accounts]
    return {"Effect": "Allow", "Principal": {"AWS": principals}, "Action": "sts:AssumeRole", **fields}


@pytest.fixture
def fleet(monkeypatch: pytest.MonkeyPatch) -> CreationFleet:
    fleet = CreationFleet(monkeypatch)
    fleet.account.deploy("Web", Role=build_role("web"), Group=build_security_group(GROUP))
    fleet.run_hours(1)
    monkeypatch.setenv("DRIFTWARDEN_REPORTS_BUCKET", os.environ["REPORTS_BUCKET"])
    return fleet


def set_trust(fleet: CreationFleet, *statements: dict[str, Any]) -> list[Alert]:
    policy = {"Version": "2012-10-17", "Statement": list(statements)}
    fleet.account.get("Web", "Role")["AssumeRolePolicyDocument"] = policy
    return fleet.run()


def list_pages(alerts: list[Alert]) -> list[tuple[str, str]]:
    return [(alert["NewStateValue"], alert["AlarmDescription"]) for alert in alerts if "AlarmName" in alert]


def set_rule(fleet: CreationFleet, role: str, address: str, port: int = 5432) -> None:
    fleet.wait(0.1)
    rule = {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": address}
    fleet.account.get("Web", "Group")["SecurityGroupIngress"].append(rule)
    ranges = {"items": [{"cidrIp": address}]}
    item = {"ipProtocol": "tcp", "fromPort": port, "toPort": port, "ipRanges": ranges}
    request = {"groupId": GROUP, "ipPermissions": {"items": [item]}}
    fleet.log(build_role_session(role, ACCOUNT), "ec2:AuthorizeSecurityGroupIngress", request)


def paste(alert: Alert, verb: str) -> str:
    (command,) = re.findall(rf"driftwarden ({verb} .*)", alert["text"])
    result = invoke_cli_without_capsys(*shlex.split(command), "--yes", "--control-bucket", "control")
    assert result.status == 0, result.output
    return result.output


class TestPolicy:
    def test_page_starts_with_the_newest_of_the_most_severe_statements(self, fleet: CreationFleet) -> None:
        set_trust(fleet, DENY, LAMBDA, allow(CUSTOMER))
        intruder = allow(INTRUDER, Sid="x" * 5_000, Action="sts:*")

        ((_, text),) = list_pages(set_trust(fleet, DENY, LAMBDA, allow(CUSTOMER), intruder))

        first, second, third = re.findall(r"Statement: added (.*)", text)
        principal = f'{{"AWS":["arn:aws:iam::{INTRUDER}:root"]}}'
        assert first.startswith(f'{{"Effect":"Allow","Principal":{principal},"Action":"sts:*"')
        assert CUSTOMER in second
        assert "Deny" in third

    def test_trusted_account_is_not_quoted(self, fleet: CreationFleet) -> None:
        fleet.account.objects["ignore.toml"] = f'trusted_accounts = ["{CUSTOMER}"]'.encode()
        alerts = set_trust(fleet, LAMBDA, allow(CUSTOMER, INTRUDER))
        (finding,) = next(alert["findings"] for alert in alerts if alert["kind"] == "drift")
        assert [INTRUDER in text for text in finding["statements"]] == [True]

    def test_removed_restriction_is_quoted(self, fleet: CreationFleet) -> None:
        policy = {"Version": "2012-10-17", "Statement": [LAMBDA, DENY]}
        fleet.account.deploy("Api", Role=build_role("api", policy))
        fleet.run()
        fleet.account.get("Api", "Role")["AssumeRolePolicyDocument"] = policy | {"Statement": [LAMBDA]}
        (alert,) = fleet.run()
        assert ': removed {"Effect":"Deny",' in alert["text"]

    @pytest.mark.parametrize(
        ("before", "after", "is_paged"),
        [
            ([LAMBDA, allow(CUSTOMER), allow(INTRUDER)], [LAMBDA, allow(CUSTOMER)], False),
            ([LAMBDA, allow(CUSTOMER, INTRUDER)], [allow(CUSTOMER, Sid="Renamed"), LAMBDA], False),
            ([LAMBDA, allow(CUSTOMER), allow(INTRUDER)], [LAMBDA, allow(INTRUDER, Action="sts:*")], True),
            ([LAMBDA, allow(CUSTOMER, INTRUDER), DENY], [LAMBDA, allow(INTRUDER)], True),
            ([LAMBDA, allow(CUSTOMER, INTRUDER)], [allow(INTRUDER)], True),
        ],
        ids=["statement", "principal", "also widened", "also a Deny", "also a declared statement"],
    )
    def test_removing_only_grants_does_not_page_again(
        self, fleet: CreationFleet, before: list[Any], after: list[Any], is_paged: bool
    ) -> None:
        assert list_pages(set_trust(fleet, *before))
        run_digest(fleet.account)
        fleet.receive_alerts()

        alerts = set_trust(fleet, *after)

        assert [state for state, _ in list_pages(alerts)] == ["ALARM"] * is_paged
        assert [alert["severity"] for alert in alerts if alert["topic"] == "alerts"] == ["critical"]
        fleet.wait(24)
        assert run_digest(fleet.account)[0]["subject"].startswith("CRITICAL") is is_paged

    def test_grant_that_returns_pages_and_the_repair_ends_both_incidents(self, fleet: CreationFleet) -> None:
        values = [
            (CUSTOMER, INTRUDER, "111122223333"),
            (CUSTOMER, INTRUDER),
            (CUSTOMER,),
            (CUSTOMER, INTRUDER),
        ]
        pages = [
            list_pages(set_trust(fleet, LAMBDA, allow(*accounts))) + list_pages(fleet.run())
            for accounts in values
        ]
        assert list(map(len, pages)) == [1, 0, 0, 1]
        assert [state for state, _ in list_pages(set_trust(fleet, LAMBDA))] == ["OK", "OK"]

    def test_masked_policy_pages_again(self, fleet: CreationFleet) -> None:
        def hide(secret: str) -> dict[str, Any]:
            return allow(CUSTOMER, Condition={"StringEquals": {"aws:PrincipalTag/key": f"AKIA{secret * 16}"}})

        first = set_trust(fleet, LAMBDA, hide("Q"), allow(INTRUDER))
        second = set_trust(fleet, LAMBDA, hide("Z"))
        assert list_pages(second)
        assert "AKIA" not in f"{first}{second}{fleet.account.objects}"


class TestAuthor:
    def test_late_author_is_not_called_unknown(self, fleet: CreationFleet) -> None:
        set_rule(fleet, "Intruder", "0.0.0.0/0", 22)
        (alert,) = [alert for alert in fleet.run(5 / 60) if alert["topic"] == "alerts"]
        assert "It is not known yet who made the edit" in alert["text"]
        assert "unknown" not in alert["text"]
        assert "scan in 15 minutes: driftwarden scan Web --account" in alert["text"]

    def test_known_author_needs_no_second_look(self, fleet: CreationFleet) -> None:
        set_rule(fleet, "Intruder", "0.0.0.0/0", 22)
        (alert,) = [alert for alert in fleet.run() if alert["topic"] == "alerts"]
        assert "By job (role Intruder), " in alert["text"]
        assert "15 minutes" not in alert["text"]

    @pytest.mark.release
    def test_session_name_comes_with_its_whole_role(self, fleet: CreationFleet) -> None:
        role = "ci-" + "r" * 61
        session = "alice" + "x" * 59
        fleet.create_admin_role("support", build_role_session(role, ACCOUNT, session))
        (alert,) = fleet.run_hours(2)
        log = "".join(
            body.decode() for key, body in fleet.account.objects.items() if key.startswith("events/")
        )
        outputs = [alert["text"], log, *(run_status("--format", name) for name in ("text", "csv", "html"))]
        for output in outputs:
            assert f"{session}(role{role})" in "".join(output.split())


def test_grouped_subject_does_not_quote_a_tag_that_is_not_plain(fleet: CreationFleet) -> None:
    names = [f"Shop{number}" for number in range(4)]
    for name in names:
        fleet.account.deploy(name, Queue=build_queue(name))
    fleet.run()
    subjects = []
    for tags in ({"Sign in at https://x.example": "a"}, {}):
        for name in names:
            fleet.account.resources[build_queue(name)[1]]["tags"] = tags
        subjects += [alert["subject"] for alert in fleet.run()]
    assert subjects == [
        "LOW [drift] all: a tag was added in 4 stacks of 1 account",
        "INFO [ended] all: resolved, was: a tag was added in 4 stacks of 1 account",
    ]


class TestIgnore:
    def test_rule_for_a_role_covers_the_list_with_addresses(self, fleet: CreationFleet) -> None:
        set_rule(fleet, "Migrations", "192.0.2.21/32")
        output = paste(fleet.run_hours(2)[0], "ignore")
        assert "path = 'SecurityGroupIngress'" in output
        assert "covers all of SecurityGroupIngress" in output
        assert [alert["subject"] for alert in fleet.run_hours(2)] == [
            "HIGH [notice] rule file: rules changed"
        ]

        set_rule(fleet, "Migrations", "192.0.2.22/32")
        assert not fleet.run_hours(2)
        set_rule(fleet, "Intruder", "192.0.2.23/32")
        assert fleet.run_hours(2)
        set_rule(fleet, "Migrations", "0.0.0.0/0")
        assert fleet.run_hours(1)[0]["severity"] == "critical"

    def test_rule_for_a_role_names_one_tag(self, fleet: CreationFleet) -> None:
        url = build_queue("orders")[1]
        fleet.account.resources[url]["tags"] = {"Cost": "a"}
        fleet.log(
            build_role_session("Tagger", ACCOUNT), "sqs:TagQueue", {"queueUrl": url, "tags": {"Cost": "a"}}
        )
        output = paste(fleet.run_hours(2)[0], "ignore")
        assert "path = 'Tags.Cost'\n+by = 'Tagger'" in output
        assert "covers all" not in output

    @pytest.mark.parametrize(
        ("address", "kinds"), [("192.0.2.21/32", ["notice"]), ("0.0.0.0/0", ["accepted", "notice"])]
    )
    def test_command_sends_one_receipt_unless_the_value_is_critical(
        self, fleet: CreationFleet, address: str, kinds: list[str]
    ) -> None:
        set_rule(fleet, "Migrations", address)
        alert = next(alert for alert in fleet.run() if alert["topic"] == "alerts")
        # A critical alert does not offer the command.
        paste({"text": f"driftwarden ignore {alert['leadingFinding']} --reason migration"}, "ignore")

        assert sorted(alert["kind"] for alert in fleet.run() if alert["topic"] == "alerts") == kinds
        digests = run_digest(fleet.account)
        assert [digest["updates"] for digest in digests] == [{"ignored": 1}] * (len(kinds) == 1)


@pytest.mark.parametrize("create", [WatchedStack, WatchedCloudFormationStack])
def test_guides_pause_works_for_a_listed_stack(
    monkeypatch: pytest.MonkeyPatch, create: type[WatchedStack]
) -> None:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    guide = (ROOT / "docs/guides/ignore-rules.md").read_text().partition("## Pause alerts")[2]
    rule = guide.partition("```toml\n")[2].partition("```")[0]
    stack = create(monkeypatch)
    stack.scan()
    stack.objects[stack.ignore_file] = rule.replace("2026", "2999").encode()
    assert [alert["kind"] for alert in stack.scan()] == ["notice"]

    stack.live["Queue"] = 60
    assert not stack.scan()
    stack.live["Ssh"] = 1
    assert [(alert["kind"], alert["severity"]) for alert in stack.scan()] == [("drift", "critical")]

    # A reader who leaves the example's date hides nothing.
    stack.objects[stack.ignore_file] = rule.encode()
    assert any("VisibilityTimeout" in alert["subject"] for alert in stack.scan())


def test_subject_of_an_end_quotes_the_title(monkeypatch: pytest.MonkeyPatch) -> None:
    stack = WatchedStack(monkeypatch)
    declared = stack.live["Queue"]
    stack.live["Queue"] = 60
    stack.scan()
    stack.live["Queue"] = declared
    (alert,) = stack.scan()
    assert (
        alert["subject"]
        == "INFO [ended] Shop us-east-1: resolved, was: VisibilityTimeout changed from 30 to 60 (Queue)"
    )
