"""Find the snapshots and histories that a deployment's scanners store.

With these and a fleet's marks (see `cloudtrail/event_history.py`), a command gets the same result as a
scheduled scan.
"""

from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.cli.session import CommandSession
from driftwarden.cloudtrail.attribution.author_cache import AuthorCache
from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.cloudtrail.marks import RegionMarks
from driftwarden.core.errors import ConfigurationError, PublishError
from driftwarden.core.formatting.names import format_s3_uri, join_names
from driftwarden.core.model import StackState
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.deployment.watched import WatchedStacks
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import load_history, load_valid_history
from driftwarden.reports.document import ScannerInfo
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.snapshots.reader import NOT_CHECKED, SnapshotReader
from driftwarden.storage.keys import HISTORIES
from driftwarden.storage.organization import load_members
from driftwarden.storage.s3 import ReportBucket

_MAX_NAMED_STACKS: Final = 10


def require_reports_bucket(session: CommandSession) -> ReportBucket:
    """Return the bucket of `--reports-bucket`, or else the deployment's.

    Raises:
        ConfigurationError: No bucket is named and the deployment lookup failed.
    """
    try:
        return session.deployment.open_reports_bucket(session.reports_bucket, session.clients)
    except ConfigurationError as error:
        raise type(error)(f"{error} You can also pass --reports-bucket.") from error


def find_reports_bucket(session: CommandSession) -> ReportBucket | None:
    """Like `require_reports_bucket`, but say what is not checked and return None if there is no bucket."""
    if session.reports_bucket:
        return require_reports_bucket(session)
    _ = session.clients.account_id  # A wrong profile or role must raise here, not become the warning below.
    try:
        if found := session.deployment.find_optional():
            return found.reports
        session.out.defer_note(lambda: f"No Driftwarden deployment was found. {NOT_CHECKED}")
    except ConfigurationError as error:
        session.out.warn(
            f"the snapshots and earlier findings of scheduled scans could not be located. {NOT_CHECKED}",
            *error.lines,
        )
    return None


def load_stack_history(session: CommandSession, ref: StackRef) -> FindingHistory:
    """Return the history of this account's stack. It is empty if no deployment scans the stack.

    Raises:
        PublishError: The history could not be read, or is corrupt.
    """
    bucket = find_reports_bucket(session)
    if bucket is None:
        return FindingHistory.from_ref(ref)
    return load_valid_history(bucket, StackId.from_ref(ref, session.clients.account_id))


def list_recorded_regions(session: CommandSession, name: str) -> list[str]:
    """Return the regions in which the deployment has scanned this account's CloudFormation stack `name`."""
    try:
        stacks = require_reports_bucket(session).list_stacks(HISTORIES)
    except ConfigurationError, PublishError:
        return []  # The caller reports that the stack was not found, and suggests --stack-region.
    wanted = (session.clients.account_id, name, SourceKind.CLOUDFORMATION)
    return sorted(stack.region for stack in stacks if (stack.account, stack.name, stack.source) == wanted)


def find_scanner(bucket: ReportBucket, stack: StackId) -> ScannerInfo | None:
    """Return the scanner of a stack, or None if it has none or its history cannot be read."""
    with suppress(PublishError):
        if last := load_history(bucket, stack).content.last_scan:
            return last.scanner
    return None


def open_event_history(bucket: ReportBucket | None, clients: Clients) -> EventHistory:
    """Return an account's event history, with the marks of the fleets in `bucket`."""
    if bucket is None:
        return EventHistory(clients)
    fleets = WatchedStacks(bucket, None)

    def load_marks() -> list[RegionMarks]:
        marks: list[RegionMarks] = []
        for inventory in fleets.inventories.values():
            if inventory:
                marks += inventory.marks
        return marks

    return EventHistory(clients, load_marks=load_marks)


def add_scanner_data(
    session: CommandSession,
    settings: ScanSettings,
    bucket: ReportBucket | None,
    snapshots: SnapshotReader | None,
) -> ScanSettings:
    """Return settings that also use the snapshots, authors and organization's accounts in `bucket`."""
    settings = _add_authors(session, settings, bucket)
    if bucket is None:
        return settings
    reader = snapshots or open_snapshot_reader(session, bucket)
    return replace(settings, load_memory=reader.load, list_members=partial(load_members, bucket))


def open_snapshot_reader(session: CommandSession, bucket: ReportBucket) -> SnapshotReader:
    """Return a reader that warns on the session's output, and names the missing snapshots at the end."""
    open_events = partial(open_event_history, bucket)
    missing: set[str] = set()
    session.out.defer_note(partial(_describe_missing_snapshots, session, bucket, missing))
    return SnapshotReader(
        bucket=bucket,
        warn=session.out.warn,
        on_missing=missing.add,
        key_clients=bucket.clients,
        open_events=open_events,
    )


def _describe_missing_snapshots(session: CommandSession, bucket: ReportBucket, stacks: set[str]) -> str:
    """Return one note for all stacks without a snapshot, or "" if each stack has a snapshot."""
    if not stacks:
        return ""
    limit = None if session.options.verbose else _MAX_NAMED_STACKS
    return (
        f"There is no snapshot of {join_names(sorted(stacks), limit)} in {format_s3_uri(bucket.name)}, "
        f"or you may not read it. Only scheduled scans save snapshots. {NOT_CHECKED}"
    )


def _add_authors(
    session: CommandSession, settings: ScanSettings, bucket: ReportBucket | None
) -> ScanSettings:
    """Return settings that apply the rules with `by` as a scanner does.

    Event history is read only for a value whose author no scanner has stored in `bucket`.
    """

    @cache
    def open_events() -> EventHistory:
        return open_event_history(bucket, session.clients)

    def create_finder(state: StackState) -> AuthorFinder:
        history = FindingHistory.from_ref(state.ref)
        try:
            if bucket:
                history = load_history(
                    bucket, StackId.from_ref(state.ref, session.clients.account_id)
                ).content
        except PublishError as error:
            session.out.warn(
                "the stored record of who made each edit could not be read, so CloudTrail is searched "
                f"instead. {error}"
            )
        return AuthorFinder(
            state=state,
            events=open_events(),
            history=history,
            redact=session.redactor.sanitize_text,
            get_key=session.redactor.get_value_key,
        )

    return replace(settings, find_author=AuthorCache(create_finder).find)
