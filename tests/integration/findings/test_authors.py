"""A tool's edits are quiet, with or without a rule. Anyone else's edits of the same properties alert."""

import json
import re
import shlex
from datetime import UTC, datetime, timedelta

import pytest

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.authors.recording import MAX_REVISIONS
from tests.support.memory.commands import run
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import MemoryFleet
from tests.support.memory.tool_estate import (
    MemoryAccount,
    build_policy,
    build_role,
    build_service,
    build_task_definition,
)
from tests.support.notifications.digests import read_full_digest, run_digest
from tests.support.scan.cloudtrail_records import (
    Record,
    build_function_update,
    build_record,
    build_role_session,
    build_service_update,
)
from tests.support.tables import table

RULE = b'[[ignore]]\ntype = "*"\npath = "*"\nby = "Release"\nreason = "pipeline"\n'
API = StackId(ACCOUNT, "us-east-1", "Api", SourceKind.CLOUDFORMATION)
NEVER = 10**6
DEPLOY = "cloudformation.amazonaws.com"


class Shop:
    """A fleet with hourly runs. Each edit is logged at once, or `late` by some minutes."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        monkeypatch.delenv("CHANGES_QUEUE")
        monkeypatch.setattr("driftwarden.cloudtrail.event_history.REQUEST_INTERVAL_SECONDS", 0)
        self.account = MemoryAccount(monkeypatch)
        self.account.deploy("Web", Service=build_service("web"), Role=build_role("web"))
        self.account.deploy(
            "Api", Function=("AWS::Lambda::Function", "api", {"Environment": {"Variables": {"GIT_SHA": "0"}}})
        )
        self.fleet = MemoryFleet(self.account, monkeypatch)
        self.fleet.fields = {"connections": {"hasGate": True}}
        self.run()

    def run(self, minutes: int = 60) -> str:
        """Wait, start a scheduled run, and return the text of its alerts."""
        alerts = self.fleet.run(minutes / 60, is_scheduled=True)
        self.fleet.wait(3 / 60)
        return "\n".join(f"{alert['subject']}\n{alert['text']}" for alert in alerts)

    def scan(self, minutes: int = 1) -> str:
        """Like `run`, but scan every stack, even if event history shows no write."""
        for key, body in list(self.account.objects.items()):
            if key.startswith("findings/"):
                self.account.objects[key] = json.dumps(json.loads(body) | {"revision": ""}).encode()
        return self.run(minutes)

    def read_digest(self) -> str:
        """Return all lines of the next digest."""
        digests = run_digest(self.account, datetime.now(UTC))
        self.fleet.receive_alerts()
        return "".join(read_full_digest(self.account, digest) for digest in digests)

    def release(self, revision: int, role: str = "Release", late: int = 0) -> None:
        self.account.get("Web", "Service")["TaskDefinition"] = build_task_definition("web", revision)
        self.log(build_service_update("web", taskDefinition=f"web:{revision}"), role, late)

    def register(self, revision: int, role: str = "Release", late: int = 0) -> None:
        response = {"taskDefinition": {"taskDefinitionArn": build_task_definition("web", revision)}}
        self.log(build_record("ecs", "RegisterTaskDefinition", {"family": "web"}, response), role, late)

    def scale(self, count: int, role: str = "Scheduler", late: int = 0) -> None:
        self.account.get("Web", "Service")["DesiredCount"] = count
        self.log(build_service_update("web", desiredCount=count), role, late)

    def set_variable(self, value: str, role: str = "Release", late: int = 0) -> None:
        self.account.get("Api", "Function")["Environment"] = {"Variables": {"GIT_SHA": value}}
        self.log(build_function_update("api"), role, late)

    def log(self, record: Record, role: str, late: int = 0) -> None:
        record |= {"userIdentity": build_role_session(role, ACCOUNT)}
        self.fleet.cloudtrail.log(record, timedelta(minutes=late))


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(monkeypatch)


def find_command(text: str, verb: str) -> list[str]:
    return shlex.split(re.findall(rf"driftwarden ({verb} .*)", text)[0])


class TestKnownTool:
    """These hold both for a tool that has had its alert, and for one that a rule names."""

    @pytest.fixture(autouse=True, params=["announced", "rule"])
    def _know_tool(self, shop: Shop, request: pytest.FixtureRequest) -> None:
        if request.param == "rule":
            shop.account.objects["ignore.toml"] = RULE
        for number in (2, 3):
            shop.release(number)
            shop.set_variable(str(number))
            shop.run()
        shop.run()

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("late", [0, 15])
    def test_its_releases_are_quiet(self, shop: Shop, late: int) -> None:
        shop.release(4, late=late)
        shop.set_variable("4", late=late)
        assert shop.scan() + shop.run() + shop.run(25 * 60) == ""

    @pytest.mark.sampled(1)
    def test_release_before_every_run_is_quiet_and_hides_no_other_writer(self, shop: Shop) -> None:
        for number in range(MAX_REVISIONS + 2):
            shop.set_variable(f"build-{number}")
            assert shop.run(57) == ""
        shop.set_variable("backdoor", "Intruder", late=15)
        assert shop.scan() == ""
        shop.set_variable("last")
        assert "role Intruder" in shop.run(50)

    @pytest.mark.sampled(1)
    def test_another_role_alerts_at_once(self, shop: Shop) -> None:
        shop.release(66, "Intruder")
        text = shop.run()
        assert "web:66" in text
        assert "(role Intruder)" in text

    @pytest.mark.sampled(1)
    def test_late_record_of_another_writer_prevents_hiding_a_variable(self, shop: Shop) -> None:
        shop.set_variable("4")
        shop.set_variable("backdoor.io", "Intruder", late=15)
        assert shop.scan() == ""
        text = shop.run()
        assert "backdoor.io" in text
        assert "Intruder" in text
        assert "Release" in text

    @pytest.mark.sampled(1)
    def test_value_that_a_release_replaces_during_the_wait_is_announced(self, shop: Shop) -> None:
        shop.release(66, "Intruder", late=15)
        assert shop.scan() == ""
        shop.release(4, late=15)
        assert "role Intruder" in shop.run()

    @pytest.mark.sampled(1)
    def test_release_on_top_of_another_roles_revision_alerts(self, shop: Shop) -> None:
        shop.release(66, "Intruder")
        shop.fleet.wait(1 / 60)
        shop.release(67)
        assert "Earlier write by role Intruder" in " ".join(shop.run().split())
        assert "earlier write by role Intruder" in " ".join(run("status").out.split())

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("late", [0, 15])
    def test_release_that_copies_a_revision_from_before_the_last_scan_alerts(
        self, shop: Shop, late: int
    ) -> None:
        shop.register(4, "Intruder")
        shop.fleet.wait(10 / 60)
        assert shop.scan() == ""
        shop.register(5, late=late)
        shop.release(5, late=late)
        assert "Earlier write by role Intruder" in " ".join((shop.scan() + shop.run()).split())

    @pytest.mark.sampled(1)
    def test_release_after_its_own_skipped_revision_is_quiet(self, shop: Shop) -> None:
        shop.register(4)
        shop.scan(10)
        shop.register(5)
        shop.release(5)
        assert shop.run() + shop.run() == ""

    @pytest.mark.sampled(1)
    def test_late_record_behind_a_replaced_release_alerts(self, shop: Shop) -> None:
        shop.release(66, "Intruder", late=15)
        shop.fleet.wait(1 / 60)
        shop.release(67)
        assert shop.scan(5) == ""
        shop.release(68)
        assert "role Intruder" in shop.run()

    @pytest.mark.sampled(1)
    def test_value_without_a_record_is_sent_by_the_next_run(self, shop: Shop) -> None:
        shop.release(66, late=NEVER)
        assert shop.scan() == ""
        assert "It is unknown who made the edit" in shop.run(50)

    @pytest.mark.sampled(1)
    def test_alert_does_not_wait_for_a_daily_run(self, shop: Shop) -> None:
        shop.fleet.fields["connections"]["scanIntervalMinutes"] = 24 * 60
        shop.release(66, late=15)
        assert "web:66" in shop.scan()

    @pytest.mark.sampled(1)
    def test_alert_does_not_wait_for_a_run_that_is_over_75_minutes_away(self, shop: Shop) -> None:
        shop.fleet.fields["connections"]["scanIntervalMinutes"] = 76
        shop.release(66, late=15)
        assert "web:66" in shop.scan()

    @pytest.mark.sampled(1)
    def test_late_record_of_the_same_value_alerts(self, shop: Shop) -> None:
        shop.release(4, "Intruder", late=15)
        shop.release(4)
        assert shop.scan() == ""
        text = shop.run()
        assert "Intruder" in text
        assert "Release" in text

    def test_secret_that_another_role_replaces_alerts(self, shop: Shop) -> None:
        variables = shop.account.get("Api", "Function")["Environment"]["Variables"]
        texts = []
        for number, role in enumerate(["Release"] * 4 + ["Intruder"]):
            variables["API_KEY"] = f"Blue7-Harbor-Quartz-9{number}"
            shop.log(build_function_update("api"), role)
            texts.append(shop.run())
        assert texts[-2] == ""
        assert "(role Intruder)" in texts[-1]
        assert "Harbor" not in str([texts, str(shop.account.objects), shop.read_digest()])

    @pytest.mark.sampled(1)
    def test_critical_value_always_alerts(self, shop: Shop) -> None:
        for number in range(3):
            policy = build_policy(Sid=f"S{number}", Principal={"AWS": "*"}, Action="sts:AssumeRole")
            shop.account.get("Web", "Role")["AssumeRolePolicyDocument"] = policy
            shop.log(build_record("iam", "UpdateAssumeRolePolicy", {"roleName": "web"}), "Release")
            text = shop.scan(60)
            assert text.startswith("CRITICAL [drift]")
            assert "--by" not in text
            assert "by job (role Release)" in " ".join(text.split())
        assert "by role Release" in shop.read_digest()


@pytest.mark.parametrize("was_updated", [False, True])
def test_first_scan_confirms_a_variable_only_in_a_new_stack(shop: Shop, was_updated: bool) -> None:
    """An update can keep a variable that someone added before it, and so can the tool's next release."""
    shop.account.objects["ignore.toml"] = RULE
    function = ("AWS::Lambda::Function", "jobs", {"MemorySize": 128})
    shop.account.deploy("Jobs", Function=function)
    if was_updated:
        shop.log(build_function_update("jobs"), "Intruder")
        shop.fleet.wait(1)
        shop.account.deploy("Jobs", Function=function, Role=build_role("jobs"))
    shop.fleet.wait(1)
    shop.account.get("Jobs", "Function")["Environment"] = {"Variables": {"PROXY": "on"}}
    shop.log(build_function_update("jobs"), "Release")
    assert ("PROXY" in shop.run() + shop.run()) is was_updated


