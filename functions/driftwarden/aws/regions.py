"""The regions in which an account can have stacks."""

from __future__ import annotations

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients


def list_enabled_regions(clients: Clients, *, fails_fast: bool = False) -> list[str]:
    """Return the account's enabled regions, or all regions of the partition if account:ListRegions fails.

    ec2:DescribeRegions would answer too, but it needs botocore's largest service model. `fails_fast` selects
    short timeouts.
    """
    try:
        if fails_fast:
            paginator = clients.probe_client("account").get_paginator("list_regions")
        else:
            paginator = clients.get_paginator("account", "list_regions")
        pages = paginator.paginate(RegionOptStatusContains=["ENABLED", "ENABLED_BY_DEFAULT"])
        return [item["RegionName"] for page in pages for item in page["Regions"]]
    except (BotoCoreError, ClientError, LookupError):
        return clients.list_known_regions("cloudformation")
