"""The page "Not watched": everything in which an edit can go unnoticed, or sends no alert."""

from collections import Counter
from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from werkzeug import Response

from driftwarden.cli.ui.frame import Site
from driftwarden.cli.ui.workspace import LoadedStatus
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.deployment_outputs import CONTROL_OUTPUT
from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.formatting.names import format_s3_uri, truncate_list
from driftwarden.core.formatting.timestamps import has_elapsed, parse_timestamp
from driftwarden.deployment.lookup import Deployment, FleetScanTarget
from driftwarden.findings.notices.rules import RuleFileFacts
from driftwarden.fleet.discovery.definition import FleetDefinition
from driftwarden.fleet.discovery.inventory import StackInventory
from driftwarden.pages.status import MAX_ROWS, summarize_status
from driftwarden.state.keys import ControlKeys
from driftwarden.status.edits import StackEdit
from driftwarden.storage.keys import RULE_FILE_FACTS, build_rule_facts_key
from driftwarden.storage.s3 import ReportBucket

_Place = tuple[str, str]
"""An account and a region."""

_WATCHED: Final = "Watched"
_ONLY_IAM: Final = "Only IAM is watched"
_UNKNOWN: Final = "Cannot tell"
_NOT_WATCHED: Final = "Not watched"
_BEST_FIRST: Final = (_WATCHED, _ONLY_IAM, _UNKNOWN, _NOT_WATCHED)
"""The answers about resources outside stacks. Several fleets can cover one region, and the best counts."""


class SilencedEdit(NamedTuple):
    """An edit, and an acceptance or ignore rule for it. See `FindingHistory.dormant_acceptances`."""

    edit: StackEdit
    suppression: Suppression
    is_dormant: bool
    is_deleted: bool = False


def show_not_watched(site: Site) -> Response:
    """Render the page. Raises PublishError if S3 fails."""
    workspace = site.workspace
    status = workspace.load()
    reports = workspace.open_reports()
    # One rule can hide thousands of edits, which must not displace the acceptances.
    silenced = sorted(_iter_silenced(status), key=lambda item: item.suppression.kind is SuppressionKind.RULE)
    rows = status.report.stacks
    passed_over = [f"{row.stack_id.description}: {text}" for row in rows for text in row.passed_over]
    return site.render(
        "ui/not_watched.html.j2",
        "not-watched",
        status.loaded_at,
        **summarize_status(status.report, list(status.stacks.values()), None),
        fully_compared=sum(row.fully_compared for row in rows if not row.ref.is_placeholder),
        passed_over=truncate_list(passed_over, MAX_ROWS),
        outside_stacks=_check_outside_stacks(reports, workspace.deployment, status),
        silenced=silenced[:MAX_ROWS],
        omitted=len(silenced[MAX_ROWS:]),
        rule_files=_load_rule_files(reports, workspace.deployment),
        matches=Counter(key for row in status.report.stacks for key in row.used_rules),
    )


def _iter_silenced(status: LoadedStatus) -> Iterator[SilencedEdit]:
    for stack in status.stacks.values():
        for edit in (*stack.suppressed, *stack.edits):
            for suppression in filter(None, dict.fromkeys(row.suppressed_by for row in edit.findings)):
                yield SilencedEdit(edit, suppression, is_dormant=False)
            for suppression in filter(None, dict.fromkeys(row.dormant_acceptance for row in edit.findings)):
                yield SilencedEdit(edit, suppression, is_dormant=True)
            for row in edit.findings:
                for suppression in row.acceptances_of_deleted:
                    yield SilencedEdit(edit, suppression, is_dormant=True, is_deleted=True)


def _load_rule_files(reports: ReportBucket, deployment: Deployment) -> dict[str, RuleFileFacts | None]:
    """Return the scanners' redacted copy of each rule file by its key, or None if it is unreadable."""
    uri = format_s3_uri(deployment.get_output(CONTROL_OUTPUT), ControlKeys.ignore_rules)
    listed = (entry["Key"] for entry in reports.list_objects(RULE_FILE_FACTS))
    # Every deployment has the first file, so a missing copy does not mean that there are no rules.
    keys = list(dict.fromkeys((build_rule_facts_key(uri), *listed)))
    return dict(zip(keys, map_concurrently(lambda key: reports.load(key, RuleFileFacts), keys), strict=True))


def _check_outside_stacks(
    reports: ReportBucket, deployment: Deployment, status: LoadedStatus
) -> dict[_Place, str]:
    """Return whether resources outside stacks are watched, for each place that has a stack or a search."""
    default = _NOT_WATCHED
    answers: list[tuple[_Place, str]] = []
    for fleet in deployment.list_targets(FleetScanTarget):
        if inventory := fleet.load_inventory(reports):
            answers += _iter_searched_regions(fleet, inventory, status.loaded_at)
        else:
            default = _UNKNOWN
    answers += [((row.account, row.region), default) for row in status.report.stacks]
    answers += [((item.account, item.region), default) for item in status.report.unwatched if item.region]
    return dict(sorted(answers, key=lambda item: _BEST_FIRST.index(item[1]), reverse=True))


def _iter_searched_regions(
    fleet: FleetScanTarget, inventory: StackInventory, now: datetime
) -> Iterator[tuple[_Place, str]]:
    unread = {(marks.account, marks.region) for marks in inventory.marks if marks.problem}
    definition = FleetDefinition.model_validate(inventory.selection)
    two_runs = 2 * timedelta(minutes=fleet.interval_minutes)
    for search in inventory.creation_searches:
        place = (search.account, search.region)
        is_overdue = has_elapsed(parse_timestamp(search.searched_until), now, two_runs)
        if place in unread or search.gap or is_overdue:
            yield place, _UNKNOWN
        elif definition.selects_region(search.region):
            yield place, _WATCHED
        else:
            yield place, _ONLY_IAM  # The fleet reads this region only because it logs IAM's events.
