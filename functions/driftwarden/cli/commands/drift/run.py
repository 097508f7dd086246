"""The `drift` command: select the stacks, then detect, accept or revert their drift."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING

from driftwarden.cli.commands.drift import DriftOptions
from driftwarden.cli.commands.drift.batches import SourceStacks
from driftwarden.cli.commands.drift.detect import ReportWriter, scan_and_report
from driftwarden.cli.exit_codes import PARTIAL, SUCCESS
from driftwarden.cli.help import format_current_command
from driftwarden.cli.lookup.rule_file import load_ignore_rules
from driftwarden.cli.lookup.scans import build_scan_settings
from driftwarden.cli.lookup.selectors import parse_selectors
from driftwarden.cli.lookup.stacks import StackSearch, identifies_stack
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.findings import StackReport, UndeclaredMode
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.grouping import group_by
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.stack_query import is_pattern
from driftwarden.core.stacks import SOURCE_NAMES, SourceKind, StackRef
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import build_unreadable_report

if TYPE_CHECKING:
    from driftwarden.storage.s3 import ReportBucket


def run_drift(options: DriftOptions) -> int:
    """Run `drift` with its parsed arguments and options, and return the exit code."""
    if options.selected_format != "diagnostics":
        return _run(options)
    # Imported here, because no other format needs it.
    from driftwarden.cli.commands.drift.diagnostics import write_diagnostics

    return write_diagnostics(partial(_run, options), options.output_file)


def _run(options: DriftOptions, write: ReportWriter | None = None) -> int:
    session = create_session(
        options,
        prints_document=options.selected_format != "text",
        regions=options.regions,
        ignore_file=options.ignore_file,
        action=options.action,
        trusts_absence=not options.remediates,
    )
    # An id selects only its finding, also if it is written without --only.
    names = [name for name in options.stacks if not is_finding_id(name)]
    ids = [name for name in options.stacks if is_finding_id(name)]
    only = [*ids, *options.only]

    settings_builder = _SettingsBuilder(session, options)
    search = StackSearch(session, [*names, *only])
    with ThreadPoolExecutor(1) as pool:
        # If the source is known, its ignore rules load while the stacks are listed.
        early_settings = None
        if search.coverage.is_limited_to_cdkd:
            early_settings = pool.submit(settings_builder.build, session)
        refs = _select_stacks(search, names, only, all_stacks=options.all_stacks)

    if options.all_stacks or options.verbose or any(map(is_pattern, names)):
        search.coverage.print_summary(refs)  # Stacks in other places would otherwise look clean.
    if options.remediates:
        _refuse_other_regions(session, search.coverage.other_regions)
        search.coverage.require_one_source(refs, f"--{options.action}")
    elif only:
        search.coverage.require_one_source(refs, "--only")

    groups = []
    for kind, source_refs in group_by(refs, lambda ref: ref.source).items():
        source = search.open_session(kind)
        if early_settings:
            settings = early_settings.result()
        else:
            settings = settings_builder.build(source)
        selector, leaves_drift = parse_selectors(source, refs[0], only, settings, options.action)
        settings = replace(settings, only=selector)
        groups.append(SourceStacks(session=source, refs=source_refs, settings=settings))

    if options.remediates:
        # Imported here, because a plain scan does not need the code that writes.
        from driftwarden.cli.commands.drift.remediate import remediate_stacks

        (group,) = groups
        status = remediate_stacks(group.session, options, group.refs, group.settings)
        if status == SUCCESS and leaves_drift:
            return PARTIAL
        return status

    _warn_about_duplicates(session, refs)
    return scan_and_report(session, options, groups, _report_unreadable_sources(session, search), write)


def _select_stacks(
    search: StackSearch, names: Sequence[str], only: Sequence[str], *, all_stacks: bool
) -> list[StackRef]:
    targets = [target for target in only if identifies_stack(target)]
    if not targets:
        return search.select(names, all_stacks=all_stacks)
    owner = search.find_owner(targets, names)
    search.coverage.failures.clear()  # The stack was found, so no other source or region matters.
    return [owner]


def _refuse_other_regions(session: CommandSession, regions: Sequence[str]) -> None:
    """Refuse to change a stack in a region that the user did not select."""
    if not regions:
        return
    commands = " or ".join(f"`{format_current_command('--stack-region', region)}`" for region in regions)
    raise UsageError(
        f"Nothing was changed, because a stack is not in {session.clients.region}. Run {commands}."
    )


def _warn_about_duplicates(session: CommandSession, refs: Sequence[StackRef]) -> None:
    selected = set(refs)
    for ref in refs:
        if ref.source is SourceKind.CDKD and replace(ref, source=SourceKind.CLOUDFORMATION) in selected:
            name = format_stack_name(ref)
            session.out.warn(
                f"{name} is reported twice, because both CloudFormation and cdkd have that stack."
            )


def _report_unreadable_sources(session: CommandSession, search: StackSearch) -> list[StackReport]:
    reports = []
    for (kind, region), error in search.coverage.failures.items():
        placeholder = StackRef(f"({SOURCE_NAMES[kind]} stacks)", region, kind)
        reports.append(build_unreadable_report(placeholder, str(error), session.redactor))
    return reports


class _SettingsBuilder:
    """Applies the options to the scan settings of each source. The deployment is looked up at most once."""

    def __init__(self, session: CommandSession, options: DriftOptions) -> None:
        self._session = session
        self._options = options

    def build(self, source: CommandSession) -> ScanSettings:
        """Return the settings for the stacks of one source.

        A strict scan uses the scanners' snapshots, and counts undeclared values and template mismatches as
        drift. CloudFormation stacks are always scanned that way, and cdkd stacks with `--strict`. Any other
        scan needs the scanners' data only to accept or revert, or to find the author for an ignore rule with
        `by`.
        """
        options = self._options
        # The lenient default exists only to agree with `cdkd drift`.
        strict = options.strict or source.store.kind is not SourceKind.CDKD
        default_undeclared: UndeclaredMode = "drift" if strict else "report"
        rules = load_ignore_rules(source)

        uses_snapshots = strict or options.remediates
        bucket = None
        if uses_snapshots or any(isinstance(rule, IgnoreRule) and rule.by for rule in rules):
            bucket = self._bucket
        settings = build_scan_settings(source, rules, bucket)
        if not uses_snapshots:
            settings = replace(settings, load_memory=None)
        return replace(
            settings,
            undeclared=options.undeclared or default_undeclared,
            # Accepting a mismatch changes neither AWS nor the result of `cdkd drift`, so it needs no flag.
            strict=strict or options.accept,
            follows_cdkd=not strict,
            counts_unset_values=not (strict or options.undeclared),
            notes_missing_records=not options.remediates,
            removes_additions=options.remove_undeclared,
            omits_costly_reads=options.all_stacks and not options.remediates,
        )

    @cached_property
    def _bucket(self) -> ReportBucket | None:
        # Imported here, because a plain scan of a cdkd stack needs no deployment.
        from driftwarden.cli.lookup.scanner_data import find_reports_bucket

        return find_reports_bucket(self._session)
