"""Checks of Step Functions executions."""

import json
from collections.abc import Sequence
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden_cdk.shared.asl import EXECUTION_EXISTS_ERRORS
from scripts.polling import poll
from scripts.smoke.results import Result, Verdict

_LISTING_SECONDS: Final = 60
"""ListExecutions is eventually consistent."""


def read_history(clients: Clients, execution: str) -> list[dict[str, Any]]:
    """Return the events of an execution, oldest first."""
    pages = clients.get_paginator("stepfunctions", "get_execution_history").paginate(executionArn=execution)
    return list(pages.search("events"))


def check_maps(clients: Clients, execution: str) -> Result:
    """Check a fleet's run. It succeeds even if its maps fail, so each map is inspected."""
    client: Any = clients.retrying_client("stepfunctions")
    history = read_history(clients, execution)
    if not _find_state_event(history, "Entered", "Scan"):
        return Result(Verdict.NOT_CHECKED, f"The run did not reach its maps. {_describe_failure(history)}")
    if not (outer := _describe_map_run(client, execution)):
        return Result(Verdict.FAILS, f"The map over regions read no item. {_describe_failure(history)}")

    children = poll(
        lambda: client.list_executions(mapRunArn=outer["mapRunArn"])["executions"], _LISTING_SECONDS
    )
    if not children:
        return Result(Verdict.NOT_CHECKED, "Step Functions lists no execution of the map over regions.")

    # The test has one region.
    child = children[0]["executionArn"]
    if not (inner := _describe_map_run(client, child)):
        cause = _describe_failure(read_history(clients, child))
        return Result(Verdict.FAILS, f"The map over stacks read no item. {cause}")
    if outer["status"] != "SUCCEEDED" or inner["status"] != "SUCCEEDED":
        cause = _describe_failure([*read_history(clients, child), *history])
        return Result(Verdict.FAILS, f"The maps are {outer['status']} and {inner['status']}. {cause}")
    return _check_scans(client, inner)


def _check_scans(client: Any, map_run: dict[str, Any]) -> Result:
    """Require a stored report. The map succeeds even if every scan fails, and so does a skipped scan."""
    total = map_run["itemCounts"]["total"]

    def list_scans() -> Any:
        return client.list_executions(mapRunArn=map_run["mapRunArn"])["executions"]

    poll(lambda: len(list_scans()) >= total, _LISTING_SECONDS)
    succeeded = 0
    has_failure = False
    problems = []
    for listed in list_scans():
        scan = client.describe_execution(executionArn=listed["executionArn"])
        if scan["status"] != "SUCCEEDED":
            has_failure = True
            problems.append(f"A scan is {scan['status']}: {scan.get('error')}: {scan.get('cause')}")
        elif json.loads(scan["output"]).get("report"):
            succeeded += 1
        else:
            problems.append(f"A scan stored no report: {scan['output']}")
    evidence = " ".join([f"The inner map read {total} stacks, and {succeeded} scans succeeded.", *problems])
    if has_failure or not succeeded:
        return Result(Verdict.FAILS, evidence)
    return Result(Verdict.HOLDS, evidence)


def check_log_line(clients: Clients, name: str, execution: str, seconds: float) -> Result:
    """Wait for a line about an execution in the named log group, to which AWS also writes a test line."""
    pages = clients.get_paginator("logs", "filter_log_events").paginate(logGroupName=name)
    if not poll(lambda: any(f'"{execution}"' in line for line in pages.search("events[].message")), seconds):
        return Result(
            Verdict.FAILS, f"The run has ended, but the log has no line of it after {seconds:.0f} s."
        )
    groups = clients.retrying_client("logs").describe_log_groups(logGroupNamePrefix=name)["logGroups"]
    if not any(group["logGroupName"] == name and group.get("kmsKeyId") for group in groups):
        return Result(Verdict.NOT_CHECKED, "The log group has a line of the run, but no KMS key.")
    return Result(Verdict.HOLDS, "The log group has a KMS key, and a line of the run.")


def check_used_name(clients: Clients, machine: str, seconds: float) -> Result:
    """Run a state machine whose only task starts an execution under a name that is in use."""
    client = clients.retrying_client("stepfunctions")
    arn = client.start_execution(stateMachineArn=machine, input="{}")["executionArn"]
    poll(lambda: client.describe_execution(executionArn=arn)["status"] != "RUNNING", seconds)
    run = client.describe_execution(executionArn=arn)
    error = run.get("error", "")
    if error in EXECUTION_EXISTS_ERRORS:
        return Result(Verdict.HOLDS, f"The error is {error}.")
    if "AccessDenied" in error or run["status"] == "RUNNING":
        return Result(Verdict.NOT_CHECKED, f"The execution is {run['status']}. {error}")
    return Result(Verdict.FAILS, f"The execution is {run['status']}, with the error {error or 'none'}.")


def check_schedule(clients: Clients, machine: str, seconds: float) -> Result:
    """Wait for a run of a fleet's state machine that has the input of its schedule."""
    client = clients.retrying_client("stepfunctions")

    def find_scheduled_run() -> Any:
        for listed in client.list_executions(stateMachineArn=machine)["executions"]:
            run = client.describe_execution(executionArn=listed["executionArn"])
            if "scheduledTime" in json.loads(run["input"]):
                return run
        return None

    if run := poll(find_scheduled_run, seconds):
        return Result(Verdict.HOLDS, f"The schedule started a run, which is {run['status']}.")
    return Result(Verdict.FAILS, f"The schedule had started no run after a further wait of {seconds:.0f} s.")


def check_identities(history: Sequence[dict[str, Any]], requester: str, approver: str) -> Result:
    """Check that the state `Identify` of the machine `run` found sessions of the two named roles."""
    if not (entered := _find_state_event(history, "Entered", "Identify")):
        return Result(Verdict.NOT_CHECKED, "The revert did not pass through the identity check.")
    exited = _find_state_event(history, "Exited", "Identify")
    found = None
    if exited:
        found = json.loads(exited["stateExitedEventDetails"]["output"]).get("identity")
    if not (exited and found):
        return Result(Verdict.FAILS, f"The identity check did not pass. {_describe_failure(history)}")

    seconds = (exited["timestamp"] - entered["timestamp"]).total_seconds()
    is_right = f"/{requester}/" in found["requester"] and f"/{approver}/" in found["approver"]
    if is_right:
        untried = "IAM users and Identity Center users were not tried."
        return Result(Verdict.HOLDS, f"After {seconds:.0f} s, CloudTrail named both roles. {untried}")
    identities = (found["requester"], found["approver"])
    return Result(Verdict.FAILS, "CloudTrail named another requester or approver.", identities)


def _describe_map_run(client: Any, execution: str) -> dict[str, Any] | None:
    """Return the execution's map run if it has read an item."""
    listed = client.list_map_runs(executionArn=execution)["mapRuns"]
    runs = (client.describe_map_run(mapRunArn=run["mapRunArn"]) for run in listed)
    return next((run for run in runs if run["itemCounts"]["total"]), None)


def _find_state_event(history: Sequence[dict[str, Any]], kind: str, name: str) -> dict[str, Any] | None:
    for event in history:
        if event.get(f"state{kind}EventDetails", {}).get("name") == name:
            return event
    return None


def _describe_failure(history: Sequence[dict[str, Any]]) -> str:
    """Return the distinct errors. A retry repeats one."""
    causes = []
    for event in history:
        for key, details in event.items():
            if key.endswith("FailedEventDetails"):
                causes.append(f"{details.get('error')}: {details.get('cause', '')}")
    return "\n".join(dict.fromkeys(causes)) or "No error was recorded."
