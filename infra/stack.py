"""The main CloudFormation stack of a deployment."""

from __future__ import annotations

import aws_cdk as cdk
from constructs import Construct

from infra.accepted import accept_wildcards
from infra.alerts import Alerts, ChatTopic, OwnerTopics
from infra.base import DeploymentStack, with_code
from infra.bundling import Target
from infra.changes import Changes
from infra.config import Watch
from infra.encryption import Encryption
from infra.failures import Failures
from infra.gate import Gate
from infra.monitoring import Monitoring
from infra.reports import Reports
from infra.scanner import Common


def shared_parts(scope: Construct, watch: Watch, target: Target) -> Common:
    """Create the shared key, reports bucket, topics, dead-letter queue and monitoring."""
    defaults = watch.defaults
    key = Encryption(scope, "Encryption").key
    common = Common(
        defaults=defaults,
        target=target,
        key=key,
        reports=Reports(
            scope,
            "Reports",
            key=key,
            retention_days=defaults.report_retention_days,
            lock=defaults.object_lock,
        ).bucket,
        alerts=Alerts(scope, "Alerts", key=key, subscribers=defaults.alert_subscriptions).topic,
        failures=Failures(scope, "Failures", key=key).queue,
    )
    OwnerTopics(scope, "AlertsOf", key=key, defaults=defaults)
    Monitoring(
        scope,
        "Monitoring",
        stacks=watch.stacks,
        defaults=defaults,
        alerts=common.alerts,
        failures=common.failures,
    )
    if watch.chats:
        chat = ChatTopic(scope, "Chat", key=key, defaults=defaults).topic
        cdk.CfnOutput(scope, "ChatTopicArn", value=chat.topic_arn)
    return common


class DriftwardenStack(DeploymentStack):
    """Stack with the shared resources and, if configured, the approval gate and change event pipeline."""

    def __init__(self, scope: cdk.App, *, watch: Watch, target: Target) -> None:
        defaults = watch.defaults
        super().__init__(
            scope,
            defaults.deployment,
            defaults=defaults,
            description="Driftwarden: drift scanner for deployed stacks",
        )
        self.common = shared_parts(self, watch, target)
        self.exported_arns = self._exported()
        """ARNs imported by the other stacks. These resources must never be replaced."""
        self._tell()
        revertible = [watched for watched in watch.stacks if watched.revert]
        if not revertible and not watch.watching:
            return
        shared = with_code(self, self.common)
        gate = Gate(self, "Gate", stacks=revertible, shared=shared) if revertible else None
        if gate:
            self._tell_of(gate)
        if watch.watching:
            changes = Changes(
                self, "Changes", stacks=watch.watching, shared=shared, scanners=[self._scanners]
            )
            accept_wildcards(
                changes.watcher.role,
                "CloudFormation names scanners after their stacks; the pattern covers only those.",
                self._scanners,
            )
            if gate and gate.writer_arn:
                changes.leave_out([gate.writer_arn])

    @property
    def _scanners(self) -> str:
        """ARN pattern of the scanners, whose stacks are deployed after this one."""
        here = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
        return f"arn:{cdk.Aws.PARTITION}:lambda:{here}:function:{self.stack_name}-scanners-*"

    def _exported(self) -> dict[str, str]:
        common = self.common
        arns = {
            "Key": common.key.key_arn,
            "Reports": common.reports.bucket_arn,
            "Alerts": common.alerts.topic_arn,
            "Failures": common.failures.queue_arn,
        }
        return {
            name: self.export_value(arn, name=f"{self.stack_name}:{name}Arn") for name, arn in arns.items()
        }

    def _tell(self) -> None:
        cdk.CfnOutput(self, "ReportsBucket", value=self.common.reports.bucket_name)
        cdk.CfnOutput(self, "AlertsTopicArn", value=self.common.alerts.topic_arn)
        cdk.CfnOutput(self, "DeadLetterQueueUrl", value=self.common.failures.queue_url)

    def _tell_of(self, gate: Gate) -> None:
        cdk.CfnOutput(self, "RevertStateMachineArn", value=gate.revert.state_machine_arn)
        cdk.CfnOutput(self, "RunStateMachineArn", value=gate.run.state_machine_arn)
        cdk.CfnOutput(self, "DecideStateMachineArn", value=gate.decide.state_machine_arn)
        cdk.CfnOutput(self, "ApprovalsTopicArn", value=gate.topic.topic_arn)
