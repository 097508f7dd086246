"""The scanner Lambda function of a watched stack."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import aws_cdk as cdk
import jsii
from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from driftwarden.aws.clients import EXTERNAL_ID_ENV_VAR
from driftwarden.core.deployment_settings import NARROWED_ENV_VAR
from driftwarden.core.stacks import SourceKind
from driftwarden.deployment.lookup import has_own_name

from ..config.tables import WatchedStack
from ..iam.assets import grant_stack_asset_reads
from ..iam.cloudformation import ALL_STACKS_ARN, allow_own_environment_reads, grant_control_read
from ..iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_findings, suppress_wildcard_arns
from ..iam.principals import create_service_principal
from ..iam.reads import READ_JUSTIFICATIONS, deny_parameter_decryption, suppress_secret_patterns
from ..iam.scanner import (
    ATTRIBUTION_JUSTIFICATION,
    NESTED_STACK_JUSTIFICATION,
    OWNER_TOPIC_JUSTIFICATION,
    STATE_JUSTIFICATION,
    ScannerOutputArns,
    build_output_statements,
    build_owner_topic_environment,
    build_scanner_statements,
    get_changes_queue_name,
    get_chat_topic_arn,
    get_nested_stack_arns,
    get_owner_topic_arns,
    get_ownership_arn,
    get_queue_arn,
    get_report_arns,
    get_snapshot_arn,
    get_stack_id,
    get_state_arns,
    get_urgent_topic_arn,
)
from ..iam.users import create_manual_alias
from ..shared.context import METRICS_NAMESPACE, FunctionResources
from ..shared.function import create_log_group, grant_log_write, suppress_redundant_dependency_lint
from ..shared.logical_ids import allocate_logical_id, override_logical_id


@jsii.implements(lambda_.IDestination)
class QueueDestination:
    """An SQS destination that, unlike the CDK's, adds no grants to the least-privilege role."""

    def __init__(self, queue: sqs.IQueue) -> None:
        self._queue = queue

    def bind(self, *_: Any, **__: Any) -> lambda_.DestinationConfig:
        return lambda_.DestinationConfig(destination=self._queue.queue_arn)


