"""The scanners of a deployment, spread over CloudFormation stacks."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from infra.accepted import accept_open
from infra.base import DeploymentStack, with_code
from infra.config import Watch, WatchedStack
from infra.monitoring import ScannerAlarms
from infra.permissions import OPEN_READS, compact, read_statements, reads_everything
from infra.scanner import Scanner, Shared
from infra.schedule import ScanSchedule, SchedulerRole
from infra.stack import DriftwardenStack


def assigned(watch: Watch) -> dict[int, list[WatchedStack]]:
    """Group watched stacks by the number of the CloudFormation stack that holds their scanner.

    The number is a hash of account, region and name, so scanners move only when `scanner_stacks` changes.
    """
    places: dict[int, list[WatchedStack]] = {}
    for watched in watch.stacks:
        digest = hashlib.sha256("\n".join(watched.identity).encode()).digest()
        places.setdefault(int.from_bytes(digest[:8]) % watch.defaults.scanner_stacks + 1, []).append(watched)
    return dict(sorted(places.items()))


class Scanners:
    """Scanners that share a scheduler role and read policies."""

    def __init__(self, scope: Construct, shared: Shared) -> None:
        self._scope = scope
        self._shared = shared
        self._everything: dict[str, list[iam.ManagedPolicy]] = {}
        self._starter = SchedulerRole(scope, "Starter", shared=shared)

    def add(self, watched: WatchedStack) -> Scanner:
        """Add a scanner with its schedule and alarms."""
        defaults = self._shared.defaults
        account, region, name = watched.identity
        place = "-".join(filter(None, (name, region, account)))
        scanner = Scanner(
            self._scope,
            f"Scan-{place}",
            watched=watched,
            shared=self._shared,
            reads=self._reading_everything(watched),
        )
        ScanSchedule(
            self._scope,
            f"Schedule-{place}",
            watched=watched,
            shared=self._shared,
            scanner=scanner.function,
            starter=self._starter,
        )
        if defaults.alarms == "stack":
            alerts = self._shared.alerts
            ScannerAlarms(self._scope, f"Alarms-{place}", scanner=scanner, defaults=defaults, alerts=alerts)
        return scanner

    def _reading_everything(self, watched: WatchedStack) -> Sequence[iam.ManagedPolicy]:
        if not reads_everything(watched):
            return ()
        region = watched.region
        if region not in self._everything:
            self._everything[region] = [
                iam.ManagedPolicy(
                    self._scope,
                    f"ReadEverything{number}-{region}",
                    description=f"Driftwarden: reads the types that have a reader, in {region}",
                    statements=[statement],
                )
                for number, statement in enumerate(compact(read_statements(watched), "ReadTypes"), 1)
            ]
            for policy in self._everything[region]:
                accept_open(policy, OPEN_READS)
        return self._everything[region]


class ScannersStack(DeploymentStack):
    """CloudFormation stack that contains one group of scanners."""

    def __init__(
        self,
        scope: cdk.App,
        *,
        number: int,
        stacks: Sequence[WatchedStack],
        watch: Watch,
        shared: DriftwardenStack,
    ) -> None:
        super().__init__(
            scope,
            f"{watch.defaults.deployment}-scanners-{number}",
            defaults=watch.defaults,
            description="Driftwarden: scanners",
        )
        scanners = Scanners(self, with_code(self, self.by_name(shared.common, shared.exported_arns)))
        for watched in stacks:
            scanners.add(watched)
