"""Records the exclusions and alert settings of the rule file, and returns those that a run applies.

Only discovery applies an exclusion, and only once its announcement is queued. An exclusion that is added and
removed between two runs therefore stops no scan.
"""

from __future__ import annotations

from datetime import UTC, datetime
from functools import partial

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from coordinate_fleet.precedence import Precedence
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.model import SeverityLevel
from driftwarden.core.rules.exclusions import Exclusion
from driftwarden.findings.rules import RuleRecord
from driftwarden.fleet.collect import MAX_BYTES_PER_ACCOUNT, StoredResults
from driftwarden.reports.display import format_levels
from driftwarden.reports.storage.keys import build_fleet_key
from driftwarden.scan.evaluate.rule_changes import ExclusionExtent, RuleChangeRecorder
from driftwarden.state.control import open_control_store
from runtime.function import logger, redactor


def record_rule_file(event: FleetEvent, environment: FleetEnvironment) -> RuleRecord | None:
    """Record the file's changes and return its record, or None if it could not be read or recorded."""
    if not environment.control_bucket:
        return None
    recorder = RuleChangeRecorder(
        bucket=environment.bucket,
        control=open_control_store(get_default_clients(), environment.control_bucket),
        corrupt_prefix=build_fleet_key(event.name, "replaced/"),
        rate_exclusion=partial(_rate_exclusion, event, environment),
        redactor=redactor,
        now=datetime.now(UTC),
    )
    try:
        return recorder.record(recorder.control.load_rule_file()).record
    except DriftwardenError as error:
        logger.error("The next run checks the exclusions again: %s", error)
        return None


def _rate_exclusion(
    event: FleetEvent, environment: FleetEnvironment, exclusion: Exclusion
) -> ExclusionExtent:
    """Return the severity of a new exclusion, and the stacks that it covers in any fleet."""
    results = StoredResults(environment.bucket)
    precedence = Precedence(event.listed_stacks, (), environment.own_account)
    stacks = [s for s in results.modified if exclusion.matches(s) and not precedence.skips(s, None, "")]
    rows = results.collect_rows(stacks, (), datetime.now(UTC), MAX_BYTES_PER_ACCOUNT)
    rows = [row for row in rows if not row.destroyed_at]
    levels = [finding.severity for row in rows for finding in row.findings]
    # A history that could not be read may have a critical finding.
    is_critical = SeverityLevel.CRITICAL in levels or not all(row.updated_at for row in rows)
    counts = format_levels(levels) or "none"
    sentence = f"Scanned stacks that it covers: {len(rows):,}. Open findings: {counts}."
    level = SeverityLevel.CRITICAL if is_critical else SeverityLevel.HIGH
    return ExclusionExtent(level, sentence, [row.stack_id for row in rows])
