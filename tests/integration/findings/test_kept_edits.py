"""Several principals write one policy or list in turn. Each is remembered while their part is live."""

import csv
import io
import json
from datetime import timedelta
from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.findings.model.history import FindingHistory
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import MemoryAccount
from tests.support.scan.cloudtrail_records import build_function_update, build_record, build_role_session
from tests.support.tables import table

RULE = '[[ignore]]\ntype = "*"\npath = "*"\nby = "{}"\nreason = "releases"\n'
RELEASE = build_role_session("Release", ACCOUNT)
TENANTS = build_role_session("Tenants", ACCOUNT)
TOM, MALLORY = (
    {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/{name}", "userName": name}
    for name in ("tom", "mallory")
)
FOREIGN = {"Effect": "Allow", "Principal": {"AWS": "999988887777"}, "Action": "sts:AssumeRole"}
DENY = {"Effect": "Deny", "Principal": "*", "Action": "sts:TagSession"}
SECRET = "planted-Xq7-Quartz-91"
ANN = f"arn:aws:iam::{ACCOUNT}:user/ann"


def trust(*services: str) -> dict[str, Any]:
    names = [f"{service}.amazonaws.com" for service in services]
    return {"Effect": "Allow", "Principal": {"Service": names}, "Action": "sts:AssumeRole"}


def build_document(*statements: dict[str, Any]) -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": [trust("lambda"), *statements]}


class Shop:
    """A role and a function in an hourly fleet. CloudTrail is 15 minutes late."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("DRIFTWARDEN_REPORTS_BUCKET", "reports")
        self.account = MemoryAccount(monkeypatch)
        self.fleet = CloudTrailFleet(self.account, monkeypatch, has_events=False)
        self._releases = 0
        self.deploy()
        self.run()

    def deploy(self, *statements: dict[str, Any]) -> None:
        """Update the stack, which overwrites both resources."""
        self._releases += 1
        variables = {"API_KEY": "made-up-key-AAAA1111bbbb2222", "RELEASE": "1"}
        function = {"Timeout": self._releases, "Environment": {"Variables": variables}}
        function["VpcConfig"] = {"SecurityGroupIds": ["sg-0000000a"], "SubnetIds": ["subnet-0000000a"]}
        role = {"AssumeRolePolicyDocument": build_document(*statements)}
        role["AssumeRolePolicyDocument"]["Id"] = str(self._releases)
        self.fleet.wait(0.01)
        self.account.deploy(
            "Shop", Role=("AWS::IAM::Role", "app", role), Worker=("AWS::Lambda::Function", "worker", function)
        )

    def trust_roles(self, *roles: str) -> None:
        self.account.objects["ignore.toml"] = "".join(map(RULE.format, roles)).encode()

    def write(self, caller: dict[str, Any] | None, *statements: dict[str, Any]) -> None:
        document = build_document(*statements) | {"Id": str(self._releases)}
        self.account.get("Shop", "Role")["AssumeRolePolicyDocument"] = document
        request = {"roleName": "app", "policyDocument": json.dumps(document)}
        if caller:
            self.log(caller, build_record("iam", "UpdateAssumeRolePolicy", request))

    def set_groups(self, caller: dict[str, Any], *groups: str) -> None:
        self.account.get("Shop", "Worker")["VpcConfig"]["SecurityGroupIds"] = list(groups)
        config = {"securityGroupIds": list(groups), "subnetIds": ["subnet-0000000a"]}
        self.log(caller, build_function_update("worker", vpcConfig=config))

    def set_variables(self, caller: dict[str, Any], **values: str) -> None:
        self.account.get("Shop", "Worker")["Environment"]["Variables"] |= values
        self.log(caller, build_function_update("worker"))

    def log(self, caller: dict[str, Any], record: dict[str, Any]) -> None:
        self.fleet.wait(0.05)
        self.fleet.log_write(record | {"userIdentity": caller})

    def run(self, *hours: float) -> list[Alert]:
        alerts = [alert for wait in hours or (1, 1) for alert in self.fleet.run(wait, is_scheduled=True)]
        assert SECRET not in json.dumps(alerts) + str(self.account.objects)
        return [alert for alert in alerts if not alert.get("ignoreFile")]

    @property
    def history(self) -> FindingHistory:
        (body,) = (body for key, body in self.account.objects.items() if key.startswith("findings/"))
        return FindingHistory.parse(body)

    def respond(self, verb: str, *options: str) -> None:
        """Run `accept` or `ignore` as Ann, on the only finding."""
        history = self.history
        (finding,) = (*history.open_findings, *history.suppressed)
        self.fleet.wait(0.05)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Clients, "caller_arn", ANN)
            arguments = (history.get_id(finding), *options, "--yes", "--control-bucket", "control")
            result = invoke_cli_without_capsys(verb, *arguments)
        assert result.status == 0, result.output

    def export(self, *options: str) -> list[dict[str, str]]:
        result = invoke_cli_without_capsys("history", "--format", "csv", *options)
        return list(csv.DictReader(io.StringIO(result.out.removeprefix("\ufeff"))))


def find_advice(alert: Alert) -> str:
    return next(step for step in alert["nextSteps"] if "revoke" in step)


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(monkeypatch)


class TestRuleWithBy:
    @table(
        "roles, first, alert_count",
        {
            "both have a rule": (("Release", "Tenants"), TENANTS, 0),
            "one has no rule": (("Release",), TENANTS, 1),
            "a person": (("Release", "Tenants", "mallory"), MALLORY, 1),
            "a person's session": (
                ("Release", "Tenants"),
                build_role_session("Tenants", ACCOUNT, "a@b.io"),
                1,
            ),
        },
    )
    def test_two_writers_between_two_scans(
        self, shop: Shop, roles: Any, first: Any, alert_count: int
    ) -> None:
        shop.trust_roles(*roles)
        shop.write(first, trust("ec2"))
        shop.write(RELEASE, trust("ec2"), trust("ecs"))
        assert len(shop.run(1, 1, 25)) == alert_count

    def test_value_of_two_roles_alerts_once_either_loses_its_rule(self, shop: Shop) -> None:
        shop.trust_roles("Release", "Tenants")
        shop.write(TENANTS, trust("ec2"))
        shop.write(RELEASE, trust("ec2"), trust("ecs"))
        assert shop.run() == []
        shop.trust_roles("Release")
        shop.run(1, 25)
        assert len(shop.history.open_findings) == 1

    @pytest.mark.parametrize("caller", [MALLORY, None], ids=["known", "unknown"])
    def test_rule_applies_again_once_the_kept_statement_is_gone(self, shop: Shop, caller: Any) -> None:
        shop.trust_roles("Release")
        shop.write(caller, trust("ec2"))
        shop.run(25, 1)
        shop.write(RELEASE, trust("ec2", "glue"))  # It merges the statements.
        assert shop.run() == [], "the kept statement has already alerted"
        (finding,) = shop.history.open_findings
        assert finding.attribution.earlier_writers == (("mallory",) if caller else ("someone unknown",))
        assert finding.tool_role == ""

        shop.write(RELEASE, trust("glue"))
        shop.run()
        assert shop.history.open_findings == []

    def test_more_severe_rewrite_alerts_and_says_why_the_rule_does_not_apply(self, shop: Shop) -> None:
        shop.trust_roles("Release")
        shop.write(TOM, DENY)
        assert shop.run()
        shop.write(RELEASE, DENY, trust("glue"))
        (alert,) = shop.run()
        assert "a part that someone else added" in " ".join(alert["text"].split())

    def test_another_role_that_keeps_a_reported_statement_alerts(self, shop: Shop) -> None:
        shop.write(TOM, trust("ec2"))
        shop.run()
        shop.write(RELEASE, trust("ec2"), trust("glue"))
        assert len(shop.run()) == 1

    def test_writer_is_found_if_the_rewrite_comes_before_their_record(self, shop: Shop) -> None:
        shop.trust_roles("Release")
        shop.write(MALLORY, trust("ec2"))
        shop.fleet.record_writes(iam="TagRole")
        shop.run(0.01)
        shop.write(RELEASE, trust("ec2"), trust("glue"))
        shop.fleet.record_writes(iam="TagRole")
        shop.run(0.01, 1, 1)
        (finding,) = shop.history.open_findings
        assert finding.attribution.earlier_writers == ("mallory",)

    def test_person_is_not_charged_with_the_roles_statement(self, shop: Shop) -> None:
        shop.trust_roles("Release")
        shop.write(RELEASE, trust("glue"))
        shop.write(TOM, trust("glue"), trust("ec2"))
        assert shop.run()
        shop.write(RELEASE, trust("glue"), trust("ecs"))
        shop.run()
        assert shop.history.open_findings == []

    def test_two_trusted_roles_share_a_policy(self, shop: Shop) -> None:
        shop.trust_roles("Release", "Tenants")
        shop.write(RELEASE, trust("glue"))
        alerts = shop.run()
        shop.write(build_role_session("Tenants", ACCOUNT), trust("glue"), trust("ecs"))
        assert alerts + shop.run() == []

    @pytest.mark.parametrize("is_scanned", [True, False])
    def test_accepted_statement_is_no_ones(self, shop: Shop, is_scanned: bool) -> None:
        shop.trust_roles("Release")
        shop.write(TOM, trust("ec2"))
        shop.run()
        shop.respond("accept", "--reason", "needed")
        if is_scanned:
            shop.run(25)
        for services in (("glue",), ("glue", "ecs")):
            shop.write(RELEASE, trust("ec2"), trust(*services))
            shop.run()
            assert shop.history.open_findings == []

    @pytest.mark.parametrize(("kept", "is_open"), [(["sg-00000bad"], True), ([], False)])
    def test_list_element_is_remembered(self, shop: Shop, kept: list[str], is_open: bool) -> None:
        shop.trust_roles("Release")
        shop.set_groups(MALLORY, "sg-0000000b", "sg-00000bad")
        shop.run()
        shop.set_groups(RELEASE, "sg-0000000c", *kept)
        shop.run()
        assert bool(shop.history.open_findings) == is_open


class TestAdvice:
    def test_earlier_session_of_a_shared_role_is_the_one_to_revoke(self, shop: Shop) -> None:
        mallory, bob = (build_role_session("Admin", ACCOUNT, name) for name in ("mallory", "bob"))
        shop.write(mallory, FOREIGN)
        shop.write(bob, FOREIGN, trust("ec2"))
        (alert,) = shop.run()
        assert "mallory" in find_advice(alert)
        assert "bob" not in find_advice(alert)
        (row,) = shop.export("--search", "by:mallory")
        assert "mallory" in row["otherAuthors"]

    def test_later_editor_of_an_exposed_policy_is_not_the_one_to_revoke(self, shop: Shop) -> None:
        shop.write(MALLORY, FOREIGN)
        shop.run()
        shop.write(TOM, FOREIGN, trust("ec2"))
        (alert,) = shop.run()
        assert "mallory" in find_advice(alert)
        assert "tom" not in find_advice(alert)
        assert "ec2.amazonaws.com may now assume" in alert["subject"]

    def test_old_hotfix_is_not_the_one_to_revoke(self, shop: Shop) -> None:
        shop.write(TOM, trust("ec2"))
        shop.run()
        shop.write(MALLORY, trust("ec2"), FOREIGN)
        (alert,) = shop.run()
        assert "mallory" in find_advice(alert)
        assert "tom" not in find_advice(alert)

    def test_author_is_probable_while_an_earlier_record_can_be_late(
        self, shop: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("tests.support.memory.cloudtrail_fleet.HISTORY_DELAY", timedelta(0))
        shop.write(TOM, FOREIGN)
        for hours, summary in ((0.1, "probably tom"), (25, "tom")):
            shop.run(hours)
            assert shop.history.open_findings[0].attribution.who.summary == summary


def test_second_alert_names_the_new_statement(shop: Shop) -> None:
    shop.write(TOM, trust("ec2"))
    shop.run()
    shop.write(TOM, trust("ec2"), trust("glue"))
    (alert,) = shop.run()
    assert "glue" in alert["subject"]
    shop.run(25)
    assert "glue" in shop.history.open_findings[0].summary.title


class TestLosses:
    @pytest.mark.parametrize("has_rule", [False, True])
    def test_update_that_restores_a_rotated_key_alerts(self, shop: Shop, has_rule: bool) -> None:
        if has_rule:
            shop.trust_roles("Release")
        shop.set_variables(RELEASE, API_KEY=SECRET, RELEASE="2", NEW_TOKEN=SECRET)
        shop.run()
        shop.deploy()
        (alert,) = shop.run()
        assert [entry["path"] for entry in alert["closed"]] == ["Environment.Variables.API_KEY"]
        assert "old credential" in " ".join(alert["text"].split())

    @pytest.mark.parametrize(
        ("edited", "deployed", "is_lost"),
        [
            ([DENY], [], True),
            ([DENY, trust("ec2")], [trust("ec2")], True),
            ([DENY, FOREIGN], [], True),
            ([DENY, trust("ec2")], [DENY], False),
            ([trust("ec2")], [], False),
        ],
    )
    def test_update_that_removes_an_accepted_deny_alerts(
        self, shop: Shop, edited: list[Any], deployed: list[Any], is_lost: bool
    ) -> None:
        shop.write(RELEASE, DENY)
        shop.run()
        shop.respond("accept", "--reason", "hardening")
        shop.run(25)
        shop.write(RELEASE, *edited)
        shop.run()
        shop.deploy(*deployed)
        subjects = [alert["subject"] for alert in shop.run()]
        assert any("accepted Deny" in subject for subject in subjects) == is_lost


class TestHistory:
    @pytest.mark.parametrize("verb", ["accept", "ignore"])
    def test_withdrawal_names_its_caller(self, shop: Shop, verb: str) -> None:
        shop.write(TOM, trust("ec2"))
        shop.run()
        shop.respond(verb, "--reason", "needed")
        shop.run(25)
        shop.respond(verb, "--withdraw")
        shop.run(25)
        (row,) = shop.export()
        assert f"withdrawn by {ANN} (self-reported)" in row["timeline"]

    def test_live_edit_is_listed_after_its_events_have_expired(self, shop: Shop) -> None:
        shop.write(TOM, trust("ec2"))
        shop.run()
        for key in [key for key in shop.account.objects if key.startswith("events/")]:
            del shop.account.objects[key]
        (row,) = shop.export()
        assert (row["logicalId"], row["state"]) == ("Role", "open")
        assert "tom" in row["author"]


def test_statement_from_before_the_first_scan_is_not_charged_to_automation(shop: Shop) -> None:
    for key in [key for key in shop.account.objects if key.startswith(("findings/", "snapshots/"))]:
        del shop.account.objects[key]
    shop.write(None, FOREIGN)
    shop.run()
    for services in (["ec2"], ["ec2", "ecs"]):
        shop.write(RELEASE, FOREIGN, trust(*services))
        shop.run()
        assert shop.history.open_findings[0].status.earlier_writers == ("someone unknown",)

    shop.write(RELEASE, trust("ec2", "ecs"))
    shop.run()
    assert shop.history.open_findings[0].status.earlier_writers == ()


def test_masked_element_is_not_charged_to_automation(shop: Shop) -> None:
    masked = f"ghp_{'Xq7Quartz91a' * 3}"
    shop.set_groups(MALLORY, "sg-0000000a", masked)
    shop.run()
    shop.set_groups(RELEASE, "sg-0000000a", masked, "sg-0000000b")
    shop.run()
    assert masked not in str(shop.account.objects)
    assert shop.history.open_findings[0].status.earlier_writers == ("mallory",)
