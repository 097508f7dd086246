"""Managed policies for the people who read findings and respond to alerts. None reads a live resource."""

from collections.abc import Iterable, Sequence
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from constructs import Construct

from driftwarden.core.deployment_outputs import AUDITOR_OUTPUT, RESPONDER_OUTPUT, SCANNER_ALIAS, VIEWER_OUTPUT
from driftwarden.storage.keys import (
    ACCOUNTS,
    EVENTS,
    FLEETS,
    HISTORIES,
    LATEST,
    OUTCOMES,
    PAGES,
    REPORTS,
    RULE_FILE_FACTS,
    START_PAGE_KEY,
    VALUES,
)

from ..config.tables import ScheduledFleet, WatchedStack
from .console import CONSOLE_JUSTIFICATION, allow_console_reads
from .nag import suppress_all_resources, suppress_wildcard_arns
from .names import build_name_pattern
from .principals import allow_key_use
from .responses import (
    RespondMachine,
    ResponseStore,
    allow_describing_deployment,
    format_states_arn,
    list_state_stores,
)

_VIEWED_PREFIXES: Final = (
    REPORTS,
    PAGES,
    LATEST,
    HISTORIES,
    EVENTS,
    FLEETS,
    ACCOUNTS,
    RULE_FILE_FACTS,
    OUTCOMES,
)
"""Not the task tokens, the snapshots or the declarations of other stacks."""
_MAX_STATE_LOCATIONS: Final = 1
"""A second state bucket or prefix can exceed the size of a managed policy."""
_LOCATION: Final = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"


def create_manual_alias(scanner: lambda_.Function) -> str:
    """Create the alias through which responders invoke a scanner, and return its ARN.

    A policy that names an alias denies the unqualified function (Lambda Developer Guide, "Referencing
    functions in the Resource section of a policy"). Through an alias, the handler takes only a stack's name.
    """
    return lambda_.CfnAlias(
        scanner,
        "Manual",
        function_name=scanner.function_name,
        function_version="$LATEST",
        name=SCANNER_ALIAS,
    ).ref


def get_manual_alias_pattern(deployment: str) -> str:
    """Return the ARN pattern of the manual aliases of a deployment's scanners."""
    functions = build_name_pattern(f"{deployment}-")
    return f"arn:{cdk.Aws.PARTITION}:lambda:{_LOCATION}:function:{functions}:{SCANNER_ALIAS}"


def get_manual_machine_name(deployment: str, fleet: str) -> str:
    """Return the name of the state machine through which responders start a run of a fleet."""
    return f"{deployment}-manual-{fleet}"


