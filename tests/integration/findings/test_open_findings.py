"""A finding stays open while its value is live, and an end that leaves the value live keeps its severity."""

import json
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.versioned import InvalidObjectError
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.memory_aws import MANAGED, build_client_error, build_policy
from tests.support.memory.watched_stack import (
    HIDDEN,
    HISTORY,
    IGNORE_GROUP,
    LATEST,
    LOCATIONS,
    SNAPSHOT,
    STATE,
    WatchedCloudFormationStack,
    WatchedStack,
)

EDITS = {"Queue": 5, "Admin": 1, "Extra": 2, "Own": 2, "Cost": 1, "Ssh": 1}


@pytest.fixture(params=[WatchedStack, WatchedCloudFormationStack])
def stack(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    monkeypatch.setattr("driftwarden.state.ownership.summaries._cache", {})
    watched: WatchedStack = request.param(monkeypatch)
    watched.function_settings["Handler"] = "index.main"
    assert not watched.scan()
    return watched


def list_open(stack: WatchedStack) -> list[TrackedFinding]:
    return FindingHistory.parse(stack.objects[stack.get_key(HISTORY)]).open_findings


def list_ends(alerts: list[dict[str, Any]]) -> list[str]:
    return [entry["state"] for alert in alerts for entry in alert["closed"]]


def alert_edit(stack: WatchedStack, name: str, **event: Any) -> TrackedFinding:
    if name == "Handler":
        stack.function_settings["Handler"] = "other.main"
    else:
        stack.live[name] = EDITS.get(name, 5)
    assert [alert["kind"] for alert in stack.scan(**event)] == ["drift"]
    (finding,) = list_open(stack)
    return finding


def lose_snapshot(stack: WatchedStack) -> None:
    stack.objects = {
        k: body for k, body in stack.objects.items() if not k.startswith(stack.get_key(SNAPSHOT))
    }


def assert_still_open(stack: WatchedStack, before: TrackedFinding) -> None:
    for _ in range(3):
        assert (stack.scan(), stack.response["exitStatus"]) == ([], 1)
        assert [(f.level, f.timeline.first_seen, f.state) for f in list_open(stack)] == [
            (before.level, before.timeline.first_seen, "persisting")
        ]


@pytest.mark.parametrize("name", EDITS)
def test_finding_stays_open_when_its_expected_value_becomes_secret(stack: WatchedStack, name: str) -> None:
    before = alert_edit(stack, name)
    stack.hide(name)
    assert not list_ends(stack.scan())
    assert_still_open(stack, before)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", ["Queue", "Admin", "Own", "Ssh"])
def test_finding_without_an_expected_value_ends_when_its_edit_is_undone(
    stack: WatchedStack, name: str
) -> None:
    alert_edit(stack, name)
    stack.hide(name)
    stack.scan()
    stack.live[name] = stack.template[name]
    assert list_ends(stack.scan()) == ["resolved"]


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("name", "value"), [("Queue", 6), ("Cost", 2)])
def test_second_edit_without_an_expected_value_ends_only_with_a_deploy(
    stack: WatchedStack, name: str, value: int
) -> None:
    alert_edit(stack, name)
    stack.hide(name)
    stack.scan()
    stack.live[name] = value
    assert (list_ends(stack.scan() + stack.scan()), len(list_open(stack))) == ([], 1)
    stack.live[name] += 1
    stack.overrides[LOCATIONS[name][0]]["Description"] = "released"
    stack.save_state()
    assert list_ends(stack.scan()) == ["overwritten"]


def test_finding_is_not_alerted_again_when_its_path_is_masked_and_unmasked(stack: WatchedStack) -> None:
    before = alert_edit(stack, "Ssh")
    stack.hide("Ssh")
    assert_still_open(stack, before)
    assert list_open(stack)[0].path.endswith(HIDDEN)
    stack.overrides.clear()
    stack.deploy()
    assert_still_open(stack, before)
    assert list_open(stack)[0].key == before.key


