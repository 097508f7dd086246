"""Settings and resources that the constructs of a deployment share."""

from dataclasses import dataclass

import aws_cdk as cdk
from aws_cdk import aws_kms as kms
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_logs as logs
from aws_cdk import aws_s3 as s3
from aws_cdk import aws_sns as sns
from aws_cdk import aws_sqs as sqs

from driftwarden.core.deployment_settings import DEPLOYED_ENV_VAR, HAS_SECRETS_ENV_VAR

from ..assets.bundling import BuildTarget
from ..config.defaults import DeploymentDefaults
from ..config.memory import MemorySizes
from ..iam.users import UserPolicies

METRICS_NAMESPACE = "Driftwarden"

LOG_RETENTION_BY_DAYS = {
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
class DeploymentResources:
    """Settings and resources shared by the whole deployment."""

    defaults: DeploymentDefaults
    memory: MemorySizes
    target: BuildTarget
    key: kms.IKey
    reports: s3.IBucket
    control: s3.IBucket
    alerts: sns.ITopic
    alarms: sns.ITopic
    dead_letter_queue: sqs.IQueue
    users: UserPolicies
    has_secrets: bool

    def build_environment(self) -> dict[str, str]:
        """Return the environment variables that every function has."""
        variables = {
            "DEPLOYMENT": self.defaults.deployment,
            DEPLOYED_ENV_VAR: "true",
            "REPORTS_BUCKET": self.reports.bucket_name,
            "REPORTS_BUCKET_OWNER": cdk.Aws.ACCOUNT_ID,
            "BUCKET_KEY_ARN": self.key.key_arn,
        }
        if self.has_secrets:
            variables[HAS_SECRETS_ENV_VAR] = "true"
        return variables


@dataclass(frozen=True, slots=True, kw_only=True)
class FunctionResources(DeploymentResources):
    """Deployment resources plus the code assets of one CloudFormation stack."""

    sources: lambda_.Code
    dependencies: lambda_.ILayerVersion
