"""The two state machines of a fleet: one for its schedule, and one for people."""

from dataclasses import dataclass, replace

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_stepfunctions as sfn
from constructs import Construct

from driftwarden.storage.keys import RUNS

from ..iam.nag import suppress_wildcard_arns
from ..iam.principals import allow_key_use, create_service_principal
from ..iam.users import get_manual_machine_name
from ..shared.context import FunctionResources
from ..shared.function import create_log_group
from ..shared.state_machine import create_state_machine
from .definition import FleetMachineProps, build_fleet_definition


@dataclass(frozen=True, slots=True, kw_only=True)
class FleetMachines:
    """State machines with the same steps, role and log group.

    IAM cannot restrict the input of an execution, and the input of `scheduled` can cause a heartbeat.
    Responders may therefore start only `manual`, which ignores its input.
    """

    scheduled: sfn.StateMachine
    manual: sfn.StateMachine


def create_fleet_machines(
    scope: Construct, props: FleetMachineProps, *, shared: FunctionResources, name: str
) -> FleetMachines:
    """Create a fleet's state machines. `name` is that of the scheduled one."""
    manual_name = get_manual_machine_name(shared.defaults.deployment, props.fleet)
    role = _create_role(scope, props, shared, [name, manual_name])
    log = create_log_group(scope, shared, f"Log-{props.fleet}", prefix="/aws/vendedlogs/states/")

    def create(kind: str, machine_name: str, *, is_manual: bool) -> sfn.StateMachine:
        definition = build_fleet_definition(replace(props, is_manual=is_manual))
        return create_state_machine(
            scope, f"{kind}-{props.fleet}", name=machine_name, definition=definition, role=role, log=log
        )

    return FleetMachines(
        scheduled=create("Machine", name, is_manual=False),
        manual=create("Manual", manual_name, is_manual=True),
    )


def _create_role(
    scope: Construct, props: FleetMachineProps, shared: FunctionResources, names: list[str]
) -> iam.Role:
    role = iam.Role(
        scope,
        f"Role-{props.fleet}",
        description=f"Driftwarden: runs the scans of fleet {props.fleet}",
        assumed_by=create_service_principal("states"),
    )
    prefix = f"arn:{cdk.Aws.PARTITION}:states:{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
    executions = [f"{prefix}:execution:{name}{separator}*" for name in names for separator in ":/"]
    documents = f"{shared.reports.bucket_arn}/{RUNS}{props.fleet}/*"
    # See the Step Functions Developer Guide, "IAM policies for using Distributed Map states".
    for actions, resources in (
        (["lambda:InvokeFunction"], [props.scanner_arn, props.coordinator_arn]),
        (["states:StartExecution"], [f"{prefix}:stateMachine:{name}" for name in names]),
        (["states:DescribeExecution", "states:StopExecution", "states:RedriveExecution"], executions),
        (["s3:GetObject", "s3:PutObject"], [documents]),
        (["s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"], [documents]),
    ):
        role.add_to_policy(iam.PolicyStatement(actions=actions, resources=resources))
    role.add_to_policy(allow_key_use(shared.key.key_arn, "s3"))
    reason = "A run's documents and child executions are named by Step Functions."
    suppress_wildcard_arns(role, reason, *executions, documents)
    return role
