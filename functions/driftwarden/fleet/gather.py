"""Collection of fleet report data: stored scan results, and unwatched buckets and accounts."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.clients import Clients
from driftwarden.fleet.report import StackRow, Unread, Unwatched, row_of, row_of_report
from driftwarden.life.store import load
from driftwarden.model import StackId
from driftwarden.refusals import code_of, describe
from driftwarden.reports_bucket.bucket import Reports
from driftwarden.reports_bucket.keys import HISTORIES, LATEST
from driftwarden.reports_bucket.latest import last_report

_READS_AT_ONCE: Final = 16
_STATE_BUCKET: Final = "cdkd-state-"
"""Prefix of cdkd's default state bucket names."""


def stack_rows(
    reports: Reports, now: datetime, owner_of: Callable[[StackId], str] = lambda _: ""
) -> Iterator[StackRow]:
    """Yield a row for every stack that has a stored report or finding history.

    Raises:
        PublishError: The report storage could not be read.
    """

    def row(stack: StackId) -> StackRow | None:
        history, last = load(reports, stack).history, last_report(reports, stack)
        if history.updated_at:
            return row_of(history, last, now=now, owner=owner_of(stack))
        return row_of_report(last, now=now, owner=owner_of(stack)) if last else None

    stacks = sorted({*reports.stacks(HISTORIES), *reports.stacks(LATEST)})
    with ThreadPoolExecutor(_READS_AT_ONCE) as pool:
        yield from filter(None, pool.map(row, stacks))


def unwatched_buckets(clients: Clients, watched: Collection[str]) -> Iterator[Unwatched | Unread]:
    """Yield the account's `cdkd-state-*` buckets that are not in `watched`.

    If ListBuckets fails, yield one UnreadableSource instead.
    """
    account = clients.account_id
    try:
        names = [bucket["Name"] for bucket in clients.reader("s3").list_buckets()["Buckets"]]
    except (BotoCoreError, ClientError) as error:
        yield Unread(place=f"the list of buckets of account {account}", reason=describe(error))
        return
    for name in names:
        if name.startswith(_STATE_BUCKET) and name not in watched:
            yield Unwatched(kind="bucket", account=account, name=name)


def unwatched_accounts(clients: Clients, watched: Collection[str]) -> Iterator[Unwatched | Unread]:
    """Yield the organization's active accounts whose ids are not in `watched`.

    Yield nothing outside an organization, and one UnreadableSource if ListAccounts otherwise fails.
    """
    try:
        pages = clients.paginator("organizations", "list_accounts").paginate()
        accounts = [account for page in pages for account in page["Accounts"]]
    except (BotoCoreError, ClientError) as error:
        if code_of(error) != "AWSOrganizationsNotInUseException":
            yield Unread(place="the accounts of the organization", reason=describe(error))
        return
    for account in accounts:
        if account["Status"] == "ACTIVE" and account["Id"] not in watched:
            yield Unwatched(kind="account", account=account["Id"], name=account["Name"])