@pytest.mark.parametrize("late", [0, 15])
def test_value_that_an_ignored_release_replaces_is_not_called_ignored(shop: Shop, late: int) -> None:
    shop.account.objects["ignore.toml"] = RULE
    shop.release(66, "Intruder")
    assert "web:66" in shop.run()
    shop.release(2, late=late)
    assert shop.scan() + shop.run(30) + shop.scan(60) == ""
    digest = shop.read_digest()
    assert "role Release overwrote the edit" in digest
    assert " ignored: " not in digest


def test_reminder_names_the_role_beside_the_session(shop: Shop) -> None:
    shop.account.objects["ignore.toml"] = b"[alerts]\nevery_scan = true\n"
    shop.release(66, "Intruder")
    shop.run()
    assert "by job (role intruder)" in shop.run().lower()


@pytest.mark.parametrize("late", [0, 15])
def test_first_release_after_a_new_rule_is_not_called_overwritten(shop: Shop, late: int) -> None:
    shop.release(2)
    shop.run()
    shop.account.objects["ignore.toml"] = RULE
    shop.release(3, late=late)
    text = shop.scan() + shop.run(30)
    assert re.findall(r"^\w+ \[(\w+)\]", text, re.MULTILINE) == ["notice"]
    assert " ignored: " in shop.read_digest()


