"""The scanners of a deployment, spread over CloudFormation stacks."""

from collections.abc import Sequence

import aws_cdk as cdk
from constructs import Construct

from ..config.layout import get_scanner_stack_name
from ..config.models import DeploymentConfig
from ..config.tables import WatchedStack
from ..iam.reads import create_shared_read_policies, uses_default_read_policy
from ..scanner.function import ScannerFunction
from ..scanner.monitoring import ScannerAlarms
from ..scanner.schedule import ScanSchedule, SchedulerRole, stagger_schedule
from ..scanner.settings import add_stack_settings
from ..shared.context import FunctionResources
from ..shared.stack import DeploymentStack, add_code_assets
from .main import DriftwardenStack


class ScannerGroup:
    """Scanners that share a scheduler role and read policies."""

    def __init__(self, scope: Construct, shared: FunctionResources, stacks: Sequence[WatchedStack]) -> None:
        self._scope = scope
        self._shared = shared
        self._read_policies = create_shared_read_policies(scope, stacks)
        self._scheduler_role = SchedulerRole(scope, "Starter", shared=shared)

    def add(self, watched: WatchedStack, all_watched: Sequence[WatchedStack]) -> ScannerFunction:
        """Add a scanner with its schedule and alarms.

        Args:
            watched: The stack to scan.
            all_watched: All listed stacks. Nested stacks among them are left to their own scanners.
        """
        defaults = self._shared.defaults
        account, region, name = watched.identity
        suffix = f"{name}-{region}"
        if account:
            suffix += f"-{account}"

        reads = []
        if uses_default_read_policy(watched):
            reads = self._read_policies
        scanner = ScannerFunction(
            self._scope,
            f"Scan-{suffix}",
            watched=watched,
            shared=self._shared,
            reads=reads,
        )
        add_stack_settings(scanner.function, watched, defaults, all_watched)
        ScanSchedule(
            self._scope,
            f"Schedule-{suffix}",
            watched=stagger_schedule(watched, all_watched),
            shared=self._shared,
            scanner=scanner.function,
            manual_arn=scanner.manual_arn,
            scheduler_role=self._scheduler_role,
        )
        ScannerAlarms(self._scope, f"Alarms-{suffix}", scanner=scanner, topic=self._shared.alarms)
        return scanner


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
        scanners = ScannerGroup(self, add_code_assets(self, shared.import_resources_into(self)), stacks)
        for watched in stacks:
            scanners.add(watched, config.stacks)
