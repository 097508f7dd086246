"""Event and environment models of the fleet function."""

from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic.alias_generators import to_camel

from driftwarden.core.arns import parse_arn
from driftwarden.core.errors import ConfigurationError, UsageError
from driftwarden.fleet.settings import SETTINGS_ENV_VAR, ScannerSettings
from runtime.environment import DeploymentEnvironment, format_validation_error


class FleetEnvironment(DeploymentEnvironment):
    """The environment variables of the function."""

    own_reader_arn: str = Field(alias="OWN_READER_ARN", pattern=r"^arn:[^:]+:iam::\d{12}:role/.+$")

    @property
    def own_account(self) -> str:
        """The id of the deployment's account."""
        return parse_arn(self.own_reader_arn).account


class FleetEvent(BaseModel):
    """One step of a fleet run.

    Attributes:
        run: Name of the execution.
        execution_input: Its input, which shows whether a schedule started it.
        fleet: The fleet's configuration table.
        defaults: Must be empty, because `fleet` includes the values of the `[defaults]` table.
        listed_stacks: The stacks that have their own scanner. See `Precedence`.
        preceding_fleets: The tables of the fleets that take precedence over this one.
        settings: The fleet's deployed settings, which `parse_event` adds.
        max_concurrency: Number of concurrent scans.
        watched_buckets: State buckets in the entire configuration, not only this fleet.
        watched_parents: Ids of the organizations and units in the entire configuration.
        watched_accounts: Account ids in the entire configuration, other than those of an organization.
        shards: The result of the step `accounts`; None if the state machine does not have that step.
        shard: The shard for the step `list`.
        retry_count: How often the state machine has repeated this step, of at most `max_retries`.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", alias_generator=to_camel, defer_build=True)

    step: Literal["accounts", "list", "discover", "summarize"]
    run: str = Field(pattern=r"^[\w-]{1,80}$")
    started: str
    execution_input: Any = None
    fleet: dict[str, Any]
    defaults: dict[str, Any] = Field(default={}, max_length=0)
    listed_stacks: list[str] = []
    preceding_fleets: list[dict[str, Any]] = []
    settings: ScannerSettings = ScannerSettings()
    max_concurrency: int = 20
    watched_buckets: frozenset[str] = frozenset()
    watched_accounts: frozenset[str] = frozenset()
    watched_parents: list[str] = []
    shards: list[int] | None = None
    shard: int = 0
    retry_count: int = 0
    max_retries: int = 0

    @property
    def name(self) -> str:
        """The fleet's name."""
        return str(self.fleet["name"])

    @property
    def interval_minutes(self) -> int:
        """The longest time between two scheduled runs."""
        return self.settings.scan_interval_minutes or 60


def parse_event(raw: Any, environment: FleetEnvironment) -> FleetEvent:
    """Validate the Lambda event, and add the fleet's deployed settings.

    Raises:
        UsageError: The event is invalid.
        ConfigurationError: The function has no settings for the fleet.
    """
    try:
        event = FleetEvent.model_validate(raw)
    except ValidationError as error:
        raise UsageError(
            f"Invalid fleet event: {format_validation_error(error)}. Start the fleet's state machine instead."
        ) from None
    name = event.fleet.get("name")
    if not isinstance(name, str) or name not in environment.settings:
        raise ConfigurationError(
            f"{SETTINGS_ENV_VAR} has no fleet {name!r}. Start the state machine of a deployed fleet."
        )
    return event.model_copy(update={"settings": environment.settings[name]})
