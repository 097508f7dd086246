"""Objects that earlier and later releases wrote."""

import json
import re
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.findings.model.history import FindingHistory
from driftwarden.notifications.digest.queue import queue_changes
from driftwarden.reports.storage.keys import build_watchlist_key
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.state.acceptances import AcceptanceDocument
from driftwarden.version import __version__
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.acceptances import drift
from tests.support.memory.unmanaged import PLACEHOLDER, CreationFleet
from tests.support.memory.watched_stack import (
    HISTORY,
    IGNORE_GROUP,
    INDEX,
    LATEST,
    LEASE,
    SNAPSHOT,
    WatchedCloudFormationStack,
    WatchedStack,
    add_other_stack,
)
from tests.support.notifications.digests import build_change, run_digest
from tests.support.stored_objects import (
    RELEASES,
    UNKNOWN_FIELD,
    add_unknown_fields,
    load_objects,
    record_objects,
)

SOURCES = [WatchedStack, WatchedCloudFormationStack]
SINCE_0_7_0 = sorted({*RELEASES, __version__} - {"0.6.0"})
EDITS = {"Queue": 90, "Ssh": 1, "Admin": 1, "Cost": 1, "Function": 2}
OLD_FINDING = {"logicalId": "Group", "state": "persisting", "alerted": {"level": "critical", "digest": "2f"}}
RULES = "rules/state/cdkd%2F_driftwarden%2Fignore.toml.json"
TOO_OLD = {
    HISTORY: {"schemaVersion": 3, "stack": "Shop", "region": "us-east-1", "findings": [OLD_FINDING]},
    LEASE: {
        "schemaVersion": 1,
        "scanId": "",
        "expiresAt": "1970-01-01T00:00:00Z",
        "unsaved": {"findings": [OLD_FINDING]},
    },
    LATEST: {"schemaVersion": 3, "findings": [{"source": "acceptance"}]},
    RULES: {
        "schemaVersion": 1,
        "uri": "",
        "changedAt": "",
        "rules": {},
        "pending": [{"kind": "rulesChanged"}],
    },
}
"""Objects from before 0.5.0, which have today's `schemaVersion`."""
ACCEPTED = ("Queue", "Admin")