@pytest.mark.parametrize("has_key", [True, False])
def test_history_has_no_secret_and_no_hash_that_reveals_one(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch, *, has_key: bool
) -> None:
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key" if has_key else "")
    objects, records = dict(stack.objects), []
    for secret in ("hunter2-Quartz-91", "hunter2-Quartz-92"):
        stack.objects = dict(objects)
        stack.function_settings["Environment"] = {"Variables": {"DB_PASSWORD": secret}}
        stack.scan()
        (finding,) = list_open(stack)
        assert finding.evidence.observation
        assert (secret in repr(stack.objects), bool(finding.evidence.observation.hash)) == (False, has_key)
        assert bool(finding.evidence.observation.expected_hash) == has_key
        unkeyed = replace(finding.evidence.observation, hash="", expected_hash="")
        live_hash = finding.live_hash.removesuffix(finding.evidence.observation.hash.partition(":")[2])
        records.append((live_hash, finding.evidence.expectation, unkeyed))
    assert records[0] == records[1]


def test_value_that_changes_to_another_unsafe_one_stays_open(stack: WatchedStack) -> None:
    alert_edit(stack, "Ssh")
    stack.hide("Ssh")
    stack.live["Ssh"] = 2
    stack.overrides["Group"]["SecurityGroupIngress"][-1]["Description"] = HIDDEN
    stack.deploy()
    assert not list_ends(stack.scan() + stack.scan())
    assert [finding.level for finding in list_open(stack)] == ["critical"]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", ["Queue", "Extra"])
def test_finding_without_an_expected_value_can_be_accepted(stack: WatchedStack, name: str) -> None:
    alert_edit(stack, name)
    stack.hide(name)
    stack.scan()
    stack.accept(name)
    assert (list_ends(stack.scan()), stack.scan(), stack.response["exitStatus"]) == (["accepted"], [], 0)
    assert len(json.loads(stack.objects[stack.get_key(HISTORY)])["suppressed"]) == 1
    stack.live[name] -= 1
    assert [alert["kind"] for alert in stack.scan()] == ["drift"]


def test_finding_without_an_expected_value_keeps_its_whole_reason_and_one_note(stack: WatchedStack) -> None:
    alert_edit(stack, "Ssh")
    stack.objects[stack.ignore_file] = b'[[severity]]\npath = "*"\nlevel = "high"\nreason = "audit"\n'
    stack.scan()
    (finding,) = list_open(stack)
    built_in, note = finding.severity.reason.split("; ")
    # Some built-in reasons have a semicolon, as in `...; the default is 5`.
    key = next(key for key in stack.objects if key.startswith("findings/"))
    stack.objects[key] = stack.objects[key].replace(built_in.encode(), b"first; second")

    stack.hide("Ssh")
    stack.scan()
    stack.scan()
    (finding,) = list_open(stack)
    first, second, unverified, override = finding.severity.reason.split("; ")
    assert finding.severity.wording and finding.severity.wording.notes.count(override) == 1
    assert (first, second, override) == ("first", "second", note)
    assert "cannot verify" in unverified


def test_rule_covers_a_finding_without_an_expected_value_until_it_is_removed(stack: WatchedStack) -> None:
    alert_edit(stack, "Ssh")
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    stack.scan()
    stack.hide("Ssh")
    stack.scan()
    assert not list_open(stack)
    del stack.objects[stack.ignore_file]
    stack.scan()
    assert [finding.level for finding in list_open(stack)] == ["critical"]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("name", "has_key"), [("Handler", True), ("Handler", False), ("Function", True)])
def test_new_capture_proves_nothing(
    stack: WatchedStack, name: str, monkeypatch: pytest.MonkeyPatch, *, has_key: bool
) -> None:
    before = alert_edit(stack, name)
    lose_snapshot(stack)
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key" if has_key else "")
    (alert,) = stack.scan()
    assert ([notice["kind"] for notice in alert["notices"]], list_ends([alert])) == (["snapshotDeleted"], [])
    assert_still_open(stack, before)
    stack.function_settings["Handler"], stack.live["Function"] = "index.main", 1
    assert (list_ends(stack.scan()), stack.scan()) == (["resolved"], [])
    alert_edit(stack, name)


