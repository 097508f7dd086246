"""The default mode of `driftwarden drift`: scan stacks and print their reports."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, TypeAlias

from driftwarden.cli.commands.drift import DriftOptions
from driftwarden.cli.commands.drift.batches import SourceStacks
from driftwarden.cli.commands.drift.scan_many import scan_sources
from driftwarden.cli.exit_codes import FAILED
from driftwarden.cli.lookup.selectors import warn_unmatched_paths
from driftwarden.cli.options import INTERACTIVE_HINT, is_terminal
from driftwarden.cli.output.formats import FORMATS, render_chunks
from driftwarden.cli.session import CommandSession, warn_about_stack
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.exit_codes import combine_exit_codes, compute_exit_code, is_fully_compared
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.names import format_count
from driftwarden.core.model import Outcome
from driftwarden.core.rules.ignore_rules import RuleUsage, list_stackless_overrides
from driftwarden.core.selector import SELECT_ALL
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SOURCE_NAMES, StackId
from driftwarden.reports.summary_line import format_summary
from driftwarden.reports.text import MARKS
from driftwarden.scan.resource.costly_reads import describe_omitted_reads
from driftwarden.scan.stack import PreviewCallback
from driftwarden.wording.display import format_levels, list_warnings

if TYPE_CHECKING:
    from driftwarden.reports.document import ScanReport

ReportWriter: TypeAlias = Callable[[Iterable[StackReport]], None]


@dataclass(slots=True)
class _Totals:
    """Counts of the reports so far, which are streamed and not kept."""

    stacks: int = 0
    stacks_with_findings: int = 0
    uncompared: int = 0
    levels: Counter[SeverityLevel] = field(default_factory=Counter)
    resource_types: set[str] = field(default_factory=set)

    def add(self, report: StackReport) -> None:
        levels = [finding.severity.level for finding in report.findings if not finding.suppression]
        self.stacks += 1
        if levels:
            self.stacks_with_findings += 1
        resources = [resource for resource in report.resources if resource.outcome is not Outcome.SKIPPED]
        if not all(map(is_fully_compared, resources)):
            self.uncompared += 1
        self.levels.update(levels)
        self.resource_types.update(resource.resource_type for resource in resources)

    def format(self, unlisted: Sequence[StackReport]) -> str:
        """Return the line. `unlisted` has a report for each source and region that could not be listed."""
        levels = ""
        if self.levels:
            levels = f" ({format_levels(self.levels.elements())})"
        stacks = f"{self.stacks_with_findings:,} of {format_count(self.stacks, 'stack')}"
        parts = [f"Total: {format_count(self.levels.total(), 'finding')}{levels} in {stacks}"]
        if self.uncompared:
            parts.append(f"{format_count(self.uncompared, 'stack')} not fully compared")
        if unlisted:
            places = (f"{SOURCE_NAMES[item.ref.source]} {item.ref.region}".rstrip() for item in unlisted)
            parts.append(f"not readable: {', '.join(places)}")
        return "; ".join(parts)


def scan_and_report(
    session: CommandSession,
    options: DriftOptions,
    sources: Sequence[SourceStacks],
    unreadable: Sequence[StackReport],
    write: ReportWriter | None = None,
) -> int:
    """Scan stacks, stream their reports in order and return the exit code.

    A stack with unreadable state is reported as not compared and fails the run; the others are still scanned.
    `unreadable` has a report for each source that could not be listed, which makes the run incomplete.
    `write` receives the reports. By default, they are printed in the selected format.
    """
    write = write or partial(_write_reports, session, options)
    rule_usage = RuleUsage()
    totals = _Totals()
    exit_codes: set[int] = set()
    drifted: list[StackReport] = []
    only = next((source.settings.only for source in sources), SELECT_ALL)

    def tally_reports(reports: Iterable[StackReport]) -> Iterator[StackReport]:
        for report in reports:
            warn_unmatched_paths(session, only, [report])
            if report not in unreadable:
                totals.add(report)
            if options.interactive and report.findings:
                drifted.append(report)
            _print_beside_document(session, options, report)
            # A report has no origin if the stack's state could not be loaded.
            has_failed = report.origin is None and report not in unreadable
            if has_failed:
                exit_codes.add(FAILED)
            else:
                exit_codes.add(compute_exit_code([report], options.fail_on))
            yield report

    sources_to_scan = [
        replace(source, settings=replace(source.settings, rule_use=rule_usage))
        for source in sources
        if source.refs
    ]
    with session.out.show_progress("reading") as progress:
        reports = scan_sources(sources_to_scan, progress, _select_preview(session, options, sources_to_scan))
        write(tally_reports(chain(reports, unreadable)))

    # A rule may be for a resource that a partial scan did not read.
    if not only:
        _warn_about_unused_rules(session, options, rule_usage)
    if options.all_stacks and not unreadable:
        _warn_about_stackless_overrides(session, sources)
    _note_omitted_reads(session, sources, totals)
    if options.all_stacks:
        session.out.print_line(totals.format(unreadable))
    if totals.levels:
        _offer_responses(session, options, sources_to_scan, drifted)
    return combine_exit_codes(*exit_codes)


def _print_beside_document(session: CommandSession, options: DriftOptions, report: StackReport) -> None:
    """Print what a document or a file would hide from the user, or from the log of a CI job."""
    if session.out.json or options.output_file:
        warn_about_stack(session, report.ref, list_warnings(report.warnings, report.resources))
    if options.output_file:
        session.out.print_lines([format_summary(report)])


def _offer_responses(
    session: CommandSession,
    options: DriftOptions,
    sources: Sequence[SourceStacks],
    reports: Sequence[StackReport],
) -> None:
    """Walk through the findings of `reports`, or else mention how to."""
    if not options.interactive:
        if is_terminal() and not (session.out.json or options.output_file):
            session.out.print_note(MARKS)
            session.out.print_note(INTERACTIVE_HINT)
        return

    # Imported here, because a plain scan needs no stored results.
    from driftwarden.cli.walkthrough.items import Item, iter_scanned_items
    from driftwarden.cli.walkthrough.run import walk_through

    items: list[Item] = []
    for source in sources:
        kind = source.session.store.kind
        items += iter_scanned_items(source.session, [item for item in reports if item.ref.source is kind])
    session.out.print_deferred_notes()
    if walk_through(session.out, items):
        session.out.print_line("The exit status reflects the scan before your responses.")


def _note_omitted_reads(session: CommandSession, sources: Sequence[SourceStacks], totals: _Totals) -> None:
    omitted = describe_omitted_reads(totals.resource_types)
    if omitted and any(source.settings.omits_costly_reads for source in sources):
        session.out.print_note(f"{omitted} To read them, name the stacks instead of using --all.")


def _warn_about_unused_rules(session: CommandSession, options: DriftOptions, usage: RuleUsage) -> None:
    # A stored rule may be for a stack that was not scanned. A local file is one that the user is trying.
    if options.all_stacks or options.ignore_file:
        for warning in usage.list_unused_warnings():
            session.out.warn(warning)


def _warn_about_stackless_overrides(session: CommandSession, sources: Sequence[SourceStacks]) -> None:
    account = session.clients.account_id
    stacks = [StackId.from_ref(ref, account) for source in sources for ref in source.refs]
    rules = dict.fromkeys(rule for source in sources for rule in source.settings.ignore)
    for rule in list_stackless_overrides(rules, stacks):
        if any(map(rule.matches_place, stacks)):
            session.out.warn(f"{rule} matches none of the scanned stacks. It is for {rule.scope}.")


def _select_preview(
    session: CommandSession, options: DriftOptions, sources: Sequence[SourceStacks]
) -> PreviewCallback | None:
    """Return the function that prints each stack when it is done. Documents and single stacks have none."""
    is_document = session.out.json or options.output_file or options.selected_format in FORMATS
    if is_document or sum(len(source.refs) for source in sources) == 1:
        return None
    return session.out.print_preview


def _write_reports(session: CommandSession, options: DriftOptions, reports: Iterable[StackReport]) -> None:
    output_format = options.selected_format
    file = options.output_file
    if output_format not in FORMATS:
        session.out.print_reports(reports, file)
        return
    # Imported lazily: text and JSON need no stored report.
    from driftwarden.cli.lookup.scanner_data import find_scanner, require_reports_bucket
    from driftwarden.reports.builder import build_scan_report
    from driftwarden.reports.document import ScanMetadata

    started = datetime.now(UTC)
    bucket = None
    if output_format in ("html", "asff"):  # Their commands depend on the stack's scanner.
        with suppress(ConfigurationError):
            bucket = require_reports_bucket(session)

    def build(report: StackReport) -> ScanReport:
        stack = StackId.from_ref(report.ref, session.clients.account_id)
        scanner = None
        if bucket and report.findings:
            scanner = find_scanner(bucket, stack)
        scan = ScanMetadata(scan_id="", account=stack.account, started=started, scanner=scanner)
        return build_scan_report(report, scan=scan, finished=datetime.now(UTC), redactor=session.redactor)

    session.out.write_document(render_chunks(output_format, map(build, reports)), file)
