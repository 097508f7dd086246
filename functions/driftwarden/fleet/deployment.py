"""Discovery of a Driftwarden deployment from its CloudFormation stacks."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any, Final, TypeVar

from pydantic import BaseModel, ValidationError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.advice import DEFAULT_DEPLOYMENT, format_cli_command
from driftwarden.core.deployment_outputs import REPORTS_OUTPUT, is_standalone_stack
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.model import SourceKind, StackId, StackRef
from driftwarden.fleet.inventory import StackInventory
from driftwarden.reports.storage.keys import build_fleet_key
from driftwarden.reports.storage.s3 import AWS_ERRORS, ReportBucket

MEMBER_STACK: Final = "driftwarden-member"
ORGANIZATION_STACK: Final = "driftwarden-organization"
_DEPENDENT_SUFFIX: Final = r"-(scanners-\d+|fleets|members)"


class ScanTarget(BaseModel):
    """A scheduled scan, published as JSON in a stack output whose key contains the class name.

    Attributes:
        name: Name of the watched stack or the fleet.
        arn: The Lambda function or state machine that the schedule starts.
        interval_minutes: Longest time between two scheduled scans.
        uses_event_history: Whether attribution or four-eyes approval calls cloudtrail:LookupEvents.
    """

    name: str
    arn: str
    interval_minutes: int
    uses_event_history: bool = False


class StackScanTarget(ScanTarget):
    """The scanner of a listed stack. `event` is the Lambda event that its schedule sends."""

    account: str
    region: str
    source: SourceKind = SourceKind.CDKD
    state_bucket: str
    state_prefix: str
    event: dict[str, Any]

    @property
    def stack_id(self) -> StackId:
        return StackId(self.account, self.region, self.name, self.source)


class FleetScanTarget(ScanTarget):
    """The state machine of a fleet, and the function that scans its stacks. Release 0.3.0 omits that."""

    scanner_arn: str = ""

    def load_inventory(self, bucket: ReportBucket) -> StackInventory | None:
        """Return the stacks that the last run discovered, or None if there is no readable inventory.

        Raises:
            UnsupportedVersion: A newer release wrote it.
        """
        return bucket.load(build_fleet_key(self.name, "inventory.json"), StackInventory)


T = TypeVar("T", bound=ScanTarget)


@dataclass(frozen=True, slots=True, kw_only=True)
class CloudFormationStack:
    """The relevant fields of a DescribeStacks entry."""

    name: str
    status: str
    description: str
    outputs: Mapping[str, str]

    @property
    def is_standalone(self) -> bool:
        """Whether `make deploy` created it, as opposed to a user's CDK app that embeds the constructs."""
        return is_standalone_stack(self.description, self.outputs)


@dataclass(frozen=True, slots=True, kw_only=True)
class Deployment:
    """The main stack of a deployment, and the scanner and fleet stacks that depend on it."""

    clients: Clients
    main: CloudFormationStack
    dependents: tuple[CloudFormationStack, ...]

    @property
    def stacks(self) -> tuple[CloudFormationStack, ...]:
        """All stacks, in an order in which they can be deleted."""
        return (*self.dependents, self.main)

    @property
    def reports(self) -> ReportBucket:
        return ReportBucket(self.clients, self.get_output(REPORTS_OUTPUT), owner=self.clients.account_id)

    def get_output(self, key: str) -> str:
        """Return an output of the main stack.

        Raises:
            ConfigurationError: The output is missing.
        """
        if key not in self.main.outputs:
            raise ConfigurationError(
                f"Stack {self.main.name} is {self.main.status} and has no output {key}. Run `make deploy`."
            )
        return self.main.outputs[key]

    def list_targets(self, kind: type[T]) -> list[T]:
        """Return the stack scanners or the fleets, sorted by name.

        Raises:
            ConfigurationError: The stack outputs do not match this version of the CLI.
        """
        outputs = (output for stack in self.stacks for output in stack.outputs.items())
        try:
            targets = [kind.model_validate_json(value) for key, value in outputs if kind.__name__ in key]
        except ValidationError as error:
            raise ConfigurationError(
                f"The outputs of {self.main.name} do not match this version of the CLI. Run `make deploy`."
            ) from error
        return sorted(targets, key=lambda target: target.name)

    def list_resources(self) -> defaultdict[str, list[str]]:
        """Return the physical ids of the resources in all stacks, by type."""
        paginator = self.clients.get_paginator("cloudformation", "list_stack_resources")
        resources = defaultdict(list)
        for stack in self.stacks:
            with translate_aws_errors(f"list the resources of {stack.name}"):
                for row in paginator.paginate(StackName=stack.name).search("StackResourceSummaries"):
                    if row and "PhysicalResourceId" in row:
                        resources[row["ResourceType"]].append(row["PhysicalResourceId"])
        return resources

    def format_command(self, *arguments: str) -> str:
        """Return a CLI command line that addresses this deployment."""
        return format_cli_command(self.main.name, *arguments)


