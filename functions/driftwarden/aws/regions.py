"""The regions in which an account can have stacks."""

from typing import Any

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.fail_fast import read_failing_fast


def list_enabled_regions(clients: Clients, *, fails_fast: bool = False) -> list[str]:
    """Return the account's enabled regions, or all regions of the partition if account:ListRegions fails.

    ec2:DescribeRegions would answer too, but it needs botocore's largest service model. `fails_fast` selects
    only short timeouts. The Account API has one endpoint, whose region may be down.
    """
    try:
        if fails_fast:
            return _list_regions(clients.probe_client("account"))
        return read_failing_fast(clients, "account", clients.region, _list_regions)
    except BotoCoreError, ClientError, LookupError:
        return clients.list_known_regions("cloudformation")


def _list_regions(client: Any) -> list[str]:
    statuses = ["ENABLED", "ENABLED_BY_DEFAULT"]
    pages = client.get_paginator("list_regions").paginate(RegionOptStatusContains=statuses)
    return [item["RegionName"] for page in pages for item in page["Regions"]]
