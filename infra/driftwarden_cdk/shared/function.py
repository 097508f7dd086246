"""Reusable Lambda function and log group constructs."""

from collections.abc import Iterable

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_kms as kms
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_logs as logs
from constructs import Construct

from driftwarden.aws.clients import EXTERNAL_ID_ENV_VAR

from ..iam.nag import suppress_findings
from ..iam.principals import create_service_principal, via_service_condition
from .context import LOG_RETENTION_BY_DAYS, FunctionResources


class HandlerFunction(Construct):
    """Lambda function for one handler package, with its own role and log group.

    `key_services` are the services besides CloudWatch Logs through which it may use the deployment's key.
    `memory_size` is in MB, and defaults to the setting of that name.
    """

    def __init__(  # noqa: PLR0913 - independent options, all passed by keyword
        self,
        scope: Construct,
        construct_id: str,
        *,
        module: str,
        description: str,
        shared: FunctionResources,
        statements: Iterable[iam.PolicyStatement],
        environment: dict[str, str],
        key_services: Iterable[str] = (),
        memory_size: int | None = None,
        timeout_minutes: int = 15,
    ) -> None:
        super().__init__(scope, construct_id)
        log = create_log_group(self, shared)
        self.role = iam.Role(
            self,
            "Role",
            description=f"Driftwarden: {description}",
            assumed_by=create_service_principal("lambda"),
        )
        grant_log_write(self.role, log, shared.key, *key_services)
        for statement in statements:
            self.role.add_to_policy(statement)
        self.function = lambda_.Function(
            self,
            "Function",
            description=f"Driftwarden: {description}",
            runtime=shared.target.runtime,
            architecture=shared.target.lambda_architecture,
            handler=f"{module}.handler.handler",
            code=shared.sources,
            layers=[shared.dependencies],
            role=self.role,
            memory_size=memory_size or shared.defaults.memory_size,
            timeout=cdk.Duration.minutes(timeout_minutes),
            tracing=lambda_.Tracing.ACTIVE,
            log_group=log,
            logging_format=lambda_.LoggingFormat.JSON,
            environment={
                **environment,
                **shared.build_environment(),
                EXTERNAL_ID_ENV_VAR: shared.defaults.external_id,
            },
            environment_encryption=shared.key,
        )
        suppress_redundant_dependency_lint(self.function)
        suppress_findings(
            self.function,
            "The bundled wheels and bytecode target this runtime; they are upgraded together.",
            "AwsSolutions-L1",
        )


def create_log_group(
    scope: Construct, shared: FunctionResources, name: str = "Log", *, prefix: str = ""
) -> logs.LogGroup:
    """Create an encrypted log group with the configured retention.

    Args:
        scope: Parent construct.
        shared: The deployment's shared resources and defaults.
        name: Construct id.
        prefix: Start of the log group's name. If empty, the name is generated at deploy time.
    """
    unique_name = cdk.Names.unique_resource_name(scope, max_length=60)
    log_group_name = None
    if prefix:
        log_group_name = f"{prefix}{unique_name}-{name}"
    return logs.LogGroup(
        scope,
        name,
        log_group_name=log_group_name,
        retention=LOG_RETENTION_BY_DAYS[shared.defaults.log_retention_days],
        encryption_key=shared.key,
        removal_policy=cdk.RemovalPolicy.DESTROY,
    )


def grant_log_write(role: iam.Role, log: logs.LogGroup, key: kms.IKey, *key_services: str) -> None:
    """Allow a role to write to a log group, and to use the group's key through CloudWatch Logs.

    See the CloudWatch Logs User Guide, "Permissions for reading and writing encrypted log data". The
    actions are those of the AWS managed policy CloudWatchLogsAPIKeyAccess, which also only writes logs.
    Other `key_services` share the statement, because the policies of some roles are nearly full.
    """
    log.grant_write(role)
    role.add_to_policy(
        iam.PolicyStatement(
            actions=["kms:Decrypt", "kms:DescribeKey", "kms:GenerateDataKey"],
            resources=[key.key_arn],
            conditions=via_service_condition("logs", *key_services),
        )
    )


def suppress_redundant_dependency_lint(construct: Construct) -> None:
    """Suppress cfn-lint W3005 for the redundant `DependsOn` that the CDK adds for the role."""
    resource = construct.node.default_child
    if isinstance(resource, cdk.CfnResource):
        resource.add_metadata("cfn-lint", {"config": {"ignore_checks": ["W3005"]}})
