"""Collection of fleet report data: stored scan results, and unwatched buckets and accounts."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.core.errors import UnsupportedVersion
from driftwarden.core.model import StackId
from driftwarden.fleet.organization import iter_active_accounts
from driftwarden.fleet.report import (
    StackRow,
    UnreadableSource,
    UnwatchedItem,
    build_row_from_history,
    build_row_from_report,
    build_unscanned_row,
)
from driftwarden.reports.document import ScanReport
from driftwarden.reports.history.store import load_history
from driftwarden.reports.storage.keys import HISTORIES, LATEST
from driftwarden.reports.storage.latest import load_latest_report
from driftwarden.reports.storage.s3 import ReportBucket

_MAX_WORKERS: Final = 16
_STATE_BUCKET_PREFIX: Final = "cdkd-state-"
"""Prefix of cdkd's default state bucket names."""


def collect_stack_rows(
    reports: ReportBucket,
    now: datetime,
    get_owner: Callable[[StackId], str],
    is_destroyed: Callable[[ScanReport], bool],
) -> Iterator[StackRow]:
    """Yield a row for every stack that has a stored report or finding history.

    Args:
        reports: Storage of the scan reports and finding histories.
        now: Time of the fleet report.
        get_owner: Returns a stack's owner, or an empty string.
        is_destroyed: Returns whether a report's state was deleted after that scan.

    Raises:
        PublishError: The report storage could not be read.
    """

    def load_row(stack: StackId) -> StackRow:
        row, last = load_stack_row(reports, stack, now, get_owner(stack))
        if last and is_destroyed(last):
            return row.model_copy(update={"destroyed_at": last.finished_at})
        return row

    stacks = sorted({*reports.list_stacks(HISTORIES), *reports.list_stacks(LATEST)})
    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        yield from pool.map(load_row, stacks)


def load_stack_row(
    reports: ReportBucket, stack: StackId, now: datetime, owner: str
) -> tuple[StackRow, ScanReport | None]:
    """Return a stack's row and its latest report. Without usable results, the row has a `problem`.

    Raises:
        PublishError: The report storage could not be read.
    """
    try:
        last = load_latest_report(reports, stack)
    except UnsupportedVersion as error:
        return build_unscanned_row(stack, str(error), owner=owner), None
    history = load_history(reports, stack).history
    if history.updated_at:
        return build_row_from_history(history, last, now=now, owner=owner), last
    if last:
        return build_row_from_report(last, now=now, owner=owner), last
    problem = "The stack has no scan report yet, or its report and finding history are unreadable."
    return build_unscanned_row(stack, problem, owner=owner), None


def find_unwatched_buckets(
    clients: Clients, watched: Collection[str]
) -> Iterator[UnwatchedItem | UnreadableSource]:
    """Find the `cdkd-state-*` buckets that no scan covers, using s3:ListAllMyBuckets.

    Args:
        clients: Clients for the account to search.
        watched: Names of the configured state buckets.

    Yields:
        One item per bucket, or a single UnreadableSource if ListBuckets fails.
    """
    account = clients.account_id
    try:
        names = [bucket["Name"] for bucket in clients.retrying_client("s3").list_buckets()["Buckets"]]
    except (BotoCoreError, ClientError) as error:
        yield UnreadableSource(
            source=f"the list of buckets of account {account}", reason=format_aws_error(error)
        )
        return
    for name in names:
        if name.startswith(_STATE_BUCKET_PREFIX) and name not in watched:
            yield UnwatchedItem(kind="bucket", account=account, name=name)


def find_unwatched_accounts(
    clients: Clients, watched: Collection[str]
) -> Iterator[UnwatchedItem | UnreadableSource]:
    """Find the active accounts that no scan covers, using organizations:ListAccounts.

    Args:
        clients: Clients for an account that may list the organization.
        watched: Ids of the configured accounts.

    Yields:
        One item per account, or a single UnreadableSource if the call fails. Nothing outside an organization.
    """
    try:
        accounts = list(iter_active_accounts(clients))
    except (BotoCoreError, ClientError) as error:
        if get_error_code(error) != "AWSOrganizationsNotInUseException":
            yield UnreadableSource(source="the accounts of the organization", reason=format_aws_error(error))
        return
    for account in accounts:
        if account["Id"] not in watched:
            yield UnwatchedItem(kind="account", account=account["Id"], name=account.get("Name", ""))