def test_only_a_strict_command_consults_the_history_and_no_revert_writes_from_it(stack: WatchedStack) -> None:
    alert_edit(stack, "Queue")
    stack.hide("Queue")
    stack.scan()
    plain, strict, revert = (
        invoke_cli_without_capsys("drift", "Shop", *stack.options, *options)
        for options in ((), ("--strict",), ("--strict", "--revert", "--remove-undeclared", "--dry-run"))
    )
    assert (plain.status, strict.status) == (int(isinstance(stack, WatchedCloudFormationStack)), 1)
    assert "no longer known" in strict.out
    assert "could not revert" in revert.output


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", ["Admin", "Handler", "Function"])
@pytest.mark.parametrize("is_partial", [True, False])
def test_finding_follows_its_resource_to_another_logical_id(
    stack: WatchedStack, name: str, monkeypatch: pytest.MonkeyPatch, *, is_partial: bool
) -> None:
    monkeypatch.setenv("SECURITY_HUB", "true")
    before = alert_edit(stack, name)
    stack.logical_ids[before.logical_id] = "Imported"
    stack.deploy()
    assert not stack.scan(only=before.logical_id if is_partial else "")
    assert_still_open(stack, before)
    assert [finding.logical_id for finding in list_open(stack)] == ["Imported"]
    assert sorted(stack.security_hub_states) == ["ACTIVE", "ACTIVE", "ARCHIVED"]


def deploy_secret_queue_name(stack: WatchedStack, secret: str) -> None:
    """Replace the queue with one whose name contains the value of a NoEcho parameter."""
    account_url = stack.physical_ids["Queue"].rpartition("/")[0]
    stack.physical_ids["Queue"] = f"{account_url}/orders-{secret}"
    stack.live["Queue"] = stack.template["Queue"]
    stack.function_settings["Description"] = secret
    stack.overrides["Function"]["Description"] = HIDDEN
    stack.deploy()


@pytest.mark.parametrize("hides_expected_value", [True, False])
def test_finding_with_a_masked_physical_id_follows_its_resource(
    stack: WatchedStack, *, hides_expected_value: bool
) -> None:
    deploy_secret_queue_name(stack, "Xq7-Quartz-91-hunter2")
    before = alert_edit(stack, "Queue")
    assert before.resource.physical_id.endswith(HIDDEN)

    stack.logical_ids["Queue"] = "Imported"
    if hides_expected_value:
        stack.hide("Queue")
    stack.deploy()

    assert_still_open(stack, before)
    assert [finding.logical_id for finding in list_open(stack)] == ["Imported"]


def test_another_resource_with_the_same_masked_id_does_not_resolve_a_finding(stack: WatchedStack) -> None:
    deploy_secret_queue_name(stack, "Xq7-Quartz-91-hunter2")
    alert_edit(stack, "Queue")

    stack.logical_ids["Queue"] = "Other"
    deploy_secret_queue_name(stack, "Zk4-Basalt-57-hunter3")

    assert list_ends(stack.scan()) == ["removed"]
    assert "may still exist" in stack.messages[0]["email"]


def test_replacement_whose_name_differs_only_in_a_secret_resolves_no_finding(stack: WatchedStack) -> None:
    deploy_secret_queue_name(stack, "Xq7-Quartz-91-hunter2")
    alert_edit(stack, "Queue")

    stack.live["Queue"] = 30
    deploy_secret_queue_name(stack, "Zk4-Basalt-57-hunter3")

    assert list_ends(stack.scan()) == ["replaced"]
    assert "may still exist" in " ".join(stack.messages[0]["email"].split())
    assert "hunter" not in str(stack.messages)


