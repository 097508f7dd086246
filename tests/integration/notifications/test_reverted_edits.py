"""What an alert says if automation repeats an edit that an approved revert had undone."""

import json
from datetime import UTC, datetime
from typing import Final

import pytest

from driftwarden.findings.lifecycle import mark_reverted
from driftwarden.findings.model.history import FindingHistory
from tests.support.memory.listed_stacks import ListedStacks
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import REGION, build_queue
from tests.support.scan.cloudtrail_records import build_record, build_role_session

HISTORY: Final = f"findings/{ACCOUNT}/{REGION}/cfn.Shop.json"
PERSON: Final = "AWSReservedSSO_Engineer_0123456789abcdef"
WARNING: Final = "The same edit was reverted at"


@pytest.fixture
def stacks(monkeypatch: pytest.MonkeyPatch) -> ListedStacks:
    return ListedStacks(monkeypatch, ["Shop"])


def set_timeout(stacks: ListedStacks, seconds: int, role: str, *, is_logged: bool = True) -> None:
    """Edit the queue. Unless `is_logged`, CloudTrail hides the value, as it does for a Lambda variable."""
    stacks.account.get("Shop", "Queue")["VisibilityTimeout"] = seconds
    value = str(seconds) if is_logged else "HIDDEN_DUE_TO_SECURITY_REASONS"
    request = {"queueUrl": build_queue("Shop")[1], "attributes": {"VisibilityTimeout": value}}
    record = build_record("sqs", "SetQueueAttributes", request)
    session = "driftwarden-revert-Shop-Queue" if role in ("DriftwardenReverter", "Thief") else "job"
    stacks.clock.log_write(record | {"userIdentity": build_role_session(role, ACCOUNT, session)})


def revert(stacks: ListedStacks, *, is_logged: bool = True) -> str:
    """Do what the approval gate does, and return the time as messages show it."""
    set_timeout(stacks, 30, "DriftwardenReverter", is_logged=is_logged)
    stacks.clock.wait(0.01)
    now = datetime.now(UTC)
    history = FindingHistory.model_validate(json.loads(stacks.account.objects[HISTORY]))
    history = mark_reverted(history, {("Queue", "VisibilityTimeout")}, now)
    stacks.account.objects[HISTORY] = history.model_dump_json(by_alias=True).encode()
    stacks.clock.wait(0.01)
    return f"{now:%Y-%m-%d %H:%M} UTC"


@pytest.mark.parametrize("is_logged", [True, False])
@pytest.mark.parametrize("seconds", [45, 60])
def test_alert_names_the_revert_but_not_its_role(
    stacks: ListedStacks, seconds: int, *, is_logged: bool
) -> None:
    set_timeout(stacks, 45, "Tuner", is_logged=is_logged)
    (first,) = stacks.scan()
    assert WARNING not in first["text"]

    time = revert(stacks, is_logged=is_logged)
    set_timeout(stacks, seconds, "Tuner", is_logged=is_logged)
    (alert,) = stacks.scan()
    assert f"{WARNING} {time}, so another revert may not last." in alert["text"]
    assert "--by Tuner" in alert["text"]
    assert "DriftwardenReverter" not in json.dumps(alert)
    assert "digest" not in alert["text"]


@pytest.mark.parametrize(("seconds", "role"), [(45, PERSON), (60, "Release")])
def test_other_edit_after_a_revert_is_no_repeat(stacks: ListedStacks, seconds: int, role: str) -> None:
    set_timeout(stacks, 45, "Tuner")
    stacks.scan()
    revert(stacks)
    set_timeout(stacks, seconds, role)
    (alert,) = stacks.scan()
    assert WARNING not in alert["text"]


def test_session_name_of_a_revert_hides_no_later_write(stacks: ListedStacks) -> None:
    set_timeout(stacks, 45, "Tuner")
    stacks.scan()
    revert(stacks)
    stacks.clock.wait(0.2)
    set_timeout(stacks, 60, "Thief", is_logged=False)
    (alert,) = stacks.scan()
    assert "role Thief" in alert["text"]
