"""Event and environment models of the fleet function."""

from __future__ import annotations

from datetime import timedelta
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic.alias_generators import to_camel

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import UsageError
from driftwarden.core.findings import UndeclaredMode
from driftwarden.core.model import SourceKind
from driftwarden.fleet.sources import FleetDefinition
from driftwarden.reports.history.schedule import FULL_SCAN_INTERVAL
from driftwarden.reports.storage.s3 import ReportBucket
from runtime.function import FunctionEnvironment, format_validation_error


class FleetEnvironment(FunctionEnvironment):
    """The environment variables of the function."""

    reports_bucket: str = Field(alias="REPORTS_BUCKET", min_length=1)
    reports_bucket_owner: str | None = Field(alias="REPORTS_BUCKET_OWNER", default=None, pattern=r"^\d{12}$")
    alerts_topic_arn: str = Field(alias="ALERTS_TOPIC_ARN", pattern=r"^arn:[^:]+:sns:[^:]+:[^:]+:.+$")
    control_bucket: str | None = Field(alias="CONTROL_BUCKET", default=None)
    deployment: str = Field(alias="DEPLOYMENT", default=DEFAULT_DEPLOYMENT)
    heartbeat_url: str = Field(alias="HEARTBEAT_URL", default="", repr=False)
    owner_topics: str = Field(alias="OWNER_TOPICS", default="")
    own_reader_arn: str = Field(alias="OWN_READER_ARN", pattern=r"^arn:[^:]+:iam::\d{12}:role/.+$")

    def open_bucket(self) -> ReportBucket:
        """Return the reports bucket."""
        return ReportBucket(get_default_clients(), self.reports_bucket, owner=self.reports_bucket_owner)


class FleetEvent(BaseModel):
    """One step of a fleet run.

    Attributes:
        run: Name of the execution.
        execution_input: Its input, which shows whether a schedule started it.
        fleet: The fleet's configuration table.
        defaults: The `[defaults]` table. Only for a `fleet` that does not hold its effective values.
        listed_stacks: The stacks that have their own scanner. See `Precedence`.
        preceding_fleets: The tables of the fleets that take precedence over this one.
        connections: Integration settings that are passed to the scanner.
        interval_minutes: Longest time between two scheduled runs.
        max_concurrency: Number of concurrent scans.
        watched_buckets: State buckets in the entire configuration, not only this fleet.
        watched_parents: Ids of the organizations and units in the entire configuration.
        watched_accounts: Account ids in the entire configuration, other than those of an organization.
        shards: The result of the step `accounts`; None if the state machine does not have that step.
        shard: The shard for the step `list`.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", alias_generator=to_camel, defer_build=True)

    step: Literal["accounts", "list", "discover", "summarize"]
    run: str = Field(pattern=r"^[\w-]{1,80}$")
    started: str
    execution_input: Any = None
    fleet: dict[str, Any]
    defaults: dict[str, Any] = {}
    listed_stacks: list[str] = []
    preceding_fleets: list[dict[str, Any]] = []
    undeclared: UndeclaredMode
    owner_tag: str | None = None
    connections: dict[str, Any] = {}
    interval_minutes: int = 60
    digest: bool = False
    tolerated_failure_percentage: int = 100
    """Both are ignored. A run that version 0.3.0 started can have them."""
    max_concurrency: int = 20
    watched_buckets: frozenset[str] = frozenset()
    watched_accounts: frozenset[str] = frozenset()
    watched_parents: list[str] = []
    shards: list[int] | None = None
    shard: int = 0

    @property
    def name(self) -> str:
        """The fleet's name."""
        return str(self.fleet["name"])

    @property
    def is_frequent(self) -> bool:
        """Whether runs skip unchanged stacks. With rarer runs, those would wait much longer than a day."""
        return 2 * timedelta(minutes=self.interval_minutes) <= FULL_SCAN_INTERVAL

    @property
    def watches_events(self) -> bool:
        """Whether the fleet has `watch_events`."""
        return "changesQueue" in self.connections

    def build_connections(self, source: SourceKind) -> dict[str, Any]:
        """Return the `connections` of one scan. Its alerts must not offer a revert that the gate refuses."""
        is_covered = source in FleetDefinition.model_validate(self.fleet).revert_kinds
        return {name: value for name, value in self.connections.items() if is_covered or name != "hasGate"}


def parse_event(raw: object) -> FleetEvent:
    """Validate the Lambda event.

    Raises:
        UsageError: The event is invalid.
    """
    try:
        return FleetEvent.model_validate(raw)
    except ValidationError as error:
        raise UsageError(
            f"Invalid fleet event: {format_validation_error(error)}. Start the fleet's state machine instead."
        ) from None
