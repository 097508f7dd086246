"""CloudWatch alarms for failures of the approval gate."""

from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_stepfunctions as sfn
from constructs import Construct

from ..assets.bundling import LOCAL_TARGET
from ..scanner.monitoring import create_alarm, create_deployment_metric
from ..shared.context import DeploymentResources


class GateAlarms(Construct):
    """Alarms for failed reverts, failed decisions and rejected invocations."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        run: sfn.StateMachine,
        decide: sfn.StateMachine,
        shared: DeploymentResources,
    ) -> None:
        super().__init__(scope, construct_id)
        for name, metric, text in (
            (
                "RevertFailed",
                run.metric_failed(),
                "A revert failed, at least in part. The failed Step Functions execution shows the cause.",
            ),
            (
                "DecisionFailed",
                _create_failed_decisions_metric(decide, shared),
                "An approval or rejection of a revert was not recorded. The failed execution of the state "
                "machine whose name ends in -decide shows the cause.",
            ),
            (
                "CallRefused",
                create_deployment_metric("CallsRefused", shared.defaults.deployment),
                "A Lambda function for reverts rejected an invocation that it could not verify. Someone may "
                "have tried to bypass the approval. Look up the caller in CloudTrail.",
            ),
        ):
            create_alarm(
                self,
                name,
                metric=metric,
                description=text,
                topic=shared.alarms,
                missing=cloudwatch.TreatMissingData.NOT_BREACHING,
            )


def _create_failed_decisions_metric(
    decide: sfn.StateMachine, shared: DeploymentResources
) -> cloudwatch.IMetric:
    """Count the failed executions, except for a caller's mistake, such as a typo or a late decision.

    The mistakes are subtracted, so that a failure also counts if the recorder could not run. A missing
    value counts as 0 (CloudWatch User Guide, "Using metric math").
    """
    if shared.target == LOCAL_TARGET:
        return decide.metric_failed()  # The emulator cannot deploy an alarm with metric math.
    return cloudwatch.MathExpression(
        expression="failed - invalid",
        label="Failed decisions",
        using_metrics={
            "failed": decide.metric_failed(),
            "invalid": create_deployment_metric("InvalidDecisions", shared.defaults.deployment),
        },
    )
