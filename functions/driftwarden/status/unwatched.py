"""Finds the state buckets and the accounts that no scan covers."""

from collections.abc import Collection, Iterator
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.fleet.discovery.organization import iter_active_accounts
from driftwarden.status.document import UnreadableLocation, UnwatchedItem

_STATE_BUCKET_PREFIX: Final = "cdkd-state-"
"""Prefix of cdkd's default state bucket names."""


def find_unwatched_buckets(
    clients: Clients, watched: Collection[str]
) -> Iterator[UnwatchedItem | UnreadableLocation]:
    """Find the `cdkd-state-*` buckets that no scan covers, using s3:ListAllMyBuckets.

    Args:
        clients: Clients for the account to search.
        watched: Names of the configured state buckets.

    Yields:
        One item per bucket, or a single UnreadableLocation if ListBuckets fails.
    """
    account = clients.account_id
    try:
        names = [bucket["Name"] for bucket in clients.retrying_client("s3").list_buckets()["Buckets"]]
    except (BotoCoreError, ClientError) as error:
        yield UnreadableLocation(
            location=f"the list of buckets of account {account}", reason=format_aws_error(error)
        )
        return
    for name in names:
        if name.startswith(_STATE_BUCKET_PREFIX) and name not in watched:
            yield UnwatchedItem(kind="bucket", account=account, name=name)


def find_unwatched_accounts(
    clients: Clients, watched: Collection[str]
) -> Iterator[UnwatchedItem | UnreadableLocation]:
    """Find the active accounts that no scan covers, using organizations:ListAccounts.

    Args:
        clients: Clients for an account that may list the organization.
        watched: Ids of the configured accounts.

    Yields:
        One item per account, or one UnreadableLocation if the call fails. Nothing outside an organization.
    """
    try:
        accounts = list(iter_active_accounts(clients))
    except (BotoCoreError, ClientError) as error:
        if get_error_code(error) != "AWSOrganizationsNotInUseException":
            yield UnreadableLocation(
                location="the accounts of the organization", reason=format_aws_error(error)
            )
        return
    for account in accounts:
        if account["Id"] not in watched:
            yield UnwatchedItem(kind="account", account=account["Id"], name=account.get("Name", ""))