def test_undo_resolves_the_finding_of_a_resource_with_a_secret_name(stack: WatchedStack) -> None:
    deploy_secret_queue_name(stack, "Xq7-Quartz-91-hunter2")
    alert_edit(stack, "Queue")
    stack.live["Queue"] = 30
    assert list_ends(stack.scan()) == ["resolved"]


@pytest.mark.parametrize("stack", [WatchedStack], indirect=True)
def test_finding_follows_its_masked_resource_when_another_takes_the_logical_id(stack: WatchedStack) -> None:
    deploy_secret_queue_name(stack, "Zk4-Basalt-57-hunter3")
    stack.scan()
    other_id = stack.physical_ids["Queue"]
    stack.physical_ids["Function"] = "worker-2"  # Otherwise its new secret counts as an edit.
    deploy_secret_queue_name(stack, "Xq7-Quartz-91-hunter2")
    before = alert_edit(stack, "Queue")

    stack.logical_ids["Queue"] = "Imported"
    stack.hide("Queue")
    state = json.loads(stack.objects[STATE])
    state["resources"]["Queue"] = state["resources"]["Imported"] | {"physicalId": other_id}
    stack.objects[STATE] = json.dumps(state).encode()

    assert not list_ends(stack.scan())
    assert_still_open(stack, before)
    assert [finding.logical_id for finding in list_open(stack)] == ["Imported"]


@pytest.mark.parametrize("stack", [WatchedStack], indirect=True)
def test_finding_with_a_masked_id_stays_open_when_only_the_identity_changes(stack: WatchedStack) -> None:
    """Declaring a create-only property changes the resource's identity, although nothing was replaced."""
    deploy_secret_queue_name(stack, "Xq7-Quartz-91-hunter2")
    before = alert_edit(stack, "Queue")

    stack.overrides["Queue"]["FifoQueue"] = False
    stack.hide("Queue")

    assert not list_ends(stack.scan())
    assert_still_open(stack, before)


def test_edit_that_an_event_found_keeps_its_expected_value_across_a_deploy(stack: WatchedStack) -> None:
    before = alert_edit(stack, "Handler", only="Function")
    stack.deploy_runtime("python3.13")
    assert_still_open(stack, before)
    assert [f["expected"] for f in json.loads(stack.objects[stack.get_key(LATEST)])["findings"]] == [
        "index.main"
    ]


def test_capture_follows_its_resource_to_another_logical_id(stack: WatchedStack) -> None:
    stack.denies_lookups = True  # An empty event history would show that the deploy made the change.
    stack.logical_ids["Function"] = "Imported"
    stack.deploy()
    assert alert_edit(stack, "Handler").logical_id == "Imported"


def test_finding_opens_again_when_its_retained_resource_is_imported(stack: WatchedStack) -> None:
    alert_edit(stack, "Handler")
    del stack.logical_ids["Function"]
    stack.deploy()
    assert list_ends(stack.scan()) == ["removed"]
    stack.logical_ids["Function"] = "Imported"
    stack.deploy()
    (alert,) = stack.scan() + stack.scan()
    assert [(entry["logicalId"], entry["path"]) for entry in alert["findings"]] == [("Imported", "Handler")]


def test_finding_stays_open_when_a_new_stack_imports_its_resource(monkeypatch: pytest.MonkeyPatch) -> None:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.function_settings["Handler"] = "index.main"
    stack.scan()
    before = alert_edit(stack, "Handler")
    stack.destroy()
    stack.deploy()
    (alert,) = stack.scan()
    assert (alert["kind"], list_ends([alert])) == ("destroyed", [])
    assert_still_open(stack, before)


def _remove_queue(stack: WatchedStack) -> None:
    del stack.template["Queue"]