def has_own_name(ref: StackRef, deployment: str) -> bool:
    """Return whether the stack's name marks it as part of the deployment, or as one of its templates."""
    templates = f"{MEMBER_STACK}(-events)?|StackSet-{MEMBER_STACK}-.*|{ORGANIZATION_STACK}"
    pattern = f"{re.escape(deployment)}({_DEPENDENT_SUFFIX})?|{templates}"
    return ref.source == SourceKind.CLOUDFORMATION and bool(re.fullmatch(pattern, ref.lineage[-1]))


def find_deployment(clients: Clients, name: str = DEFAULT_DEPLOYMENT) -> Deployment:
    """Find a deployment with cloudformation:DescribeStacks.

    Args:
        clients: Clients for the deployment's account and region.
        name: The `deployment` setting, or the name of the stack that contains the `DriftScanner` construct.

    Raises:
        ConfigurationError: The request failed, or there is no such deployment.
    """
    with translate_aws_errors("describe the CloudFormation stacks"):
        stacks = {
            stack["StackName"]: CloudFormationStack(
                name=stack["StackName"],
                status=stack["StackStatus"],
                description=stack.get("Description", ""),
                outputs={output["OutputKey"]: output["OutputValue"] for output in stack.get("Outputs", [])},
            )
            for page in clients.get_paginator("cloudformation", "describe_stacks").paginate()
            for stack in page["Stacks"]
            if stack["StackStatus"] != "DELETE_COMPLETE"
        }
    if name not in stacks:
        raise ConfigurationError(
            f"There is no deployment {name} in {clients.region} of account {clients.account_id}. "
            "Check AWS_REGION and --deployment, or run `make deploy`."
        )
    dependents = tuple(
        stack
        for stack in stacks.values()
        if re.fullmatch(re.escape(name) + _DEPENDENT_SUFFIX, stack.name)
        and stack.is_standalone
        # The main stack of another deployment can have a matching name.
        and REPORTS_OUTPUT not in stack.outputs
    )
    return Deployment(clients=clients, main=stacks[name], dependents=dependents)


def stop_running_executions(clients: Clients, machine_arns: Iterable[str]) -> None:
    """Stop the running executions of state machines that are about to be deleted.

    A state machine is deleted only when its executions have ended (Step Functions API reference,
    DeleteStateMachine). A reminder waits for most of the approval timeout, even after a decision.
    """
    client = clients.retrying_client("stepfunctions")
    executions = clients.get_paginator("stepfunctions", "list_executions")
    for machine in machine_arns:
        with suppress(client.exceptions.StateMachineDoesNotExist):
            pages = executions.paginate(stateMachineArn=machine, statusFilter="RUNNING")
            for arn in list(pages.search("executions[].executionArn")):
                client.stop_execution(executionArn=arn, cause="The state machine is being deleted.")


@contextmanager
def translate_aws_errors(task: str) -> Iterator[None]:
    """Convert AWS errors in the block to errors with advice.

    Args:
        task: Completes the sentence "Could not ...".

    Raises:
        ConfigurationError: An AWS request failed.
    """
    try:
        yield
    except AWS_ERRORS as error:
        operation = getattr(error, "operation_name", "the API")
        raise ConfigurationError(
            f"Could not {task} ({format_aws_error(error)}). Check that your credentials can call {operation}."
        ) from error
