"""The CloudFormation stacks that a configuration produces."""

import hashlib
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from driftwarden.deployment.lookup import INITIAL_SCANNER_STACKS

from .models import DeploymentConfig
from .tables import WatchedStack

MAX_SCANNERS_PER_STACK: Final = 48
"""CloudFormation allows 500 resources in a stack. A scanner with a secret has 10, and some are shared."""
HUB_REVERTS_PARAMETER: Final = "HubReverts"
"""The main stack's parameter that creates the revert role of an organization's fleets in this account."""


def assign_scanner_stacks(config: DeploymentConfig) -> dict[int, list[WatchedStack]]:
    """Group watched stacks by the number of the CloudFormation stack that holds their scanner.

    The number is a hash of account, region and name, so adding or removing a stack moves no other scanner.
    The exception is a group that outgrows `MAX_SCANNERS_PER_STACK`: half of it moves to a new number.

    Returns:
        The watched stacks by number, from 1. Numbers without a stack are omitted.
    """
    return dict(sorted(_split(config.stacks, INITIAL_SCANNER_STACKS).items()))


def _split(stacks: Iterable[WatchedStack], modulus: int) -> dict[int, list[WatchedStack]]:
    groups: dict[int, list[WatchedStack]] = {}
    for watched in stacks:
        stack_hash = hashlib.sha256("\n".join(watched.identity).encode()).digest()
        number = int.from_bytes(stack_hash[:8]) % modulus + 1
        groups.setdefault(number, []).append(watched)

    for number in list(groups):
        if len(groups[number]) > MAX_SCANNERS_PER_STACK:
            groups.update(_split(groups.pop(number), 2 * modulus))
    return groups


def get_scanner_stack_name(config: DeploymentConfig, number: int) -> str:
    """Return the name of the stack that holds one group of scanners."""
    return f"{config.defaults.deployment}-scanners-{number}"


def get_fleets_stack_name(config: DeploymentConfig) -> str:
    """Return the name of the stack that holds all fleets."""
    return f"{config.defaults.deployment}-fleets"


@dataclass(frozen=True, slots=True, kw_only=True)
class StackSetTargets:
    """The ids of the organization, root or units that get each stack set."""

    readers: list[str]
    reverters: list[str]
    forwarders: list[str]


def list_stack_set_targets(config: DeploymentConfig) -> StackSetTargets:
    """Combine the targets of all fleets, because their roles and rules have the same names."""
    readers: set[str] = set()
    reverters: set[str] = set()
    forwarders: set[str] = set()
    for fleet in config.fleets:
        readers.update(fleet.parents)
        if fleet.revert:
            reverters.update(fleet.revert_units)
        if fleet.forward_events:
            forwarders.update(fleet.parents)
    return StackSetTargets(
        readers=sorted(readers), reverters=sorted(reverters), forwarders=sorted(forwarders)
    )


def is_whole_organization(parents: Iterable[str]) -> bool:
    """Return whether one of the ids is that of an organization or its root."""
    return any(not parent.startswith("ou-") for parent in parents)


def list_dependent_stacks(config: DeploymentConfig) -> list[str]:
    """Return the names of all stacks except the main one."""
    scanners = [get_scanner_stack_name(config, number) for number in assign_scanner_stacks(config)]
    if not config.fleets:
        return scanners
    return [*scanners, get_fleets_stack_name(config)]