def test_author_of_an_alert_that_did_not_wait_becomes_known(shop: Shop) -> None:
    shop.release(2, late=15)
    assert "not known yet" in shop.scan()
    assert shop.run(50) == ""
    shop.release(3)
    assert shop.run() == ""
    shop.release(66, late=NEVER)
    assert "web:66" in shop.scan() + shop.run(50)


@pytest.mark.parametrize("late", [0, 15])
def test_digest_names_the_author_that_a_severe_alert_could_not(shop: Shop, late: int) -> None:
    shop.scale(0, "Intruder", late)
    assert ("Intruder" in shop.scan()) is not bool(late)
    shop.scale(2, "Operator")
    assert "INFO [ended]" in shop.run(50)
    digests = run_digest(shop.account, datetime.now(UTC))
    assert len(digests) == bool(late)
    for digest in digests:
        assert digest["subject"].startswith("INFO [digest]")
        assert "by role Intruder, " in digest["text"]


def test_explain_tells_an_alert_from_a_line_in_the_digest(shop: Shop) -> None:
    for count, status in ((3, "last alerted"), (4, "queued for the digest")):
        shop.scale(count)
        shop.run()
        assert status in " ".join(
            run("explain", "Web", "Service", "--source=cloudformation", "--verbose").out.split()
        )


