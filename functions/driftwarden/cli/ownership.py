"""How a command finds out what other stacks declare."""

from __future__ import annotations

import threading
from collections.abc import Callable
from functools import cache

from driftwarden.aws.clients import Clients
from driftwarden.cli.deployment_lookup import DeploymentLookup
from driftwarden.cli.options import DriftAction
from driftwarden.core.errors import ConfigurationError
from driftwarden.state.ownership.lookup import OwnershipOptions
from driftwarden.state.ownership.storage import IndexStorage


def build_ownership_options(
    action: DriftAction,
    clients: Clients,
    deployment: DeploymentLookup,
    reports_bucket: str | None,
    notify: Callable[[str], None],
) -> OwnershipOptions:
    """Return options with which a report reads the scanners' index. Sends no request.

    A compromised scanner could forge the index, so a command that accepts or reverts reads every stack.

    Args:
        action: What the command does with the drift that it finds.
        clients: Clients for the stacks' account.
        deployment: Locates the reports bucket.
        reports_bucket: The value of `--reports-bucket`, which replaces the deployment's.
        notify: Prints a note before many stacks are read.
    """
    if action is not DriftAction.REPORT:
        return OwnershipOptions(notify=notify)
    lock = threading.Lock()

    @cache
    def open_storage() -> IndexStorage | None:
        try:
            bucket = deployment.open_reports_bucket(reports_bucket, clients)
        except ConfigurationError:
            return None  # The index only saves requests.
        return IndexStorage(bucket.clients, bucket.name, clients.account_id, is_read_only=True)

    def find_storage() -> IndexStorage | None:
        with lock:  # Regions are checked concurrently.
            return open_storage()

    return OwnershipOptions(find_storage=find_storage, notify=notify)
