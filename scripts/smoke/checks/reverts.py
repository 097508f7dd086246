"""Requests and approves reverts as two roles, and checks what they wrote."""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError, GateError
from driftwarden.gate.client import ApprovalClient
from driftwarden.gate.plan_status import PlanStatus
from driftwarden.remediation.model.status import RevertStatus
from scripts.demo.walkthrough import CheckFailed, format_message
from scripts.polling import poll, retry
from scripts.smoke.names import RunNames
from scripts.smoke.results import Result, Verdict
from scripts.smoke.samples import assume_new_role

_CLI: Final = Path(sys.executable).with_name("driftwarden")
_RETRY_SECONDS: Final = 120
_REVERT_SECONDS: Final = 2700
"""The approval gate waits up to 30 minutes for CloudTrail."""


class Gate:
    """The deployment's approval gate, as the requester and the approver use it.

    Raises:
        DriftwardenError: A role could not be assumed, or the gate was not found.
    """

    def __init__(self, clients: Clients, names: RunNames) -> None:
        deployment = f"{names.deployment}@{clients.region}"
        requester = assume_new_role(clients, names.requester)
        self._clients = clients
        self._requester_arn = str(requester.role_arn)
        self._requester = ApprovalClient.from_deployment(requester, deployment)
        self._approver = ApprovalClient.from_deployment(assume_new_role(clients, names.approver), deployment)

    def request_by_id(self, findings: Sequence[str]) -> str:
        """Request a revert of findings of one stack, and return the plan id. Raises CheckFailed."""
        try:
            response = self._requester.request({"findings": list(findings)}, "smoke test")
        except DriftwardenError as error:
            raise CheckFailed(str(error)) from error
        if response["outcome"] != "planned":
            raise CheckFailed(f"The request ended as {response['outcome']}. {response['why']}")
        return str(response["planId"])

    def request_by_command(self, command: str) -> str:
        """Run a `driftwarden` command as the requester, and return its plan's id. Raises CheckFailed."""
        result = subprocess.run(  # noqa: S603 - our own program, without a shell
            [_CLI, *shlex.split(command)[1:]],
            env=self._build_requester_environment(),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            check=False,
        )
        if result.returncode:
            raise CheckFailed(f"Its exit status was {result.returncode}: {result.stderr}")
        # ListExecutions is eventually consistent. The newest request comes first.
        if not (requests := poll(self._approver.list_requests, _RETRY_SECONDS)):
            raise CheckFailed(f"It opened no request: {result.stdout}")
        return requests[0].plan_id

    def approve(self, plan_id: str) -> None:
        """Approve a plan, whose run needs a moment until it waits for that. Raises CheckFailed."""

        def send() -> dict[str, Any]:
            number = self._approver.get_plan_status(plan_id).number or None
            return self._approver.decide(plan_id, "approve", reason="smoke test", number=number)

        try:
            retry(send, GateError, _RETRY_SECONDS)
        except GateError as error:
            raise CheckFailed(f"The approval was refused: {error}") from error

    def find_open_plan(self, stack: str) -> str:
        """Return the plan id of the stack's newest request that waits for approval, or ""."""
        requests = self._approver.list_requests()
        return next((item.plan_id for item in requests if item.stack == stack and item.may_be_open), "")

    def is_decided(self, plan_id: str) -> bool:
        """Return whether a plan was approved or rejected."""
        return self._approver.get_plan_status(plan_id).decision is not None

    def wait_for_outcome(self, plan_id: str) -> PlanStatus:
        """Return a plan's status once its run has ended, or the time is over."""
        poll(lambda: self._approver.get_plan_status(plan_id).status != "RUNNING", _REVERT_SECONDS)
        return self._approver.get_plan_status(plan_id)

    def _build_requester_environment(self) -> dict[str, str]:
        sts = self._clients.retrying_client("sts")
        credentials = sts.assume_role(RoleArn=self._requester_arn, RoleSessionName="command")["Credentials"]
        environment = os.environ | {
            "AWS_ACCESS_KEY_ID": credentials["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": credentials["SecretAccessKey"],
            "AWS_SESSION_TOKEN": credentials["SessionToken"],
            "AWS_REGION": self._clients.region,
        }
        for name in ("AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_SECURITY_TOKEN", "AWS_CREDENTIAL_EXPIRATION"):
            environment.pop(name, None)
        if bundle := self._clients.ca_bundle:
            environment["AWS_CA_BUNDLE"] = bundle
        return environment


def find_revert_command(alert: dict[str, Any], finding_id: str) -> str:
    """Return the command that a reader would copy from the alert's text. Raises CheckFailed."""
    match = re.search(rf"driftwarden revert request .*{finding_id}.*", format_message(alert))
    if not match:
        raise CheckFailed("The alert has no command that reverts the edit.")
    return match[0]


def check_reverted(
    record: PlanStatus, logical_id: str, is_restored: Callable[[], bool], seconds: float
) -> Result:
    """Check the result of one resource of a revert, and wait until it has its deployed value."""
    if refused := [entry.reason for entry in record.plan.plan.refused if entry.logical_id == logical_id]:
        return Result(Verdict.FAILS, f"The plan left it out: {'; '.join(refused)}")

    results = []
    error = None
    if record.outcome:
        results = [entry for entry in record.outcome.results if entry.logical_id == logical_id]
        error = record.outcome.error
    if not results:
        cause = error or record.failure or f"the run is {record.status}"
        return Result(Verdict.FAILS, f"The approved revert has no result for it: {cause}")
    status = results[0].status
    # SQS can return the old value for a minute, which leaves a revert unconfirmed.
    if not status.is_applied:
        return Result(Verdict.FAILS, f"The revert ended as {status}: {results[0].reason}")
    if not results[0].sent:
        return Result(Verdict.NOT_CHECKED, "Something else undid the edit, so the revert sent no write.")
    # A confirmed write has a reason only if it also changed something outside the plan.
    if status is RevertStatus.REVERTED and results[0].reason:
        return Result(Verdict.FAILS, f"The revert had a side effect: {results[0].reason}")
    if poll(is_restored, seconds):
        return Result(Verdict.HOLDS, f"The revert ended as {status}, and boto3 reads the deployed value.")
    return Result(Verdict.FAILS, f"The revert ended as {status}, but boto3 does not read the deployed value.")
