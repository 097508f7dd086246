"""End-to-end tests of the approval gate."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from tests.e2e.deployment import Deployment
from tests.e2e.edits import EDITS
from tests.e2e.emulator import REGION, Emulator
from tests.e2e.gate import Operators, Run
from tests.e2e.refusals import REFUSALS, build_archive, edit_archive
from tests.e2e.world import DATABASE_PASSWORD, World

pytestmark = pytest.mark.e2e

TIME_TO_DECIDE = 100
"""Must match `watched-stacks.toml`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Ended:
    """A finished revert run."""

    run: Run
    execution: dict[str, Any]
    states: list[str]
    outcome: dict[str, Any]
    drifted: list[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class Story:
    """The results of the scenario's steps, in order."""

    operators: Operators
    world: World
    subset: Ended
    tags_after_removal: dict[str, str]
    reopened: dict[str, Any]
    refused_decisions: dict[str, dict[str, Any]]
    rejected: Ended
    currency_after_rejection: str
    moved: Ended
    log_level_after_moved: str
    secret: Ended
    variables_after_secret: dict[str, str]
    foreign: dict[str, Any]
    refused_calls: dict[str, str]
    currency_after_attacks: str
    own_run: dict[str, Any]
    expired: Ended
    stopped: Run
    refusals: Ended


@pytest.fixture(scope="module")
def story(deployed: Callable[[Emulator], Deployment]) -> Iterator[Story]:
    with Emulator() as emulator:
        world = World(emulator)
        world.build()
        world.add(build_archive(emulator))
        operators = Operators(emulator=emulator, deployment=deployed(emulator))
        yield _tell(emulator, world, operators)


def _tell(emulator: Emulator, world: World, operators: Operators) -> Story:
    refused: dict[str, dict[str, Any]] = {}
    _edit_ledger(emulator)
    run = operators.open("Ledger")
    reopened = operators.request("Ledger", reason="the same again")
    refused["a resource of another stack"] = operators.decide(run, "approve", resources=["Invoices"])
    elsewhere = {"logicalId": "Audit", "paths": ["KmsKeyId"]}
    refused["a path that does not change"] = operators.decide(run, "approve", resources=[elsewhere])
    refused["a removal of nothing"] = operators.decide(run, "approve", removals=["Currency"])
    chosen = {"logicalId": "Audit", "paths": ["RetentionInDays"]}
    operators.decide(run, "approve", resources=[chosen], removals=["Audit"])
    subset = _ended(operators, run, "Ledger")
    tags = emulator.client("logs").list_tags_log_group(logGroupName="/ledger/audit")["tags"]
    refused["a second decision"] = operators.decide(run, "reject")
    unknown = Run(plan_id="0" * 64, number=1, execution="")
    refused["an unknown plan"] = operators.decide(unknown, "approve")

    run = operators.open("Ledger")
    operators.decide(run, "reject")
    rejected = _ended(operators, run, "Ledger")
    currency = _currency(emulator)

    for edit in (edit for edit in EDITS if edit.logical_id in ("Worker", "Invoices")):
        edit.make(emulator, world.physical_id(edit.stack, edit.logical_id))
    run = operators.open("Shop")
    _set_log_level(emulator, "trace")
    operators.decide(run, "approve")
    moved = _ended(operators, run, "Shop")
    log_level = _variables(emulator)["LOG_LEVEL"]

    run = operators.open("Shop")
    operators.decide(run, "approve")
    secret = _ended(operators, run, "Shop")
    variables = _variables(emulator)

    foreign = operators.request("Elsewhere")
    waiting = operators.open("Ledger")
    calls = _attack(operators, waiting)
    own_run = operators.start_own_run(waiting)
    attacked = _currency(emulator)

    # The pending run expires during the next steps.
    edit_archive(emulator)
    run = operators.open("Archive")
    for name in REFUSALS:
        refused[f"an approval of {name}"] = operators.decide(run, "approve", resources=[name])
    operators.decide(run, "approve")
    refusals = _ended(operators, run, "Archive")

    expired = _ended(operators, waiting, "Ledger")
    refused["a decision after the time"] = operators.decide(waiting, "approve")

    stopped = operators.open("Ledger")
    operators.stop(stopped)
    refused["a decision on a run that was stopped"] = operators.decide(stopped, "approve")
    calls["execution after a stop"] = operators.invoke("Executor", _execute(stopped))
    calls["execution after the time"] = operators.invoke("Executor", _execute(waiting))
    return Story(
        operators=operators,
        world=world,
        subset=subset,
        tags_after_removal=tags,
        reopened=reopened,
        refused_decisions=refused,
        rejected=rejected,
        currency_after_rejection=currency,
        moved=moved,
        log_level_after_moved=log_level,
        secret=secret,
        variables_after_secret=variables,
        foreign=foreign,
        refused_calls=calls,
        currency_after_attacks=attacked,
        own_run=own_run,
        expired=expired,
        stopped=stopped,
        refusals=refusals,
    )


def _attack(operators: Operators, run: Run) -> dict[str, str]:
    """Try to bypass the gate during a pending run, and return the error for each attempt."""
    decide = operators.deployment.outputs["DecideStateMachineArn"].replace(":stateMachine:", ":execution:")
    forged = {"planId": run.plan_id, "decision": "approve", "reason": "forged", "decidedBy": "the boss"}
    event = {"step": "decide", "execution": f"{decide}:forged", "decision": forged}
    calls = {"a forged approval": operators.invoke("Recorder", event)}
    key = f"decisions/{run.plan_id}/{run.number}.json"
    document = {
        **{"schemaVersion": 1, "planId": run.plan_id, "number": run.number, "stack": "Ledger"},
        **{"region": REGION, "decision": "approve", "resources": ["Currency"], "reason": "forged"},
        **{"decidedBy": "the boss", "decidedAt": "2025-01-01T00:00:00Z", "execution": f"{decide}:forged"},
    }
    operators.forge(key, document)
    calls["a forged decision"] = operators.invoke("Executor", _execute(run))
    operators.unforge(key)
    event = {"step": "tell", "ending": "executed", "execution": run.execution}
    calls["a forged outcome"] = operators.invoke("Requester", event)
    return calls


def _execute(run: Run) -> dict[str, Any]:
    own = {"planId": run.plan_id, "number": run.number, "stack": "Ledger", "region": REGION, "reason": "x"}
    return {"step": "execute", "execution": run.execution, "run": own}


def _currency(emulator: Emulator) -> str:
    return str(emulator.client("ssm").get_parameter(Name="/ledger/currency")["Parameter"]["Value"])


def _ended(operators: Operators, run: Run, stack: str) -> Ended:
    execution = operators.finished(run.execution)
    key = f"outcomes/{stack}/{REGION}/{run.plan_id}-{run.number}.json"
    return Ended(
        run=run,
        execution=execution,
        states=operators.history(run.execution),
        outcome=operators.stored(key),
        drifted=operators.drifted(stack),
    )


def _edit_ledger(emulator: Emulator) -> None:
    emulator.client("logs").put_retention_policy(logGroupName="/ledger/audit", retentionInDays=30)
    emulator.client("logs").tag_log_group(logGroupName="/ledger/audit", tags={"made": "by hand"})
    emulator.client("ssm").put_parameter(Name="/ledger/currency", Value="USD", Type="String", Overwrite=True)


def _variables(emulator: Emulator) -> dict[str, str]:
    found = emulator.client("lambda").get_function_configuration(FunctionName="shop-worker")
    return dict(found["Environment"]["Variables"])


def _set_log_level(emulator: Emulator, level: str) -> None:
    variables = {**_variables(emulator), "LOG_LEVEL": level}
    emulator.client("lambda").update_function_configuration(
        FunctionName="shop-worker", Environment={"Variables": variables}
    )


def _statuses(ended: Ended) -> dict[str, str]:
    return {result["logicalId"]: result["status"] for result in ended.outcome["results"]}


def test_an_approval_of_one_resource_reverts_it_and_leaves_exactly_the_other(story: Story) -> None:
    assert story.subset.states[-1] == "Reverted"
    assert _statuses(story.subset) == {"Audit": "reverted"}
    assert story.subset.drifted == ["Currency"]


def test_undeclared_value_is_removed_when_its_removal_is_approved(story: Story) -> None:
    notice = story.operators.notice("approvalWanted", story.subset.run)
    (offered,) = notice.body["removals"]
    assert (offered["logicalId"], offered["items"][0]["how"]) == ("Audit", "UntagResource")
    assert story.tags_after_removal == {}


def test_reverted_resource_is_verified(story: Story) -> None:
    (proof,) = story.subset.outcome["verification"]["resources"]
    assert proof == {"logicalId": "Audit", "proof": "inSync", "reason": ""}


def test_approval_request_has_changes_reason_expiry_and_decision_input(story: Story) -> None:
    notice = story.operators.notice("approvalWanted", story.subset.run)
    assert notice.subject == "[revert] Ledger us-east-1: 2 resources to approve"
    changes = {r["logicalId"]: r["changes"] for r in notice.body["resources"]}
    assert changes == {
        "Audit": [{"path": "RetentionInDays", "from": 30, "to": 365}],
        "Currency": [{"path": "Value", "from": "USD", "to": "EUR"}],
    }
    assert notice.body["reason"] == "undo what was changed by hand"
    assert notice.body["decide"]["approve"]["planId"] == story.subset.run.plan_id
    assert notice.body["expiresAt"] > notice.body["requestedAt"]


def test_the_same_plan_is_not_opened_twice(story: Story) -> None:
    assert story.operators.last_state(story.reopened["executionArn"]) == "AlreadyOpen"


@pytest.mark.parametrize(
    ("decision", "says"),
    [
        ("a resource of another stack", "the plan does not contain: Invoices"),
        ("a path that does not change", "selects KmsKeyId of Audit, where there is nothing to revert"),
        ("a removal of nothing", "does not contain: Currency"),
        ("a second decision", "was already decided: approve"),
        ("an unknown plan", "No approval is pending"),
        ("a decision after the time", "expired at"),
        ("a decision on a run that was stopped", "has ended (ABORTED)"),
    ],
)
def test_a_decision_that_cannot_be_taken_fails_with_its_reason(
    story: Story, decision: str, says: str
) -> None:
    execution = story.refused_decisions[decision]
    assert execution["status"] == "FAILED"
    assert says in execution["cause"]


@pytest.mark.parametrize("name", REFUSALS)
def test_approval_request_explains_each_refusal(story: Story, name: str) -> None:
    notice = story.operators.notice("approvalWanted", story.refusals.run)
    told = {one["logicalId"]: one for one in notice.body["refused"]}
    assert told.keys() == REFUSALS.keys()
    kind, says = REFUSALS[name]
    assert told[name]["kind"] == kind
    assert says in told[name]["reason"]


@pytest.mark.parametrize("name", REFUSALS)
def test_refused_resource_cannot_be_approved(story: Story, name: str) -> None:
    execution = story.refused_decisions[f"an approval of {name}"]
    assert execution["status"] == "FAILED"
    assert f"the plan cannot revert: {name}" in execution["cause"]


def test_refusals_do_not_block_other_resources(story: Story) -> None:
    assert _statuses(story.refusals) == {"Retention": "reverted"}
    assert story.refusals.states[-1] == "Reverted"
    assert "Retention" not in story.refusals.drifted
    assert {"Receipts", "Reader", "Notices"} <= set(story.refusals.drifted)


def test_a_rejection_changes_nothing(story: Story) -> None:
    assert story.rejected.states[-1] == "Rejected"
    assert "Execute" not in story.rejected.states
    assert story.currency_after_rejection == "USD"
    assert story.rejected.drifted == ["Currency"]


def test_a_plan_that_was_rejected_can_be_requested_again(story: Story) -> None:
    assert story.expired.run.plan_id == story.rejected.run.plan_id
    assert story.expired.run.number == story.rejected.run.number + 1


def test_an_expired_request_changes_nothing_and_says_so(story: Story) -> None:
    assert story.expired.states[-1] == "Expired"
    assert "Execute" not in story.expired.states
    assert story.expired.drifted == ["Currency"]
    assert story.operators.notice("expired", story.expired.run)


def test_only_the_resource_changed_since_the_plan_is_refused(story: Story) -> None:
    assert _statuses(story.moved) == {"Invoices": "reverted", "Worker": "changedSincePlanned"}
    assert story.log_level_after_moved == "trace"
    assert story.moved.states[-1] == "PartiallyReverted"
    assert story.moved.execution["status"] == "FAILED"
    notice = story.operators.notice("partiallyReverted", story.moved.run)
    assert notice.body["results"][0]["logicalId"] == "Worker"


def test_a_revert_writes_the_secrets_value_and_not_its_reference(story: Story) -> None:
    assert _statuses(story.secret) == {"Worker": "reverted"}
    assert story.variables_after_secret == {"LOG_LEVEL": "info", "DATABASE_PASSWORD": DATABASE_PASSWORD}


@pytest.mark.parametrize(
    ("call", "says"),
    [
        ("a forged approval", "was not found"),
        ("a forged decision", "is not in state Execute"),
        ("a forged outcome", "is not in state Notify"),
        ("execution after a stop", "is not running (ABORTED)"),
        ("execution after the time", "is not running (SUCCEEDED)"),
    ],
)
def test_direct_invocation_is_rejected_and_notified(story: Story, call: str, says: str) -> None:
    assert says in story.refused_calls[call]
    assert story.currency_after_attacks == "USD"
    told = [notice.body["reason"] for notice in story.operators.seen if notice.body["kind"] == "callRefused"]
    assert any(says in reason for reason in told)


def test_unrequested_run_sends_no_approval_request(story: Story) -> None:
    assert story.own_run["status"] != "SUCCEEDED"
    asked = [n for n in story.operators.seen if n.body["kind"] == "approvalWanted" and n.body["number"] == 77]
    assert asked == []


def test_stopped_run_is_notified(story: Story) -> None:
    assert "wrong stack" in story.operators.notice("stopped", story.stopped).body["error"]


def test_reminder_is_sent_before_expiry(story: Story) -> None:
    assert story.operators.notice("approvalReminder", story.expired.run)


def test_a_stack_that_allows_no_reverts_is_refused(story: Story) -> None:
    assert story.foreign["status"] == "FAILED"
    assert "does not allow reverts" in story.foreign["cause"]


def test_the_planted_secret_is_nowhere(story: Story) -> None:
    operators = story.operators
    story.operators.seen.extend(operators.deployment.notices())
    outputs = [
        operators.deployment.everything_stored(),
        operators.deployment.everything_logged(),
        operators.every_history(),
        "".join(notice.raw for notice in operators.seen),
        operators.command("revert", "show", story.secret.run.plan_id, "--json").out,
    ]
    assert all(outputs)
    assert not any(DATABASE_PASSWORD in output for output in outputs)


def test_task_tokens_are_stored_under_approvals_and_nowhere_else(story: Story) -> None:
    stored = story.operators.everything_stored_by_key()
    tokens = [json.loads(text)["taskToken"] for key, text in stored.items() if key.startswith("approvals/")]
    assert len(tokens) == 7
    others = "".join(text for key, text in stored.items() if not key.startswith("approvals/"))
    told = "".join(notice.raw for notice in story.operators.seen)
    assert not [token for token in tokens if token in others or token in told]


def test_the_command_line_goes_through_the_same_gate(story: Story) -> None:
    operators = story.operators
    (edit,) = (edit for edit in EDITS if edit.logical_id == "WebGroup")
    edit.make(operators.emulator, story.world.physical_id("Network", "WebGroup"))
    asked = operators.command("revert", "request", "Network", "--reason", "close ssh", "--json")
    plan_id = json.loads(asked.out)["planId"]
    deadline = time.monotonic() + TIME_TO_DECIDE
    while time.monotonic() < deadline:
        done = operators.command("revert", "approve", plan_id, "--reason", "yes", "--resource", "WebGroup")
        if done.status == 0:
            break
        assert "No approval is pending" in done.err, done.err
        time.sleep(0.5)
    shown = json.loads(operators.command("revert", "show", plan_id, "--json").out)
    operators.finished(shown["run"]["execution"])
    assert operators.drifted("Network") == []
    again = operators.command("revert", "reject", plan_id, "--reason", "changed my mind")
    assert again.status == 1
    assert "was already decided" in again.err
    shown = json.loads(operators.command("revert", "show", plan_id, "--json").out)
    assert shown["outcome"]["ending"] == "reverted"
    assert shown["decision"]["decidedBy"].startswith("arn:aws:")