class UserPolicies:
    """The viewer, auditor and responder policies of a deployment, with their outputs.

    Attributes:
        viewers: Reads findings, reports, rules and acceptances, but no hidden value.
        responders: Also reads those, starts scans, writes acceptances and rules, and requests reverts.

    Args:
        scope: Parent construct, in the deployment's main stack.
        reports: ARN of the reports bucket.
        control: ARN of the control bucket.
        key: ARN of the deployment's KMS key.
    """

    def __init__(self, scope: Construct, *, reports: str, control: str, key: str) -> None:
        self.viewers = iam.ManagedPolicy(scope, "Viewer", description="Driftwarden: view findings")
        self.responders = iam.ManagedPolicy(scope, "Responder", description="Driftwarden: respond to alerts")
        auditors = iam.ManagedPolicy(scope, "Auditor", description="Driftwarden: read hidden values")
        self._both = (self.viewers, self.responders)
        self._name = cdk.Stack.of(scope).stack_name
        self.allow_finding_deployment(self._both)
        self._allow_listing()
        self._allow(self._both, ["s3:ListBucket"], [reports])
        viewed = [*(f"{prefix}*" for prefix in _VIEWED_PREFIXES), START_PAGE_KEY]
        self._allow(self._both, ["s3:GetObject"], [f"{reports}/{pattern}" for pattern in viewed])
        self._allow([self.responders], ["s3:GetObject"], [f"{reports}/{VALUES}*"])
        self._allow_store(ResponseStore.for_control_bucket(control, key))
        self._allow_scans()
        self._allow_responses()
        self.allow_values(auditors, reports)
        auditors.add_statements(allow_key_use(key, "s3", write=False))
        for output, policy, text in (
            (VIEWER_OUTPUT, self.viewers, "IAM policy for people who read findings and reports."),
            (AUDITOR_OUTPUT, auditors, "IAM policy that lets a viewer also read hidden values."),
            (
                RESPONDER_OUTPUT,
                self.responders,
                "IAM policy for on-call: view, scan, accept, ignore and request reverts.",
            ),
        ):
            cdk.CfnOutput(scope, output, key=output, value=policy.managed_policy_arn, description=text)

    def allow_values(self, policy: iam.ManagedPolicy, reports: str) -> None:
        """Allow reading hidden values and their pages, but not the key that signs the inputs of `respond`.

        `reports` is the bucket's ARN.
        """
        # The key is the only object that is in no folder of `values/`.
        self._allow([policy], ["s3:GetObject"], [f"{reports}/{VALUES}*/*"])

    def allow_finding_deployment(self, policies: Sequence[iam.ManagedPolicy]) -> None:
        """Allow describing the deployment's stacks by name, which the CLI tries in each region."""
        for policy in policies:
            self._add(policy, [allow_describing_deployment(self._name, "*")])

    def allow_state_buckets(self, tables: Iterable[WatchedStack | ScheduledFleet]) -> None:
        """Allow the rules and acceptances of this account's cdkd stacks, but not their state."""
        stores = list_state_stores(tables)
        for store in stores[:_MAX_STATE_LOCATIONS]:
            self._allow_store(store)
        for store in stores[_MAX_STATE_LOCATIONS:]:
            cdk.Annotations.of(self.responders).add_warning(
                f"The IAM policy for responding has no room for the state bucket or prefix of "
                f"{store.table}. Allow access to its accepted values and rules in your own policy."
            )

    def _allow_listing(self) -> None:
        """`status` names the unwatched stacks, and the CLI searches the regions for the deployment."""
        for policy in self._both:
            actions = ["account:ListRegions", "cloudformation:ListStacks"]
            policy.add_statements(iam.PolicyStatement(sid="List", actions=actions, resources=["*"]))
            suppress_all_resources(policy, {"List": "ListStacks has no resource-level permissions."})

    def _allow_store(self, store: ResponseStore) -> None:
        self._add(self.viewers, store.allow_reads())
        self._add(self.responders, store.allow_writes())

    def _allow_scans(self) -> None:
        self._allow([self.responders], ["lambda:InvokeFunction"], [get_manual_alias_pattern(self._name)])
        for action, kind in (("StartExecution", "stateMachine"), ("DescribeExecution", "execution")):
            fleets = format_states_arn(kind, get_manual_machine_name(self._name, "*"))
            self._allow([self.responders], [f"states:{action}"], [fleets])

    def _allow_responses(self) -> None:
        """Nobody else may read the executions of `respond`, because their inputs have tokens."""
        machine = RespondMachine(self._name)
        self._allow([self.responders], ["states:StartExecution"], [machine.arn])
        executions = [machine.executions]
        self._add(self.responders, allow_console_reads([machine.arn], executions, executions))
        suppress_all_resources(self.responders, CONSOLE_JUSTIFICATION)

    def _allow(self, policies: Sequence[iam.ManagedPolicy], actions: list[str], resources: list[str]) -> None:
        for policy in policies:
            self._add(policy, [iam.PolicyStatement(actions=actions, resources=resources)])

    def _add(self, policy: iam.ManagedPolicy, statements: Iterable[iam.PolicyStatement]) -> None:
        for statement in statements:
            policy.add_statements(statement)
            reason = "Stacks, scanners and executions change without a change of this policy."
            patterns = (arn for arn in statement.resources if "*" in arn and arn != "*")
            suppress_wildcard_arns(policy, reason, *patterns)
