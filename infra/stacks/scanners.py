"""The scanners of a deployment, spread over CloudFormation stacks."""

from __future__ import annotations

from collections.abc import Sequence

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from infra.config.layout import get_scanner_stack_name
from infra.config.models import DeploymentConfig, WatchedStack
from infra.iam.nag import suppress_all_resources
from infra.iam.scanner import (
    READ_JUSTIFICATIONS,
    build_resource_read_statements,
    compact_statements,
    uses_default_read_policy,
)
from infra.scanner.function import ScannerFunction
from infra.scanner.monitoring import ScannerAlarms
from infra.scanner.schedule import ScanSchedule, SchedulerRole
from infra.shared.context import FunctionResources
from infra.stacks.base import DeploymentStack, add_code_assets
from infra.stacks.main import DriftwardenStack


class ScannerGroup:
    """Scanners that share a scheduler role and read policies."""

    def __init__(self, scope: Construct, shared: FunctionResources) -> None:
        self._scope = scope
        self._shared = shared
        self._read_policies_by_region: dict[str, list[iam.ManagedPolicy]] = {}
        self._scheduler_role = SchedulerRole(scope, "Starter", shared=shared)

    def add(self, watched: WatchedStack, all_watched: Sequence[WatchedStack]) -> ScannerFunction:
        """Add a scanner with its schedule and alarms."""
        defaults = self._shared.defaults
        account, region, name = watched.identity
        suffix = "-".join(filter(None, (name, region, account)))
        scanner = ScannerFunction(
            self._scope,
            f"Scan-{suffix}",
            watched=watched,
            shared=self._shared,
            reads=self._get_shared_read_policies(watched),
        )
        scanner.exclude_nested_stacks(all_watched)
        ScanSchedule(
            self._scope,
            f"Schedule-{suffix}",
            watched=watched,
            shared=self._shared,
            scanner=scanner.function,
            scheduler_role=self._scheduler_role,
        )
        if defaults.alarms == "stack":
            alerts = self._shared.alerts
            ScannerAlarms(self._scope, f"Alarms-{suffix}", scanner=scanner, defaults=defaults, alerts=alerts)
        return scanner

    def _get_shared_read_policies(self, watched: WatchedStack) -> Sequence[iam.ManagedPolicy]:
        if not uses_default_read_policy(watched):
            return ()
        region = watched.region
        if region not in self._read_policies_by_region:
            self._read_policies_by_region[region] = [
                iam.ManagedPolicy(
                    self._scope,
                    f"ReadEverything{number}-{region}",
                    description=f"Driftwarden: reads the types that have a reader, in {region}",
                    statements=[statement],
                )
                for number, statement in enumerate(
                    compact_statements(build_resource_read_statements(watched), "ReadTypes"), 1
                )
            ]
            for policy in self._read_policies_by_region[region]:
                suppress_all_resources(policy, READ_JUSTIFICATIONS)
        return self._read_policies_by_region[region]


class ScannersStack(DeploymentStack):
    """CloudFormation stack that contains one group of scanners."""

    def __init__(
        self,
        scope: cdk.App,
        *,
        number: int,
        stacks: Sequence[WatchedStack],
        config: DeploymentConfig,
        shared: DriftwardenStack,
    ) -> None:
        super().__init__(
            scope,
            get_scanner_stack_name(config, number),
            defaults=config.defaults,
            description="Driftwarden: scanners",
        )
        scanners = ScannerGroup(
            self, add_code_assets(self, self.import_shared_resources(shared.common, shared.exported_arns))
        )
        for watched in stacks:
            scanners.add(watched, config.stacks)
