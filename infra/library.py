"""Public constructs for adding Driftwarden to your own CDK app.

The installed module is `driftwarden_cdk.library`. See `examples/in_your_app.py`.
"""

from __future__ import annotations

from collections.abc import Sequence

import aws_cdk as cdk
from constructs import Construct

from driftwarden.core.errors import ConfigurationError

from .approval.construct import ApprovalWorkflow
from .assets.bundling import LAMBDA_TARGET, BuildTarget
from .config.models import DeploymentConfig, DeploymentDefaults, ScheduledFleet, WatchedStack
from .fleet.stack import FleetInfrastructure
from .scanner.change_events import ChangeEventPipeline
from .scanner.digest import DailyDigest
from .scanner.function import ScannerFunction
from .shared.stack import add_code_assets, apply_tags_and_boundary
from .stacks.main import create_deployment_resources
from .stacks.scanners import ScannerGroup

__all__ = [
    "ApprovalGate",
    "DeploymentDefaults",
    "DriftScanner",
    "FleetScanner",
    "ScheduledFleet",
    "WatchedStack",
]


class DriftScanner(Construct):
    """Scheduled drift scanning with stored reports and alerts. Use one per CloudFormation stack.

    Args:
        stacks: Equivalent to `[[stacks]]` in the configuration file. May be empty if only fleets are scanned.
        settings: Equivalent to `[defaults]`. `deployment` is ignored, because resources are named
            after the enclosing stack.
        target: Runtime of the functions. Only an emulator needs another.

    Raises:
        pydantic.ValidationError: The settings are invalid, for example a stack is listed twice.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        stacks: Sequence[WatchedStack] = (),
        settings: DeploymentDefaults | None = None,
        target: BuildTarget = LAMBDA_TARGET,
    ) -> None:
        super().__init__(scope, construct_id)
        # The default in new CDK apps. Older apps deliver access logs through ACLs, which are disabled here.
        self.node.set_context("@aws-cdk/aws-s3:serverAccessLogsUseBucketPolicy", True)
        defaults = (settings or DeploymentDefaults()).model_copy(
            update={"deployment": cdk.Stack.of(self).stack_name}
        )
        config = DeploymentConfig(defaults=defaults, stacks=list(stacks))
        apply_tags_and_boundary(self, defaults)
        common = create_deployment_resources(self, config, target)
        self.reports = common.reports
        """The reports bucket."""
        self.alerts = common.alerts
        """The SNS topic for drift alerts."""
        self.alarms = common.alarms
        """The SNS topic for the alarms about Driftwarden itself."""
        self.viewers = common.users.viewers
        """The managed policy for those who read findings."""
        self.responders = common.users.responders
        """The managed policy for those who respond to alerts."""
        self.stacks = tuple(config.stacks)
        self.shared = add_code_assets(self, common)
        self.digest = DailyDigest(self, "Digest", stacks=self.stacks, shared=self.shared)

        scanners = []
        if self.stacks:
            group = ScannerGroup(self, self.shared, self.stacks)
            scanners = [group.add(watched, self.stacks) for watched in self.stacks]

        self.changes: ChangeEventPipeline | None = None
        event_scanners = [scanner for scanner in scanners if scanner.watched.watch_events]
        if event_scanners:
            self.changes = self._create_change_pipeline(event_scanners)

    def watch_fleets(self, fleets: Sequence[ScheduledFleet]) -> None:
        """Route change events to these fleets. `FleetScanner` calls this."""
        if self.changes is None:
            self.changes = self._create_change_pipeline([])
        self.changes.add_fleets(fleets)

    def _create_change_pipeline(self, scanners: Sequence[ScannerFunction]) -> ChangeEventPipeline:
        return ChangeEventPipeline(
            self,
            "Changes",
            stacks=[scanner.watched for scanner in scanners],
            shared=self.shared,
            scanners=[scanner.function.function_arn for scanner in scanners],
        )


class ApprovalGate(Construct):
    """Approval gate for reverting the stacks and fleets that have `revert=True`.

    Args:
        scanner: Provides the listed stacks and the shared resources.
        fleets: The same fleets as those of `FleetScanner`.

    Raises:
        ConfigurationError: No stack or fleet allows reverts.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        scanner: DriftScanner,
        fleets: Sequence[ScheduledFleet] = (),
    ) -> None:
        super().__init__(scope, construct_id)
        defaults = scanner.shared.defaults
        config = DeploymentConfig(defaults=defaults, stacks=list(scanner.stacks), fleets=list(fleets))
        if not config.allows_reverts:
            raise ConfigurationError(
                f"No stack of {scanner.node.path} allows reverts: set revert=True for a stack or a fleet, or "
                "remove the approval gate."
            )
        apply_tags_and_boundary(self, defaults)
        gate = ApprovalWorkflow(self, "Gate", config=config, shared=scanner.shared)
        self.approvals = gate.topic
        """The SNS topic for approval requests."""
        self.requesters = gate.requesters
        """The managed policy to attach to requesters."""
        self.approvers = gate.approvers
        """The managed policy to attach to approvers."""
        if scanner.changes and gate.revert_role_arn:
            scanner.changes.ignore_revert_roles([gate.revert_role_arn])


class FleetScanner(Construct):
    """Scheduled discovery and scanning of all stacks of accounts. Use one per CloudFormation stack.

    Args:
        scanner: Provides the reports bucket and alerts topic.
        fleets: Equivalent to `[[fleets]]` in the configuration file.

    Raises:
        pydantic.ValidationError: Two fleets have the same name.
    """

    def __init__(
        self, scope: Construct, construct_id: str, *, scanner: DriftScanner, fleets: Sequence[ScheduledFleet]
    ) -> None:
        super().__init__(scope, construct_id)
        defaults = scanner.shared.defaults
        apply_tags_and_boundary(self, defaults)
        config = DeploymentConfig(defaults=defaults, stacks=list(scanner.stacks), fleets=list(fleets))
        if config.event_watched_fleets:
            scanner.watch_fleets(config.event_watched_fleets)
        scanner.digest.add_fleets(config.fleets)
        scanner.shared.users.allow_state_buckets(config.fleets)
        name = f"{cdk.Stack.of(self).stack_name}-fleets"
        FleetInfrastructure(self, "Default", config=config, shared=scanner.shared, name=name)