@pytest.fixture(autouse=True)
def _cold_start(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.state.ownership.summaries._cache", {})


def update(stack: WatchedStack, key: str, **fields: Any) -> bytes:
    stack.objects[key] = json.dumps(json.loads(stack.objects[key]) | fields).encode()
    return stack.objects[key]


@pytest.mark.parametrize(
    ("key", "fields"),
    [
        (HISTORY, {"schemaVersion": 2}),
        (HISTORY, {"coverageRelease": "0.5.0"}),
        (LATEST, {"schemaVersion": 2}),
    ],
)
def test_older_object_is_preserved_and_called_outdated(stack: WatchedStack, key: str, fields: Any) -> None:
    body = update(stack, key, **fields)
    (alert,) = stack.scan() + stack.scan()
    (notice,) = alert["notices"]
    assert (notice["kind"], alert["severity"]) == ("outdatedObject", "low")
    assert "corrupt" not in json.dumps(alert)
    assert [name in notice["message"] for name, copy in stack.objects.items() if copy == body] == [True]


@pytest.mark.parametrize("key", [HISTORY, LATEST, SNAPSHOT, INDEX])
def test_newer_object_is_reported_and_never_replaced(stack: WatchedStack, key: str) -> None:
    body = update(stack, key, schemaVersion=99)
    stack.live["Ssh"] = 1
    (alert,) = stack.scan()
    assert (alert["kind"], stack.objects[key]) == ("drift", body)
    assert f"{key} was written by a newer version" in json.dumps([alert, stack.response])


@pytest.mark.parametrize("prefix", [LEASE, "ownership/"])
def test_scan_continues_without_a_newer_lease_or_ownership_index(stack: WatchedStack, prefix: str) -> None:
    add_other_stack(stack, "Billing")
    stack.live["Ssh"] = 1
    stack.scan()
    key = next((key for key in stack.objects if key.startswith(prefix)), LEASE)
    assert key.startswith(prefix)
    body = stack.objects[key] = b'{"schemaVersion": 99}'
    add_other_stack(stack, "Web")
    stack.live["Proxy"] = 1
    assert ([alert["kind"] for alert in stack.scan()], stack.objects[key]) == (["drift"], body)


def edit_and_accept(stack: WatchedStack) -> WatchedStack:
    add_other_stack(stack, "Billing")
    stack.scan()
    stack.live |= EDITS
    stack.scan()
    for name in ACCEPTED:
        stack.accept(name, "--reason", "incident 42")
    stack.scan()
    return stack


@pytest.mark.parametrize("create", SOURCES)
def test_acceptances_keep_unknown_fields_at_any_depth(
    create: type[WatchedStack], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = edit_and_accept(create(monkeypatch))
    (key,) = (key for key in stack.objects if "acceptances/" in key)
    stack.objects[key] = add_unknown_fields(AcceptanceDocument.parse(stack.objects[key])).to_json_bytes()
    assert stack.scan() == []
    stack.live["Proxy"] = 1
    stack.accept("Proxy")
    assert stack.objects[key].decode().count(UNKNOWN_FIELD) == 1 + len(ACCEPTED)


@pytest.mark.parametrize("release", sorted({*RELEASES, __version__}))
def test_finding_in_the_lease_of_any_release_keeps_its_age(stack: WatchedStack, release: str) -> None:
    stack.live["Ssh"] = 1
    stack.scan(fault="PutObject findings/")
    record_objects("lease", {LEASE: stack.objects[LEASE]})
    stack.objects |= load_objects(release, "lease")
    (unsaved,) = json.loads(stack.objects[LEASE])["unsaved"]["findings"]
    stack.scan()
    (finding,) = json.loads(stack.objects[HISTORY])["findings"]
    assert finding["firstSeen"] == unsaved["firstSeen"]


@pytest.mark.parametrize("create", SOURCES)
@pytest.mark.parametrize("part", ["acceptances/", "snapshots/"])
def test_newer_object_blocks_removals(
    create: type[WatchedStack], part: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = edit_and_accept(create(monkeypatch))
    command = (
        "drift",
        "Shop",
        "--revert",
        "--remove-undeclared",
        "--dry-run",
        "--only",
        "Group",
        *stack.options,
    )
    assert "newer version" not in invoke_cli_without_capsys(*command).output
    update(stack, next(key for key in sorted(stack.objects) if part in key), schemaVersion=99)
    result = invoke_cli_without_capsys(*command)
    if create is WatchedCloudFormationStack and part == "acceptances/":
        # Without the control bucket's acceptances, the whole revert is refused.
        assert (result.status, result.out, "Nothing was reverted" in result.err) == (1, "", True)
    else:
        assert re.search(r"could not revert .*(could not be loaded|newer version).*\n.*tcp:22", result.output)
    assert "was written by a newer version" in result.output


@pytest.mark.parametrize("create", SOURCES)
def test_scan_after_accepting_is_quiet(create: type[WatchedStack], monkeypatch: pytest.MonkeyPatch) -> None:
    stack = edit_and_accept(create(monkeypatch))
    record_objects(stack.id.source.value, stack.objects)
    assert stack.scan() == []


@pytest.mark.parametrize("create", SOURCES)
@pytest.mark.parametrize("release", RELEASES)
def test_upgrade_keeps_findings_their_ages_and_acceptances(
    create: type[WatchedStack], release: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = create(monkeypatch)
    stack.live |= EDITS
    stack.objects = load_objects(release, stack.id.source.value)
    stack.wait(24 * 8)
    history = json.loads(stack.objects[stack.get_key(HISTORY)])
    if isinstance(stack, WatchedCloudFormationStack):
        stack.api.stacks["Shop"].description["StackId"] = history["stateUri"]
    ages = {
        (f["logicalId"], f["path"]): f["firstSeen"] for f in history["findings"] if f["state"] != "accepted"
    }
    assert (stack.scan(), len(ages)) == ([], 3)
    after = FindingHistory.parse(stack.objects[stack.get_key(HISTORY)])
    assert {(f.logical_id, f.path): f.timeline.first_seen for f in after.open_findings} == ages
    assert not any(digest["updates"] for digest in run_digest(stack))
    findings = json.loads(stack.objects[stack.get_key(LATEST)])["findings"]
    assert [f["suppression"]["reason"] for f in findings if "suppression" in f] == ["incident 42"] * len(
        ACCEPTED
    )


@pytest.mark.parametrize("release", SINCE_0_7_0)
def test_change_that_any_release_queued_is_in_the_next_digest(stack: WatchedStack, release: str) -> None:
    bucket = ReportBucket(get_default_clients(), "reports")
    queue_changes(bucket, [build_change(1)])
    run_digest(stack, datetime(2026, 3, 2, tzinfo=UTC))
    queue_changes(bucket, [build_change(2)])
    keys = [key for key in stack.objects if key.startswith("digest/")]
    record_objects("digest", {key: stack.objects.pop(key) for key in keys})
    stack.objects |= load_objects(release, "digest")

    assert run_digest(stack, datetime(2026, 3, 2, tzinfo=UTC)) == []
    (digest,) = run_digest(stack, datetime(2026, 3, 3, tzinfo=UTC))
    assert "the delay is 2" in digest["text"]


@pytest.mark.parametrize("release", SINCE_0_7_0)
def test_unmanaged_resource_of_any_release_stays_watched(
    release: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    fleet = CreationFleet(monkeypatch)
    fleet.create_admin_user("backup")
    fleet.run_hours()
    key = build_watchlist_key(PLACEHOLDER)
    record_objects("unmanaged", {key: fleet.account.objects[key]})
    fleet.account.objects[key] = load_objects(release, "unmanaged")[key]

    assert fleet.run(hours=24) == []
    assert fleet.levels == {"User-backup": "critical"}


def test_scan_after_ignoring_is_quiet(stack: WatchedStack) -> None:
    stack.live["Ssh"] = 1
    stack.scan()
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    assert stack.scan()
    record_objects("rule", stack.objects)
    assert stack.scan() == []


@pytest.mark.parametrize("release", RELEASES)
def test_upgrade_keeps_rules_and_does_not_announce_them_again(stack: WatchedStack, release: str) -> None:
    stack.live["Ssh"] = 1
    stack.objects = load_objects(release, "rule")
    assert stack.scan() == []
    (finding,) = json.loads(stack.objects[LATEST])["findings"]
    assert finding["suppression"]["reason"] == "being migrated"


@pytest.mark.parametrize("key", TOO_OLD)
def test_scanner_keeps_a_copy_of_an_object_that_is_too_old(stack: WatchedStack, key: str) -> None:
    body = stack.objects[key] = json.dumps(TOO_OLD[key]).encode()
    stack.live["Ssh"] = 1
    alerts = stack.scan()
    (notice,) = (notice for alert in alerts for notice in alert["notices"])
    (copy,) = (name for name, stored in stack.objects.items() if stored == body)
    assert f"{key} is outdated" in notice["message"]
    assert f"A copy is at s3://reports/{copy}" in notice["message"]
    assert "critical" in {alert["severity"] for alert in alerts}
    assert stack.scan() == []


@pytest.mark.parametrize("command", ["status", "status {id}", "explain Shop", "explain {id}"])
def test_command_says_what_to_do_about_a_history_that_is_too_old(stack: WatchedStack, command: str) -> None:
    stack.live["Ssh"] = 1
    (alert,) = stack.scan()
    body = stack.objects[HISTORY] = json.dumps(TOO_OLD[HISTORY]).encode()
    arguments = command.format(id=alert["leadingFinding"]).split()
    result = invoke_cli_without_capsys(*arguments, "--reports-bucket", "reports")
    assert "is outdated" in result.output
    assert "driftwarden scan Shop" in " ".join(result.output.split())
    assert stack.objects[HISTORY] == body


def test_drift_warns_that_it_cannot_use_a_history_that_is_too_old(stack: WatchedStack) -> None:
    stack.scan()
    stack.objects[HISTORY] = json.dumps(TOO_OLD[HISTORY]).encode()
    output = " ".join(drift(stack, "--strict", "--reports-bucket", "reports").output.split())
    assert "is outdated" in output
    assert "Its open findings are not checked" in output


@pytest.mark.parametrize("scenario", ["cdkd", "rule"])
@pytest.mark.parametrize("release", RELEASES)
def test_stored_findings_are_written_back_unchanged(release: str, scenario: str) -> None:
    body = load_objects(release, scenario)[HISTORY]
    written = FindingHistory.parse(body).to_json_bytes()
    for name in ("findings", "suppressed"):
        assert json.loads(written)[name] == json.loads(body)[name]
