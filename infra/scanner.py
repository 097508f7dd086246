"""The scanner Lambda function of a watched stack."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import aws_cdk as cdk
from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_iam as iam
from aws_cdk import aws_kms as kms
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_logs as logs
from aws_cdk import aws_s3 as s3
from aws_cdk import aws_sns as sns
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from driftwarden.clients import EXTERNAL_ID
from infra.accepted import TRACING, accept, accept_open, accept_wildcards
from infra.bundling import Target
from infra.config import Defaults, WatchedStack
from infra.permissions import (
    ASK_WHO,
    OPEN_READS,
    OWNERS_ARE_FOUND,
    Outputs,
    changes_queue,
    chat_topic,
    output_statements,
    owner_topics,
    report_history,
    scanner_statements,
    stack_id,
    state_bucket,
    state_records,
    topics_of_owners,
)
from infra.trust import on_our_behalf

METRICS_NAMESPACE = "Driftwarden"

RETENTIONS = {
    1: logs.RetentionDays.ONE_DAY,
    7: logs.RetentionDays.ONE_WEEK,
    14: logs.RetentionDays.TWO_WEEKS,
    30: logs.RetentionDays.ONE_MONTH,
    90: logs.RetentionDays.THREE_MONTHS,
    180: logs.RetentionDays.SIX_MONTHS,
    365: logs.RetentionDays.ONE_YEAR,
    731: logs.RetentionDays.TWO_YEARS,
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Common:
    """Settings and resources shared by the whole deployment."""

    defaults: Defaults
    target: Target
    key: kms.IKey
    reports: s3.IBucket
    alerts: sns.ITopic
    failures: sqs.IQueue


@dataclass(frozen=True, slots=True, kw_only=True)
class Shared(Common):
    """Deployment resources plus the code assets of one CloudFormation stack."""

    sources: lambda_.Code
    dependencies: lambda_.ILayerVersion


class Scanner(Construct):
    """Lambda function, least-privilege role and log group for scanning one stack."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        watched: WatchedStack,
        shared: Shared,
        reads: Sequence[iam.ManagedPolicy] = (),
    ) -> None:
        """Create the scanner. `reads` are shared policies that replace its inline resource reads."""
        super().__init__(scope, construct_id)
        self.watched = watched
        self._reads = reads
        self._by = shared.defaults.metrics
        self._log = self._log_group(shared)
        self._role = self._least_role(shared)
        self.function = lambda_.Function(
            self,
            "Function",
            description=f"Driftwarden: scans {watched.name} in {watched.region}",
            runtime=shared.target.runtime,
            architecture=shared.target.processor,
            handler="scan_stack.handler.handler",
            code=shared.sources,
            layers=[shared.dependencies],
            role=self._role,
            memory_size=1024,
            timeout=cdk.Duration.minutes(15),
            tracing=lambda_.Tracing.ACTIVE,
            log_group=self._log,
            logging_format=lambda_.LoggingFormat.JSON,
            environment=self._environment(shared),
            environment_encryption=shared.key,
            reserved_concurrent_executions=shared.defaults.reserved_concurrency,
        )
        if watched.shard_resources:
            self._let_call_itself()
        self._lint_as_written_by_the_cdk()
        self._keep_failed_events(shared.failures)
        self._accept(shared)

    @property
    def finished(self) -> cloudwatch.Metric:
        """Count of completed scans, or of invocations if per-stack metrics are disabled."""
        if self._by != "stack":
            return self.function.metric_invocations(statistic="SampleCount")
        stack = stack_id(self.watched)
        return finished_scans(account=stack.account, region=stack.region, stack=stack.name)

    def _environment(self, shared: Shared) -> dict[str, str]:
        defaults = shared.defaults
        role = (
            {"ROLE_ARN": self.watched.role_arn, EXTERNAL_ID: defaults.external_id}
            if self.watched.role_arn
            else {}
        )
        attribution = {"ATTRIBUTION": "true"} if self.watched.attribution else {}
        changes = {"CHANGES_QUEUE": changes_queue(shared.defaults)} if self.watched.watch_events else {}
        return (
            role
            | attribution
            | changes
            | self._connections(shared)
            | owner_topics(shared.defaults)
            | {
                "REPORTS_BUCKET": shared.reports.bucket_name,
                "REPORTS_BUCKET_OWNER": cdk.Aws.ACCOUNT_ID,
                "ALERTS_TOPIC_ARN": shared.alerts.topic_arn,
                "STATE_BUCKET": state_bucket(self.watched, shared.defaults),
                "STATE_PREFIX": self.watched.state_prefix or shared.defaults.state_prefix,
                "METRICS": shared.defaults.metrics,
                "MEMORY_KEY": shared.key.key_arn,
            }
        )

    def _connections(self, shared: Shared) -> dict[str, str]:
        watched = self.watched
        hub = {"SECURITY_HUB": "true"} if watched.security_hub else {}
        bus = {"EVENT_BUS": watched.event_bus} if watched.event_bus else {}
        chat = {"CHAT_TOPIC_ARN": chat_topic(shared.defaults)} if watched.chat else {}
        return hub | bus | chat

    def _log_group(self, shared: Shared) -> logs.LogGroup:
        return logs.LogGroup(
            self,
            "Log",
            retention=RETENTIONS[shared.defaults.log_retention_days],
            encryption_key=shared.key,
            removal_policy=cdk.RemovalPolicy.DESTROY,
        )

    def _least_role(self, shared: Shared) -> iam.Role:
        role = iam.Role(
            self,
            "Role",
            description=f"Driftwarden: reads {self.watched.name} in {self.watched.region}",
            assumed_by=on_our_behalf("lambda"),
        )
        self._log.grant_write(role)
        for policy in self._reads:
            policy.attach_to_role(role)
        for statement in scanner_statements(self.watched, shared.defaults, types=not self._reads):
            role.add_to_policy(statement)
        for statement in output_statements(self.watched, _outputs(shared)):
            role.add_to_policy(statement)
        return role

    def _let_call_itself(self) -> None:
        """Allow shard invocations. A separate policy avoids a dependency cycle with the function."""
        statement = iam.PolicyStatement(
            sid="LookAtParts", actions=["lambda:InvokeFunction"], resources=[self.function.function_arn]
        )
        iam.Policy(self, "Parts", statements=[statement], roles=[self._role])

    def _keep_failed_events(self, failures: sqs.IQueue) -> None:
        lambda_.CfnEventInvokeConfig(
            self,
            "Invocations",
            function_name=self.function.function_name,
            qualifier="$LATEST",
            maximum_retry_attempts=0,
            maximum_event_age_in_seconds=3600,
            destination_config=lambda_.CfnEventInvokeConfig.DestinationConfigProperty(
                on_failure=lambda_.CfnEventInvokeConfig.OnFailureProperty(destination=failures.queue_arn)
            ),
        )

    def _lint_as_written_by_the_cdk(self) -> None:
        """Suppress cfn-lint W3005 for the redundant `DependsOn` that the CDK adds for the role."""
        function = self.function.node.default_child
        if isinstance(function, cdk.CfnResource):
            function.add_metadata("cfn-lint", {"config": {"ignore_checks": ["W3005"]}})

    def _accept(self, shared: Shared) -> None:
        here = not self.watched.role_arn and not self._reads
        asks = self.watched.attribution and not self.watched.role_arn
        accept_open(self._role, (OPEN_READS if here else {}) | (ASK_WHO if asks else {}) | TRACING)
        accept_wildcards(
            self._role,
            "Reports carry the time in their key; the pattern covers the reports of this stack alone.",
            *report_history(self.watched, _outputs(shared)),
        )
        accept_wildcards(self._role, OWNERS_ARE_FOUND, *topics_of_owners(shared.defaults))
        if not self.watched.role_arn:
            accept_wildcards(
                self._role,
                "The state record of a stack is stored under its name, in one of two layouts.",
                *state_records(self.watched, shared.defaults),
            )
        accept(
            self.function,
            "The bundled wheels and bytecode target this runtime; they are upgraded together.",
            "AwsSolutions-L1",
        )


def finished_scans(**dimensions: str) -> cloudwatch.Metric:
    """Create a metric that counts completed scans; only those publish `ScanSeconds`."""
    return cloudwatch.Metric(
        namespace=METRICS_NAMESPACE,
        metric_name="ScanSeconds",
        dimensions_map=dimensions,
        statistic="SampleCount",
    )


def _changes_arn(defaults: Defaults) -> str:
    here = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
    return f"arn:{cdk.Aws.PARTITION}:sqs:{here}:{changes_queue(defaults)}"


def _outputs(shared: Shared) -> Outputs:
    return Outputs(
        reports=shared.reports.bucket_arn,
        topics=[shared.alerts.topic_arn, *topics_of_owners(shared.defaults)],
        chat=chat_topic(shared.defaults),
        queue=shared.failures.queue_arn,
        changes=_changes_arn(shared.defaults),
        key=shared.key.key_arn,
    )
