"""Fleet infrastructure: a shared scanner and coordinator, and one state machine per fleet."""

from __future__ import annotations

from collections.abc import Iterator

import aws_cdk as cdk
from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_iam as iam
from aws_cdk import aws_stepfunctions as sfn
from constructs import Construct

from driftwarden.reports_bucket.keys import FLEETS, RUNS
from infra.accepted import TRACING, accept_open, accept_wildcards
from infra.base import DeploymentStack, with_code, within
from infra.config import FleetTable, Watch
from infra.cron import longest_gap
from infra.fleet_machine import FleetRun, fleet_definition
from infra.gate_function import GateFunction, log_group
from infra.machine import state_machine
from infra.monitoring import alarm, graph, no_scan, search, silence
from infra.permissions import OWNERS_ARE_FOUND, bus_arn, chat_topic, owner_topics, topics_of_owners
from infra.reader import allow_importing, allow_reading, reading_policies
from infra.scanner import METRICS_NAMESPACE, Shared
from infra.schedule import expression, repeat, starting_role
from infra.stack import DriftwardenStack
from infra.trust import on_our_behalf, with_key

WRITTEN = ("reports", "pages", "latest", "running", "findings", "memory", "accounts")
"""Reports bucket prefixes that the fleet scanner writes to."""


DAY = 86_400
FIGURES = {
    "Watched stacks and stacks with findings": ("StacksWatched", "StacksWithFindings"),
    "Stacks by highest severity": ("CriticalStacks", "HighStacks", "MediumStacks", "LowStacks"),
    "Unscanned stacks and unreadable state sources": ("StacksNotScanned", "PlacesNotRead"),
    "Resources compared (%)": ("ComparedPercent",),
    "Age of the oldest finding (hours)": ("OldestFindingHours",),
    "Age of the oldest scan (hours)": ("OldestScanHours",),
}
"""Metric names by widget title. The fleet coordinator publishes them."""


class FleetsStack(DeploymentStack):
    """CloudFormation stack that contains all fleets."""

    def __init__(self, scope: cdk.App, *, watch: Watch, shared: DriftwardenStack) -> None:
        super().__init__(
            scope,
            f"{watch.defaults.deployment}-fleets",
            defaults=watch.defaults,
            description="Driftwarden: fleet discovery and scanning",
        )
        here = with_code(self, self.by_name(shared.common, shared.exported_arns))
        # The CDK omits the id "Default" from logical ids.
        Fleets(self, "Default", watch=watch, shared=here, name=self.stack_name)