def test_late_record_of_a_new_author_alerts_although_the_value_was_queued(shop: Shop) -> None:
    shop.fleet.fields["connections"]["scanIntervalMinutes"] = 24 * 60
    shop.set_variable("2")
    assert shop.scan(30)
    shop.set_variable("3")
    shop.set_variable("backdoor", "Intruder", late=15)
    assert shop.scan() == ""
    assert "Intruder" in shop.scan(24 * 60)


def test_digest_below_is_announced_and_delays_only_less_severe_changes(shop: Shop) -> None:
    shop.account.objects["ignore.toml"] = b'[alerts]\ndigest_below = "high"\n'
    assert "digest_below, from low to high" in shop.run()
    shop.scale(1)
    assert shop.run() == ""
    assert "role Scheduler" in shop.read_digest()
    shop.scale(0)
    assert shop.run().startswith("HIGH [drift]")


@pytest.mark.parametrize("revision", [1, 2], ids=["undo", "overwrite"])
def test_author_is_forgotten_although_it_wrote_again_before_the_repair(shop: Shop, revision: int) -> None:
    shop.release(66, "Intruder")
    assert shop.run().startswith("HIGH")
    shop.release(67, "Intruder")
    shop.fleet.wait(1 / 60)
    shop.release(revision, "Operator")
    shop.run()
    shop.release(68, "Intruder")
    assert "web:68" in shop.run()


def test_hiding_a_high_finding_is_announced_although_its_last_change_was_queued(shop: Shop) -> None:
    for revision in (66, 67):
        shop.release(revision, "Intruder")
        shop.run()
    shop.account.objects["ignore.toml"] = RULE.replace(b'by = "Release"', b'stack = "Web"')
    assert "New rule in line" in shop.scan()
    assert " high ignored: " in shop.read_digest()


