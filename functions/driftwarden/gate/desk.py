"""Client that requests, approves and inspects reverts through the approval gate."""

from __future__ import annotations

import json
import time
import uuid
from collections.abc import Callable, Sequence
from dataclasses import field
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.clients import Clients
from driftwarden.errors import ConfigurationError, GateError
from driftwarden.frozen import dataclass
from driftwarden.gate.archive import Archive
from driftwarden.gate.chosen import Removals
from driftwarden.gate.documents import Answer, Chosen, Decision, PlanDocument, RunOutcome
from driftwarden.gate.keys import run_name
from driftwarden.refusals import describe

_OUTPUTS: Final = {
    "reports": "ReportsBucket",
    "revert": "RevertStateMachineArn",
    "run": "RunStateMachineArn",
    "decide": "DecideStateMachineArn",
}
_PATIENCE: Final = 900.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Deployed:
    """The reports bucket name and the state machine ARNs of a deployed gate."""

    reports: str
    revert: str
    run: str = ""
    decide: str


@dataclass(frozen=True, slots=True, kw_only=True)
class OnRecord:
    """A plan and its latest run. If it has no run, `number` is 0 and `status` is empty."""

    plan: PlanDocument
    number: int
    execution: str
    status: str
    decision: Decision | None
    outcome: RunOutcome | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Desk:
    """Calls a deployment's approval gate with the caller's own credentials."""

    clients: Clients
    deployed: Deployed
    sleep: Callable[[float], None] = field(default=time.sleep)

    @classmethod
    def find(cls, clients: Clients, deployment: str) -> Desk:
        """Create a client from the outputs of the CloudFormation stack `deployment`.

        Raises:
            ConfigurationError: DescribeStacks failed, or the stack has no approval gate.
        """
        try:
            answer = clients.reader("cloudformation").describe_stacks(StackName=deployment)
        except (BotoCoreError, ClientError) as error:
            raise ConfigurationError(
                f"The deployment {deployment} was not found ({describe(error)}). Name the CloudFormation "
                "stack of Driftwarden with --deployment, and check account and region."
            ) from error
        told = {each["OutputKey"]: each["OutputValue"] for each in answer["Stacks"][0].get("Outputs", [])}
        missing = sorted(name for name in _OUTPUTS.values() if name not in told)
        if missing:
            raise ConfigurationError(
                f"The deployment {deployment} has no approval gate ({', '.join(missing)} missing). Set "
                "revert = true for a stack in infra/watched-stacks.toml, and deploy."
            )
        return cls(clients=clients, deployed=Deployed(**{key: told[name] for key, name in _OUTPUTS.items()}))

    def request(self, stack: str, region: str, reason: str) -> dict[str, Any]:
        """Start the `revert` state machine and wait for the plan.

        Returns:
            The planner's response, including `outcome`, `planId` and resource counts.

        Raises:
            GateError: The execution could not be started or did not succeed.
        """
        given = {"stack": stack, "region": region, "reason": reason, "requestedBy": self.caller()}
        answer: dict[str, Any] = self._run(self.deployed.revert, given)["plan"]
        return answer

    def cancel(self, plan_id: str, reason: str) -> dict[str, Any]:
        """Cancel a pending request and return the execution's output.

        Raises:
            GateError: The execution failed, for example because the plan was already decided.
        """
        given = {"cancel": plan_id, "reason": reason, "requestedBy": self.caller()}
        return self._run(self.deployed.revert, given)

    def decide(
        self,
        plan_id: str,
        answer: Answer,
        *,
        reason: str,
        resources: Sequence[Chosen] | None = None,
        removals: Removals = (),
        digest: str | None = None,
    ) -> dict[str, Any]:
        """Approve or reject a plan by running the `decide` state machine.

        Args:
            plan_id: Id of the plan.
            decision: `approve` or `reject`.
            reason: Justification for the audit record.
            resources: Changes to revert. None selects all of them.
            removals: Undeclared values to remove, or `all`.
            digest: The plan id again, to acknowledge warnings that the notification omitted.

        Returns:
            The execution's output. `missing` is the number of approvals still required.

        Raises:
            GateError: The decision was not accepted.
        """
        given: dict[str, Any] = {"planId": plan_id, "decision": answer, "reason": reason}
        if resources is not None:
            given["resources"] = [_plain(one) for one in resources]
        if removals:
            given["removals"] = removals if isinstance(removals, str) else [_plain(one) for one in removals]
        if digest is not None:
            given["digest"] = digest
        return self._run(self.deployed.decide, {**given, "decidedBy": self.caller()})

    def show(self, plan_id: str) -> OnRecord:
        """Load a plan with the status, decision and outcome of its latest run.

        Raises:
            UnknownPlan: No plan has this id.
            PlanMismatch: A stored document is invalid.
            PublishError: An S3 call failed.
        """
        archive = Archive(self.clients, self.deployed.reports)
        plan = archive.find_plan(plan_id)
        runs = self.deployed.run.replace(":stateMachine:", ":execution:")
        number, status = 0, ""
        while found := self._status(f"{runs}:{run_name(plan_id, number + 1)}"):
            number, status = number + 1, found
        name = run_name(plan_id, number)
        return OnRecord(
            plan=plan,
            number=number,
            execution=f"{runs}:{name}" if number else "",
            status=status,
            decision=archive.decision(plan_id, number) if number else None,
            outcome=archive.outcome(plan.plan.ref, name) if number else None,
        )

    def caller(self) -> str:
        """Return the caller's ARN from sts:GetCallerIdentity."""
        try:
            return str(self.clients.reader("sts").get_caller_identity()["Arn"])
        except (BotoCoreError, ClientError) as error:
            raise ConfigurationError(
                f"sts:GetCallerIdentity failed ({describe(error)}). Check your credentials."
            ) from error

    def _run(self, machine: str, given: dict[str, Any]) -> dict[str, Any]:
        client = self.clients.reader("stepfunctions")
        # An explicit name makes StartExecution idempotent across retries.
        name = str(uuid.uuid4())
        try:
            started = client.start_execution(stateMachineArn=machine, name=name, input=json.dumps(given))
            arn = started["executionArn"]
            for _ in range(int(_PATIENCE)):
                found = client.describe_execution(executionArn=arn)
                if found["status"] != "RUNNING":
                    break
                self.sleep(1)
        except (BotoCoreError, ClientError) as error:
            raise GateError(
                f"{machine.rpartition(':')[2]} could not be started or polled ({describe(error)})."
            ) from error
        if found["status"] != "SUCCEEDED":
            raise GateError(f"{_cause(found)} (execution {arn})")
        output: dict[str, Any] = json.loads(found["output"])
        return output

    def _status(self, execution: str) -> str:
        client = self.clients.reader("stepfunctions")
        try:
            return str(client.describe_execution(executionArn=execution)["status"])
        except client.exceptions.ExecutionDoesNotExist:
            return ""
        except (BotoCoreError, ClientError) as error:
            raise GateError(f"{execution} could not be looked up ({describe(error)}).") from error


def _plain(one: Chosen) -> Any:
    return one if isinstance(one, str) else one.plain()


def _cause(found: dict[str, Any]) -> str:
    """Return the cause of a failed execution, preferring the Lambda error message."""
    cause = str(found.get("cause") or found["status"])
    try:
        told = json.loads(cause)
        return str(told["errorMessage"])
    except (ValueError, KeyError, TypeError):
        return f"{found.get('error', '')}: {cause}".removeprefix(": ")
