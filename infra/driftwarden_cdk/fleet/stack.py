"""Fleet infrastructure: a shared scanner and coordinator, and the state machines of each fleet."""

from collections.abc import Iterator
from functools import partial
from typing import cast

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_scheduler_targets as targets
from constructs import Construct

from driftwarden.core.arns import parse_arn
from driftwarden.core.deployment_settings import READER_ROLE_NAME
from driftwarden.core.migrations.snapshots import FIRST_PREFIX
from driftwarden.core.stacks import SourceKind
from driftwarden.deployment.lookup import FleetScanTarget
from driftwarden.storage.keys import (
    DEPLOYMENT_FACTS_KEY,
    DIGEST_QUEUE,
    FLEETS,
    ORGANIZATION_KEY,
    RUNS,
    VALUE_KEY,
    build_fleet_key,
)

from ..config.layout import get_fleets_stack_name
from ..config.models import DeploymentConfig
from ..config.tables import ScheduledFleet
from ..iam.cloudformation import ANY_STACK, allow_own_environment_reads, grant_control_read
from ..iam.fleet_reader import grant_account_read, grant_security_hub_import, list_local_bucket_arns
from ..iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_wildcard_arns
from ..iam.organization import (
    MEMBER_ROLE_JUSTIFICATION,
    UNIT_ACTIONS,
    allow_fleet_readers,
    get_member_role_arn,
    grant_organization_role,
)
from ..iam.principals import allow_key_use
from ..iam.reads import create_default_read_policies
from ..iam.scanner import (
    ALERT_ACTIONS,
    OWNER_TOPIC_JUSTIFICATION,
    build_owner_topic_environment,
    get_changes_queue_name,
    get_chat_topic_arn,
    get_event_bus_arn,
    get_owner_topic_arns,
    get_queue_arn,
    get_urgent_topic_arn,
)
from ..iam.users import create_manual_alias
from ..scanner.alert_queue import AlertQueue
from ..scanner.scan_queue import ScanQueue
from ..scanner.schedule import (
    compute_scan_interval,
    create_schedule,
    create_scheduler_role,
    publish_scan_target,
)
from ..scanner.settings import add_fleet_settings
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction
from ..shared.stack import DeploymentStack, add_code_assets
from ..stacks.main import DriftwardenStack
from .definition import MAX_UNSHARDED_ACCOUNTS, FleetMachineProps
from .machines import FleetMachines, create_fleet_machines
from .monitoring import create_fleet_alarms, create_fleet_dashboard, create_scanner_alarm

_REPORT_PAGES = "pages/????????????"
"""Only the folders of accounts. A scanner must not replace the history page, which calls names verified."""
SCANNER_WRITE_PREFIXES = (
    "reports",
    "values/reports",
    _REPORT_PAGES,
    "latest",
    "running",
    "findings",
    "snapshots",
    "names",
    "ownership",
    "rules",
    "unmanaged",
    "events/scan",
    "digest/queue",
)
"""Reports bucket prefixes that the fleet scanner writes to."""


class FleetsStack(DeploymentStack):
    """CloudFormation stack that contains all fleets."""

    def __init__(self, scope: cdk.App, *, config: DeploymentConfig, shared: DriftwardenStack) -> None:
        super().__init__(
            scope,
            get_fleets_stack_name(config),
            defaults=config.defaults,
            description="Driftwarden: fleet discovery and scanning",
        )
        resources = add_code_assets(self, shared.import_resources_into(self))
        # The CDK omits the id "Default" from logical ids.
        FleetInfrastructure(self, "Default", config=config, shared=resources)