class TestValueThatWentDuringTheWait:
    @pytest.fixture(autouse=True)
    def _hold_value(self, shop: Shop) -> None:
        shop.set_variable("1")
        shop.run()
        shop.set_variable("Harbor", late=15)
        assert shop.scan() == ""

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("value", ["0", "2"], ids=["undone", "replaced"])
    def test_digest_shows_it(self, shop: Shop, value: str) -> None:
        shop.set_variable("0")
        shop.scan(30)
        shop.set_variable("lantern.io", late=15)
        assert shop.scan() == ""
        shop.set_variable(value)
        assert shop.scan(30) + shop.scan(30) == ""
        assert "lantern.io" in shop.read_digest()

    def test_deploy_removes_it_because_it_may_now_be_a_secret(self, shop: Shop) -> None:
        properties = {"Environment": {"Variables": {"GIT_SHA": "9"}}}
        shop.account.deploy("Api", Function=("AWS::Lambda::Function", "api", properties))
        shop.set_variable("2")
        text = shop.scan(30)
        histories = [body for key, body in shop.account.objects.items() if key.startswith("findings/")]
        assert "Harbor" not in str([text, histories, shop.read_digest()])


class TestWithRule:
    @pytest.fixture(autouse=True)
    def _hide_release(self, shop: Shop) -> None:
        shop.account.objects["ignore.toml"] = RULE + b'max_severity = "medium"\n'
        shop.run()
        shop.scale(3, "Release")
        assert shop.run() == ""

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("counts", [(4, 5, 6), (0, 2, 0, 2, 0)])
    def test_anyone_else_alerts_every_time_at_any_severity(self, shop: Shop, counts: tuple[int, ...]) -> None:
        for count in counts:
            shop.scale(count, "Intruder")
            assert "role Intruder" in shop.run()

    @pytest.mark.parametrize("late", [0, 15])
    def test_another_roles_undo_of_the_hidden_value_alerts_once(self, shop: Shop, late: int) -> None:
        shop.scale(2, "Intruder", late)
        text = shop.scan() + shop.run(30)
        assert text.startswith("MEDIUM [ended] Web us-east-1: undone: DesiredCount ")
        assert "role Intruder" in text
        assert shop.scan(60) == ""

    @pytest.mark.parametrize("late", [0, 15])
    def test_its_own_undo_stays_hidden(self, shop: Shop, late: int) -> None:
        shop.scale(2, "Release", late)
        assert shop.scan() + shop.run(30) + shop.read_digest() == ""

    @pytest.mark.sampled(2)
    @pytest.mark.parametrize("late", [0, 15])
    @table(
        "identity, agent, is_sent",
        {
            "intruder": (build_role_session("Intruder", ACCOUNT), "aws-cli/2.31", True),
            "intruder with CloudFormation's agent": (build_role_session("Intruder", ACCOUNT), DEPLOY, True),
            "CloudFormation": (
                build_role_session("Intruder", ACCOUNT) | {"invokedBy": DEPLOY},
                DEPLOY,
                False,
            ),
            "the rule's role": (build_role_session("Release", ACCOUNT), "aws-cli/2.31", False),
        },
    )
    def test_edit_that_is_undone_during_a_deploy(
        self, shop: Shop, identity: Record, agent: str, is_sent: bool, late: int
    ) -> None:
        for _ in range(2):
            stack = shop.account.api.stacks["Api"]
            stack.set_status("UPDATE_IN_PROGRESS")
            variables = shop.account.get("Api", "Function")["Environment"]["Variables"]
            variables["GIT_SHA"] = "1"
            record = build_function_update("api")
            shop.log(record, "", late)
            record |= {"userIdentity": identity, "userAgent": agent}
            shop.fleet.scan("Api", scheduledTime="2026-01-01T00:00:00Z")
            variables["GIT_SHA"] = "0"
            shop.fleet.wait(10 / 60)
            stack.set_status("UPDATE_COMPLETE")
            text = shop.scan() + shop.scan(60)
            assert (bool(text), "Intruder" in text) == (is_sent, is_sent)
        assert shop.scan(60) + shop.read_digest() == ""

    def test_deploy_over_the_hidden_value_stays_hidden(self, shop: Shop) -> None:
        kind, physical_id, declared = build_service("web")
        service = (kind, physical_id, declared | {"DesiredCount": 7})
        shop.account.deploy("Web", Service=service, Role=build_role("web"))
        assert shop.run() + shop.run() + shop.read_digest() == ""


