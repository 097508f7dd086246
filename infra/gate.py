"""The approval gate: state machines, Lambda functions, roles, and requester and approver policies."""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence

import aws_cdk as cdk
from aws_cdk import aws_events as events
from aws_cdk import aws_events_targets as targets
from aws_cdk import aws_iam as iam
from aws_cdk import aws_stepfunctions as sfn
from constructs import Construct

from driftwarden.gate.documents import Ending
from driftwarden.gate.notice import WAITING
from driftwarden.gate.witness import STOPPED
from infra import gate_permissions as approval_iam
from infra.accepted import TRACING, accept_open, accept_wildcards
from infra.alerts import Alerts
from infra.config import WatchedStack
from infra.gate_alarms import GateAlarms
from infra.gate_function import GateFunction, log_group
from infra.gate_permissions import GateResources
from infra.gate_writer import Writer
from infra.machine import state_machine
from infra.own import Deployment, hands_off
from infra.permissions import OPEN_READS, state_records
from infra.revert_machines import (
    Functions,
    decide_definition,
    remind_definition,
    revert_definition,
    run_definition,
)
from infra.scanner import Shared
from infra.settings import settings_layer
from infra.trust import on_our_behalf

MOST_ENVIRONMENT = 2000
"""Larger stack settings go into a layer, because Lambda limits the whole environment to 4 KB."""


