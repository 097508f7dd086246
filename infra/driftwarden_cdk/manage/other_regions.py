"""Keeps `deploy` from creating a second deployment when the shell has another region than the first.

The first deployment would keep its scanners and its revert role, although the file may now turn reverts off.
"""

from typing import Final

import click

from driftwarden.aws.clients import Clients
from driftwarden.aws.regions import list_enabled_regions
from driftwarden.core.errors import ConfigurationError, DeploymentNotFound
from driftwarden.core.formatting.names import join_names
from driftwarden.deployment.lookup import describe_deployment
from driftwarden.deployment.region_search import DescribedStack, search_regions

_NEVER_CREATED: Final = ("REVIEW_IN_PROGRESS", "CREATE_FAILED", "ROLLBACK_")
"""The starts of the statuses of a stack that has only a change set, or whose creation failed."""
_MAX_NAMED_REGIONS: Final = 3


def refuse_second_deployment(clients: Clients, name: str) -> None:
    """Search the other regions, unless the default region of `clients` has the deployment.

    A region that denies the request or is down is named, and blocks nothing. Many organizations deny all
    regions but a few.

    Raises:
        ConfigurationError: Only other regions have the deployment, or the request in this region failed.
    """
    if _is_deployed_here(clients, name):
        return
    regions = set(list_enabled_regions(clients, fails_fast=True)) - {clients.region}
    found = search_regions(name, regions, clients.probe_client)
    if existing := sorted(region for region, stack in found.stacks.items() if _was_created(stack)):
        raise ConfigurationError(
            f"The deployment {name} is in {' and '.join(existing)} of account {clients.account_id}, but your "
            f"region is {clients.region}. Nothing was deployed, to avoid a duplicate deployment.",
            f"To update it, run the command again with `--region {existing[0]}`. To move it, first run "
            "`driftwarden destroy` with that option.",
        )
    if found.errors:
        click.echo(
            f"Could not check whether the deployment {name} already exists in these regions, because the "
            f"request was denied or failed: {join_names(sorted(found.errors), _MAX_NAMED_REGIONS)}."
        )


def _is_deployed_here(clients: Clients, name: str) -> bool:
    try:
        stack = describe_deployment(clients, name).main
    except DeploymentNotFound:
        return False
    return (stack.is_own or stack.has_buckets) and _was_created(stack)


def _was_created(stack: DescribedStack) -> bool:
    return not stack.status.startswith(_NEVER_CREATED)