class TestWithoutRule:
    @pytest.fixture(autouse=True)
    def _announce_scheduler(self, shop: Shop) -> None:
        texts = []
        for count in (1, 2, 1):
            shop.scale(count)
            texts.append(shop.run())
        assert list(map(bool, texts)) == [True, False, False]

    def test_further_changes_and_ends_are_in_the_digest(self, shop: Shop) -> None:
        for count in (2, 1, 2):
            shop.scale(count, late=15)
            assert shop.scan() + shop.run(50) == ""
        digest = shop.read_digest()
        assert "role Scheduler" in digest
        assert "DesiredCount" in digest

    def test_edit_that_returns_after_someone_else_undid_it_alerts(self, shop: Shop) -> None:
        shop.scale(2, "Operator")
        assert shop.run() == ""
        shop.scale(1)
        assert "[drift]" in shop.run()

    def test_run_that_a_person_starts_sends_a_known_authors_change(self, shop: Shop) -> None:
        shop.scale(3)
        assert [alert["kind"] for alert in shop.fleet.run()] == ["drift"]

    def test_scan_that_a_person_starts_sends_a_known_authors_change(self, shop: Shop) -> None:
        shop.fleet.fields["connections"]["alertsQueue"] = "alerts"
        shop.run()
        for count in (3, 4):  # The second waits, because its cause was just sent.
            shop.scale(count)
            shop.fleet.wait(1 / 60)
            shop.fleet.scan("Web")
            shop.fleet.wait(1 / 60)
        shop.fleet.wait(10 / 60)
        assert [alert["kind"] for alert in shop.fleet.receive_alerts()] == ["drift", "drift"]

    def test_higher_severity_alerts(self, shop: Shop) -> None:
        shop.scale(0)
        assert shop.run().startswith("HIGH [drift]")