class Gate(Construct):
    """All resources needed to request, approve and execute reverts of the given stacks."""

    def __init__(
        self, scope: Construct, construct_id: str, *, stacks: Sequence[WatchedStack], shared: Shared
    ) -> None:
        super().__init__(scope, construct_id)
        self._stacks = stacks
        self._shared = shared
        defaults = shared.defaults
        subscribers = defaults.approval_subscriptions or defaults.alert_subscriptions
        approvals = Alerts(self, "Approvals", key=shared.key, subscribers=subscribers)
        requesters = [one for one in defaults.outcome_subscriptions if one not in subscribers]
        approvals.tell_also(requesters, [WAITING, *(ending.value for ending in Ending)])
        self.topic = approvals.topic
        self._of = self._resources()
        self.recorder = self._function(
            "Recorder",
            "record_decision",
            "records the decision on a plan",
            approval_iam.recorder_documents(self._of),
            self._people(),
        )
        self.requester = self._function(
            "Requester",
            "request_approval",
            "publishes approval requests and outcomes",
            approval_iam.requester_documents(self._of),
        )
        reading = list(approval_iam.reading_statements(stacks, defaults))
        self.planner = self._function(
            "Planner",
            "plan_revert",
            "plans reverts and verifies their results (read-only)",
            [*reading, *approval_iam.planner_documents(self._of)],
            self._settings("role_arn"),
        )
        self.executor = self._function(
            "Executor",
            "execute_revert",
            "executes approved reverts",
            [*self._executor_reads(), *approval_iam.executor_documents(self._of)],
            self._settings("revert_role_arn") | self._people(),
        )
        for function, role_of in ((self.planner, "role_arn"), (self.executor, "revert_role_arn")):
            text = self._watched(role_of)
            if len(text) > MOST_ENVIRONMENT:
                layer = settings_layer(self, f"SettingsOf{function.node.id}", text)
                function.function.add_layers(layer)
        own = Deployment(name=cdk.Stack.of(self).stack_name, reports=self._of.reports, key=self._of.key)
        for statement in (*approval_iam.locking_statements(stacks, defaults), *hands_off(own)):
            self.executor.role.add_to_policy(statement)
        here = [watched for watched in stacks if not watched.role_arn]
        self.writer_arn: str | None = None
        if here:
            denied = hands_off(own)
            writer = Writer(self, "Writer", executor=self.executor, stacks=here, denied=denied)
            self.writer_arn = writer.role.role_arn
        self.revert, self.run, self.remind, self.decide = self._machines()
        self._tell_of_stopped_runs()
        self.requesters = self._policy("RevertRequester", "request", approval_iam.request_statement(self._of))
        self.approvers = self._policy(
            "RevertApprover", "approve or reject", approval_iam.approve_statement(self._of)
        )
        self._keep_records()
        GateAlarms(self, "Alarms", run=self.run, decide=self.decide, alerts=shared.alerts)
        self._accept()

    def _resources(self) -> GateResources:
        """Build ARNs from fixed names, which avoids a cycle between state machines and function roles."""
        stack = cdk.Stack.of(self)

        def machine(name: str) -> str:
            return stack.format_arn(
                service="states",
                resource="stateMachine",
                resource_name=self._name(name),
                arn_format=cdk.ArnFormat.COLON_RESOURCE_NAME,
            )

        return GateResources(
            reports=self._shared.reports.bucket_arn,
            topic=self.topic.topic_arn,
            key=self._shared.key.key_arn,
            revert=machine("revert"),
            run=machine("run"),
            remind=machine("remind"),
            decide=machine("decide"),
        )

    def _name(self, machine: str) -> str:
        return f"{cdk.Stack.of(self).stack_name}-{machine}"

    def _function(
        self,
        name: str,
        module: str,
        what: str,
        statements: Iterable[iam.PolicyStatement],
        environment: dict[str, str] | None = None,
    ) -> GateFunction:
        return GateFunction(
            self,
            name,
            module=module,
            what=what,
            shared=self._shared,
            statements=statements,
            environment=(environment or {}) | self._everybodys(),
        )

    def _everybodys(self) -> dict[str, str]:
        return {
            "APPROVALS_TOPIC_ARN": self.topic.topic_arn,
            "APPROVAL_SECONDS": str(self._shared.defaults.approval_seconds),
            "APPROVALS": str(self._shared.defaults.approvals),
            "REVERT_ARN": self._of.revert,
            "RUN_ARN": self._of.run,
            "DECIDE_ARN": self._of.decide,
        }

    def _people(self) -> dict[str, str]:
        """Return the approver policy, which both the recorder and the executor enforce."""
        defaults = self._shared.defaults
        return {
            "FOUR_EYES": json.dumps(defaults.four_eyes),
            "APPROVERS": json.dumps(defaults.approvers),
            "APPROVER_GROUPS": json.dumps(defaults.approver_groups),
            "PERSONAL_IDENTITIES": json.dumps(defaults.personal_identities),
        }

    def _executor_reads(self) -> Iterable[iam.PolicyStatement]:
        """Return read statements for this account. Elsewhere the executor reads with the revert role."""
        here = [watched for watched in self._stacks if not watched.role_arn]
        return approval_iam.reading_statements(here, self._shared.defaults)

    def _watched(self, role: str) -> str:
        """Serialize the revertible stacks as JSON, omitting settings that are not overridden."""
        stacks = {
            f"{watched.region}/{watched.name}": {
                key: value
                for key, value in (
                    ("stateBucket", watched.state_bucket),
                    ("statePrefix", watched.state_prefix),
                    ("roleArn", getattr(watched, role)),
                    ("undeclared", watched.undeclared),
                    ("extraActions", sorted({*watched.extra_read_actions, *watched.extra_write_actions})),
                )
                if value
            }
            for watched in self._stacks
        }
        return json.dumps(stacks, separators=(",", ":"))

    def _settings(self, role: str) -> dict[str, str]:
        defaults = self._shared.defaults
        text = self._watched(role)
        return ({"REVERTIBLE_STACKS": text} if len(text) <= MOST_ENVIRONMENT else {}) | {
            "STATE_BUCKET": defaults.state_bucket or f"cdkd-state-{cdk.Aws.ACCOUNT_ID}",
            "STATE_PREFIX": defaults.state_prefix,
            "UNDECLARED": defaults.undeclared,
        }

    def _machines(self) -> tuple[sfn.StateMachine, ...]:
        functions = Functions(
            partition=cdk.Aws.PARTITION,
            plan=self.planner.function.function_arn,
            ask=self.requester.function.function_arn,
            decide=self.recorder.function.function_arn,
            execute=self.executor.function.function_arn,
            run=self._of.run,
            remind=self._of.remind,
        )
        seconds = self._shared.defaults.approval_seconds
        planner, requester, recorder, executor = self.planner, self.requester, self.recorder, self.executor
        return (
            self._machine(
                "revert", revert_definition(functions), (planner, requester, recorder), [self._of.run]
            ),
            self._machine(
                "run",
                run_definition(
                    functions, approval_seconds=seconds, four_eyes=self._shared.defaults.four_eyes
                ),
                (planner, requester, recorder, executor),
                [self._of.remind],
            ),
            self._machine("remind", remind_definition(functions, approval_seconds=seconds), (requester,), []),
            self._machine("decide", decide_definition(functions), (recorder,), []),
        )

    def _tell_of_stopped_runs(self) -> None:
        """Notify through EventBridge, because a stopped execution cannot report its own outcome."""
        rule = events.Rule(
            self,
            "RunStopped",
            description="Driftwarden: reports stopped revert executions",
            event_pattern=events.EventPattern(
                source=["aws.states"],
                detail_type=["Step Functions Execution Status Change"],
                detail={"stateMachineArn": [self._of.run], "status": sorted(STOPPED)},
            ),
        )
        told = {"step": "stopped", "execution": events.EventField.from_path("$.detail.executionArn")}
        rule.add_target(
            targets.LambdaFunction(
                self.requester.function, event=events.RuleTargetInput.from_object(told), retry_attempts=5
            )
        )

    def _machine(
        self, name: str, definition: object, called: Sequence[GateFunction], started: list[str]
    ) -> sfn.StateMachine:
        title = name.capitalize()
        role = iam.Role(
            self,
            f"{title}Role",
            description=f"Driftwarden: runs the state machine {name}",
            assumed_by=on_our_behalf("states"),
        )
        role.add_to_policy(
            iam.PolicyStatement(
                actions=["lambda:InvokeFunction"], resources=[each.function.function_arn for each in called]
            )
        )
        if started:
            role.add_to_policy(iam.PolicyStatement(actions=["states:StartExecution"], resources=started))
        log = log_group(self, self._shared, f"{title}Log", prefix="/aws/vendedlogs/states/")
        return state_machine(self, title, name=self._name(name), definition=definition, role=role, log=log)

    def _policy(self, name: str, what: str, statement: iam.PolicyStatement) -> iam.ManagedPolicy:
        policy = iam.ManagedPolicy(
            self,
            name,
            description=f"Driftwarden: {what} reverts",
            statements=[statement, *approval_iam.people_statements(self._of)],
        )
        accept_wildcards(
            policy,
            "Documents and executions are named after plans; the patterns cover the gate's own.",
            *self._of.documents("plans", "decisions", "results", "verifications", "outcomes"),
            self._of.revert_runs,
            self._of.run_runs,
            self._of.decide_runs,
        )
        accept_open(policy, {"states:ListStateMachines": "The action has no resource-level permissions."})
        return policy

    def _keep_records(self) -> None:
        """Deny writes and deletes of each document type to all roles except its owner."""
        owners = {
            "plans": self.planner,
            "verifications": self.planner,
            "approvals": self.requester,
            "outcomes": self.requester,
            "decisions": self.recorder,
            "results": self.executor,
        }
        roles = {kind: function.role.role_arn for kind, function in owners.items()}
        for statement in approval_iam.record_statements(self._of, roles, reader=self.recorder.role.role_arn):
            self._shared.reports.add_to_resource_policy(statement)

    def _accept(self) -> None:
        keyed = "Documents are named after stacks and plans; the patterns cover one kind of document each."
        of = self._of
        for function, kinds in (
            (self.planner, ("plans", "verifications", "decisions")),
            (
                self.requester,
                ("approvals", "outcomes", "plans", "decisions", "results", "verifications", "findings"),
            ),
            (self.recorder, ("approvals", "plans", "decisions")),
            (self.executor, ("plans", "decisions", "results")),
        ):
            accept_wildcards(function.role, keyed, *of.documents(*kinds))
        named = "Executions are named after plans, or by whoever starts them."
        for function in (self.planner, self.requester, self.recorder, self.executor):
            accept_wildcards(function.role, named, of.revert_runs, of.run_runs)
        for function in (self.recorder, self.executor):
            accept_wildcards(function.role, named, of.decide_runs)
        accept_open(self.planner.role, OPEN_READS | TRACING)
        accept_open(self.requester.role, approval_iam.OPEN_CALLS | TRACING)
        accept_open(self.recorder.role, approval_iam.OPEN_TOKENS | approval_iam.OPEN_CALLS | TRACING)
        accept_open(self.executor.role, approval_iam.OPEN_CALLS | OPEN_READS | TRACING)
        here = [watched for watched in self._stacks if not watched.role_arn]
        for watched in here:
            records = state_records(watched, self._shared.defaults)
            for function in (self.planner, self.executor):
                accept_wildcards(
                    function.role,
                    "The state record of a stack is stored under its name, in one of two layouts.",
                    *records,
                )
