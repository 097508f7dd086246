"""Public constructs for adding Driftwarden to your own CDK app.

The installed module is `driftwarden_cdk.library`. See `examples/in_your_app.py`.
"""

from __future__ import annotations

from collections.abc import Sequence

import aws_cdk as cdk
from constructs import Construct

from driftwarden.errors import ConfigurationError
from infra.alerts import ChatTopic
from infra.base import tag_and_bound, with_code
from infra.bundling import LAMBDA
from infra.changes import Changes
from infra.config import Defaults, FleetTable, Watch, WatchedStack
from infra.fleets import Fleets
from infra.gate import Gate
from infra.scanner import Scanner
from infra.scanners import Scanners
from infra.stack import shared_parts

__all__ = ["ApprovalGate", "Defaults", "DriftScanner", "Fleet", "FleetTable", "WatchedStack"]


class DriftScanner(Construct):
    """Scheduled drift scanning with stored reports and alerts. Use one per CloudFormation stack.

    Args:
        stacks: Equivalent to `[[stacks]]` in the configuration file. May be empty if only fleets are scanned.
        settings: Equivalent to `[defaults]`. `deployment` and `scanner_stacks` are ignored, because resources
            are named after the enclosing stack.

    Raises:
        pydantic.ValidationError: The settings are invalid, for example a stack is listed twice.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        stacks: Sequence[WatchedStack] = (),
        settings: Defaults | None = None,
    ) -> None:
        super().__init__(scope, construct_id)
        # The default in new CDK apps. Older apps deliver access logs through ACLs, which are disabled here.
        self.node.set_context("@aws-cdk/aws-s3:serverAccessLogsUseBucketPolicy", True)
        watch = Watch(defaults=settings or Defaults(), stacks=list(stacks))
        defaults = watch.defaults.model_copy(update={"deployment": cdk.Stack.of(self).stack_name})
        tag_and_bound(self, defaults)
        common = shared_parts(self, watch.model_copy(update={"defaults": defaults}), LAMBDA)
        self.reports = common.reports
        """The reports bucket."""
        self.alerts = common.alerts
        """The SNS topic for drift alerts."""
        self.stacks = tuple(watch.stacks)
        self.shared = with_code(self, common)
        scanners = Scanners(self, self.shared) if stacks else None
        made = [scanners.add(watched) for watched in stacks] if scanners else []
        self.changes = self._changes([one for one in made if one.watched.watch_events])

    def _changes(self, scanners: Sequence[Scanner]) -> Changes | None:
        if not scanners:
            return None
        return Changes(
            self,
            "Changes",
            stacks=[one.watched for one in scanners],
            shared=self.shared,
            scanners=[one.function.function_arn for one in scanners],
        )


class ApprovalGate(Construct):
    """Approval workflow for reverting the scanner's stacks that have `revert=True`.

    Raises:
        ConfigurationError: No stack allows reverts.
    """

    def __init__(self, scope: Construct, construct_id: str, *, scanner: DriftScanner) -> None:
        super().__init__(scope, construct_id)
        stacks = [watched for watched in scanner.stacks if watched.revert]
        if not stacks:
            raise ConfigurationError(
                f"No stack of {scanner.node.path} allows reverts: set revert=True for one, or remove the "
                "gate."
            )
        tag_and_bound(self, scanner.shared.defaults)
        gate = Gate(self, "Gate", stacks=stacks, shared=scanner.shared)
        self.approvals = gate.topic
        """The SNS topic for approval requests."""
        self.requesters, self.approvers = gate.requesters, gate.approvers
        """Managed policies to attach to requesters and approvers."""
        if scanner.changes and gate.writer_arn:
            scanner.changes.leave_out([gate.writer_arn])


class Fleet(Construct):
    """Scheduled discovery and scanning of all stacks in state buckets. Use one per CloudFormation stack.

    Args:
        scanner: Provides the reports bucket and alerts topic.
        fleets: Equivalent to `[[fleets]]` in the configuration file.

    Raises:
        pydantic.ValidationError: Two fleets have the same name.
    """

    def __init__(
        self, scope: Construct, construct_id: str, *, scanner: DriftScanner, fleets: Sequence[FleetTable]
    ) -> None:
        super().__init__(scope, construct_id)
        defaults = scanner.shared.defaults
        tag_and_bound(self, defaults)
        watch = Watch(defaults=defaults, stacks=list(scanner.stacks), fleets=list(fleets))
        if watch.chats and not any(watched.chat for watched in scanner.stacks):
            ChatTopic(self, "Chat", key=scanner.shared.key, defaults=defaults)
        name = f"{cdk.Stack.of(self).stack_name}-fleets"
        Fleets(self, "Default", watch=watch, shared=scanner.shared, name=name)
