"""Event and environment models of the fleet function."""

from __future__ import annotations

from typing import Any, Final, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError, ValidationInfo, field_validator
from pydantic.alias_generators import to_camel

from driftwarden.core.errors import UsageError
from driftwarden.fleet.settings import ScannerSettings
from driftwarden.fleet.sources import FleetDefinition
from runtime.function import DeploymentEnvironment, format_validation_error

_SETTING_FIELDS: Final = {
    "undeclared": "undeclared",
    "ownerTag": "owner_tag",
    "intervalMinutes": "scan_interval_minutes",
}
_OBSOLETE_FIELDS: Final = {*_SETTING_FIELDS, "connections", "digest", "toleratedFailurePercentage"}
"""A run that release 0.3.0 started has these."""


class FleetEnvironment(DeploymentEnvironment):
    """The environment variables of the function."""

    own_reader_arn: str = Field(alias="OWN_READER_ARN", pattern=r"^arn:[^:]+:iam::\d{12}:role/.+$")


class FleetEvent(BaseModel):
    """One step of a fleet run.

    Attributes:
        run: Name of the execution.
        execution_input: Its input, which shows whether a schedule started it.
        fleet: The fleet's configuration table.
        defaults: The `[defaults]` table. Only for a `fleet` that does not hold its effective values.
        listed_stacks: The stacks that have their own scanner. See `Precedence`.
        preceding_fleets: The tables of the fleets that take precedence over this one.
        settings: The fleet's deployed settings, which `parse_event` adds.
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
    settings: ScannerSettings = ScannerSettings()
    max_concurrency: int = 20
    watched_buckets: frozenset[str] = frozenset()
    watched_accounts: frozenset[str] = frozenset()
    watched_parents: list[str] = []
    shards: list[int] | None = None
    shard: int = 0

    @field_validator("fleet")
    @classmethod
    def _drop_exclude(cls, fleet: dict[str, Any], info: ValidationInfo) -> dict[str, Any]:
        """Let a run that 0.3.0 started finish. Discovery fails instead of scanning excluded stacks."""
        is_last_step = info.data.get("step") == "summarize"
        return {name: value for name, value in fleet.items() if not (is_last_step and name == "exclude")}

    @property
    def name(self) -> str:
        """The fleet's name."""
        return str(self.fleet["name"])

    @property
    def interval_minutes(self) -> int:
        """The longest time between two scheduled runs."""
        return self.settings.scan_interval_minutes or 60


def parse_event(raw: Any, environment: FleetEnvironment) -> FleetEvent:
    """Validate the Lambda event, and add the settings. Only a local run takes them from the event.

    Raises:
        UsageError: The event is invalid.
    """
    try:
        fields = raw if isinstance(raw, dict) else {}
        event = FleetEvent.model_validate({k: v for k, v in fields.items() if k not in _OBSOLETE_FIELDS})
        settings = environment.settings.get(event.name) or ScannerSettings(
            **fields.get("connections", {}),
            **{name: fields[key] for key, name in _SETTING_FIELDS.items() if key in fields},
            revert_sources=list(FleetDefinition.model_validate(event.fleet).revert_kinds),
        )
    except ValidationError as error:
        raise UsageError(
            f"Invalid fleet event: {format_validation_error(error)}. Start the fleet's state machine instead."
        ) from None
    return event.model_copy(update={"settings": settings})