def _replace_queue(stack: WatchedStack) -> None:
    stack.physical_ids["Queue"] += "-2"
    stack.live["Queue"] = 30


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("change", "state"), [(_remove_queue, "removed"), (_replace_queue, "replaced")])
@pytest.mark.parametrize("is_deleted", [True, False])
def test_end_keeps_its_severity_unless_the_resource_was_removed_and_is_gone(
    stack: WatchedStack, change: Callable[[WatchedStack], None], state: str, *, is_deleted: bool
) -> None:
    level = alert_edit(stack, "Queue").level
    stack.deleted_queues = {stack.physical_ids["Queue"]} if is_deleted else set()
    change(stack)
    stack.deploy()
    (alert,), text = stack.scan(), stack.messages[0]["email"]
    # A replacement loses the edit, which may have been a hotfix.
    expected = ("resolved", None) if is_deleted and state == "removed" else ("ended", level)
    assert (list_ends([alert]), (alert["kind"], alert.get("severity"))) == ([state], expected)
    assert ("may still exist" in text) is not is_deleted
    assert not stack.scan()


def test_declaration_by_another_stack_keeps_the_severity_and_names_the_stack(stack: WatchedStack) -> None:
    alert_edit(stack, "Extra")
    stack.deploy_neighbour(2, "UPDATE_COMPLETE", "UPDATE_COMPLETE")
    (alert,) = stack.scan()
    assert (alert["kind"], alert["severity"], list_ends([alert])) == ("ended", "critical", ["declared"])
    assert "Stack Team (us-east-1) declares" in stack.messages[0]["email"]
    assert not stack.scan()


@pytest.mark.parametrize("is_known", [True, False])
def test_policy_resource_ends_a_finding_only_with_a_known_document(
    monkeypatch: pytest.MonkeyPatch, *, is_known: bool
) -> None:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.scan()
    alert_edit(stack, "Extra")
    document = build_policy(2)
    document["Statement"][0]["Action"] = "*" if is_known else {"Ref": "Hidden"}
    grant = {"PolicyName": "Extra", "Roles": ["worker"], "PolicyDocument": document}
    resources = {
        name: (entry["Type"], stack.physical_ids[name], entry["Properties"])
        for name, entry in stack.api.stacks["Shop"].template["Resources"].items()
    }
    stack.api.deploy(
        "Shop", resources | {"Grant": ("AWS::IAM::Policy", "Extra", grant)}, parameters={"Hidden": "****"}
    )
    assert list_ends(stack.scan() + stack.scan()) == (["declared"] if is_known else [])
    assert len(list_open(stack)) == (not is_known)


