"""Environment, event models and dispatch shared by the approval gate's handlers."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from datetime import UTC, datetime
from functools import cached_property
from importlib import resources
from typing import Annotated, Any, TypeAlias, TypeVar

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, Json, ValidationError
from pydantic.alias_generators import to_camel

from driftwarden.clients import Clients, own_clients
from driftwarden.delivery.topic import publish_alert
from driftwarden.errors import ForgedCall, GateError, PublishError, UsageError
from driftwarden.examine import Undeclared
from driftwarden.gate.archive import Archive, digest
from driftwarden.gate.documents import PLAN_ID, Answer, Decision
from driftwarden.gate.identity import People
from driftwarden.gate.keys import run_name
from driftwarden.gate.notice import refused_call
from driftwarden.gate.watched import Settings, Watched
from driftwarden.gate.witness import Entered, Machines, Witness
from driftwarden.model import StackRef
from driftwarden.state.keys import DEFAULT_PREFIX
from driftwarden.wording.plain_text import says_something
from runtime.function import FunctionEnvironment, emit_refused_metric, explain, guarded, logger, redactor

E = TypeVar("E", bound=BaseModel)


def _telling(text: str) -> str:
    if not says_something(text):
        raise ValueError("must contain a written reason for the audit record")
    return text


Reason = Annotated[str, Field(min_length=1, max_length=2000), AfterValidator(_telling)]
"""The justification for a request or decision."""


class Event(BaseModel):
    """Base model for gate events: camelCase keys, unknown keys rejected."""

    model_config = ConfigDict(frozen=True, extra="forbid", alias_generator=to_camel, defer_build=True)


class Call(Event):
    """The fields in every gate invocation: the step to run and the calling execution's ARN."""

    model_config = ConfigDict(extra="ignore")

    step: str = ""
    execution: str = Field(min_length=1, max_length=2048)


class RevertRequest(Event):
    """Input of the `revert` state machine."""

    stack: str = Field(min_length=1, max_length=512)
    region: str = Field(pattern=r"^[a-z]{2}(-[a-z]+)+-\d{1,2}$")
    reason: Reason
    requested_by: str | None = Field(default=None, max_length=512)

    @property
    def ref(self) -> StackRef:
        """The stack's name and region."""
        return StackRef(self.stack, self.region)


class Handed(Event):
    """The task output that resumes a run. `digest` identifies the stored decision document."""

    model_config = ConfigDict(extra="ignore")

    decision: Answer
    execution: str
    digest: str


class Run(RevertRequest):
    """The data that a `run` execution passes from state to state."""

    model_config = ConfigDict(extra="ignore")

    plan_id: str = Field(pattern=PLAN_ID)
    number: int = Field(ge=1)
    decision: Handed | None = None

    @property
    def name(self) -> str:
        """The name that its execution must have."""
        return run_name(self.plan_id, self.number)


class _Own(Event):
    """Settings of one stack that differ from the function's."""

    state_bucket: str | None = None
    state_prefix: str | None = None
    role_arn: str | None = None
    undeclared: Undeclared | None = None
    extra_actions: tuple[str, ...] = ()


def _document() -> str:
    """Read stack settings from the Lambda layer that is used when they exceed the environment limit."""
    try:
        return resources.files("driftwarden_settings").joinpath("stacks.json").read_text(encoding="utf-8")
    except ModuleNotFoundError:
        return "{}"