class Fleets(Construct):
    """Functions, state machines, schedules and alarms that discover and scan all fleets.

    The resource count is independent of the number of stacks. `name` prefixes the state machine names.
    """

    def __init__(
        self, scope: Construct, construct_id: str, *, watch: Watch, shared: Shared, name: str
    ) -> None:
        super().__init__(scope, construct_id)
        self._name = name
        self._shared = shared
        self._reports = self._shared.reports.bucket_arn
        self._fleets = watch.fleets
        readers = sorted({role for fleet in watch.fleets for role in fleet.role_arns})
        self._reader = iam.Role(
            self,
            "Reader",
            description="Driftwarden: reads the stacks of this account",
            assumed_by=iam.AccountRootPrincipal().with_conditions(
                {
                    "ArnLike": {
                        "aws:PrincipalArn": f"arn:{cdk.Aws.PARTITION}:iam::{cdk.Aws.ACCOUNT_ID}:role/"
                        f"{cdk.Stack.of(self).stack_name}-{within(self)}*"
                    }
                }
            ),
        )
        self._readers = [*readers, self._reader.role_arn]
        self._scanner = self._function("Scanner", "scan_stack", "scans the stacks of fleets", self._scans())
        self._overseer = self._function(
            "Overseer", "oversee_fleet", "discovers fleet stacks and summarizes runs", self._oversees()
        )
        self._let_read(watch)
        self._accept()
        self._watched = _watched(watch)
        for fleet in watch.fleets:
            self._run(fleet)
        self._dashboard()

    def _function(
        self, name: str, module: str, what: str, statements: Iterator[iam.PolicyStatement]
    ) -> GateFunction:
        return GateFunction(
            self,
            name,
            module=module,
            what=what,
            shared=self._shared,
            statements=statements,
            environment={
                "ALERTS_TOPIC_ARN": self._shared.alerts.topic_arn,
                "OWN_READER_ARN": self._reader.role_arn,
                "MEMORY_KEY": self._shared.key.key_arn,
                **owner_topics(self._shared.defaults),
                # Per-stack metrics would dominate the cost.
                "METRICS": "none",
            },
        )

    def _scans(self) -> Iterator[iam.PolicyStatement]:
        """Yield the scanner's statements. It reads stacks only through an assumed reader role."""
        yield iam.PolicyStatement(actions=["sts:AssumeRole"], resources=self._readers)
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject", "s3:DeleteObject"],
            resources=self._documents("running", "accounts"),
        )
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject"], resources=self._documents("findings", "memory")
        )
        yield iam.PolicyStatement(
            actions=["s3:PutObject"], resources=self._documents("reports", "pages", "latest")
        )
        yield iam.PolicyStatement(
            actions=["kms:Decrypt", "kms:GenerateDataKey"],
            resources=[self._shared.key.key_arn],
            conditions={"StringEquals": {"kms:EncryptionContext:driftwarden": "memory"}},
        )
        yield iam.PolicyStatement(actions=["lambda:InvokeFunction"], resources=[self._itself])
        if buses := sorted({bus_arn(fleet.event_bus) for fleet in self._fleets if fleet.event_bus}):
            yield iam.PolicyStatement(actions=["events:PutEvents"], resources=buses)
        chat = [chat_topic(self._shared.defaults)] if any(fleet.chat for fleet in self._fleets) else []
        if topics := [*topics_of_owners(self._shared.defaults), *chat]:
            yield iam.PolicyStatement(actions=["sns:Publish"], resources=topics)
        yield from self._tells()

    def _oversees(self) -> Iterator[iam.PolicyStatement]:
        yield iam.PolicyStatement(actions=["sts:AssumeRole"], resources=self._readers)
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject"],
            resources=[f"{self._reports}/{FLEETS}*", f"{self._reports}/{RUNS}*"],
        )
        yield iam.PolicyStatement(actions=["s3:GetObject"], resources=self._documents("latest", "findings"))
        if any(fleet.digest for fleet in self._fleets):
            yield iam.PolicyStatement(actions=["s3:PutObject"], resources=self._documents("findings"))
            if topics := topics_of_owners(self._shared.defaults):
                yield iam.PolicyStatement(actions=["sns:Publish"], resources=topics)
        yield from self._tells()

    def _tells(self) -> Iterator[iam.PolicyStatement]:
        yield iam.PolicyStatement(actions=["sns:Publish"], resources=[self._shared.alerts.topic_arn])
        yield with_key(self._shared.key.key_arn, "s3", "sns")

    @property
    def _itself(self) -> str:
        """ARN pattern of the scanner, which invokes itself for shards.

        When used as a library construct, the pattern also matches the coordinator.
        """
        here = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
        name = f"{cdk.Stack.of(self).stack_name}-{within(self) or 'Scanner'}*"
        return f"arn:{cdk.Aws.PARTITION}:lambda:{here}:function:{name}"

    def _documents(self, *kinds: str) -> list[str]:
        return [f"{self._reports}/{kind}/*" for kind in kinds]

    def _let_read(self, watch: Watch) -> None:
        self._reader.add_to_policy(
            iam.PolicyStatement(sid="FindAccounts", actions=["organizations:ListAccounts"], resources=["*"])
        )
        accept_open(self._reader, {"FindAccounts": "ListAccounts has no resource-level permissions."})
        here = [fleet for fleet in watch.fleets if not fleet.role_arns]
        if here:
            default = watch.defaults.state_bucket or f"cdkd-state-{cdk.Aws.ACCOUNT_ID}"
            buckets = sorted({fleet.state_bucket or default for fleet in here})
            arns = [f"arn:{cdk.Aws.PARTITION}:s3:::{bucket}" for bucket in buckets]
            allow_reading(self._reader, reading_policies(self, watch.defaults.extra_types), *arns)
            if any(fleet.security_hub for fleet in here):
                allow_importing(self, self._reader)

    def _run(self, fleet: FleetTable) -> None:
        machine = self._machine(fleet)
        self._schedule(fleet, machine)
        alarm(
            self,
            f"Failed-{fleet.name}",
            metric=machine.metric_failed(period=cdk.Duration.minutes(5), statistic="Sum"),
            description=f"The run of fleet {fleet.name} failed. Check the execution, then redrive it.",
            alerts=self._shared.alerts,
        )
        shape = silence(longest_gap(expression(fleet, self._shared.defaults)))
        if shape:
            what = f"of fleet {fleet.name} "
            no_scan(
                self, f"Silent-{fleet.name}", machine.metric_succeeded(), shape, what, self._shared.alerts
            )

        alarm(
            self,
            f"Incomplete-{fleet.name}",
            metric=cloudwatch.Metric(
                namespace=METRICS_NAMESPACE,
                metric_name="StacksNotScanned",
                dimensions_map={"fleet": fleet.name},
                statistic="Maximum",
                period=cdk.Duration.minutes(5),
            ),
            description=f"The last run of fleet {fleet.name} skipped stacks. In the reports bucket, "
            f"fleets/{fleet.name}/latest.html lists them with the reasons.",
            alerts=self._shared.alerts,
        )

    def _dashboard(self) -> None:
        dashboard = cloudwatch.Dashboard(self, "Dashboard", default_interval=cdk.Duration.days(30))
        for title, names in FIGURES.items():
            metrics = [
                search(f'{{{METRICS_NAMESPACE},fleet}} MetricName="{name}"', "Maximum", DAY) for name in names
            ]
            dashboard.add_widgets(graph(title, 12, *metrics))

    def _machine(self, fleet: FleetTable) -> sfn.StateMachine:
        name = f"{self._name}-{fleet.name}"
        role = iam.Role(
            self,
            f"Role-{fleet.name}",
            description=f"Driftwarden: runs the scans of fleet {fleet.name}",
            assumed_by=on_our_behalf("states"),
        )
        own = f"{cdk.Aws.PARTITION}:states:{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
        machine_arn, runs = f"arn:{own}:stateMachine:{name}", f"arn:{own}:execution:{name}/*"
        functions = [each.function.function_arn for each in (self._scanner, self._overseer)]
        documents = f"{self._reports}/{RUNS}{fleet.name}/*"
        for actions, resources in (
            (["lambda:InvokeFunction"], functions),
            (["states:StartExecution"], [machine_arn]),
            (["states:DescribeExecution", "states:StopExecution", "states:RedriveExecution"], [runs]),
            (["s3:GetObject", "s3:PutObject", "s3:AbortMultipartUpload"], [documents]),
        ):
            role.add_to_policy(iam.PolicyStatement(actions=actions, resources=resources))
        role.add_to_policy(with_key(self._shared.key.key_arn, "s3"))
        log = log_group(self, self._shared, f"Log-{fleet.name}", prefix="/aws/vendedlogs/states/")
        definition = fleet_definition(self._of(fleet))
        machine = state_machine(
            self, f"Machine-{fleet.name}", name=name, definition=definition, role=role, log=log
        )
        accept_wildcards(
            role, "A run's documents and child executions are named by Step Functions.", runs, documents
        )
        return machine

    def _of(self, fleet: FleetTable) -> FleetRun:
        defaults = self._shared.defaults
        connections = {
            "attribution": fleet.attribution,
            "securityHub": fleet.security_hub,
            "eventBus": fleet.event_bus,
            "chatTopicArn": chat_topic(defaults) if fleet.chat else None,
        }
        places = {"state_bucket": defaults.state_bucket, "state_prefix": defaults.state_prefix}
        return FleetRun(
            partition=cdk.Aws.PARTITION,
            overseer=self._overseer.function.function_arn,
            scanner=self._scanner.function.function_arn,
            told={
                "fleet": fleet.places,
                "defaults": {key: value for key, value in places.items() if value},
                "undeclared": fleet.undeclared or defaults.undeclared,
                "shardResources": fleet.shard_resources,
                **({"digest": True} if fleet.digest else {}),
                "connections": {name: value for name, value in connections.items() if value},
                **({"ownerTag": defaults.owner_tag} if defaults.owner_tag else {}),
                **self._watched,
            },
            fleet=fleet.name,
            at_once=fleet.scans_at_once,
            tolerated=fleet.tolerated_failures,
        )

    def _schedule(self, fleet: FleetTable, machine: sfn.StateMachine) -> None:
        what = f"starts the runs of fleet {fleet.name}"
        role = starting_role(self, f"Starter-{fleet.name}", what, self._shared)
        machine.grant_start_execution(role)
        repeat(
            self,
            f"Schedule-{fleet.name}",
            what=f"Scans the stacks of fleet {fleet.name}",
            timed=fleet,
            shared=self._shared,
            arn=machine.state_machine_arn,
            given="{}",
            role=role,
        )

    def _accept(self) -> None:
        keyed = "Stacks are discovered at run time. Each pattern covers one document type."
        accept_wildcards(self._scanner.role, keyed, *self._documents(*WRITTEN))
        digests = any(fleet.digest for fleet in self._fleets)
        for function in (self._scanner, *([self._overseer] if digests else [])):
            accept_wildcards(function.role, OWNERS_ARE_FOUND, *topics_of_owners(self._shared.defaults))
        accept_wildcards(self._scanner.role, "CloudFormation generates the name suffix.", self._itself)
        kept = [f"{self._reports}/{kind}*" for kind in (FLEETS, RUNS)]
        accept_wildcards(self._overseer.role, keyed, *kept, *self._documents("latest", "findings"))
        for function in (self._scanner, self._overseer):
            accept_open(function.role, TRACING)


def _watched(watch: Watch) -> dict[str, list[str]]:
    default = watch.defaults.state_bucket
    places: list[tuple[str | None, str | None]] = []
    for fleet in watch.fleets:
        places += [(role, fleet.state_bucket) for role in fleet.role_arns] or [(None, fleet.state_bucket)]
    places += [(stack.role_arn, stack.state_bucket) for stack in watch.stacks]
    accounts = {role: role.split(":")[4] if role else cdk.Aws.ACCOUNT_ID for role, _ in places}
    buckets = {bucket or default or f"cdkd-state-{accounts[role]}" for role, bucket in places}
    return {
        "watchedBuckets": sorted(buckets),
        "watchedAccounts": sorted({*accounts.values(), cdk.Aws.ACCOUNT_ID}),
    }
