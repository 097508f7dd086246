"""The CloudFormation stacks that a configuration produces."""

from __future__ import annotations

import hashlib

from infra.config.models import DeploymentConfig, WatchedStack


def assign_scanner_stacks(config: DeploymentConfig) -> dict[int, list[WatchedStack]]:
    """Group watched stacks by the number of the CloudFormation stack that holds their scanner.

    The number is a hash of account, region and name, so scanners move only when `scanner_stacks` changes.

    Returns:
        The watched stacks by number, from 1 to `scanner_stacks`. Numbers without a stack are omitted.
    """
    assignments: dict[int, list[WatchedStack]] = {}
    for watched in config.stacks:
        digest = hashlib.sha256("\n".join(watched.identity).encode()).digest()
        assignments.setdefault(int.from_bytes(digest[:8]) % config.defaults.scanner_stacks + 1, []).append(
            watched
        )
    return dict(sorted(assignments.items()))


def get_scanner_stack_name(config: DeploymentConfig, number: int) -> str:
    """Return the name of the stack that holds one group of scanners."""
    return f"{config.defaults.deployment}-scanners-{number}"


def get_fleets_stack_name(config: DeploymentConfig) -> str:
    """Return the name of the stack that holds all fleets."""
    return f"{config.defaults.deployment}-fleets"


def list_dependent_stacks(config: DeploymentConfig) -> list[str]:
    """Return the names of all stacks except the main one."""
    scanners = [get_scanner_stack_name(config, number) for number in assign_scanner_stacks(config)]
    return [*scanners, get_fleets_stack_name(config)] if config.fleets else scanners
