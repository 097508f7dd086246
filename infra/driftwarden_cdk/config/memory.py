"""Chooses the memory of each Lambda function.

Lambda assigns CPU time in proportion to memory, and charges for memory. A scanner mostly waits for AWS, so
more memory would only raise its price. The gate's functions and the steps over a whole fleet mostly compute.
"""

from dataclasses import dataclass
from typing import Final

from driftwarden.core.arns import parse_arn
from driftwarden.core.errors import ConfigurationError

from .models import DeploymentConfig

QUOTAS_CONTEXT: Final = "lambda-quotas"
"""The CDK context key in which `deploy` says whether the account has Lambda's standard quotas."""
STANDARD_QUOTAS: Final = "standard"
REDUCED_QUOTAS: Final = "reduced"

_REDUCED_LIMIT: Final = 512
"""Some new accounts refuse a function with more memory, and the stack then rolls back."""
_ONE_CORE: Final = 1_769
"""Lambda Developer Guide, "Configure Lambda function memory". Python could not use a second core."""
_SMALL_FLEET: Final = 1_024
"""A small fleet's discovery mostly waits for CloudTrail, so a whole core would only cost more."""
_MAX_SMALL_FLEET_ACCOUNTS: Final = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class MemorySizes:
    """The memory in MB of the functions that can get more than `memory_size`.

    Attributes:
        gate: The four functions that plan, approve and execute a revert.
        fleet_wide: The functions that read every stack's results or resource index: the coordinator, the
            digest, the pages and the change watcher.
    """

    gate: int
    fleet_wide: int


def choose_memory_sizes(config: DeploymentConfig, quotas: str | None) -> MemorySizes:
    """Return sizes that the account accepts. None is less than `memory_size`.

    Args:
        config: The deployment's configuration.
        quotas: The value of `QUOTAS_CONTEXT`. Without one, the quotas may be reduced.

    Raises:
        ConfigurationError: `quotas` has an unknown value.
    """
    if quotas not in (None, STANDARD_QUOTAS, REDUCED_QUOTAS):
        raise ConfigurationError(
            f"context {QUOTAS_CONTEXT}={quotas}: expected {STANDARD_QUOTAS} or {REDUCED_QUOTAS}"
        )
    minimum = config.defaults.memory_size
    # A higher `memory_size` shows that the account does not have the limit.
    if quotas != STANDARD_QUOTAS and minimum <= _REDUCED_LIMIT:
        return MemorySizes(gate=minimum, fleet_wide=minimum)

    fleet_wide = minimum
    accounts = {parse_arn(arn).account for fleet in config.fleets for arn in fleet.role_arns}
    if config.organization_id or len(accounts) > _MAX_SMALL_FLEET_ACCOUNTS:
        fleet_wide = _ONE_CORE
    elif config.fleets:
        fleet_wide = _SMALL_FLEET
    return MemorySizes(gate=max(minimum, _ONE_CORE), fleet_wide=max(minimum, fleet_wide))
