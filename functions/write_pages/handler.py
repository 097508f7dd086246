"""Entry point of the function that writes the pages for people who have only the S3 console."""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Final

from pydantic import Field, Json

from driftwarden.core.errors import PublishError
from driftwarden.core.json_model import JsonModel
from driftwarden.findings.log.recent import EventCache, RecentEvents, list_recent_objects, load_recent_events
from driftwarden.fleet.report.collect import StoredResults
from driftwarden.fleet.report.document import build_fleet_report
from driftwarden.pages.history import render_history_page
from driftwarden.pages.status import render_status_page
from driftwarden.reports.missing_page import describe_page_error, render_missing_page
from driftwarden.reports.storage.keys import (
    EVENT_CACHE_KEY,
    HISTORY_PAGE_KEY,
    STATUS_PAGE_KEY,
    parse_stack_paths,
)
from driftwarden.reports.storage.s3 import ReportBucket
from runtime.environment import FunctionEnvironment
from runtime.function import log_error, logger, run_with_redaction
from runtime.settings_layer import read_settings_layer

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext

_MAX_AGE: Final = timedelta(hours=1)
"""The status page also shows what has no event, such as the time of a scan, or that it is overdue."""


class PageSettings(JsonModel):
    """The `build_stack_path` of each listed stack, and the name of each fleet."""

    stacks: frozenset[str]
    fleets: list[str]


class PageEnvironment(FunctionEnvironment):
    """The function's environment variables."""

    settings: Json[PageSettings] = Field(
        alias="PAGE_SETTINGS", default_factory=read_settings_layer, validate_default=True
    )


@logger.inject_lambda_context(clear_state=True)
def handler(_event: dict[str, Any], _context: LambdaContext) -> dict[str, Any]:
    """Write the status page and the history page, if the event log has a new object or they are an hour old.

    Returns:
        The keys of the written pages, under `pages`.

    Raises:
        ConfigurationError: The environment is invalid.
        PublishError: A page was not stored, or lacks something that the next run may be able to read.
    """
    return run_with_redaction(_write_pages)


def _write_pages() -> dict[str, Any]:
    environment = PageEnvironment.load()
    bucket = environment.bucket
    now = datetime.now(UTC)
    # A scan saves its findings before it logs their events. The log is listed before the findings are read,
    # so a finding that this run misses is a new object for the next.
    try:
        cache = bucket.load(EVENT_CACHE_KEY, EventCache) or EventCache(bodies={})
        listing = list_recent_objects(bucket, now.date())
    except PublishError:
        _write_status_page(environment, now)
        raise
    is_recent = cache.written_at is not None and now - cache.written_at < _MAX_AGE
    if is_recent and set(listing.keys) <= set(cache.keys):
        return {"pages": []}

    errors = _collect_errors(lambda: _write_status_page(environment, now))
    recent = load_recent_events(bucket, listing, cache.bodies)
    errors += _collect_errors(lambda: _write_history_page(environment, recent, now))

    # After a failure, each run tries again. An idle run would succeed, and reset the alarm.
    written_at = None if errors else now
    updated = EventCache(bodies=recent.bodies, keys=listing.keys, written_at=written_at)
    if updated != cache:
        bucket.put(EVENT_CACHE_KEY, updated.to_json_bytes())
    if errors:
        raise PublishError(" ".join(errors))
    return {"pages": [STATUS_PAGE_KEY, HISTORY_PAGE_KEY]}


def _collect_errors(write: Callable[[], None]) -> list[str]:
    """Log and return the error of one page, which must not stop the other."""
    try:
        write()
    except Exception as error:
        return [log_error(error)]
    return []


def _write_status_page(environment: PageEnvironment, now: datetime) -> None:
    """A stack without a readable history appears as not scanned."""
    bucket = environment.bucket
    results = StoredResults(bucket, reads_reports=False)
    listed = parse_stack_paths(environment.settings.stacks)
    nested = {stack for stack in results.modified if listed.intersection(stack.with_ancestors)}
    report = build_fleet_report(results.collect_rows(listed | nested, (), now), now=now)
    _store_page(
        bucket, STATUS_PAGE_KEY, lambda: render_status_page(report, bucket.get_url, is_scheduled=True)
    )


def _write_history_page(environment: PageEnvironment, recent: RecentEvents, now: datetime) -> None:
    bucket = environment.bucket
    _store_page(
        bucket,
        HISTORY_PAGE_KEY,
        lambda: render_history_page(recent, environment.deployment, bucket.get_url, now),
    )
    if recent.errors:
        raise PublishError(f"The history page is incomplete. {recent.errors[0]}")


def _store_page(bucket: ReportBucket, key: str, render: Callable[[], bytes]) -> None:
    """Store a page. If it cannot be rendered, store one that says so, and raise `PublishError`."""
    warning = ""
    try:
        page = render()
    except Exception as error:
        warning = log_error(describe_page_error(error))
        page = render_missing_page(warning)
    bucket.put(key, page, "text/html; charset=utf-8")
    if warning:
        raise PublishError(f"{key}: {warning}")
