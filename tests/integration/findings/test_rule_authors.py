"""Whoever hides a finding with the rule file is named."""

import json
from pathlib import Path
from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.rules.authors import attach_authors
from driftwarden.core.rules.rule_file import parse_rule_file
from driftwarden.core.stacks import SourceKind
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.commands import run
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import Shops, fleet, new_fleet
from tests.support.memory.watched_stack import IGNORE_GROUP, WatchedStack

__all__ = ["fleet", "new_fleet"]

ANN = f"arn:aws:iam::{ACCOUNT}:user/ann"
BOB = f"arn:aws:iam::{ACCOUNT}:user/bob"
UNKNOWN = "an unknown author"
TAG_RULE = '[[ignore]]\ntype = "*"\npath = "Tags.Cost"\nreason = "billing"\n'
LOW, HIGH = (
    f'[[severity]]\nrule = "C-TEXT"\nlevel = "{level}"\nreason = "tags"\n' for level in ("low", "high")
)


@pytest.fixture(autouse=True)
def _work_in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def invoke(*arguments: str, caller: str = ANN) -> str:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Clients, "caller_arn", caller)
        result = invoke_cli_without_capsys(*arguments)
    assert result.status == 0, result.output
    return result.out


def list_options(stack: WatchedStack) -> tuple[str, ...]:
    return stack.options or ("--source", "cdkd")


def store(stack: WatchedStack, text: str, caller: str) -> None:
    """Replace the stored file as the guide says."""
    version = invoke("rules", "show", *list_options(stack)).splitlines()[-1]
    Path("rules.toml").write_text(f"{text}\n{version}\n")
    invoke("rules", "store", "rules.toml", *list_options(stack), caller=caller)
    assert Path("rules.toml").read_text() == f"{text}\n{version}\n"


def list_authors(stack: WatchedStack) -> list[str]:
    body = stack.objects[stack.ignore_file]
    return [
        rule.added_by
        for rule in attach_authors(parse_rule_file(body, "", SourceKind.CLOUDFORMATION), body.decode()).rules
    ]


def list_ignored(stack: WatchedStack) -> list[str]:
    bodies = (body for key, body in sorted(stack.objects.items()) if key.startswith("events/"))
    events = [json.loads(line) for body in bodies for line in body.splitlines()]
    return [event["actor"] for event in events if event["event"] == "ignored"]


def find_announcement(alerts: list[Any]) -> str:
    (alert,) = (alert for alert in alerts if alert.get("ignoreFile"))
    return " ".join([*(notice["message"] for notice in alert["notices"]), *alert["nextSteps"]])


def read_words(*arguments: str) -> str:
    return " ".join(invoke(*arguments).split())


@pytest.fixture
def ignored(stack: WatchedStack) -> WatchedStack:
    """Ann has ignored a critical finding."""
    stack.live["Ssh"] = 1
    (alert,) = stack.scan()
    finding_id = alert["leadingFinding"]
    assert "driftwarden ignore" not in str(alert["nextSteps"])
    assert f"driftwarden ignore {finding_id}" in invoke("explain", finding_id, *stack.options)
    invoke("ignore", finding_id, "--reason", "for the partner", "--yes", *stack.options)
    return stack


def test_ignore_names_its_caller_everywhere(ignored: WatchedStack) -> None:
    announcement = find_announcement(ignored.scan())
    assert f"New rule in line 1, by {ANN}: " in announcement
    assert "not set" not in announcement
    assert "who may write" not in announcement
    assert f"Ignored by rule 1 (line 1), added by {ANN}, 20" in read_words("status", "--all")
    assert list_ignored(ignored) == [ANN]
    assert f'"for the partner" by {ANN} (self-reported) ignore rule 1 (line 1)' in read_words("history")


def test_rule_that_is_edited_in_the_bucket_loses_its_author(ignored: WatchedStack) -> None:
    ignored.scan()
    body = ignored.objects[ignored.ignore_file]
    ignored.objects[ignored.ignore_file] = body.replace(b"logical_id = 'Group'", b"logical_id = '*'")
    announcement = find_announcement(ignored.scan() + ignored.scan())
    assert f"New rule in line 1, by {UNKNOWN}: " in announcement
    assert "check who may write to the bucket" in announcement
    assert ANN not in announcement
    assert f"added by {UNKNOWN}: " in read_words("status", "--all")
    assert list_ignored(ignored) == [ANN, UNKNOWN]


def test_caller_is_the_author_of_only_new_and_edited_rules(stack: WatchedStack) -> None:
    store(stack, TAG_RULE + LOW, ANN)
    stack.objects[stack.ignore_file] += IGNORE_GROUP
    assert list_authors(stack) == [ANN, UNKNOWN, ANN]
    text = "# moved\n" + IGNORE_GROUP.decode() + TAG_RULE.replace('"', "'") + LOW.replace("tags", "all tags")
    store(stack, 'trusted_accounts = ["444455556666"]\n' + text, BOB)
    assert list_authors(stack) == [UNKNOWN, ANN, BOB, BOB]


def test_reordering_overrides_is_an_edit(stack: WatchedStack) -> None:
    store(stack, LOW + HIGH, ANN)
    store(stack, HIGH + LOW, BOB)
    assert list_authors(stack) == [BOB, BOB]


def test_repair_of_an_invalid_file_keeps_the_authors(stack: WatchedStack) -> None:
    store(stack, TAG_RULE, ANN)
    stack.replace_object(stack.ignore_file, b"[[")
    store(stack, TAG_RULE + LOW, BOB)
    assert list_authors(stack) == [ANN, BOB]


def test_downloaded_file_has_no_names_and_the_same_line_numbers(stack: WatchedStack) -> None:
    store(stack, TAG_RULE, ANN)
    stack.objects[stack.ignore_file] += LOW.encode()
    shown = invoke("rules", "show", *list_options(stack))
    assert "ann" not in shown
    stored_lines = stack.objects[stack.ignore_file].decode().splitlines()
    assert shown.splitlines().index("[[severity]]") == stored_lines.index("[[severity]]")


def test_names_in_a_local_file_are_not_stored(stack: WatchedStack) -> None:
    store(stack, TAG_RULE, ANN)
    copy = stack.objects.pop(stack.ignore_file).decode()
    store(stack, copy, BOB)
    assert ANN.encode() not in stack.objects[stack.ignore_file]
    assert list_authors(stack) == [BOB]


def test_local_file_gains_no_names(stack: WatchedStack) -> None:
    stack.live["Queue"] = 90
    (alert,) = stack.scan()
    invoke("ignore", alert["leadingFinding"], "--reason", "tuned", "--ignore-file", "rules.toml", "--yes")
    assert "arn:" not in Path("rules.toml").read_text()


def test_exclusions_and_settings_name_their_caller(fleet: Shops) -> None:
    text = '[[exclude]]\nstack = "Shop0"\nreason = "moving"\n[alerts]\ndigest_below = "high"\n'
    Path("rules.toml").write_text(text)
    assert run("rules", "store", "rules.toml").status == 0
    announcement = find_announcement(fleet.run())
    assert f"New exclusion, by {ANN}: Shop0" in announcement
    assert f"Changed setting, by {ANN}: digest_below" in announcement
    assert f"Excluded: Shop0, added by {ANN} (moving)" in " ".join(run("status").out.split())
