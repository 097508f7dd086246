"""The `respond` state machine and its function.

It has no alarm, because the person who starts an execution sees how it ends.
"""

from collections.abc import Iterator
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.core.deployment_outputs import RESPOND_OUTPUT
from driftwarden.storage.keys import FLEETS, HISTORIES, LATEST, REPORT_VALUES, REPORTS, VALUE_KEY

from ..config.models import DeploymentConfig
from ..iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_wildcard_arns
from ..iam.principals import create_service_principal
from ..iam.responses import (
    RespondMachine,
    ResponseStore,
    allow_describing_deployment,
    list_state_stores,
)
from ..iam.users import get_manual_alias_pattern
from ..shared.asl import LambdaTarget
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction, create_log_group
from ..shared.state_machine import create_state_machine
from .definition import build_respond_definition

_LISTED_PREFIXES: Final = (HISTORIES, REPORTS)
_READ_PREFIXES: Final = (*_LISTED_PREFIXES, LATEST, REPORT_VALUES, FLEETS)


class ResponseWorkflow(Construct):
    """The machine and its function, whose role reads no stack, assumes no role and starts no revert."""

    def __init__(
        self, scope: Construct, construct_id: str, *, config: DeploymentConfig, shared: FunctionResources
    ) -> None:
        super().__init__(scope, construct_id)
        self._shared = shared
        self._machine = RespondMachine(config.defaults.deployment)
        statements = list(self._build_statements(config))
        handler = HandlerFunction(
            self,
            "Handler",
            module="apply_response",
            description="accepts, ignores, withdraws and scans for the state machine respond",
            shared=shared,
            statements=statements,
            environment={"RESPOND_STATE_MACHINE_ARN": self._machine.arn},
            key_services=("s3",),
            # It waits for a scanner, which has Lambda's longest timeout too.
            timeout_minutes=15,
        )
        patterns = (arn for statement in statements for arn in statement.resources if "*" in arn)
        reason = "A response can concern any watched stack, and its caller names the execution."
        suppress_wildcard_arns(handler.role, reason, *patterns)
        suppress_all_resources(handler.role, XRAY_JUSTIFICATION)
        self._create_state_machine(handler.function.function_arn)

    def _build_statements(self, config: DeploymentConfig) -> Iterator[iam.PolicyStatement]:
        name = config.defaults.deployment
        reports = self._shared.reports
        yield iam.PolicyStatement(actions=["states:DescribeExecution"], resources=[self._machine.executions])
        yield allow_describing_deployment(name, cdk.Aws.REGION)
        yield iam.PolicyStatement(
            actions=["s3:ListBucket"],
            resources=[reports.bucket_arn],
            conditions={"StringLike": {"s3:prefix": [f"{prefix}*" for prefix in _LISTED_PREFIXES]}},
        )
        keys = [*(f"{prefix}*" for prefix in _READ_PREFIXES), VALUE_KEY]
        yield iam.PolicyStatement(actions=["s3:GetObject"], resources=[*map(reports.arn_for_objects, keys)])
        # A scanner's report names a stack's state location, so only the configured ones are granted.
        control = ResponseStore.for_control_bucket(self._shared.control.bucket_arn)
        for store in (control, *list_state_stores(config.tables)):
            yield from store.allow_writes()
        yield iam.PolicyStatement(
            actions=["lambda:InvokeFunction"], resources=[get_manual_alias_pattern(name)]
        )

    def _create_state_machine(self, function_arn: str) -> None:
        role = iam.Role(
            self,
            "Role",
            description="Driftwarden: runs the state machine respond",
            assumed_by=create_service_principal("states"),
        )
        role.add_to_policy(iam.PolicyStatement(actions=["lambda:InvokeFunction"], resources=[function_arn]))
        target = LambdaTarget(partition=cdk.Aws.PARTITION, function=function_arn)
        machine = create_state_machine(
            self,
            "Machine",
            name=self._machine.name,
            definition=build_respond_definition(target),
            role=role,
            log=create_log_group(self, self._shared, prefix="/aws/vendedlogs/states/"),
        )
        cdk.CfnOutput(
            self,
            RESPOND_OUTPUT,
            key=RESPOND_OUTPUT,
            value=machine.state_machine_arn,
            description="State machine that accepts, ignores, withdraws and scans.",
        )
