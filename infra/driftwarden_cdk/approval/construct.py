"""The approval gate: state machines, Lambda functions, roles, and requester and approver policies."""

import json
from collections.abc import Iterable, Sequence

import aws_cdk as cdk
from aws_cdk import aws_events as events
from aws_cdk import aws_events_targets as targets
from aws_cdk import aws_iam as iam
from aws_cdk import aws_stepfunctions as sfn
from constructs import Construct

from driftwarden.core.deployment_outputs import APPROVALS_OUTPUT
from driftwarden.gate.execution_verifier import STOPPED_STATUSES

from ..config.models import DeploymentConfig
from ..iam import approval as approval_iam
from ..iam.approval import GateArns
from ..iam.console import CONSOLE_JUSTIFICATION
from ..iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_wildcard_arns
from ..iam.principals import create_service_principal
from ..iam.reads import READ_JUSTIFICATIONS
from ..iam.scanner import get_chat_topic_arn
from ..iam.users import get_manual_alias_pattern
from ..scanner.monitoring import create_delivery_alarm
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction, create_log_group
from ..shared.state_machine import create_state_machine
from ..shared.topics import NotificationTopic
from .alarms import GateAlarms
from .definitions import (
    WorkflowTargets,
    build_decide_definition,
    build_remind_definition,
    build_revert_definition,
    build_run_definition,
)
from .stack_access import grant_stack_access


