"""CloudWatch alarms for failures of the approval gate."""

from __future__ import annotations

from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_sns as sns
from aws_cdk import aws_stepfunctions as sfn
from constructs import Construct

from ..scanner.monitoring import create_alarm, create_deployment_metric


class GateAlarms(Construct):
    """Alarms for failed reverts, failed decisions and rejected invocations."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        run: sfn.StateMachine,
        decide: sfn.StateMachine,
        topic: sns.ITopic,
        deployment: str,
    ) -> None:
        super().__init__(scope, construct_id)
        for name, metric, text in (
            (
                "RevertFailed",
                run.metric_failed(),
                "A revert failed, at least in part. See the execution for the cause.",
            ),
            (
                "DecisionFailed",
                decide.metric_failed(),
                "A decision on a revert was not recorded. See the execution for the cause.",
            ),
            (
                "CallRefused",
                create_deployment_metric("CallsRefused", deployment),
                "An invocation that bypassed the approval was rejected. See CloudTrail for the caller.",
            ),
        ):
            create_alarm(
                self,
                name,
                metric=metric,
                description=text,
                topic=topic,
                missing=cloudwatch.TreatMissingData.NOT_BREACHING,
            )