class GateEnvironment(FunctionEnvironment):
    """Environment variables of a gate function, and the services built from them.

    `watched` maps `{region}/{stack}` to the setting overrides of each stack that allows reverts.
    """

    reports_bucket: str = Field(alias="REPORTS_BUCKET", min_length=1)
    reports_bucket_owner: str | None = Field(alias="REPORTS_BUCKET_OWNER", default=None, pattern=r"^\d{12}$")
    approvals_topic_arn: str = Field(alias="APPROVALS_TOPIC_ARN", min_length=1)
    revert_arn: str = Field(alias="REVERT_ARN", min_length=1)
    run_arn: str = Field(alias="RUN_ARN", min_length=1)
    decide_arn: str = Field(alias="DECIDE_ARN", min_length=1)
    four_eyes: bool = Field(alias="FOUR_EYES", default=False)
    approvers: Json[list[str]] = Field(alias="APPROVERS", default=[])
    approvals: int = Field(alias="APPROVALS", ge=1, default=1)
    approver_groups: Json[dict[str, list[str]]] = Field(alias="APPROVER_GROUPS", default={})
    personal_identities: Json[list[str]] = Field(alias="PERSONAL_IDENTITIES", default=[])
    approval_seconds: int = Field(alias="APPROVAL_SECONDS", ge=1, default=86_400)
    state_bucket: str | None = Field(alias="STATE_BUCKET", default=None)
    state_prefix: str = Field(alias="STATE_PREFIX", default=DEFAULT_PREFIX)
    undeclared: Undeclared = Field(alias="UNDECLARED", default="drift")
    writer_arn: str | None = Field(alias="WRITER_ROLE_ARN", default=None)
    watched: Json[dict[str, _Own]] = Field(
        alias="REVERTIBLE_STACKS", default_factory=_document, validate_default=True
    )

    @cached_property
    def clients(self) -> Clients:
        """Clients with the function's own role."""
        return own_clients()

    @cached_property
    def archive(self) -> Archive:
        """The store of the gate's documents."""
        return Archive(self.clients, self.reports_bucket, owner=self.reports_bucket_owner)

    @cached_property
    def witness(self) -> Witness:
        """The verifier for executions of the gate's state machines."""
        machines = Machines(revert=self.revert_arn, run=self.run_arn, decide=self.decide_arn)
        return Witness(clients=self.clients, machines=machines)

    @property
    def people(self) -> People:
        """The rules for who may approve."""
        return People(
            approvers=self.approvers, groups=self.approver_groups, personal=self.personal_identities
        )

    def run_at(self, execution: str, *states: str) -> tuple[Run, Entered]:
        """Verify that an execution is a legitimate run that is currently in one of `states`.

        Returns:
            The parsed input of the current state, and that state.

        Raises:
            UnverifiedInvocationError: The execution's status, state, name or parent is wrong.
            ServiceUnavailableError: A Step Functions call failed.
            UsageError: The execution's input is invalid.
        """
        seen = self.witness.running(execution, self.run_arn)
        state = self.witness.state(execution, *states)
        run = parse(Run, state.given, "a run of a plan")
        began = parse(Run, seen.given, "a run of a plan")
        if run.name != seen.name or (run.name, run.ref) != (began.name, began.ref):
            raise ForgedCall(
                f"The execution is named {seen.name}, but its plan requires {run.name}. No action was taken. "
                "To request a revert, start the revert state machine with stack, region and reason."
            )
        self.witness.check_opened(seen)
        return run, state

    def decision_of(self, run: Run) -> Decision:
        """Load the run's decision and check it against the digest in the execution.

        An S3 object can be overwritten during a run, but execution data cannot.

        Raises:
            UnverifiedInvocationError: The decision is missing or was modified.
        """
        decision = self.archive.decision(run.plan_id, run.number)
        if decision is None or run.decision is None:
            raise ForgedCall(f"Plan {run.plan_id} has no stored decision. No action was taken.")
        if digest(decision) != run.decision.digest or decision.execution != run.decision.execution:
            raise ForgedCall(
                f"The stored decision on plan {run.plan_id} does not match the one that the run received. "
                "No action was taken. Check the object's version history to find who wrote it."
            )
        return decision

    def watched_stack(self, ref: StackRef) -> Watched:
        """Return the stack with its effective settings.

        Raises:
            GateError: Reverts are not enabled for the stack.
        """
        own = self.watched.get(f"{ref.region}/{ref.name}")
        if own is None:
            raise GateError(
                f"Stack {ref.name} in {ref.region} does not allow reverts here. Set revert = true for it in "
                "infra/watched-stacks.toml and deploy, or correct the name and the region."
            )
        settings = Settings(
            state_bucket=own.state_bucket or self.state_bucket,
            state_prefix=own.state_prefix or self.state_prefix,
            role_arn=own.role_arn,
            undeclared=own.undeclared or self.undeclared,
            writer_arn=self.writer_arn,
            extra_actions=own.extra_actions,
        )
        return Watched(
            ref=ref, settings=settings, redactor=redactor, neighbours=tuple(self._neighbours(ref, own))
        )

    def _neighbours(self, ref: StackRef, own: _Own) -> Iterator[StackRef]:
        place = (own.role_arn, own.state_bucket, own.state_prefix)
        for key, other in self.watched.items():
            region, _, name = key.partition("/")
            there = (other.role_arn, other.state_bucket, other.state_prefix)
            if region == ref.region and name != ref.name and there == place:
                yield StackRef(name, region)


Step: TypeAlias = Callable[[dict[str, Any], str, GateEnvironment], dict[str, Any]]
"""Called with the event, the calling execution's ARN and the environment."""


def gated(event: Any, steps: Mapping[str, Step]) -> dict[str, Any]:
    """Run the handler for the event's `step` and return its response.

    Raises:
        UsageError: The event is invalid or the step is not a key of `steps`.
        UnverifiedInvocationError: The handler could not verify the invocation. Approvers are notified.
    """

    def work() -> dict[str, Any]:
        environment = GateEnvironment.load()
        call = parse(Call, event, "a call of the gate's state machines")
        if call.step not in steps:
            raise UsageError(f"Unknown step. This function supports: {', '.join(sorted(steps))}.")
        try:
            return steps[call.step](event, call.execution, environment)
        except ForgedCall as error:
            tell_refused(environment, str(error))
            raise

    return guarded(work)


def tell_refused(environment: GateEnvironment, why: str) -> None:
    """Emit a metric and notify approvers that an invocation or document failed verification."""
    emit_refused_metric()
    notice = refused_call(redactor.redact_text(why), function=os.environ.get("AWS_LAMBDA_FUNCTION_NAME", ""))
    try:
        publish_alert(environment.clients, environment.approvals_topic_arn, notice)
    except PublishError:
        logger.exception("Failed to publish the rejected-invocation notification")


def parse(model: type[E], raw: Any, what: str) -> E:
    """Validate `raw` against `model`. `description` names the expected input, such as "a decision".

    Raises:
        UsageError: Validation failed. The message contains no input values.
    """
    try:
        return model.model_validate(raw)
    except ValidationError as error:
        raise UsageError(f"The input is not {what}: {explain(error)}.") from None


def now() -> datetime:
    """Return the current time in UTC."""
    return datetime.now(UTC)