class FleetInfrastructure(Construct):
    """Functions, state machines, schedules and alarms that discover and scan all fleets.

    The resource count is independent of the number of stacks.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        config: DeploymentConfig,
        shared: FunctionResources,
    ) -> None:
        super().__init__(scope, construct_id)
        self._shared = shared
        self._reports = self._shared.reports.bucket_arn
        self._config = config
        self._fleets = config.fleets

        self._reader = iam.Role(
            self,
            "Reader",
            description="Driftwarden: reads the stacks of this account",
            assumed_by=iam.AccountRootPrincipal(),
        )
        self._scanner = self._create_function(
            "Scanner", "scan_stack", "scans the stacks of fleets", self._build_scanner_statements()
        )
        self._scanner_alias = create_manual_alias(self._scanner.function)
        self._coordinator = self._create_function(
            "Coordinator",
            "coordinate_fleet",
            "discovers fleet stacks and summarizes runs",
            self._build_coordinator_statements(),
            memory_size=self._shared.memory.fleet_wide,
        )

        for handler in (self._scanner, self._coordinator):
            add_fleet_settings(handler.function, config.fleets, config.defaults)
        AlertQueue(self, "Alerts", shared=shared, scanner=self._scanner, coordinator=self._coordinator)
        if url := config.defaults.heartbeat_url:
            self._coordinator.function.add_environment("HEARTBEAT_URL", url)

        self._configure_exclusions()
        self._grant_reader_access(config)
        if any(
            SourceKind.CLOUDFORMATION in fleet.kinds or fleet.reports_unmanaged for fleet in config.fleets
        ):
            self._configure_cloudformation()
        if config.event_watched_fleets:
            self._configure_change_events(config.event_watched_fleets)
        self._suppress_nag_findings()

        self._watched = _list_watched_buckets_and_accounts(config)
        for fleet in config.fleets:
            self._add_fleet(fleet)
        create_scanner_alarm(self, config.fleets, self._scanner.function, shared.alarms)
        create_fleet_dashboard(self)

    def _create_function(
        self,
        name: str,
        module: str,
        description: str,
        statements: Iterator[iam.PolicyStatement],
        *,
        memory_size: int | None = None,
    ) -> HandlerFunction:
        return HandlerFunction(
            self,
            name,
            module=module,
            description=description,
            shared=self._shared,
            statements=statements,
            memory_size=memory_size,
            environment={
                "ALERTS_TOPIC_ARN": self._shared.alerts.topic_arn,
                "OWN_READER_ARN": self._reader.role_arn,
                "SNAPSHOT_KEY_ARN": self._shared.key.key_arn,
                **build_owner_topic_environment(self._shared.defaults),
                # Per-stack metrics would dominate the cost.
                "METRICS": "none",
            },
        )

    def _build_scanner_statements(self) -> Iterator[iam.PolicyStatement]:
        """Yield the scanner's statements. It reads stacks only through an assumed reader role."""
        yield from allow_fleet_readers(self._fleets, self._reader.role_arn)
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject", "s3:DeleteObject"],
            resources=self._get_document_arns("running"),
        )
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject"],
            resources=self._get_document_arns(
                "latest", "findings", "snapshots", "ownership", "rules", "unmanaged"
            ),
        )
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject"],
            resources=[f"{self._reports}/{key}" for key in (VALUE_KEY, DEPLOYMENT_FACTS_KEY)],
        )
        # A stack's page shows the values of earlier reports.
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject"],
            resources=self._get_document_arns("reports", "values/reports"),
        )
        yield iam.PolicyStatement(
            actions=["s3:PutObject"],
            resources=self._get_document_arns(_REPORT_PAGES, "events/scan"),
        )
        yield iam.PolicyStatement(actions=["s3:GetObject"], resources=self._get_document_arns(FIRST_PREFIX))
        inventories = [build_fleet_key(fleet.name, "inventory.json") for fleet in self._fleets]
        yield iam.PolicyStatement(
            actions=["s3:GetObject"], resources=[f"{self._reports}/{key}" for key in inventories]
        )
        if self._config.organization_id:
            yield iam.PolicyStatement(
                actions=["s3:GetObject"], resources=[f"{self._reports}/{ORGANIZATION_KEY}"]
            )
        yield iam.PolicyStatement(
            actions=["kms:Decrypt", "kms:GenerateDataKey"],
            resources=[self._shared.key.key_arn],
            conditions={"StringEquals": {"kms:EncryptionContext:driftwarden": "snapshots"}},
        )
        if buses := sorted({get_event_bus_arn(fleet.event_bus) for fleet in self._fleets if fleet.event_bus}):
            yield iam.PolicyStatement(actions=["events:PutEvents"], resources=buses)
        yield from self._build_alert_statements()

    def _build_coordinator_statements(self) -> Iterator[iam.PolicyStatement]:
        yield from allow_fleet_readers(self._fleets, self._reader.role_arn)
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject"],
            resources=[f"{self._reports}/{FLEETS}*", f"{self._reports}/{RUNS}*"],
        )
        yield iam.PolicyStatement(
            actions=["s3:GetObject"], resources=self._get_document_arns("latest", "reports", "values/reports")
        )
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:PutObject"],
            resources=self._get_document_arns("findings", "rules", "unmanaged"),
        )
        yield iam.PolicyStatement(
            actions=["s3:ListBucket"],
            resources=[self._reports],
            conditions={"StringLike": {"s3:prefix": ["latest/*", "findings/*", "rules/*"]}},
        )
        yield from self._build_alert_statements()

    def _build_alert_statements(self) -> Iterator[iam.PolicyStatement]:
        defaults = self._shared.defaults
        topics = [
            self._shared.alerts.topic_arn,
            get_urgent_topic_arn(defaults),
            get_chat_topic_arn(defaults),
            *get_owner_topic_arns(defaults),
        ]
        yield iam.PolicyStatement(actions=[*ALERT_ACTIONS], resources=topics)
        yield iam.PolicyStatement(actions=["s3:PutObject"], resources=[f"{self._reports}/{DIGEST_QUEUE}*"])
        yield allow_key_use(self._shared.key.key_arn, "s3", "sns", "sqs")

    def _get_document_arns(self, *kinds: str) -> list[str]:
        return [f"{self._reports}/{kind}/*" for kind in kinds]

    def _grant_reader_access(self, config: DeploymentConfig) -> None:
        # The functions are created after the reader role, so its trust policy is narrowed here.
        callers = [function.role.role_arn for function in (self._scanner, self._coordinator)]
        cast("iam.CfnRole", self._reader.node.default_child).add_property_override(
            "AssumeRolePolicyDocument.Statement.0.Condition", {"ArnEquals": {"aws:PrincipalArn": callers}}
        )

        actions = ["organizations:ListAccounts"]
        if config.organization_id:
            actions.extend(UNIT_ACTIONS)
        self._reader.add_to_policy(iam.PolicyStatement(sid="ListAccounts", actions=actions, resources=["*"]))
        suppress_all_resources(
            self._reader,
            {"ListAccounts": "ListAccounts has no resource-level permissions, and nested units are unknown."},
        )
        if config.organization_id:
            grant_organization_role(self._coordinator.role, config.organization_id)

        local_fleets = [fleet for fleet in config.fleets if not fleet.is_remote]
        if local_fleets:
            reads = create_default_read_policies(self)
            grant_account_read(self._reader, reads, local_fleets, *list_local_bucket_arns(local_fleets))
            if any(fleet.security_hub for fleet in local_fleets):
                grant_security_hub_import(self, self._reader)
            # A new schedule can start a run at once.
            self._coordinator.function.node.add_dependency(self._reader, *reads)

    def _configure_exclusions(self) -> None:
        """Let the coordinator read the rule file."""
        self._coordinator.function.add_environment("CONTROL_BUCKET", self._shared.control.bucket_name)
        grant_control_read(self._coordinator.role, self._shared.control.bucket_arn)

    def _configure_cloudformation(self) -> None:
        self._scanner.function.add_environment("CONTROL_BUCKET", self._shared.control.bucket_name)
        grant_control_read(self._scanner.role, self._shared.control.bucket_arn, ANY_STACK)
        self._reader.add_to_policy(allow_own_environment_reads(self._shared.key.key_arn))

    def _configure_change_events(self, fleets: list[ScheduledFleet]) -> None:
        name = get_changes_queue_name(self._shared.defaults)
        indexes = self._get_document_arns("names")
        for statement in (
            iam.PolicyStatement(actions=["s3:GetObject", "s3:PutObject"], resources=indexes),
            iam.PolicyStatement(
                actions=["sqs:GetQueueUrl", "sqs:SendMessage"], resources=[get_queue_arn(name)]
            ),
        ):
            self._scanner.role.add_to_policy(statement)
        concurrency = max(fleet.max_concurrency for fleet in fleets)
        ScanQueue(self, "Scans", shared=self._shared, scanner=self._scanner, max_concurrency=concurrency)

    def _add_fleet(self, fleet: ScheduledFleet) -> None:
        machines = create_fleet_machines(
            self,
            self._build_machine_props(fleet),
            shared=self._shared,
            name=f"{get_fleets_stack_name(self._config)}-{fleet.name}",
        )
        self._create_schedule(fleet, machines)
        create_fleet_alarms(self, fleet, machines.scheduled, self._shared.alarms)

    def _build_machine_props(self, fleet: ScheduledFleet) -> FleetMachineProps:
        return FleetMachineProps(
            partition=cdk.Aws.PARTITION,
            coordinator_arn=self._coordinator.function.function_arn,
            scanner_arn=self._scanner.function.function_arn,
            coordinator_input={
                "fleet": fleet.discovery_settings,
                "maxConcurrency": fleet.max_concurrency,
                **self._watched,
                **self._config.build_precedence_settings(fleet),
            },
            fleet=fleet.name,
            is_sharded=bool(fleet.organization_id) or len(fleet.role_arns) > MAX_UNSHARDED_ACCOUNTS,
            max_concurrency=fleet.max_concurrency,
        )

    def _create_schedule(self, fleet: ScheduledFleet, machines: FleetMachines) -> None:
        description = f"starts the runs of fleet {fleet.name}"
        role = create_scheduler_role(self, f"Starter-{fleet.name}", description, self._shared)
        machines.scheduled.grant_start_execution(role)
        create_schedule(
            self,
            f"Schedule-{fleet.name}",
            description=f"Scans the stacks of fleet {fleet.name}",
            settings=fleet,
            shared=self._shared,
            create_target=partial(targets.StepFunctionsStartExecution, machines.scheduled),
            event={},
            role=role,
        )
        target = FleetScanTarget(
            name=fleet.name,
            arn=machines.scheduled.state_machine_arn,
            manual_arn=machines.manual.state_machine_arn,
            scanner_arn=self._scanner_alias,
            interval_minutes=compute_scan_interval(fleet),
        )
        publish_scan_target(self, target)

    def _suppress_nag_findings(self) -> None:
        reason = "Stacks are discovered at run time. Each pattern covers one document type."
        documents = self._get_document_arns(*SCANNER_WRITE_PREFIXES, FIRST_PREFIX)
        suppress_wildcard_arns(self._scanner.role, reason, *documents)
        for function in (self._scanner, self._coordinator):
            suppress_wildcard_arns(
                function.role, OWNER_TOPIC_JUSTIFICATION, *get_owner_topic_arns(self._shared.defaults)
            )
        fleet_documents = [f"{self._reports}/{kind}*" for kind in (DIGEST_QUEUE, FLEETS, RUNS)]
        suppress_wildcard_arns(
            self._coordinator.role,
            reason,
            *fleet_documents,
            *self._get_document_arns("latest", "findings", "reports", "values/reports", "rules", "unmanaged"),
        )
        for function in (self._scanner, self._coordinator):
            suppress_all_resources(function.role, XRAY_JUSTIFICATION)
            if self._config.organization_id:
                suppress_wildcard_arns(
                    function.role, MEMBER_ROLE_JUSTIFICATION, get_member_role_arn(READER_ROLE_NAME)
                )


def _list_watched_buckets_and_accounts(config: DeploymentConfig) -> dict[str, list[str]]:
    """Return the fields of the coordinator's event that say what the whole deployment watches."""
    accounts = {cdk.Aws.ACCOUNT_ID}
    buckets: set[str] = set()
    for table in config.tables:
        if table.is_remote:
            table_accounts = [parse_arn(arn).account for arn in table.reader_role_arns]
        else:
            table_accounts = [cdk.Aws.ACCOUNT_ID]
        accounts.update(table_accounts)
        if SourceKind.CDKD in table.kinds:
            buckets.update(table.state_bucket or f"cdkd-state-{account}" for account in table_accounts)

    return {
        "watchedBuckets": sorted(buckets),
        "watchedAccounts": sorted(accounts),
        "watchedParents": sorted({parent for fleet in config.fleets for parent in fleet.parents}),
    }
