"""Managed policies for the people who read findings and respond to alerts. Neither reads a live resource."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from constructs import Construct

from driftwarden.core.deployment_outputs import RESPONDER_OUTPUT, SCANNER_ALIAS, VIEWER_OUTPUT
from driftwarden.core.stacks import SourceKind
from driftwarden.state.keys import ControlKeys, StateKeys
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
from .cloudformation import ANY_STACK
from .nag import suppress_all_resources, suppress_wildcard_arns
from .names import build_name_pattern
from .principals import allow_key_use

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
    """The viewer and responder policies of a deployment, with their outputs.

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
        self._both = (self.viewers, self.responders)
        self._state_locations: set[tuple[str, str]] = set()
        name = cdk.Stack.of(scope).stack_name
        self.allow_finding_deployment(self._both)
        self._allow_listing()
        self._allow(self._both, ["s3:ListBucket"], [reports])
        viewed = [*(f"{prefix}*" for prefix in _VIEWED_PREFIXES), START_PAGE_KEY]
        self._allow(self._both, ["s3:GetObject"], [f"{reports}/{pattern}" for pattern in viewed])
        self.allow_values(self.responders, reports)
        self._allow_control(control, ControlKeys(ANY_STACK.account), key)
        self._allow_scans(name)
        for output, policy, text in (
            (VIEWER_OUTPUT, self.viewers, "IAM policy for people who read findings and reports."),
            (
                RESPONDER_OUTPUT,
                self.responders,
                "IAM policy for on-call: view, scan, accept, ignore and request reverts.",
            ),
        ):
            cdk.CfnOutput(scope, output, key=output, value=policy.managed_policy_arn, description=text)

    def allow_values(self, policy: iam.ManagedPolicy, reports: str) -> None:
        """Allow reading the values that reports and plans hide. `reports` is the bucket's ARN."""
        self._allow([policy], ["s3:GetObject"], [f"{reports}/{VALUES}*"])

    def allow_finding_deployment(self, policies: Sequence[iam.ManagedPolicy]) -> None:
        """Allow describing the deployment's stacks by name, which the CLI tries in each region."""
        name = cdk.Stack.of(self.viewers).stack_name
        stacks = f"arn:{cdk.Aws.PARTITION}:cloudformation:*:{cdk.Aws.ACCOUNT_ID}:stack/{name}"
        self._allow(policies, ["cloudformation:DescribeStacks"], [f"{stacks}/*", f"{stacks}-*/*"])

    def allow_state_buckets(self, tables: Iterable[WatchedStack | ScheduledFleet]) -> None:
        """Allow the rules and acceptances of this account's cdkd stacks, but not their state."""
        for table in tables:
            name = table.state_bucket or f"cdkd-state-{cdk.Aws.ACCOUNT_ID}"
            location = (name, table.state_prefix)
            if SourceKind.CDKD not in table.kinds or table.is_remote or location in self._state_locations:
                continue
            self._state_locations.add(location)
            if len(self._state_locations) > _MAX_STATE_LOCATIONS:
                cdk.Annotations.of(self.responders).add_warning(
                    f"The IAM policy for responding has no room for the state bucket or prefix of "
                    f"{table.name}. Allow access to its accepted values and rules in your own policy."
                )
                continue
            bucket = f"arn:{cdk.Aws.PARTITION}:s3:::{name}"
            self._allow_control(bucket, StateKeys(table.state_prefix), table.state_kms_key_arn)

    def _allow_listing(self) -> None:
        """`status` names the unwatched stacks, and the CLI searches the regions for the deployment."""
        for policy in self._both:
            actions = ["account:ListRegions", "cloudformation:ListStacks"]
            policy.add_statements(iam.PolicyStatement(sid="List", actions=actions, resources=["*"]))
            suppress_all_resources(policy, {"List": "ListStacks has no resource-level permissions."})

    def _allow_control(self, bucket: str, keys: ControlKeys | StateKeys, key: str | None) -> None:
        objects = [
            f"{bucket}/{name}" for name in (keys.ignore_rules, keys.build_acceptances_key(ANY_STACK.ref))
        ]
        # The last valid version of the rule file stays in force.
        listings = ["s3:ListBucket", "s3:ListBucketVersions"]
        self._allow([self.viewers], listings, [bucket])
        # A write repeats the bucket's encryption in its headers.
        self._allow([self.responders], ["s3:GetEncryptionConfiguration", *listings], [bucket])
        self._allow(self._both, ["s3:GetObject", "s3:GetObjectVersion"], objects)
        self._allow([self.responders], ["s3:PutObject"], objects)
        if key:
            self.viewers.add_statements(allow_key_use(key, "s3", write=False))
            self.responders.add_statements(allow_key_use(key, "s3"))

    def _allow_scans(self, name: str) -> None:
        self._allow([self.responders], ["lambda:InvokeFunction"], [get_manual_alias_pattern(name)])
        for action, kind in (("StartExecution", "stateMachine"), ("DescribeExecution", "execution")):
            fleets = f"arn:{cdk.Aws.PARTITION}:states:{_LOCATION}:{kind}:{get_manual_machine_name(name, '*')}"
            self._allow([self.responders], [f"states:{action}"], [fleets])

    def _allow(self, policies: Sequence[iam.ManagedPolicy], actions: list[str], resources: list[str]) -> None:
        for policy in policies:
            policy.add_statements(iam.PolicyStatement(actions=actions, resources=resources))
            reason = "Stacks and scanners change without a change of this policy."
            suppress_wildcard_arns(policy, reason, *(arn for arn in resources if "*" in arn))
