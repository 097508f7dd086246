"""The main CloudFormation stack of a deployment."""

from dataclasses import replace

import aws_cdk as cdk
from aws_cdk import aws_kms as kms
from aws_cdk import aws_s3 as s3
from aws_cdk import aws_sns as sns
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from driftwarden.core.deployment_outputs import (
    ALARMS_OUTPUT,
    ALERTS_OUTPUT,
    CHAT_OUTPUT,
    CONTROL_OUTPUT,
    KEY_OUTPUT,
    REPORTS_OUTPUT,
    URGENT_OUTPUT,
)
from driftwarden.version import __version__

from ..approval.construct import ApprovalWorkflow
from ..assets.bundling import BuildTarget
from ..config.memory import QUOTAS_CONTEXT, choose_memory_sizes
from ..config.models import DeploymentConfig
from ..config.review import iter_warnings
from ..iam.nag import suppress_wildcard_arns
from ..iam.names import build_name_pattern
from ..iam.reads import list_secret_arns
from ..iam.scanner import get_urgent_topic_name
from ..iam.users import UserPolicies
from ..organization.hub_reverter import add_hub_reverter
from ..respond.construct import ResponseWorkflow
from ..scanner.change_events import ChangeEventPipeline
from ..scanner.digest import DailyDigest
from ..scanner.monitoring import DeploymentMonitoring, create_delivery_alarm
from ..scanner.pages import ScheduledPages
from ..shared.context import DeploymentResources
from ..shared.dead_letter_queue import DeadLetterQueue
from ..shared.key import EncryptionKey
from ..shared.reports_bucket import ReportStorage
from ..shared.stack import DeploymentStack, add_code_assets
from ..shared.topics import AlarmTopic, ChatTopic, NotificationTopic, OwnerTopics


def _create_deployment_resources(
    scope: Construct, config: DeploymentConfig, target: BuildTarget
) -> DeploymentResources:
    """Create the shared key, buckets, topics, dead-letter queue and monitoring."""
    defaults = config.defaults
    for warning in iter_warnings(config):
        cdk.Annotations.of(scope).add_warning(warning)

    key = EncryptionKey(scope, "Encryption").key
    storage = ReportStorage(
        scope, "Reports", key=key, retention_days=defaults.report_retention_days, lock=defaults.object_lock
    )

    alerts = NotificationTopic(scope, "Alerts", key=key, subscribers=defaults.alert_subscriptions)
    alarms = AlarmTopic(
        scope, "Alarms", subscribers=defaults.alarm_subscriptions or defaults.alert_subscriptions
    )
    urgent = NotificationTopic(
        scope,
        "Urgent",
        key=key,
        subscribers=defaults.urgent_subscriptions,
        name=get_urgent_topic_name(defaults),
    )
    chat = ChatTopic(scope, "Chat", key=key, defaults=defaults)

    users = UserPolicies(
        scope, reports=storage.bucket.bucket_arn, control=storage.control.bucket_arn, key=key.key_arn
    )
    users.allow_state_buckets(config.tables)
    common = DeploymentResources(
        has_secrets=bool(list_secret_arns(config.tables, "secretsmanager")),
        defaults=defaults,
        memory=choose_memory_sizes(config, scope.node.try_get_context(QUOTAS_CONTEXT)),
        target=target,
        key=key,
        reports=storage.bucket,
        control=storage.control,
        alerts=alerts.topic,
        alarms=alarms.topic,
        dead_letter_queue=DeadLetterQueue(scope, "Failures", key=key).queue,
        users=users,
    )

    create_delivery_alarm(alerts, alerts.topic, "an alert", common.alarms)
    create_delivery_alarm(urgent, urgent.topic, "an urgent alert", common.alarms)
    create_delivery_alarm(chat, chat.topic, "a chat message", common.alarms)
    for name, topic in OwnerTopics(scope, "AlertsOf", key=key, defaults=defaults).topics.items():
        create_delivery_alarm(topic, topic, f"an alert of {name}", common.alarms)
    DeploymentMonitoring(
        scope,
        "Monitoring",
        stacks=config.stacks,
        defaults=defaults,
        topic=common.alarms,
        failures=common.dead_letter_queue,
    )

    for output, value, description in (
        (
            REPORTS_OUTPUT,
            common.reports.bucket_name,
            "Bucket with the reports, the snapshots and the record of findings.",
        ),
        (CONTROL_OUTPUT, common.control.bucket_name, "Bucket with the accepted values and the rule file."),
        (KEY_OUTPUT, common.key.key_arn, "KMS key that encrypts both buckets."),
        (ALERTS_OUTPUT, common.alerts.topic_arn, "SNS topic for alerts about your stacks."),
        (
            URGENT_OUTPUT,
            urgent.topic.topic_arn,
            "SNS topic for pagers: critical findings and scanning outages.",
        ),
        (CHAT_OUTPUT, chat.topic.topic_arn, "SNS topic to connect to Slack or Microsoft Teams."),
        (ALARMS_OUTPUT, common.alarms.topic_arn, "SNS topic for alarms about Driftwarden itself."),
    ):
        cdk.CfnOutput(scope, output, key=output, value=value, description=description)
    return common


