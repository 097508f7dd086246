"""The stack of the single template: one fleet for all stacks of the account."""

from __future__ import annotations

from typing import Final, TypeVar

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_scheduler as scheduler
from aws_cdk import aws_stepfunctions as sfn
from constructs import Construct

from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.deployment_outputs import DEPLOYMENT_OUTPUT, TEMPLATE_PARAMETERS
from driftwarden.core.installation import INSTALLATION_ENV_VAR, Installation
from driftwarden.core.model import SourceKind
from driftwarden.version import __version__

from ..assets.bundling import LOCAL_TARGET, BuildTarget
from ..config.models import DeploymentDefaults, ScheduledFleet
from ..iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_wildcard_arns
from ..iam.names import KEPT_CHARS
from ..library import ApprovalGate, DriftScanner, FleetScanner
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction
from .grants import SAMPLE_GRANTS, add_grant_parameters

FLEET: Final = "all"
REVERTS_PARAMETER: Final = TEMPLATE_PARAMETERS["revert"]
FOUR_EYES_PARAMETER: Final = TEMPLATE_PARAMETERS["four_eyes"]
_WITH_CDKD: Final = "yes-with-cdkd"

T = TypeVar("T")


class TemplateStack(cdk.Stack):
    """One variant of the deployment. `build_template` merges the variants under conditions."""

    _is_constructed = False

    def __init__(self, scope: cdk.App, *, target: BuildTarget, revert: bool, four_eyes: bool) -> None:
        super().__init__(
            scope,
            DEFAULT_DEPLOYMENT,
            description=f"Driftwarden: drift scanner for all stacks of this account, version {__version__}",
            synthesizer=cdk.DefaultStackSynthesizer(generate_bootstrap_version_rule=False),
        )
        self.node.set_context(INSTALLATION_ENV_VAR, Installation.TEMPLATE.value)
        email, regions, heartbeat_url = self._add_parameters(target)
        memory_size = self._add_memory_parameter()
        add_grant_parameters(self)

        settings = DeploymentDefaults(four_eyes=four_eyes)
        fleet = ScheduledFleet(name=FLEET, regions=[regions], revert=revert, **SAMPLE_GRANTS)
        # Tokens do not have the formats that these settings require, so they bypass validation.
        settings = settings.model_copy(
            update={
                "alert_subscriptions": [email],
                "heartbeat_url": heartbeat_url,
                "memory_size": memory_size,
            }
        )
        fleet = fleet.model_copy(update={"unmanaged_resources": self._add_unmanaged_parameter()})
        if revert:
            fleet = fleet.model_copy(update={"revert_sources": self._build_revert_sources()})

        scanner = DriftScanner(self, "Default", settings=settings, target=target)
        fleets = FleetScanner(self, "Fleets", scanner=scanner, fleets=[fleet])

        provider = self._create_provider(scanner.shared)
        stopper = self._stop_executions_on_deletion(fleets, provider)
        for schedule in _find_all(fleets, scheduler.CfnSchedule):
            # Deleted first, so that it starts no further run.
            schedule.node.add_dependency(stopper)
        cdk.CfnOutput(self, DEPLOYMENT_OUTPUT, value=self.stack_name)
        if revert:
            gate = ApprovalGate(self, "Approval", scanner=scanner, fleets=[fleet])
            self._stop_executions_on_deletion(gate, provider)
        self._is_constructed = True

    @property
    def stack_name(self) -> str:
        """For the constructs, the name that the user chooses at deployment. Synthesis needs a literal."""
        if self._is_constructed:
            return DEFAULT_DEPLOYMENT
        return cdk.Aws.STACK_NAME

    def _add_parameters(self, target: BuildTarget) -> tuple[str, str, str]:
        """Add the main parameters, and return the tokens of the email address, regions and heartbeat URL."""
        email = cdk.CfnParameter(
            self,
            TEMPLATE_PARAMETERS["alert_subscriptions"],
            description="The address that receives alerts, alarms and approval requests. AWS sends it one "
            "message for each topic. Confirm all of them.",
            allowed_pattern=r"[^@\s:/]+@[^@\s]+",
            constraint_description="must be an email address",
        )
        regions = cdk.CfnParameter(
            self,
            TEMPLATE_PARAMETERS["regions"],
            description="Regions to scan, such as eu-west-1,us-*. The default is all enabled regions.",
            default="*",
            allowed_pattern="[a-z0-9*-]+(,[a-z0-9*-]+)*",
            constraint_description="must be region codes or patterns, separated by commas without spaces",
            max_length=256,
        )
        cdk.CfnParameter(
            self,
            REVERTS_PARAMETER,
            description="Whether Driftwarden may revert edits after an approval. Choose yes to revert "
            f"CloudFormation stacks. Choose {_WITH_CDKD} to also revert cdkd stacks. Anyone who can write "
            "cdkd's state can then choose what a revert writes.",
            allowed_values=["yes", _WITH_CDKD, "no"],
            default="no",
        )
        self._add_four_eyes_parameter(target)
        # Without NoEcho, which would keep the fleet from comparing the values that contain the URL.
        heartbeat = cdk.CfnParameter(
            self,
            TEMPLATE_PARAMETERS["heartbeat_url"],
            description="Optional: the URL of a monitor that tells you when scans stop. It gets a request "
            "after each hourly run. Anyone who can describe this stack can see the URL.",
            default="",
            allowed_pattern=r"(https://[!#-\[\]-~]{1,500})?",
            constraint_description="must be an HTTPS URL",
        )
        return email.value_as_string, regions.value_as_string, heartbeat.value_as_string

    def _add_four_eyes_parameter(self, target: BuildTarget) -> None:
        default = "yes"
        if target == LOCAL_TARGET:
            # The emulator's CloudTrail does not record who started an execution.
            default = "no"
        cdk.CfnParameter(
            self,
            FOUR_EYES_PARAMETER,
            description="Whether a second person must approve each revert. Choose no to try reverts alone. "
            "Anyone who may both request and approve can then approve their own request.",
            allowed_values=["yes", "no"],
            default=default,
        )

    def _add_unmanaged_parameter(self) -> str:
        """Add the parameter for `unmanaged_resources`, and return its token."""
        return cdk.CfnParameter(
            self,
            TEMPLATE_PARAMETERS["unmanaged_resources"],
            description="Whether to report new resources that belong to no stack. Only critical ones alert.",
            allowed_values=["yes", "no"],
            default="yes",
        ).value_as_string

    def _add_memory_parameter(self) -> float:
        """Add the parameter for `memory_size`, and return its token."""
        setting = DeploymentDefaults.model_json_schema()["properties"]["memory_size"]
        return cdk.CfnParameter(
            self,
            TEMPLATE_PARAMETERS["memory_size"],
            type="Number",
            description="Memory of each Lambda function, in MB. Raise it if a function runs out of memory or "
            "time. Some new accounts allow at most 512.",
            default=setting["default"],
            min_value=setting["minimum"],
            max_value=setting["maximum"],
        ).value_as_number

    def _build_revert_sources(self) -> list[str]:
        """Return `revert_sources`. A token cannot change a list's length, so it repeats the first item."""
        is_named = cdk.Fn.condition_equals(cdk.Fn.ref(REVERTS_PARAMETER), _WITH_CDKD)
        condition = cdk.CfnCondition(self, "CdkdRevertsEnabled", expression=is_named)
        default = SourceKind.CLOUDFORMATION.value
        return [
            default,
            cdk.Fn.condition_if(condition.logical_id, SourceKind.CDKD.value, default).to_string(),
        ]

    def _create_provider(self, shared: FunctionResources) -> HandlerFunction:
        prefix = f"arn:{self.partition}:states:{self.region}:{self.account}"
        machines = f"{prefix}:stateMachine:{self.stack_name}-*"
        executions = f"{prefix}:execution:{self.stack_name}-*"
        provider = HandlerFunction(
            self,
            "Stopper",
            module="stop_executions",
            description="stops executions before their state machines are deleted",
            shared=shared,
            statements=[
                iam.PolicyStatement(actions=["states:ListExecutions"], resources=[machines]),
                iam.PolicyStatement(actions=["states:StopExecution"], resources=[executions]),
            ],
            environment={},
            timeout_minutes=5,
        )
        reason = "The names of this stack's state machines start with the stack name."
        suppress_wildcard_arns(provider.role, reason, machines, executions)
        suppress_all_resources(provider.role, XRAY_JUSTIFICATION)
        return provider

    def _stop_executions_on_deletion(self, scope: Construct, provider: HandlerFunction) -> Construct:
        """Add a resource that CloudFormation deletes before the state machines in `scope`.

        It also rejects a stack name that generated names would shorten, because the statements that protect
        the deployment from reverts match resources by that prefix.
        """
        return cdk.CustomResource(
            scope,
            "StopExecutions",
            resource_type="Custom::StopExecutions",
            service_token=provider.function.function_arn,
            service_timeout=cdk.Duration.minutes(6),
            properties={
                "StateMachineArns": [machine.ref for machine in _find_all(scope, sfn.CfnStateMachine)],
                "MaxStackNameLength": KEPT_CHARS - len("-"),
            },
        )


def _find_all(scope: Construct, kind: type[T]) -> list[T]:
    return [construct for construct in scope.node.find_all() if isinstance(construct, kind)]
