"""Runs a feature at a usual size and at ten times that, each time in a new in-memory deployment."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

import pytest
from botocore.client import BaseClient

from driftwarden.core.cache import CACHE_ENV_VAR
from process_change_events import processor
from tests.benchmarks.sizes import choose
from tests.support import clock
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.memory.fixtures import set_memory_environment
from tests.support.ui.deployment import MemoryDeployment

_CACHES: Final = (
    "driftwarden.aws.clients._default_clients",
    "driftwarden.cloudtrail.record_cache._caches",
    "driftwarden.state.ownership.summaries._cache",
    "process_change_events.routing._cache",
    "runtime.inventory_cache._cache",
)
"""What a handler keeps for its next invocation, such as clients with the endpoint of an earlier test."""
_KEYS_PER_PAGE: Final = 1_000


def list_sizes(usual: int) -> tuple[int, int]:
    """Return the usual size of a feature's input, and ten times that. A tiny run has 2 and 3."""
    return choose(tiny=(2, 3), full=(usual, 10 * usual))


def empty_caches(patch: pytest.MonkeyPatch) -> None:
    """Make each handler start cold."""
    for cache in _CACHES:
        patch.setattr(cache, {})
    processor._get_queue_url.cache_clear()


@contextmanager
def deploy() -> Iterator[MemoryDeployment]:
    """Provide a deployment with a gate that watches nothing yet. Its buckets list 1,000 keys at a time."""
    with pytest.MonkeyPatch.context() as patch, tempfile.TemporaryDirectory() as cache:
        clock.reset()
        empty_caches(patch)
        set_memory_environment(patch)
        patch.delenv("CDKD_STATE_BUCKET")
        patch.delenv("STATE_BUCKET")
        patch.setenv(CACHE_ENV_VAR, cache)
        deployment = MemoryDeployment(patch)
        send = BaseClient._make_api_call

        def call(client: Any, operation: str, request: dict[str, Any]) -> Any:
            if operation == "LookupEvents" and "StartTime" not in request:  # The check of `doctor`.
                return {"Events": []}
            if operation in ("Invoke", "StartExecution"):
                with pytest.MonkeyPatch.context() as variables:
                    variables.setenv("REPORTS_BUCKET", "reports")
                    return send(client, operation, request)
            if operation != "ListObjectsV2":
                return send(client, operation, request)
            start = request.get("ContinuationToken") or request.get("StartAfter", "")
            page = send(client, operation, request | {"StartAfter": start})
            if len(page["Contents"]) > _KEYS_PER_PAGE:
                del page["Contents"][_KEYS_PER_PAGE:]
                page |= {"IsTruncated": True, "NextContinuationToken": page["Contents"][-1]["Key"]}
            return page

        patch.setattr(BaseClient, "_make_api_call", call)
        yield deployment


@contextmanager
def hide_bucket_name() -> Iterator[None]:
    """A person, unlike a handler, has no variable that names the reports bucket."""
    name = os.environ.pop("REPORTS_BUCKET")
    try:
        yield
    finally:
        os.environ["REPORTS_BUCKET"] = name


def run_command(*arguments: str, status: int = 0) -> CliResult:
    """Run a command that has to find the deployment, and check its exit status."""
    with hide_bucket_name():
        result = invoke_cli_without_capsys(*arguments)
    assert result.status == status, result.output
    return result
