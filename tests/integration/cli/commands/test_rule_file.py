"""The rule file at run time: exclusions, alert settings, an invalid file, and the commands that edit it."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import StateError
from driftwarden.core.rules.authors import remove_authors
from driftwarden.core.rules.exclusions import drop_expired
from driftwarden.core.rules.rule_file import parse_rule_file
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.deployment.lookup import StackScanTarget
from driftwarden.state.control import ControlStore
from driftwarden.storage.s3 import ReportBucket
from tests.support.cli.printed_commands import find_command
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.commands import run
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import EVERY_SCAN, PUBLIC, RULE, STACKS, Shops, fleet, new_fleet, summarize
from tests.support.memory.watched_stack import (
    IGNORE_FILE,
    IGNORE_GROUP,
    WatchedCloudFormationStack,
    WatchedStack,
)
from tests.support.notifications.digests import run_digest, write_status_page

__all__ = ["fleet", "new_fleet"]

FILE = "ignore.toml"


def exclude(stack: str, **patterns: str) -> bytes:
    lines = "".join(f'{key} = "{value}"\n' for key, value in {"stack": stack, **patterns}.items())
    return f'[[exclude]]\n{lines}reason = "being migrated"\n'.encode()


def load_status() -> Any:
    return json.loads(run("status", "--json").out)


def list_findings() -> dict[str, Any]:
    """Return the first open finding of each stack."""
    return {row["stack"]: row["findings"][0] for row in load_status()["stacks"] if row.get("findings")}


def list_messages(alerts: list[Any]) -> list[str]:
    return [notice["message"] for alert in alerts for notice in alert.get("notices", ())]


class TestExclusions:
    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(
        ("pattern", "level"), [("Shop0", "critical"), ("Shop[1-3]", "high"), ("*", "critical")]
    )
    def test_announced_once_with_the_worst_finding(self, fleet: Shops, pattern: str, level: str) -> None:
        fleet.edit("Shop0", Policy=PUBLIC)
        fleet.edit("Shop1", VisibilityTimeout=5)
        fleet.run()
        fleet.account.objects[FILE] = exclude(pattern)
        assert fleet.send_event("Shop5", "Queue") == [], "a scanner cannot rate an exclusion"
        assert summarize(fleet.run() + fleet.run()) == [("notice", level, 0)]

    def test_name_that_reads_like_other_patterns_does_not_announce_them(self, fleet: Shops) -> None:
        for body in (exclude("Shop0 in us-east-1"), exclude("Shop0", region="us-east-1")):
            fleet.account.objects[FILE] = body
            assert summarize(fleet.run()) == [("notice", "high", 0)]

    def test_second_fleet_does_not_repeat_it(self, fleet: Shops) -> None:
        fleet.account.objects[FILE] = exclude("Shop0")
        assert len(fleet.run()) == 1
        fleet.table["name"] = "second"
        assert (fleet.run(), fleet.account.response["totals"]["stacks"]) == ([], len(STACKS) - 1)

    def test_stops_scans_and_digests_and_keeps_ages(self, fleet: Shops) -> None:
        fleet.edit("Shop0", Policy=PUBLIC)
        fleet.run()
        before = list_findings()["Shop0"]
        fleet.account.objects[FILE] = exclude("Shop0")
        fleet.run()
        members = json.loads(fleet.account.objects["fleets/all/inventory.json"])["members"]
        assert [member["stack"] for member in members] == STACKS[1:], "only these get event scans"
        assert fleet.run(25, is_scheduled=True) + run_digest(fleet.account) == []
        status = load_status()
        assert (status["exclusions"], status["unwatched"]) == (
            [{"stack": "Shop0", "reason": "being migrated", "addedBy": "an unknown author"}],
            [],
        )
        assert "Excluded: Shop0, added by an unknown author (being migrated)" in run("status").out
        assert "being migrated" in write_status_page(fleet.account)
        del fleet.account.objects[FILE]
        assert [alert["severity"] for alert in fleet.run() + run_digest(fleet.account)] == ["low", "critical"]
        assert list_findings()["Shop0"]["firstSeen"] == before["firstSeen"]

    def test_status_shows_the_open_findings_as_unchecked(self, fleet: Shops) -> None:
        fleet.edit("Shop0", VisibilityTimeout=5)
        fleet.run()
        finding = list_findings()["Shop0"]
        fleet.account.objects[FILE] = exclude("Shop[01]")
        fleet.run(24 * 40)
        status = load_status()
        rows = {row["stack"]: row for row in status["stacks"]}
        assert rows["Shop0"]["findings"] == [finding | {"state": "unknown"}]
        assert (rows["Shop0"]["isExcluded"], rows["Shop0"]["levels"]) == (True, {"medium": 1})
        assert ("Shop1" in rows, status["totals"]["notScanned"]) == (False, 0)
        for names in ((), ("Shop0",)):
            text = run("status", *names).out
            assert (text.count(finding["id"]), text.count("could not check whether")) == (1, 1)
            assert f"is excluded, and was last scanned {rows['Shop0']['updatedAt'][:10]}" in text
        assert "Its stack is excluded" in run("status", "--format", "html").out
        assert "Excluded: Shop[01]" in run("status", "Shop1").out

    def test_status_does_not_call_an_unreadable_history_clean(self, fleet: Shops) -> None:
        fleet.account.objects[FILE] = exclude("Shop0")
        fleet.run()
        fleet.account.objects |= {key: b"{" for key in fleet.account.objects if "Shop0" in key}
        assert "unreadable" in run("status", "Shop0").out

    def test_applies_until_the_end_of_its_last_day(self) -> None:
        exclusions = parse_rule_file(
            exclude("Shop0") + b"expires = 2030-01-31", FILE, SourceKind.CLOUDFORMATION
        ).exclusions
        midnight = datetime(2030, 2, 1, tzinfo=UTC)
        assert drop_expired(exclusions, midnight - timedelta(seconds=1)) == [*exclusions]
        assert drop_expired(exclusions, midnight) == []

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("obstacle", ["", "record is not writable", "file is lost"])
    def test_stack_is_watched_again_after_the_last_day(self, fleet: Shops, obstacle: str) -> None:
        last_day = str(datetime.now(UTC).date() + timedelta(days=2))
        fleet.account.objects[FILE] = exclude("Shop0", expires=last_day)
        fleet.edit("Shop0", Policy=PUBLIC)
        assert summarize(fleet.run(is_scheduled=True)) == [("notice", "high", 0)]
        assert f"Excluded: Shop0 until {last_day}" in run("status").out
        assert f"Shop0 until {last_day}" in write_status_page(fleet.account)
        if obstacle == "file is lost":
            fleet.account.objects[FILE] = b"[[exclude"
            fleet.account.versions.clear()
        elif obstacle:
            fleet.account.fault = "PutObject rules/"
        alerts = fleet.run(24 * 4, is_scheduled=True)
        assert ("drift", "critical", 1) in summarize(alerts)
        assert obstacle or list_messages(alerts) == [f"Ended exclusion: Shop0 until {last_day}"]
        assert "Excluded" not in run("status").out

    @pytest.mark.release
    def test_only_a_later_last_day_is_announced(self, fleet: Shops) -> None:
        def until(year: int) -> bytes:
            return exclude("Shop0", expires=f"{year}-01-31")

        for body, expected in [
            (until(2020), []),
            (until(2991), [("high", "New")]),
            (until(2992), [("high", "Extended")]),
            (until(2991), []),
            (until(2992) + until(2991), [("high", "Extended")]),
            (exclude("Shop0") + until(2991), [("high", "Extended")]),
        ]:
            fleet.account.objects[FILE] = body
            assert [(a["severity"], list_messages([a])[0].split()[0]) for a in fleet.run()] == expected

    def test_edit_during_an_exclusion_alerts_in_the_run_after_it(self, fleet: Shops) -> None:
        fleet.account.objects[FILE] = exclude("*")
        fleet.edit("Shop0", Policy=PUBLIC)
        fleet.record_writes(sqs="SetQueueAttributes")
        fleet.run(is_scheduled=True)
        fleet.run(is_scheduled=True)
        del fleet.account.objects[FILE]
        assert summarize(fleet.run(is_scheduled=True)) == [("notice", "low", 0), ("drift", "critical", 1)]

    def test_exclusion_between_two_runs_hides_nothing(self, fleet: Shops) -> None:
        fleet.account.objects[FILE] = exclude("Shop0")
        fleet.edit("Shop0", Policy=PUBLIC)
        assert summarize(fleet.send_event("Shop0", "Queue")) == [("drift", "critical", 1)]

    def test_exclusion_that_cannot_be_recorded_does_not_apply(self, fleet: Shops) -> None:
        fleet.account.objects[FILE], fleet.account.fault = exclude("*"), "PutObject rules/"
        fleet.edit("Shop0", Policy=PUBLIC)
        assert summarize(fleet.run()) == [("drift", "critical", 1)]

    def test_deleted_stack_is_reported_only_when_its_exclusion_ends(self, fleet: Shops) -> None:
        fleet.account.objects[FILE] = exclude("Shop0")
        fleet.run()
        del fleet.account.api.stacks["Shop0"]
        assert fleet.run() == []
        del fleet.account.objects[FILE]
        assert [alert["kind"] for alert in fleet.run()] == ["notice", "destroyed"]

    @pytest.mark.parametrize(
        ("patterns", "excluded"),
        [
            ({"account": ACCOUNT, "region": "us-*"}, 1),
            ({"account": "222233334444"}, 0),
            ({"region": "eu-*"}, 0),
        ],
    )
    def test_account_and_region(self, new_fleet: Shops, patterns: dict[str, str], excluded: int) -> None:
        new_fleet.account.objects[FILE] = exclude("Shop0", **patterns)
        assert summarize(new_fleet.run()) == [("notice", "high", 0)]
        assert new_fleet.account.response["totals"]["stacks"] == len(STACKS) - excluded

    def test_listed_stack_is_still_scanned(self, fleet: Shops) -> None:
        fleet.account.objects[FILE] = exclude("*")
        fleet.run()
        fleet.edit("Shop0", Policy=PUBLIC)
        assert summarize(fleet.account.scan("Shop0")) == [("drift", "critical", 1)]

    def test_secret_in_the_reason_is_neither_sent_nor_stored(
        self, fleet: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", secret := "planted-secret-" * 3)
        fleet.account.objects[FILE] = exclude("Shop0").replace(b"migrated", secret.encode())
        alerts = fleet.run()
        del fleet.account.objects[FILE]
        assert alerts and secret not in repr((alerts, fleet.account.objects))


def test_removed_rule_reopens_its_findings_in_the_next_run(fleet: Shops) -> None:
    fleet.account.objects[FILE] = RULE
    fleet.subscribe("Shop0", "Shop1")
    fleet.run()
    fleet.account.replace_object(FILE, None)
    assert summarize(fleet.run(0.01, is_scheduled=True)) == [("notice", "low", 0), ("drift", "critical", 2)]


class TestInvalidFile:
    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("has_versions", [True, False])
    def test_one_alert_and_nothing_reopens(self, fleet: Shops, has_versions: bool) -> None:
        fleet.subscribe("Shop2")
        fleet.run()
        fleet.subscribe(*STACKS)
        fleet.account.objects[FILE] = RULE + exclude("Shop0")
        fleet.edit("Shop0", Policy=PUBLIC)
        fleet.run()
        fleet.account.replace_object(FILE, RULE + b"expires = 3\n")
        if not has_versions:
            fleet.account.versions.clear()
        (alert,) = fleet.send_event("Shop1", "Logs") + fleet.run() + fleet.run()
        assert alert["subject"] == "HIGH [notice] rule file: the stored file is invalid"
        assert "ignore.toml:5" in alert["text"]
        assert ("stays in force" in alert["text"]) is has_versions
        fleet.subscribe("Shop1", destination="arn:aws:logs:us-east-1:999988887777:destination:copy")
        assert [alert["kind"] for alert in fleet.run()] == ["accepted" if has_versions else "drift"]

    def test_rules_of_a_deleted_file_do_not_return(self, stack: WatchedStack) -> None:
        for body in (IGNORE_GROUP, None, b"[[ignore"):
            stack.replace_object(IGNORE_FILE, body)
        stack.live["Ssh"] = 1
        assert [alert["kind"] for alert in stack.scan()] == ["notice", "drift"]

    def test_revert_keeps_what_the_last_valid_version_ignores(self, stack: WatchedStack) -> None:
        rule = b'[[ignore]]\nlogical_id = "Queue"\npath = "*"\nreason = "tuned"\n'
        for body in (rule, b"\xff", rule + exclude("Shop")):
            stack.replace_object(IGNORE_FILE, body)
        stack.live["Queue"] = 5
        result = invoke_cli_without_capsys("drift", "Shop", "--revert", "--yes")
        assert "stays in force" in result.err and "ignore.toml:5: exclude: not allowed" in result.err
        assert result.status == 0 and "othing to revert" in result.output
        stack.versions.clear()
        result = invoke_cli_without_capsys("drift", "Shop", "--revert", "--yes")
        assert result.status == 1 and "reverts are refused" in result.err


def test_alert_settings_are_announced_by_what_they_make_quieter(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    stack.objects[FILE] = EVERY_SCAN
    assert stack.scan() == []
    for body, level, text in [
        (b"", "high", "no longer alert on every scan"),
        (b'[alerts]\ndigest_below = "high"', "medium", "from low to high"),
        (b"", "low", "from high to low"),
        (
            b'[alerts.routine_deletions]\n"111122223333/pr-*" = "*"',
            "high",
            "send deletions of stack pr-* in account 111122223333 by anyone only in the digest",
        ),
        (b"", "low", "Removed routine deletion: send deletions of stack pr-*"),
    ]:
        stack.objects[FILE] = body
        (alert,) = stack.scan() + stack.scan()
        assert alert["severity"] == level
        assert text in list_messages([alert])[0]


class TestRulesCommands:
    @pytest.fixture
    def file(self, new_fleet: Shops, tmp_path: Path) -> Path:
        new_fleet.account.objects[FILE] = b"# ours\n" + RULE
        (path := tmp_path / FILE).write_bytes(run("rules", "show").out.encode() + exclude("Shop0"))
        return path

    def test_store_shows_the_change_and_keeps_comments(self, new_fleet: Shops, file: Path) -> None:
        assert '+stack = "Shop0"' in run("rules", "store", file).out
        assert remove_authors(new_fleet.account.objects[FILE]) == b"# ours\n" + RULE + exclude("Shop0")
        assert "already has" in run("rules", "store", file).out

    @pytest.mark.parametrize("other", [RULE, None])
    def test_change_since_show_is_not_overwritten(self, new_fleet: Shops, file: Path, other: Any) -> None:
        new_fleet.account.replace_object(FILE, other)
        result = run("rules", "store", file)
        assert (result.status, new_fleet.account.objects.get(FILE)) == (1, other)
        assert "has changed since" in result.err

    def test_change_during_the_command_is_not_overwritten(
        self, new_fleet: Shops, file: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        def interleave(operation: str, _: Any) -> None:
            new_fleet.account.objects |= {FILE: RULE} if operation == "PutObject" else {}

        monkeypatch.setattr(new_fleet.account, "_check_fault", interleave)
        assert (run("rules", "store", file).status, new_fleet.account.objects[FILE]) == (1, RULE)

    def test_store_refuses_only_a_new_long_reason(self, new_fleet: Shops, file: Path) -> None:
        long = b'[[ignore]]\ntype = "*"\npath = "Tags"\nreason = "' + b"a" * 2001 + b'"\n'
        file.write_bytes(file.read_bytes() + long)
        assert "the limit is 2,000" in run("rules", "store", file).err

        new_fleet.account.replace_object(FILE, long)
        file.write_bytes(run("rules", "show").out.encode() + RULE)
        assert run("rules", "store", file).status == 0

    def test_store_warns_about_an_override_for_no_watched_stack(
        self, fleet: Shops, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        clients = get_default_clients()
        deployment = Mock(
            clients=clients, reports=ReportBucket(clients, "reports"), get_output=lambda _: "control"
        )
        listed = [Mock(stack_id=StackId(ACCOUNT, "us-east-1", "Shop0", SourceKind.CLOUDFORMATION))]
        deployment.list_targets = lambda kind: listed if kind is StackScanTarget else []
        monkeypatch.setattr("driftwarden.cli.deployment_lookup.DeploymentLookup.find", lambda *_: deployment)
        override = '[[severity]]\nstack = "{}"\npath = "Tags"\nlevel = "high"\nreason = "billing"\n'
        (file := tmp_path / FILE).write_text(override.format("Shop0") + override.format("Shpo0"))
        result = invoke_cli_without_capsys("rules", "store", str(file))
        assert result.status == 0
        assert "entry 2 (line 6: billing) matches no watched stack" in result.err
        assert "entry 1" not in result.err

    def test_store_warns_about_a_listed_stack(self, file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        target = Mock(stack_id=StackId(ACCOUNT, "us-east-1", "Shop0", SourceKind.CDKD))
        target.name = "Shop0"
        deployment = Mock(clients=get_default_clients(), get_output=lambda _: "control")
        deployment.list_targets.return_value = [target]
        monkeypatch.setattr("driftwarden.cli.deployment_lookup.DeploymentLookup.find", lambda *_: deployment)
        result = invoke_cli_without_capsys("rules", "store", str(file))
        assert result.status == 0 and "lists by name cannot be excluded" in result.err

    @pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
    def test_file_from_powershell_is_stored_as_utf8(
        self, new_fleet: Shops, file: Path, encoding: str
    ) -> None:
        new_fleet.account.replace_object(FILE, RULE.decode().encode(encoding))
        shown = run("rules", "show")
        assert shown.out.startswith(RULE.decode()) and "invalid" not in shown.err
        file.write_bytes(f"# edited\n{shown.out}".encode(encoding))
        assert run("rules", "store", file).status == 0
        assert remove_authors(new_fleet.account.objects[FILE]) == b"# edited\n" + RULE

    def test_each_error_has_its_own_line(self, new_fleet: Shops, file: Path) -> None:
        file.write_bytes(b'"a\\nerror: forged" = 1\nb = 2\n')
        new_fleet.account.replace_object(FILE, file.read_bytes())
        for result in (run("rules", "validate", file), run("rules", "show")):
            first, second = result.err.splitlines()[-2:]
            assert "a\\u000aerror: forged: no such setting" in first and ":2: b: no such setting" in second

    def test_file_without_a_version_only_creates(self, new_fleet: Shops, file: Path) -> None:
        file.write_bytes(RULE)
        assert "lacks the `driftwarden-version` comment" in run("rules", "store", file).err
        assert run("rules", "store", file, "--source", "cdkd").status == 0
        assert remove_authors(new_fleet.account.objects[IGNORE_FILE]) == RULE

    @pytest.mark.parametrize("command", ["validate", "store"])
    @pytest.mark.parametrize(
        ("lines", "location"),
        [
            (b'[[exclude]]\nstack = "Shop"\n', ":5: reason in entry 1 of exclude"),
            (exclude("Shop", expires="soon"), ":7: expires in entry 1 of exclude"),
            (b'[reminder]\n\nlow = "4h"\n', ":5: reminder: no such setting"),
            (b'[alerts]\n\ndigest_below = "soon"\n', ":7: alerts.digest_below"),
            (
                b'[alerts.routine_deletions]\nShop = "Night*"\n',
                ":6: alerts.routine_deletions.Shop: expected the name or ARN of one IAM role",
            ),
            (b'[alerts.routine_deletions]\nShop = "cdk/aws-cdk-*"\n', "Shop: expected one user's name"),
            (
                b'[alerts.routine_deletions]\nShop = "AWSReservedSSO_Dev_1"\n',
                "people use this Identity Center",
            ),
            (
                b'[alerts.routine_deletions]\n"prod/Shop" = "*"\n',
                ":6: alerts.routine_deletions.prod/Shop: expected a stack name or pattern",
            ),
            (
                b'[alerts.routine_deletions]\nShop = "*"\ndigest_below = "high"\n',
                ":7: alerts.routine_deletions.digest_below: expected a stack name",
            ),
            (b'[alerts.routine_deletion]\nShop = "*"\n', ":5: alerts.routine_deletion: no such setting"),
            (b"[[exclude", "line 5"),
            (b"\n# \xe9\n", ":6: not UTF-8"),
        ],
    )
    def test_errors_have_the_line(self, file: Path, command: str, lines: bytes, location: str) -> None:
        file.write_bytes(RULE + lines)
        result = run("rules", command, file)
        assert result.status == 1 and location in result.err

    def test_validate_says_what_a_routine_deletion_means(self, file: Path) -> None:
        file.write_text('[alerts.routine_deletions]\nShop = "Nightly"\n')
        assert "stack Shop in any account by role Nightly" in run("rules", "validate", file).out


class TestSeveralStacks:
    @pytest.fixture(autouse=True)
    def _edit_three_stacks(self, fleet: Shops) -> None:
        fleet.edit(*STACKS[:3], VisibilityTimeout=5)
        fleet.run()

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("verb", ["accept", "ignore"])
    def test_ids_need_no_access_to_their_resources(self, fleet: Shops, verb: str) -> None:
        ids = [list_findings()[stack]["id"] for stack in STACKS[:2]]
        fleet.account.fault = "GetQueueAttributes"
        assert run(verb, *ids, "--reason", "tuned", "--yes").status == 0
        fleet.account.fault = ""
        fleet.run()
        assert [*list_findings()] == ["Shop2"]

    def test_pattern_accepts_no_value_of_a_failed_stack(self, fleet: Shops) -> None:
        fleet.account.api.stacks["Shop1"].description["StackStatus"] = "UPDATE_ROLLBACK_FAILED"
        fleet.run()
        assert run("accept", "Shop[01]", "--reason", "tuned", "--yes").status == 2
        (key,) = (key for key in fleet.account.objects if key.startswith("acceptances/"))
        assert "Shop0" in key

    def test_failed_write_says_how_many_values_were_accepted(
        self, fleet: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        add = ControlStore.add_acceptances

        def add_unless_denied(control, ref, *arguments, **options):
            if ref.name == "Shop1":
                raise StateError("Denied.")
            return add(control, ref, *arguments, **options)

        monkeypatch.setattr(ControlStore, "add_acceptances", add_unless_denied)
        result = run("accept", "Shop[012]", "--reason", "tuned", "--yes")
        assert result.status == 1
        assert "Accepted only 2 of these 3 values. The write failed for Shop1 in" in " ".join(
            result.err.split()
        )
        stored = [key.rpartition("/")[2] for key in fleet.account.objects if key.startswith("acceptances/")]
        assert sorted(stored) == ["Shop0.json", "Shop2.json"]


class TestIgnoreCommand:
    @staticmethod
    def tag(fleet: Shops, *stacks: str) -> None:
        for stack in stacks:
            fleet.edit(stack, tags={"CostCenter": stack})

    def test_tag_is_silenced_everywhere_with_one_low_message(self, fleet: Shops) -> None:
        self.tag(fleet, *STACKS[:3])
        assert len(fleet.run()) == 1
        result = run("ignore", list_findings()["Shop0"]["id"], "--reason", "billing", "--all-stacks", "--yes")
        assert "3 low, in 3 stacks" in result.out
        assert "2 other stacks, where `status` will show the change after the next scan." in result.err
        self.tag(fleet, *STACKS)
        alerts = fleet.account.scan("Shop0")
        fleet.receive_alerts()
        assert summarize(alerts + fleet.run()) == [("notice", "low", 0)]
        assert list_findings() == {}

    def test_preview_fits_80_columns(self, fleet: Shops) -> None:
        self.tag(fleet, *STACKS[:2])
        fleet.run()
        result = run("ignore", list_findings()["Shop0"]["id"], "--reason", "billing", "--all-stacks", "--yes")
        lines = result.out.splitlines()
        start = lines.index(f"  Shop1 in us-east-1 of account {ACCOUNT}")
        assert lines[start + 2] == "    LOW  tag CostCenter was added"
        assert '"Shop1"' in lines[start + 3]
        assert max(map(len, lines[start : start + 4])) <= 80

    def test_only_a_grouped_tag_offers_a_rule_for_all_stacks(self, fleet: Shops) -> None:
        self.tag(fleet, *STACKS[:2])
        assert "2 low" in run(*find_command(fleet.run()[0]["text"], "--all-stacks"), "--yes").out
        fleet.edit(*STACKS[:2], VisibilityTimeout=5)
        assert {"--all-stacks" in alert["text"] for alert in fleet.run()} == {False}

    def test_narrow_rule_is_added_and_withdrawn_without_other_changes(self, fleet: Shops) -> None:
        fleet.account.objects[FILE] = before = b"# ours\n" + RULE + b"\n# why\n" + exclude("Old")
        fleet.edit("Shop0", "Shop1", VisibilityTimeout=5)
        fleet.run()
        finding = list_findings()["Shop0"]["id"]
        fleet.account.fault = "GetQueueAttributes"
        assert "in 1 stack." in run("ignore", finding, "--reason", 'it\'s "tuned"', "--yes").out
        assert "already has" in run("ignore", finding, "--reason", "again", "--yes").out
        fleet.account.fault = ""
        fleet.run()
        assert [*list_findings()] == ["Shop1"]
        result = run("ignore", finding, "--withdraw", "--yes")
        assert "-logical_id = 'Queue'" in result.out and "in 1 stack." in result.out
        assert remove_authors(fleet.account.objects[FILE]) == before
        assert "No rule" in run("ignore", finding, "--withdraw", "--yes").err

    @pytest.mark.release
    def test_rule_outlasts_the_value_until_it_is_withdrawn(self, fleet: Shops) -> None:
        fleet.edit("Shop0", VisibilityTimeout=5)
        fleet.run()
        finding = list_findings()["Shop0"]["id"]
        run("ignore", finding, "--reason", "tuned", "--yes")
        fleet.edit("Shop0", VisibilityTimeout=6)
        assert summarize(fleet.run())[0] == ("notice", "medium", 0)
        fleet.edit("Shop0", VisibilityTimeout=7)
        assert (fleet.run(), list_findings()) == ([], {})
        assert run("ignore", finding, "--withdraw", "--yes").status == 0
        assert summarize(fleet.run()) == [("notice", "low", 0), ("drift", "medium", 1)]

    def test_later_value_with_a_higher_severity_alerts(self, fleet: Shops) -> None:
        fleet.account.get("Shop0", "Logs")["RetentionInDays"] = 400
        fleet.run()
        run("ignore", list_findings()["Shop0"]["id"], "--reason", "archive", "--yes")
        fleet.run()
        assert list_findings() == {}
        assert b"'RetentionInDays'\nmax_severity = 'low'" in fleet.account.objects[FILE]
        fleet.account.get("Shop0", "Logs")["RetentionInDays"] = 1
        assert summarize(fleet.run()) == [("drift", "high", 1)]

    def test_preview_has_findings_of_event_scans_at_the_same_path(self, fleet: Shops) -> None:
        edits = [{"VisibilityTimeout": 5}, {"VisibilityTimeout": 6}, {"DelaySeconds": 5}]
        for stack, values in zip(STACKS, edits, strict=False):
            fleet.edit(stack, **values)
            fleet.send_event(stack, "Queue")
        result = run("ignore", list_findings()["Shop0"]["id"], "--reason", "tuned", "--all-stacks", "--yes")
        assert "Shop1" in result.out and "Shop2" not in result.out

    def test_nothing_is_stored_without_confirmation(
        self, fleet: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        self.tag(fleet, "Shop0")
        fleet.run()
        monkeypatch.setattr("driftwarden.cli.output.console.ConsoleOutput.prompt", lambda *_: "n\n")
        assert run("ignore", list_findings()["Shop0"]["id"], "--reason", "billing").status == 1
        assert FILE not in fleet.account.objects

    def test_withdraw_removes_each_matching_table_or_nothing(self, fleet: Shops) -> None:
        fleet.subscribe("Shop0")
        fleet.run()
        finding = list_findings()["Shop0"]["id"]
        other = b"# next\n" + RULE + b'stack = "Shop1"\n'
        fleet.account.objects[FILE] = RULE + b'[ignore.fields]\nfilterPattern = ""\n' + other + RULE
        assert run("ignore", finding, "--withdraw", "--yes").status == 0
        assert remove_authors(fleet.account.objects[FILE]) == other
        fleet.account.objects[FILE] = inline = b'# a\nignore = [{ type = "*", path = "*", reason = "all" }]\n'
        assert "manually" in run("ignore", finding, "--withdraw", "--yes").err
        assert fleet.account.objects[FILE] == inline

    @pytest.mark.parametrize("is_cdkd", [False, True])
    def test_stack_in_another_account(self, monkeypatch: pytest.MonkeyPatch, is_cdkd: bool) -> None:
        stack = (WatchedStack if is_cdkd else WatchedCloudFormationStack)(monkeypatch)
        stack.live["Queue"] = 5
        stack.scan()
        finding = list_findings()["Shop"]["id"]
        monkeypatch.setattr("driftwarden.aws.clients.Clients.account_id", "222233334444")
        result = run("ignore", finding, "--reason", "tuned", "--yes")
        assert ("--role-arn" in result.err, stack.ignore_file in stack.objects) == (is_cdkd, not is_cdkd)

    def test_value_that_reports_mask_stays_masked(
        self, fleet: Shops, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        with monkeypatch.context() as patch:
            patch.setenv("AWS_SECRET_ACCESS_KEY", secret := "planted-secret-" * 3)
            fleet.subscribe("Shop0", destination=secret)
            fleet.run()
        command = ("ignore", list_findings()["Shop0"]["id"], "--reason", "archive", "--yes")
        refused, stored = run(*command), run(*command, "--by", "Archiver")
        assert "No rule was added" in refused.err and "+by = 'Archiver'" in stored.out
        assert secret not in f"{refused.output} {stored.output} {fleet.account.objects}"

    def test_rule_of_a_cdkd_stack_goes_to_its_state_bucket(self, stack: WatchedStack) -> None:
        stack.live["Ssh"] = 1
        stack.scan()
        assert run("ignore", list_findings()["Shop"]["id"], "--reason", "bastion", "--yes").status == 0
        assert FILE not in stack.objects and b"bastion" in stack.objects[IGNORE_FILE]
        assert stack.scan()[0]["severity"] == "critical"
        assert list_findings() == {}