class DriftwardenStack(DeploymentStack):
    """Stack with the shared resources, the digest, `respond`, and any gate and change event pipeline."""

    def __init__(self, scope: cdk.App, *, config: DeploymentConfig, target: BuildTarget) -> None:
        defaults = config.defaults
        super().__init__(
            scope,
            defaults.deployment,
            defaults=defaults,
            description=f"Driftwarden: drift scanner for deployed stacks, version {__version__}",
        )
        self.common = _create_deployment_resources(self, config, target)
        self._exported_arns = self._export_arns()
        """ARNs imported by the other stacks. These resources must never be replaced."""
        cdk.CfnOutput(self, "DeadLetterQueueUrl", value=self.common.dead_letter_queue.queue_url)

        shared = add_code_assets(self, self.common)
        digest = DailyDigest(self, "Digest", stacks=config.stacks, shared=shared)
        if config.fleets:
            digest.add_fleets(config.fleets)
        ScheduledPages(self, "Pages", config=config, shared=shared)
        ResponseWorkflow(self, "Responses", config=config, shared=shared)

        gate = None
        if config.allows_reverts:
            gate = ApprovalWorkflow(self, "Gate", config=config, shared=shared)
        if any(fleet.revert_units for fleet in config.fleets):
            add_hub_reverter(self, config, self.common)

        if any(table.watch_events for table in config.tables):
            changes = ChangeEventPipeline(
                self,
                "Changes",
                stacks=config.event_watched_stacks,
                shared=shared,
                scanners=[self._scanner_arn_pattern],
            )
            suppress_wildcard_arns(
                changes.watcher.role,
                "CloudFormation names scanners after their stacks; the pattern covers only those.",
                self._scanner_arn_pattern,
            )
            if config.event_watched_fleets:
                changes.add_fleets(config.event_watched_fleets)
            if gate and gate.revert_role_arn:
                changes.ignore_revert_roles([gate.revert_role_arn])

    def import_resources_into(self, stack: cdk.Stack) -> DeploymentResources:
        """Import the shared resources by ARN, so that grants in `stack` cannot modify their policies."""
        # The CDK infers no dependency from a named export, and would deploy the stacks in any order.
        stack.add_stack_dependency(self)
        arns = self._exported_arns
        return replace(
            self.common,
            key=kms.Key.from_key_arn(stack, "Key", arns["Key"]),
            reports=s3.Bucket.from_bucket_arn(stack, "Reports", arns["Reports"]),
            control=s3.Bucket.from_bucket_arn(stack, "Control", arns["Control"]),
            alerts=sns.Topic.from_topic_arn(stack, "Alerts", arns["Alerts"]),
            alarms=sns.Topic.from_topic_arn(stack, "Alarms", arns["Alarms"]),
            dead_letter_queue=sqs.Queue.from_queue_arn(stack, "Failures", arns["Failures"]),
        )

    @property
    def _scanner_arn_pattern(self) -> str:
        """ARN pattern of the scanners, whose stacks are deployed after this one."""
        region_account = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
        names = build_name_pattern(f"{self.stack_name}-scanners-")
        return f"arn:{cdk.Aws.PARTITION}:lambda:{region_account}:function:{names}"

    def _export_arns(self) -> dict[str, str]:
        common = self.common
        arns = {
            "Key": common.key.key_arn,
            "Reports": common.reports.bucket_arn,
            "Control": common.control.bucket_arn,
            "Alerts": common.alerts.topic_arn,
            "Alarms": common.alarms.topic_arn,
            "Failures": common.dead_letter_queue.queue_arn,
        }
        return {
            name: self.export_value(arn, name=f"{self.stack_name}:{name}Arn") for name, arn in arns.items()
        }
