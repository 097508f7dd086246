"""Denies each prefix of both buckets, and then the key. Either every edit alerts, or a problem does."""

import re
from itertools import product
from typing import Final

import pytest

from driftwarden.storage import keys
from tests.support.memory.denied_storage import SECRET, DeniedStorage
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.one_thread import one_thread
from tests.support.paths import ROOT

__all__ = ["memory_environment", "one_thread"]

S3_OPERATIONS: Final = ("GetObject", "ListObjectsV2", "PutObject", "DeleteObject")
KEY_OPERATIONS: Final = ("GenerateDataKey", "Decrypt")
ALARM_ONLY: Final = {
    # These have the fleet's stacks and its problems, so the run cannot send its alerts.
    "GetObject fleets/": "coordinator",
    # The run cannot tell which stacks have alerts. They stay due.
    "ListObjectsV2 findings/": "coordinator",
    "ListObjectsV2 latest/": "coordinator",
    # The change watcher stores nothing. Its events reach the dead-letter queue.
    "ListObjectsV2 names/": "watcher",
}
"""The exceptions: denials that send no alert, each with the function whose error triggers an alarm."""


def list_prefixes() -> list[str]:
    """Return the keys and prefixes in the first column of the tables of stored objects."""
    page = (ROOT / "docs/contributing/stored-objects.md").read_text()
    cells = re.findall(r"^\| (`[^|]+)\|", page, re.MULTILINE)
    return [prefix for cell in cells for prefix in re.findall(r"`([^`]+)`", cell)]


def list_denials() -> list[str]:
    return [*map(" ".join, product(S3_OPERATIONS, list_prefixes())), *KEY_OPERATIONS]


def make_edits(deployment: DeniedStorage, *, is_listed: bool) -> tuple[list[Alert], set[str]]:
    """Make one edit for each way of finding one. Return all alerts, and the resources that had none."""
    deployment.deploy()
    earlier = deployment.run_hours(1)
    deployment.set_token("Red3-Meadow-Basalt-47")
    edited = {"Function", "Group", "Queue"}
    if not is_listed:
        deployment.create_admin_user("backup")
        edited.add("User-backup")
    earlier += deployment.run_hours(1)

    deployment.publish_queue_briefly()
    deployment.set_token("Gold8-Canyon-Thistle-15")
    deployment.open_port()
    alerts = deployment.run_hours(2)
    entries = [entry for alert in alerts for entry in (*alert["findings"], *alert["transient"])]
    return earlier + alerts, edited - {entry["logicalId"] for entry in entries if entry.get("update")}


def test_each_prefix_of_the_code_is_in_the_tables() -> None:
    constants = [value for name, value in vars(keys).items() if name.isupper() and isinstance(value, str)]
    assert keys.SNAPSHOTS in constants
    for constant in constants:
        assert any(prefix.startswith(constant) or constant.startswith(prefix) for prefix in list_prefixes())


@pytest.mark.parametrize("is_listed", [False, True], ids=["fleet", "listed"])
def test_no_denial_is_silent(monkeypatch: pytest.MonkeyPatch, *, is_listed: bool) -> None:
    with monkeypatch.context() as patch:
        allowed = DeniedStorage(patch, is_listed=is_listed)
        alerts, missed = make_edits(allowed, is_listed=is_listed)
    assert (missed, allowed.failed_functions) == (set(), set())
    assert not any(alert["problems"] for alert in alerts)
    prefixes = tuple(list_prefixes())
    assert [key for key in allowed.account.objects if not key.startswith(prefixes)] == []

    # Denying a request that no scan makes, such as one of the approval gate, changes nothing.
    denials = [text for text in list_denials() if any(item.startswith(text) for item in allowed.requests)]
    silent = {}
    for denial in denials:
        with monkeypatch.context() as patch:
            deployment = DeniedStorage(patch, is_listed=is_listed)
            deployment.denied = (denial,)
            alerts, missed = make_edits(deployment, is_listed=is_listed)
        assert SECRET not in f"{alerts} {deployment.account.objects}", denial
        if missed and not any(alert["problems"] for alert in alerts):
            silent[denial] = deployment.failed_functions

    assert silent.keys() == ALARM_ONLY.keys() & denials
    assert all(ALARM_ONLY[denial] in functions for denial, functions in silent.items())