class TestIgnoreCommand:
    @pytest.fixture
    def command(self, shop: Shop) -> list[str]:
        shop.set_variable("2")
        shop.run()
        shop.release(2)
        command = find_command(shop.run(), "ignore")
        assert command[2:4] == ["--by", "Release"]
        return command

    def test_command_writes_one_rule(self, shop: Shop, command: list[str]) -> None:
        assert run(*command, "--yes").out.count("solely to role Release.") == 1
        (rule,) = parse_rules(shop.account.objects["ignore.toml"].decode())
        assert (rule.stack, rule.logical_id, rule.path) == ("Web", "Service", ("TaskDefinition",))
        assert "already has" in run(*command, "--yes").out

    def test_stack_pattern_widens_the_rule(self, shop: Shop, command: list[str]) -> None:
        assert "must match" in run(*command, "--stack", "Api*", "--yes").err
        assert "Add --by" in run(*command[:2], "--stack", "W*", "--reason", "fine").err
        run(*command, "--stack", "W*", "--yes")
        assert b"stack = 'W*'" in shop.account.objects["ignore.toml"]

    def test_rule_has_the_severity_of_the_roles_value(self, shop: Shop) -> None:
        shop.scale(1)
        command = find_command(shop.run(), "ignore")
        shop.scale(0, "Intruder")
        assert shop.run().startswith("HIGH")
        assert "max_severity = 'medium'" in run(*command, "--yes").out

    def test_pasted_command_does_not_hide_the_roles_worse_value(self, shop: Shop) -> None:
        shop.scale(1)
        command = find_command(shop.run(), "ignore")
        shop.scale(0)
        worse = find_command(shop.run(), "ignore")
        result = run(*command, "--yes")
        assert "max_severity = 'medium'" in result.out
        assert "will not suppress the finding's current high value" in result.err
        assert "max_severity = 'high'" in run(*worse, "--yes").out

    def test_pasted_command_without_a_role_refuses_a_worse_value(self, shop: Shop) -> None:
        shop.scale(1, late=NEVER)
        command = find_command(run("explain", find_command(shop.scan(), "ui")[1]).out, "ignore")
        shop.scale(0, "Intruder")
        shop.run()
        assert "The finding is now high, not medium, so" in run(*command, "--yes").err
        assert "ignore.toml" not in shop.account.objects

    @pytest.mark.parametrize("late", [0, NEVER], ids=["role", "no role"])
    def test_pasted_command_hides_a_finding_that_an_override_lowers(self, shop: Shop, late: int) -> None:
        override = '[[severity]]\ntype = "*"\npath = "DesiredCount"\nlevel = "medium"\nreason = "staging"\n'
        shop.account.objects["ignore.toml"] = override.encode()
        shop.scale(0, late=late)
        command = find_command(run("explain", find_command(shop.scan(), "ui")[1]).out, "ignore")
        assert "medium" in command
        assert "max_severity = 'high'" in run(*command, "--yes").out

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(("role", "is_offered"), [("Scheduler", True), ("Intruder", False)])
    def test_only_the_role_of_a_rule_is_offered(self, shop: Shop, role: str, is_offered: bool) -> None:
        shop.scale(1)
        command = find_command(shop.run(), "ignore")
        run(*command, "--yes")
        shop.scan()
        shop.scale(0, role)
        text = shop.run()
        assert "or accept: driftwarden ui" in text
        assert ("driftwarden ignore" in text) is is_offered
        if not is_offered:
            details = run("explain", command[1], "--verbose").out
            assert "driftwarden ignore" not in details
            assert "[[ignore]]" not in details

    def test_pasted_command_does_not_trust_a_later_writer(self, shop: Shop, command: list[str]) -> None:
        shop.release(66, "Intruder")
        shop.run()
        assert "role Intruder" in run(*command, "--yes").err
        shop.scan()
        assert command[1] in run("status").out
        assert run("drift", "Web", "--source", "cloudformation").status == 1

    def test_status_and_drift_agree_with_the_scanner(self, shop: Shop, command: list[str]) -> None:
        run(*command, "--yes")
        shop.scan()
        assert command[1] not in run("status").out
        shop.release(3)
        assert run("drift", "Web", "--source", "cloudformation").status == 0

    def test_only_a_revert_by_id_changes_the_path(self, shop: Shop, command: list[str]) -> None:
        finding_id = compute_finding_id(API, "Function", "Environment.Variables.GIT_SHA")
        run("ignore", finding_id, *command[2:], "--yes")
        revert = ("drift", "Api", "--source", "cloudformation", "--revert", "--dry-run")
        assert "1 resource" not in run(*revert).out.partition("plan")[2]
        by_id = run(*revert, "--only", finding_id).out
        assert "1 resource" in by_id.partition("plan")[2]
        assert "KEPT" not in by_id
        shop.set_variable("3")
        assert "KEPT" in run(*revert).out

    def test_withdrawn_rule_opens_the_finding_again(self, shop: Shop, command: list[str]) -> None:
        run(*command, "--yes")
        shop.scan()
        run("ignore", command[1], "--withdraw", "--yes")
        assert "Removed rule" in shop.run()
        assert command[1] in shop.read_digest()

    def test_explain_offers_the_role_too(self, command: list[str]) -> None:
        assert find_command(run("explain", command[1]).out, "ignore")[:4] == command[:4]

    def test_preview_of_accept_names_the_author(self, command: list[str]) -> None:
        assert (
            "CloudTrail attributes this change solely to role Release"
            in run("accept", command[1], "--reason", "fine", "--yes").out
        )

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(
        "role", ["Release*", "AWSReservedSSO_Ops_1a", f"arn:aws:iam::{ACCOUNT}:user/ann"]
    )
    def test_anything_but_a_tools_role_is_refused(self, shop: Shop, command: list[str], role: str) -> None:
        assert "--by: " in run("ignore", command[1], "--by", role, "--yes").err
        assert "ignore.toml" not in shop.account.objects
