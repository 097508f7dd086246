"""Severity rules for audit trails, logging, threat detection and alarms."""

import math
from typing import Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.severity import directions, triggers
from driftwarden.severity.rule import BuiltinRule
from driftwarden.severity.values import parse_number

_MAX_RETENTION_DAYS: Final = 3653
"""The highest `retentionInDays` in the API reference of PutRetentionPolicy."""
_DRASTIC_FACTOR: Final = 50


def _parse_retention(value: object) -> float:
    """Return a log group's retention in days. Without a valid one, its logs never expire."""
    days = parse_number(value)
    if days and days <= _MAX_RETENTION_DAYS:
        return days
    return math.inf


def _expires_sooner(before: object, after: object) -> bool:
    return _parse_retention(after) < _parse_retention(before)


def _expires_much_sooner(before: object, after: object) -> bool:
    old = _parse_retention(before)
    new = _parse_retention(after)
    if old == math.inf:
        return new == 1
    return new * _DRASTIC_FACTOR <= old


RULES: Final = (
    BuiltinRule(
        id="L-TRAIL",
        types="CloudTrail::Trail",
        paths="IsLogging",
        when=triggers.turns_off,
        level=SeverityLevel.CRITICAL,
        title="API activity is no longer logged",
        controls="CloudTrail.1 CIS-3.1",
    ),
    BuiltinRule(
        id="L-TRAIL-CUT",
        types="CloudTrail::Trail",
        paths="IsMultiRegionTrail IncludeGlobalServiceEvents IsOrganizationTrail",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="the trail logs fewer events",
        controls="CloudTrail.1 CIS-3.1",
    ),
    BuiltinRule(
        id="L-TRAIL-DEST",
        types="CloudTrail::Trail",
        paths="S3BucketName S3KeyPrefix SnsTopicName KMSKeyId",
        when=triggers.undirected(triggers.is_changed, "any destination may be the wrong one"),
        level=SeverityLevel.HIGH,
        title="audit logs go elsewhere or use another key",
        untrue_for=directions.is_trail_topic,
        controls="CloudTrail.2 CIS-3.5",
    ),
    BuiltinRule(
        id="L-TRAIL-VAL",
        types="CloudTrail::Trail",
        paths="EnableLogFileValidation",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="log file validation is disabled",
        controls="CloudTrail.4 CIS-3.2",
    ),
    BuiltinRule(
        id="L-TRAIL-CW",
        types="CloudTrail::Trail",
        paths="CloudWatchLogsLogGroupArn",
        when=triggers.becomes_unset,
        level=SeverityLevel.MEDIUM,
        title="the trail no longer delivers to CloudWatch Logs",
        controls="CloudTrail.5",
    ),
    BuiltinRule(
        id="L-GD",
        types="GuardDuty::Detector",
        paths="Enable",
        when=triggers.turns_off,
        level=SeverityLevel.CRITICAL,
        title="threat detection is disabled",
        controls="GuardDuty.1",
    ),
    BuiltinRule(
        id="L-GD",
        types="GuardDuty::Detector",
        paths="Features.*.Status DataSources.**",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="threat detection is disabled",
        controls="GuardDuty.9 GuardDuty.10",
    ),
    BuiltinRule(
        id="L-GD-HIDE",
        types="GuardDuty::Filter GuardDuty::*Set",
        paths="Action FindingCriteria Location",
        when=triggers.undirected(triggers.is_changed, "filters cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="GuardDuty may report fewer threats",
    ),
    BuiltinRule(
        id="L-DETECT",
        types="Macie::Session",
        paths="Status",
        when=triggers.becomes("PAUSED"),
        level=SeverityLevel.CRITICAL,
        title="a security service is disabled",
    ),
    BuiltinRule(
        id="L-DETECT",
        types="Config::ConfigurationRecorder",
        paths="Recording",
        when=triggers.turns_off,
        level=SeverityLevel.CRITICAL,
        title="configuration changes are no longer recorded",
        controls="Config.1 CIS-3.3",
    ),
    BuiltinRule(
        id="L-DETECT",
        types="Config::* Macie::* SecurityHub::* InspectorV2::* AccessAnalyzer::*",
        paths="Status RecordingGroup Scope S3BucketName DisabledStandardsControls Action Actions "
        "*Criteria ArchiveRules",
        when=triggers.undirected(triggers.is_changed, "filters cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="a security service may record or report less",
    ),
    BuiltinRule(
        id="L-AUDIT",
        types="EKS::Cluster OpenSearchService::Domain AmazonMQ::Broker NetworkFirewall::LoggingConfiguration",
        paths="Logging.**.Type LogPublishingOptions.AUDIT_LOGS Logs.Audit LoggingConfiguration.**.LogType",
        when=triggers.becomes_unset | triggers.turns_off | triggers.changes_from("audit"),
        level=SeverityLevel.HIGH,
        title="audit logging is disabled",
        untrue_for=directions.is_other_cluster_log,
    ),
    BuiltinRule(
        id="L-AUDIT",
        types="RDS::OptionGroup",
        paths="OptionConfigurations.*.OptionName",
        when=triggers.changes_from("MARIADB_AUDIT_PLUGIN", "SQLSERVER_AUDIT"),
        level=SeverityLevel.HIGH,
        title="audit logging is disabled",
    ),
    BuiltinRule(
        id="L-AUDIT",
        types="ECS::Cluster",
        paths="**.ExecuteCommandConfiguration.Logging",
        when=triggers.becomes("NONE"),
        level=SeverityLevel.HIGH,
        title="commands in containers are no longer logged",
    ),
    BuiltinRule(
        id="L-ACCESS",
        types=(
            "S3::Bucket ElasticLoadBalancingV2::LoadBalancer CloudFront::Distribution "
            "ApiGateway::Stage ApiGatewayV2::Stage"
        ),
        paths="LoggingConfiguration.** **.Logging.** **.AccessLogSetting.** **.AccessLogSettings.**",
        when=triggers.loses_value,
        level=SeverityLevel.MEDIUM,
        title="access logging was disabled or changed",
        controls="S3.9 ELB.5 CloudFront.5 APIGateway.1 APIGateway.9",
    ),
    BuiltinRule(
        id="L-ACCESS",
        types="ElasticLoadBalancingV2::LoadBalancer",
        paths='LoadBalancerAttributes."*_logs.s3.enabled"',
        when=triggers.turns_off,
        level=SeverityLevel.MEDIUM,
        title="access logging was disabled or changed",
        controls="ELB.5",
    ),
    BuiltinRule(
        id="L-DBLOG",
        types="RDS::* DocDB::* Neptune::* Redshift::*",
        paths="EnableCloudwatchLogsExports.* LoggingProperties.**",
        when=triggers.becomes_unset,
        level=SeverityLevel.MEDIUM,
        title="a database log export was disabled",
        controls="RDS.9 RDS.34 DocumentDB.4 Neptune.2 Redshift.4",
    ),
    BuiltinRule(
        id="L-SFN",
        types="StepFunctions::StateMachine",
        paths="LoggingConfiguration.Level",
        when=triggers.becomes_unset | triggers.becomes("OFF"),
        level=SeverityLevel.MEDIUM,
        title="execution logging is disabled",
        controls="StepFunctions.1",
    ),
    BuiltinRule(
        id="L-RET",
        types="Logs::LogGroup Custom::LogRetention",
        paths="RetentionInDays",
        when=triggers.Trigger("decreases, or is set", _expires_sooner),
        level=SeverityLevel.MEDIUM,
        title="older logs are deleted",
        consequence="their retention was shortened",
        controls="CloudWatch.16",
    ),
    BuiltinRule(
        id="L-RET-CUT",
        types="Logs::LogGroup Custom::LogRetention",
        paths="RetentionInDays",
        when=triggers.Trigger("shrinks 50-fold, or from unlimited to one day", _expires_much_sooner),
        level=SeverityLevel.HIGH,
        title="older logs are deleted",
        consequence="their retention was shortened",
        controls="CloudWatch.16",
    ),
    BuiltinRule(
        id="L-RET-OFF",
        types="Logs::LogGroup Custom::LogRetention",
        paths="RetentionInDays",
        when=triggers.undirected(
            triggers.becomes("0") | triggers.becomes_unset, "it loses no logs, but their cost keeps growing"
        ),
        level=SeverityLevel.MEDIUM,
        title="logs no longer expire",
    ),
    BuiltinRule(
        id="L-ALARM-OFF",
        types="CloudWatch::Alarm CloudWatch::CompositeAlarm",
        paths="ActionsEnabled",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="alarm actions are disabled",
        controls="CloudWatch.17",
    ),
    BuiltinRule(
        id="L-ALARM-OFF",
        types="CloudWatch::Alarm CloudWatch::CompositeAlarm",
        paths="AlarmActions.*",
        when=triggers.loses_value,
        level=SeverityLevel.HIGH,
        title="an alarm action was removed or replaced",
        controls="CloudWatch.15",
    ),
    BuiltinRule(
        id="L-ALARM-OFF",
        types="CloudWatch::CompositeAlarm",
        paths="ActionsSuppressor",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="another alarm can suppress the alarm's actions",
    ),
    BuiltinRule(
        id="L-ALARM-THR",
        types="CloudWatch::Alarm",
        paths=(
            "Threshold Period EvaluationPeriods DatapointsToAlarm ComparisonOperator MetricName "
            "TreatMissingData Statistic"
        ),
        when=triggers.undirected(triggers.is_changed, "the safe direction depends on the metric"),
        level=SeverityLevel.MEDIUM,
        title="the alarm may trigger late or not at all",
        untrue_for=directions.triggers_sooner,
    ),
    BuiltinRule(
        id="L-BUDGET",
        types="Budgets::Budget",
        paths="**.BudgetLimit.Amount",
        when=triggers.increases,
        level=SeverityLevel.MEDIUM,
        title="the budget limit was raised",
    ),
    BuiltinRule(
        id="D-SCAN",
        types="ECR::Repository",
        paths="**.ScanOnPush",
        when=triggers.turns_off,
        level=SeverityLevel.MEDIUM,
        title="image scanning on push is disabled",
        controls="ECR.1",
    ),
    BuiltinRule(
        id="D-IMAGE",
        types="ECR::Repository",
        paths="ImageTagMutability",
        when=triggers.changes_from("IMMUTABLE"),
        level=SeverityLevel.HIGH,
        title="image tags can be overwritten",
        controls="ECR.2",
    ),
    BuiltinRule(
        id="D-IMAGE",
        types="ECR::Repository",
        paths="ImageTagMutabilityExclusionFilters",
        when=triggers.undirected(triggers.gains_value, "filters cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="other image tags may be overwritten",
    ),
    BuiltinRule(
        id="D-IMAGE",
        types="ECR::Repository",
        paths="LifecyclePolicy.**",
        when=triggers.undirected(triggers.is_changed, "filters cannot be ranked"),
        level=SeverityLevel.MEDIUM,
        title="images may be deleted earlier",
        untrue_for=directions.keeps_more_images,
        controls="ECR.3",
    ),
)
