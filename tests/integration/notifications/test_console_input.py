"""The email's input for the Step Functions console reverts the edit in the subject, and nothing else."""

import json
import re

import pytest

from tests.support.memory.memory_fleet import Alert
from tests.support.memory.shops import PUBLIC, Shops, new_fleet
from tests.support.notifications.estate import Estate

__all__ = ["new_fleet"]


@pytest.fixture
def estate(new_fleet: Shops) -> Estate:
    return Estate(new_fleet)


def find_input(alert: Alert) -> tuple[str, str, set[str]]:
    """Return the command above the only input, the input's words before its link, and its ids."""
    ((command, label, text),) = re.findall(r'(.*)\n\n(.*) https://\S+ with: (\{"findings".*)', alert["text"])
    return command, label, set(json.loads(text)["findings"])


def list_ids(alert: Alert, resource: str) -> set[str]:
    return {finding["id"] for finding in alert["findings"] if finding["logicalId"] == resource}


def test_input_is_for_the_subject_although_an_earlier_attack_has_the_first_command(estate: Estate) -> None:
    estate.publish("eve", "Q0")
    attack = list_ids(estate.scan(), "Q0")
    estate.stop_service("ann")
    alert = estate.scan()

    command, label, ids = find_input(alert)
    assert "(Web)" in alert["subject"]
    assert ids == list_ids(alert, "Web")
    assert command.startswith("This may undo containment")
    assert label == "Or, leaving 1 high or critical edit, make that check, and then start an execution at"
    assert (set(alert["revertRequest"]["findings"]), alert["revertRequestIsLabelled"]) == (attack, False)


def test_input_leaves_out_the_hotfix_of_the_same_author(estate: Estate) -> None:
    estate.publish("bob", "Q0")
    estate.set_queue("bob", "Q1", VisibilityTimeout=600)
    alert = estate.scan()

    _, label, ids = find_input(alert)
    assert ids == list_ids(alert, "Q0")
    assert label == "Or, for only the subject's edit, start an execution at"
    assert estate.list_commands(alert) == ["Q0 Q1"]


def test_input_leaves_out_another_request_on_the_same_resource(estate: Estate) -> None:
    estate.publish("bob", "Q0")
    estate.set_queue("bob", "Q0", VisibilityTimeout=600)
    alert = estate.scan()

    assert find_input(alert)[2] == {item["id"] for item in alert["findings"] if "Policy" in item["path"]}


def test_input_has_all_that_one_request_changed(estate: Estate) -> None:
    estate.set_queue("bob", "Q0", Policy=PUBLIC, VisibilityTimeout=600)
    alert = estate.scan()

    _, label, ids = find_input(alert)
    assert len(ids) == 2
    assert label == "Or start an execution at"


def test_input_counts_the_high_and_critical_edits_that_it_leaves(estate: Estate) -> None:
    estate.shorten_logs("ann", "L0")
    estate.scan(2)
    estate.publish("eve", "Q0")
    estate.shorten_logs("eve", "L1")
    estate.set_queue("eve", "Q1", VisibilityTimeout=600)
    alert = estate.scan()

    _, label, ids = find_input(alert)
    assert ids == list_ids(alert, "Q0")
    assert label == "Or, for only the subject's edit, leaving 2 high or critical edits, start an execution at"


def test_subject_without_a_revert_has_no_input(estate: Estate) -> None:
    estate.set_queue("ann", "Q1", VisibilityTimeout=600)
    del estate.fleet.account.resources[next(key for key in estate.fleet.account.resources if "/Q0" in key)]
    estate.fleet.record_writes(sqs="DeleteQueue")
    alert = estate.scan()

    assert "(Q0)" in alert["subject"]
    assert '{"findings"' not in alert["text"]
    assert estate.list_commands(alert) == ["Q1"]