class ApprovalWorkflow(Construct):
    """All resources needed to request, approve and execute the reverts that a configuration allows."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        config: DeploymentConfig,
        shared: FunctionResources,
    ) -> None:
        super().__init__(scope, construct_id)
        self._shared = shared
        defaults = shared.defaults
        subscribers = defaults.approval_subscriptions or defaults.alert_subscriptions
        approvals = NotificationTopic(self, "Approvals", key=shared.key, subscribers=subscribers)
        self.topic = approvals.topic
        self._arns = self._build_arns()

        self.recorder = self._create_function(
            "Recorder",
            "record_decision",
            "records the decision on a plan",
            approval_iam.build_recorder_statements(self._arns),
            self._build_approver_environment(),
        )
        self.requester = self._create_function(
            "Requester",
            "request_approval",
            "publishes approval requests and outcomes",
            approval_iam.build_requester_statements(self._arns),
        )
        self.planner = self._create_function(
            "Planner",
            "plan_revert",
            "plans reverts and verifies their results (read-only)",
            approval_iam.build_planner_statements(self._arns),
            {"SNAPSHOT_KEY_ARN": self._arns.key} | self._build_approver_environment(),
        )
        self.executor = self._create_function(
            "Executor",
            "execute_revert",
            "executes approved reverts",
            approval_iam.build_executor_statements(self._arns),
            self._build_approver_environment(),
        )

        self.revert_role_arn = grant_stack_access(self, self.planner, self.executor, config, shared)
        """ARN of the revert role of the listed stacks in this account, if there are any."""
        self._configure_delivery()
        self._allow_scans()

        self.revert, self.run, self.remind, self.decide = self._create_state_machines()
        self._add_stopped_execution_rule()

        self.requesters = iam.ManagedPolicy(
            self, "RevertRequester", description="Driftwarden: request reverts"
        )
        self.approvers = iam.ManagedPolicy(
            self, "RevertApprover", description="Driftwarden: approve or reject reverts"
        )
        for policy in (self.requesters, self.approvers):
            policy.add_statements(approval_iam.allow_record_listing(self._arns))
        shared.users.allow_finding_deployment((self.requesters, self.approvers))
        shared.users.allow_values(self.approvers, self._arns.reports)
        self._grant_use(shared.users.viewers)
        self._grant_use(shared.users.responders, approval_iam.build_request_statement(self._arns))
        self._grant_use(self.requesters, approval_iam.build_request_statement(self._arns))
        self._grant_use(self.approvers, *approval_iam.build_approve_statements(self._arns))

        self._protect_audit_records()
        GateAlarms(self, "Alarms", run=self.run, decide=self.decide, shared=shared)
        create_delivery_alarm(approvals, self.topic, "an approval request or outcome", shared.alarms)
        self._suppress_nag_findings()
        self._add_outputs()

    def _configure_delivery(self) -> None:
        """Send approval requests to the chat topic too, and check that a request has a subscriber.

        The planner warns the person who requests the revert, and the requester function raises the alarm.
        """
        chat = get_chat_topic_arn(self._shared.defaults)
        self.requester.role.add_to_policy(iam.PolicyStatement(actions=["sns:Publish"], resources=[chat]))
        for handler in (self.planner, self.requester):
            handler.function.add_environment("CHAT_TOPIC_ARN", chat)
            handler.role.add_to_policy(
                iam.PolicyStatement(
                    actions=["sns:ListSubscriptionsByTopic"], resources=[self._arns.topic, chat]
                )
            )

    def _allow_scans(self) -> None:
        """Let the requester function start a scan after a revert, as a responder can."""
        aliases = get_manual_alias_pattern(cdk.Stack.of(self).stack_name)
        role = self.requester.role
        role.add_to_policy(
            iam.PolicyStatement(sid="StartScans", actions=["lambda:InvokeFunction"], resources=[aliases])
        )
        suppress_wildcard_arns(role, "Scanners are deployed later, with generated names.", aliases)

    def _add_outputs(self) -> None:
        for key, value in {
            "RevertStateMachineArn": self.revert.state_machine_arn,
            "RunStateMachineArn": self.run.state_machine_arn,
            "DecideStateMachineArn": self.decide.state_machine_arn,
        }.items():
            cdk.CfnOutput(self, key, key=key, value=value)
        requesters = self.requesters.managed_policy_arn
        approvers = self.approvers.managed_policy_arn
        for key, value, description in (
            (APPROVALS_OUTPUT, self.topic.topic_arn, "SNS topic for approval requests and outcomes."),
            ("RequesterPolicyArn", requesters, "IAM policy for people who only request reverts."),
            ("ApproverPolicyArn", approvers, "IAM policy for people who approve or reject reverts."),
        ):
            cdk.CfnOutput(self, key, key=key, value=value, description=description)

    def _build_arns(self) -> GateArns:
        """Build ARNs from fixed names, which avoids a cycle between state machines and function roles."""
        stack = cdk.Stack.of(self)

        def format_machine_arn(name: str) -> str:
            return stack.format_arn(
                service="states",
                resource="stateMachine",
                resource_name=self._get_machine_name(name),
                arn_format=cdk.ArnFormat.COLON_RESOURCE_NAME,
            )

        return GateArns(
            reports=self._shared.reports.bucket_arn,
            topic=self.topic.topic_arn,
            key=self._shared.key.key_arn,
            revert=format_machine_arn("revert"),
            run=format_machine_arn("run"),
            remind=format_machine_arn("remind"),
            decide=format_machine_arn("decide"),
        )

    def _get_machine_name(self, machine: str) -> str:
        return f"{cdk.Stack.of(self).stack_name}-{machine}"

    def _create_function(
        self,
        name: str,
        module: str,
        description: str,
        statements: Iterable[iam.PolicyStatement],
        environment: dict[str, str] | None = None,
    ) -> HandlerFunction:
        return HandlerFunction(
            self,
            name,
            module=module,
            description=description,
            shared=self._shared,
            key_services=("s3", "sns"),
            memory_size=self._shared.memory.gate,
            statements=statements,
            environment=(environment or {}) | self._build_common_environment(),
        )

    def _build_common_environment(self) -> dict[str, str]:
        return {
            "APPROVALS_TOPIC_ARN": self.topic.topic_arn,
            "APPROVAL_SECONDS": str(self._shared.defaults.approval_seconds),
            "APPROVALS": str(self._shared.defaults.approvals),
            "REVERT_ARN": self._arns.revert,
            "RUN_ARN": self._arns.run,
            "DECIDE_ARN": self._arns.decide,
        }

    def _build_approver_environment(self) -> dict[str, str]:
        """Return the approver policy, which the planner, the recorder and the executor enforce."""
        defaults = self._shared.defaults
        return {
            "FOUR_EYES": json.dumps(defaults.four_eyes),
            "APPROVERS": json.dumps(defaults.approvers),
            "PERSONAL_IDENTITIES": json.dumps(defaults.personal_identities),
        }

    def _create_state_machines(self) -> tuple[sfn.StateMachine, ...]:
        functions = WorkflowTargets(
            partition=cdk.Aws.PARTITION,
            plan=self.planner.function.function_arn,
            notify=self.requester.function.function_arn,
            decide=self.recorder.function.function_arn,
            execute=self.executor.function.function_arn,
            run=self._arns.run,
            remind=self._arns.remind,
        )
        seconds = self._shared.defaults.approval_seconds
        four_eyes = self._shared.defaults.four_eyes

        revert = self._create_state_machine(
            "revert",
            build_revert_definition(functions),
            invokes=[self.planner, self.requester, self.recorder],
            starts=[self._arns.run],
        )
        run = self._create_state_machine(
            "run",
            build_run_definition(functions, approval_seconds=seconds, four_eyes=four_eyes),
            invokes=[self.planner, self.requester, self.recorder, self.executor],
            starts=[self._arns.remind],
        )
        remind = self._create_state_machine(
            "remind", build_remind_definition(functions, approval_seconds=seconds), invokes=[self.requester]
        )
        decide = self._create_state_machine(
            "decide", build_decide_definition(functions), invokes=[self.recorder]
        )
        return revert, run, remind, decide

    def _add_stopped_execution_rule(self) -> None:
        """Notify through EventBridge, because a stopped execution cannot report its own outcome."""
        rule = events.Rule(
            self,
            "RunStopped",
            description="Driftwarden: reports stopped revert executions",
            event_pattern=events.EventPattern(
                source=["aws.states"],
                detail_type=["Step Functions Execution Status Change"],
                detail={"stateMachineArn": [self._arns.run], "status": sorted(STOPPED_STATUSES)},
            ),
        )
        payload = {"step": "notifyStopped", "execution": events.EventField.from_path("$.detail.executionArn")}
        rule.add_target(
            targets.LambdaFunction(
                self.requester.function, event=events.RuleTargetInput.from_object(payload), retry_attempts=5
            )
        )

    def _create_state_machine(
        self, name: str, definition: object, *, invokes: Sequence[HandlerFunction], starts: Sequence[str] = ()
    ) -> sfn.StateMachine:
        """Create a state machine whose role may invoke these functions and start these state machines."""
        title = name.capitalize()
        role = iam.Role(
            self,
            f"{title}Role",
            description=f"Driftwarden: runs the state machine {name}",
            assumed_by=create_service_principal("states"),
        )
        role.add_to_policy(
            iam.PolicyStatement(
                actions=["lambda:InvokeFunction"],
                resources=[handler.function.function_arn for handler in invokes],
            )
        )
        if starts:
            role.add_to_policy(iam.PolicyStatement(actions=["states:StartExecution"], resources=list(starts)))
        log = create_log_group(self, self._shared, f"{title}Log", prefix="/aws/vendedlogs/states/")
        return create_state_machine(
            self, title, name=self._get_machine_name(name), definition=definition, role=role, log=log
        )

    def _grant_use(self, policy: iam.ManagedPolicy, *statements: iam.PolicyStatement) -> None:
        """Add the statements, and those for following a revert."""
        policy.add_statements(*statements, *approval_iam.build_user_statements(self._arns))
        suppress_wildcard_arns(
            policy,
            "Documents and executions are named after plans; the patterns cover only this approval gate.",
            *self._arns.get_document_arns(
                "plans", "decisions", "results", "verifications", "outcomes", "findings"
            ),
            self._arns.revert_executions,
            self._arns.run_executions,
            self._arns.decide_executions,
        )
        suppress_all_resources(policy, CONSOLE_JUSTIFICATION)

    def _protect_audit_records(self) -> None:
        """Deny writes and deletes of each document type to all roles except its owner."""
        owners = {
            "plans": self.planner,
            "values/plans": self.planner,
            "verifications": self.planner,
            "approvals": self.requester,
            "outcomes": self.requester,
            "events/gate": self.requester,
            approval_iam.PAGES: self.requester,
            "decisions": self.recorder,
            "results": self.executor,
        }
        roles = {kind: function.role.role_arn for kind, function in owners.items()}
        for statement in approval_iam.build_audit_bucket_statements(
            self._arns, roles, reader=roles["decisions"]
        ):
            self._shared.reports.add_to_resource_policy(statement)

    def _suppress_nag_findings(self) -> None:
        document_reason = (
            "Documents are named after stacks and plans; the patterns cover one kind of document each."
        )
        arns = self._arns
        for function, kinds in (
            (self.planner, ("plans", "snapshots", "verifications", "decisions", "findings", "outcomes")),
            (
                self.requester,
                ("approvals", "outcomes", "plans", "decisions", "results", "verifications", "findings"),
            ),
            (self.requester, ("events/gate", approval_iam.PAGES)),
            (self.recorder, ("approvals", "plans", "decisions", "findings")),
            (self.executor, ("plans", "snapshots", "decisions", "results", "findings")),
        ):
            patterns = arns.get_document_arns(*kinds, "values/plans")
            suppress_wildcard_arns(function.role, document_reason, *patterns)

        execution_reason = "Executions are named after plans, or by the caller."
        for function in (self.planner, self.requester, self.recorder, self.executor):
            suppress_wildcard_arns(
                function.role, execution_reason, arns.revert_executions, arns.run_executions
            )
        for function in (self.requester, self.recorder, self.executor):
            suppress_wildcard_arns(function.role, execution_reason, arns.decide_executions)
        suppress_all_resources(
            self.planner.role, READ_JUSTIFICATIONS | approval_iam.PARENTS_JUSTIFICATION | XRAY_JUSTIFICATION
        )
        suppress_all_resources(
            self.requester.role,
            approval_iam.CALLER_LOOKUP_JUSTIFICATION
            | approval_iam.PARENTS_JUSTIFICATION
            | XRAY_JUSTIFICATION,
        )
        suppress_all_resources(
            self.recorder.role,
            approval_iam.TASK_TOKEN_JUSTIFICATION
            | approval_iam.CALLER_LOOKUP_JUSTIFICATION
            | XRAY_JUSTIFICATION,
        )
        suppress_all_resources(
            self.executor.role,
            approval_iam.CALLER_LOOKUP_JUSTIFICATION
            | READ_JUSTIFICATIONS
            | approval_iam.PARENTS_JUSTIFICATION
            | XRAY_JUSTIFICATION,
        )