class ScannerFunction(Construct):
    """Lambda function, least-privilege role and log group for scanning one stack."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        watched: WatchedStack,
        shared: FunctionResources,
        reads: Sequence[iam.ManagedPolicy] = (),
    ) -> None:
        """Create the scanner. `reads` are shared policies that replace its inline resource reads."""
        super().__init__(scope, construct_id)
        self.watched = watched
        self._reads = reads
        self._metrics_mode = shared.defaults.metrics
        self._log = create_log_group(self, shared)
        self._role = self._create_role(shared)
        self.function = lambda_.Function(
            self,
            "Function",
            description=f"Driftwarden: scans {watched.name} in {watched.region}",
            runtime=shared.target.runtime,
            architecture=shared.target.lambda_architecture,
            handler="scan_stack.handler.handler",
            code=shared.sources,
            layers=[shared.dependencies],
            role=self._role,
            memory_size=shared.defaults.memory_size,
            timeout=cdk.Duration.minutes(15),
            tracing=lambda_.Tracing.ACTIVE,
            log_group=self._log,
            logging_format=lambda_.LoggingFormat.JSON,
            environment=self._build_environment(shared),
            environment_encryption=shared.key,
        )
        self.manual_arn = create_manual_alias(self.function)
        if watched.source == SourceKind.CLOUDFORMATION:
            self._configure_cloudformation(shared)
        else:
            grant_control_read(self._role, shared.control.bucket_arn)
        # A new schedule can start a scan at once. The CDK waits only for the role's inline policy.
        self.function.node.add_dependency(*reads)
        suppress_redundant_dependency_lint(self.function)
        self._add_failure_destination(shared.dead_letter_queue)
        self._suppress_nag_findings(shared)

    @property
    def scan_count_metric(self) -> cloudwatch.Metric:
        """Count of completed scans, or of invocations if per-stack metrics are disabled."""
        if self._metrics_mode != "stack":
            return self.function.metric_invocations(statistic="SampleCount")
        stack = get_stack_id(self.watched)
        # Only a completed scan publishes its duration.
        return cloudwatch.Metric(
            namespace=METRICS_NAMESPACE,
            metric_name="ScanSeconds",
            dimensions_map={"account": stack.account, "region": stack.region, "stack": stack.qualified_name},
            statistic="SampleCount",
        )

    def _build_environment(self, shared: FunctionResources) -> dict[str, str]:
        defaults = shared.defaults
        optional = {}
        if self.watched.role_arn:
            optional[EXTERNAL_ID_ENV_VAR] = defaults.external_id
        if self.watched.resource_types:
            optional[NARROWED_ENV_VAR] = "true"
        if defaults.heartbeat_url:
            optional["HEARTBEAT_URL"] = defaults.heartbeat_url

        return {
            **optional,
            **build_owner_topic_environment(defaults),
            **shared.build_environment(),
            "ALERTS_TOPIC_ARN": shared.alerts.topic_arn,
            "CONTROL_BUCKET": shared.control.bucket_name,
            "METRICS": defaults.metrics,
            "SNAPSHOT_KEY_ARN": shared.key.key_arn,
        }

    def _create_role(self, shared: FunctionResources) -> iam.Role:
        role = iam.Role(
            self,
            "Role",
            description=f"Driftwarden: reads {self.watched.name} in {self.watched.region}",
            assumed_by=create_service_principal("lambda"),
        )
        grant_log_write(role, self._log, shared.key, "s3", "sns", "sqs")
        grant_stack_asset_reads(role, [self.watched])
        suppress_secret_patterns(role, [self.watched])
        for policy in self._reads:
            policy.attach_to_role(role)
        for statement in (
            *build_scanner_statements(self.watched),
            deny_parameter_decryption([self.watched]),
        ):
            role.add_to_policy(statement)
        for statement in build_output_statements(self.watched, _build_output_arns(shared)):
            if nested := get_nested_stack_arns(self.watched, statement.resources):
                statement.add_resources(*nested)
                suppress_wildcard_arns(role, NESTED_STACK_JUSTIFICATION, *nested)
            role.add_to_policy(statement)
        return role

    def _configure_cloudformation(self, shared: FunctionResources) -> None:
        stack = get_stack_id(self.watched)
        grant_control_read(
            self._role, shared.control.bucket_arn, stack, replace(stack, name=f"{stack.name}~*")
        )
        if has_own_name(self.watched.ref, shared.defaults.deployment):
            self._role.add_to_policy(allow_own_environment_reads(shared.key.key_arn))

    def _add_failure_destination(self, failures: sqs.IQueue) -> None:
        self.function.configure_async_invoke(
            retry_attempts=0, max_event_age=cdk.Duration.hours(1), on_failure=QueueDestination(failures)
        )
        override_logical_id(
            self.function.node.find_child("EventInvokeConfig"), allocate_logical_id(self, "Invocations")
        )

    def _suppress_nag_findings(self, shared: FunctionResources) -> None:
        reasons: dict[str, str] = {}
        if not self.watched.role_arn:
            reasons |= READ_JUSTIFICATIONS | ATTRIBUTION_JUSTIFICATION
        suppress_all_resources(self._role, reasons | XRAY_JUSTIFICATION)

        suppress_wildcard_arns(
            self._role,
            "Report keys contain a timestamp; the pattern covers only this stack's reports.",
            *get_report_arns(self.watched, _build_output_arns(shared)),
            get_snapshot_arn(self.watched, _build_output_arns(shared)),
        )
        suppress_wildcard_arns(
            self._role,
            "The scanners of an account share its ownership index. Reverts do not use it.",
            get_ownership_arn(self.watched, _build_output_arns(shared)),
        )
        suppress_wildcard_arns(self._role, OWNER_TOPIC_JUSTIFICATION, *get_owner_topic_arns(shared.defaults))
        if not self.watched.role_arn:
            suppress_wildcard_arns(
                self._role,
                STATE_JUSTIFICATION,
                ALL_STACKS_ARN,
                *get_state_arns(self.watched),
            )
        suppress_findings(
            self.function,
            "The bundled wheels and bytecode target this runtime; they are upgraded together.",
            "AwsSolutions-L1",
        )


def _build_output_arns(shared: FunctionResources) -> ScannerOutputArns:
    return ScannerOutputArns(
        reports=shared.reports.bucket_arn,
        control_bucket=shared.control.bucket_name,
        topics=[
            shared.alerts.topic_arn,
            get_urgent_topic_arn(shared.defaults),
            get_chat_topic_arn(shared.defaults),
            *get_owner_topic_arns(shared.defaults),
        ],
        dead_letter_queue=shared.dead_letter_queue.queue_arn,
        changes_queue=get_queue_arn(get_changes_queue_name(shared.defaults)),
        key=shared.key.key_arn,
    )