@pytest.mark.parametrize("name", ["Queue", "Handler"])
def test_fixed_false_alarm_is_announced_once(
    stack: WatchedStack, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    alert_edit(stack, name)
    stack.upgrade()
    monkeypatch.setattr("driftwarden.compare.split._split_all", lambda *_: [])
    (alert,) = stack.scan()
    assert (alert["kind"], "no longer considered drift" in stack.messages[0]["email"]) == ("resolved", True)
    assert not stack.scan()


def test_findings_on_a_deleted_resource_give_way_to_its_deletion(stack: WatchedStack) -> None:
    alert_edit(stack, "Queue")
    stack.deleted_queues.add(stack.physical_ids["Queue"])
    (alert,) = stack.scan()
    assert [entry["reason"] for entry in alert["closed"]] == ["the resource was deleted"]
    assert list_ends([alert]) == ["removed"]
    assert [finding.kind for finding in list_open(stack)] == ["deleted"]


def test_edit_of_a_recreated_resource_alerts_without_a_key(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("SNAPSHOT_KEY_ARN", raising=False)
    stack = WatchedStack(monkeypatch)
    stack.scan()
    stack.deleted_queues.add(stack.physical_ids["Queue"])
    stack.scan()
    stack.deleted_queues.clear()
    assert alert_edit(stack, "Queue").state == "new"


def test_history_with_a_damaged_hash_is_invalid(stack: WatchedStack) -> None:
    expectation = alert_edit(stack, "Queue").evidence.expectation
    assert expectation
    body = stack.objects[stack.get_key(HISTORY)].replace(expectation.resource.encode(), b"damaged")
    with pytest.raises(InvalidObjectError):
        FindingHistory.parse(body)


def test_value_that_only_a_running_deploy_showed_sends_no_alert(stack: WatchedStack) -> None:
    stack.lock()
    stack.live["Function"] = 2
    stack.function_settings["Handler"] = "other.main"
    assert not stack.scan()
    stack.unlock()
    stack.apply({"Function": 2})
    stack.deploy_runtime("python3.13")
    assert (stack.scan(), list_open(stack)) == ([], [])


def test_snapshot_is_not_saved_while_the_history_is_unreadable(stack: WatchedStack) -> None:
    before = alert_edit(stack, "Handler")
    stack.deploy_runtime("python3.13")
    stack.scan(fault="GetObject findings/")
    stack.scan()
    assert_still_open(stack, before)
    assert [f["expected"] for f in json.loads(stack.objects[stack.get_key(LATEST)])["findings"]] == [
        "index.main"
    ]


def test_failure_of_kms_does_not_stop_the_comparison(stack: WatchedStack) -> None:
    stack.function_settings["Handler"] = "other.main"
    assert [alert["kind"] for alert in stack.scan(fault="GenerateDataKey")] == ["drift"]


def hide_managed_policy(stack: WatchedStack) -> None:
    stack.overrides["Role"]["ManagedPolicyArns"] = [HIDDEN]
    stack.save_state()


@pytest.mark.parametrize("has_key", [True, False])
def test_added_element_is_not_alerted_again_while_another_one_is_secret(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch, *, has_key: bool
) -> None:
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key" if has_key else "")
    before = alert_edit(stack, "Admin")
    hide_managed_policy(stack)
    assert "drift" not in [alert["kind"] for alert in stack.scan()]
    assert_still_open(stack, before)
    stack.overrides.clear()
    stack.deploy()
    if has_key:  # Without a hash, nothing shows that the masked list is unchanged.
        assert_still_open(stack, before)
        assert list_open(stack)[0].key == before.key


def test_second_element_is_alerted_when_the_list_gets_a_secret(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    alert_edit(stack, "Admin")
    monkeypatch.setitem(MANAGED, "Iam", "arn:aws:iam::aws:policy/IAMFullAccess")
    stack.template["Iam"], stack.live["Iam"] = 0, 1
    hide_managed_policy(stack)
    assert [alert["kind"] for alert in stack.scan()] == ["drift"]


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("first", "second"),
    [
        ({"Action": "s3:*"}, {"Action": "dynamodb:*"}),
        ({"Resource": "arn:aws:logs:*:444455556666:*"}, {"Resource": "arn:aws:logs:*:777788889999:*"}),
    ],
)
def test_edit_of_an_edit_stays_open_until_the_earlier_expected_value_returns(
    stack: WatchedStack, first: dict[str, str], second: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    (declared,) = build_policy(1)["Statement"]
    documents = [build_policy(1) | {"Statement": [declared | edit]} for edit in ({}, {}, first, second)]
    monkeypatch.setattr("tests.support.memory.memory_aws.build_policy", documents.__getitem__)
    level = alert_edit(stack, "Own").level
    stack.hide("Own")
    stack.scan()
    stack.live["Own"] = 3
    assert not list_ends(stack.scan() + stack.scan())
    assert [finding.level.is_at_least(level) for finding in list_open(stack)] == [True]
    stack.live["Own"] = 1
    assert list_ends(stack.scan()) == ["resolved"]


def test_code_that_is_replaced_again_stays_open_without_a_snapshot(stack: WatchedStack) -> None:
    alert_edit(stack, "Function")
    lose_snapshot(stack)
    stack.scan()
    stack.live["Function"] = 6
    stack.deploy_runtime("python3.13")
    assert (list_ends(stack.scan() + stack.scan()), len(list_open(stack))) == ([], 1)
    stack.deploy(Function=2)
    assert list_ends(stack.scan()) == ["overwritten"]


def test_history_forgets_an_expected_value_that_becomes_secret(stack: WatchedStack) -> None:
    stack.deploy(Queue=31337)
    stack.scan()
    alert_edit(stack, "Queue")
    stack.hide("Queue")
    stack.scan()
    assert [
        f.evidence.observation and (f.evidence.observation.expected, f.evidence.observation.parts)
        for f in list_open(stack)
    ] == [(HIDDEN, ())]


@pytest.mark.parametrize("is_deleted", [True, False])
def test_removed_policy_resource_keeps_its_severity_only_if_its_role_has_it(
    monkeypatch: pytest.MonkeyPatch, *, is_deleted: bool
) -> None:
    stack = WatchedCloudFormationStack(monkeypatch)
    grant = {"PolicyName": "Extra", "Roles": ["worker"], "PolicyDocument": build_policy(1)}
    role = {"Role": ("AWS::IAM::Role", "worker", stack.build_template()["Role"])}
    stack.api.deploy("Shop", role | {"Grant": ("AWS::IAM::Policy", "Extra", grant)})
    alert_edit(stack, "Extra")
    stack.api.deploy("Shop", role)
    stack.live["Extra"] = 0 if is_deleted else 2
    (alert,) = stack.scan()
    assert [entry.get("remainsLive", False) for entry in alert["closed"]] == [not is_deleted]


def test_finding_is_not_alerted_again_when_its_reference_cannot_be_resolved(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    read = stack._read
    parameter = {"Parameter": {"Type": "String", "Value": "30"}}
    monkeypatch.setattr(stack, "_read", lambda *call: parameter if call[0] == "GetParameter" else read(*call))
    stack.overrides["Queue"]["VisibilityTimeout"] = "{{resolve:ssm:/timeout}}"
    stack.deploy()
    stack.scan()
    alert_edit(stack, "Queue")
    alerts = stack.scan(fault="GetParameter") + stack.scan()
    assert "drift" not in [alert["kind"] for alert in alerts]
    assert [finding.state for finding in list_open(stack)] == ["persisting"]


@pytest.mark.parametrize(
    ("error", "has_key", "status"),
    [
        ("AccessDeniedException", True, 0),
        ("AccessDeniedException", False, 2),
        ("ResourceNotFoundException", True, 0),
        ("ResourceNotFoundException", False, 2),
        ("InternalServiceError", True, 2),
    ],
)
def test_denied_or_deleted_secret_is_no_incomplete_scan_while_a_hash_watches_its_value(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch, error: str, status: int, *, has_key: bool
) -> None:
    def read(operation: str, *arguments: Any) -> Any:
        if operation == "GetSecretValue":
            raise build_client_error(error, operation)
        return original(operation, *arguments)

    original, reference = stack._read, "{{resolve:secretsmanager:key}}"
    monkeypatch.setattr(stack, "_read", read)
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key" if has_key else "")
    stack.overrides["Function"]["Environment"] = {"Variables": {"KEY": reference}}
    stack.function_settings["Environment"] = {"Variables": {"KEY": "planted-Quartz-91"}}
    stack.deploy()
    assert (bool(stack.scan()), stack.response["exitStatus"]) == (bool(status), status)
    assert (stack.scan(), stack.response["exitStatus"]) == ([], status)
    assert error.encode() in stack.objects[stack.get_key(LATEST)]
    assert invoke_cli_without_capsys("drift", "Shop", "--strict", *stack.options).status == 2
    stack.function_settings["Environment"] = {"Variables": {"KEY": "planted-Quartz-92"}}
    assert ("drift" in [alert["kind"] for alert in stack.scan()]) == has_key
    assert "planted" not in repr(stack.objects)


def test_acceptance_does_not_follow_its_resource_to_another_logical_id(stack: WatchedStack) -> None:
    alert_edit(stack, "Admin")
    stack.accept("Admin")
    assert list_ends(stack.scan()) == ["accepted"]
    stack.logical_ids["Role"] = "Renamed"
    stack.deploy()
    assert [alert["kind"] for alert in stack.scan()] == ["drift"]
    assert [finding.logical_id for finding in list_open(stack)] == ["Renamed"]
