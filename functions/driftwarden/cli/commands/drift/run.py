"""The `drift` command: select the stacks, then detect, accept or revert their drift."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import cache
from itertools import filterfalse

from driftwarden.aws.error_codes import mentions_denial
from driftwarden.cli.commands.drift.detect import scan_and_report
from driftwarden.cli.commands.drift.scan_many import SourceStacks
from driftwarden.cli.help import format_current_command
from driftwarden.cli.lookup.stacks import SOURCE_NAMES, StackSearch, identifies_stack
from driftwarden.cli.session import (
    CommandSession,
    build_unreadable_report,
    load_ignore_rules,
    scan_for_findings,
)
from driftwarden.core.construct_paths import find_selector, is_construct_path
from driftwarden.core.errors import StateError, UsageError
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import SourceKind, StackRef
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.selector import ResourceSelector
from driftwarden.reports.display import format_location
from driftwarden.scan.evaluate.finding_ids import select_findings
from driftwarden.scan.stack import ScanSettings


def run_drift(session: CommandSession) -> int:
    """Run `drift` with its parsed arguments and options, and return the exit code."""
    try:
        return _select_and_run(session)
    except StateError as error:
        if not (session.options["revert"] and mentions_denial(str(error))):
            raise
        raise StateError(
            f"{error} A revert with your own permissions needs read and write access to the stack's "
            "resources, which the viewer and responder policies do not grant."
        ) from error


def _select_and_run(session: CommandSession) -> int:
    options, build_settings = session.options, _create_settings_builder(session)
    names, only = options["stacks"], options["only"]
    search = StackSearch(session, [*names, *only])
    # An id selects only its finding, also if it is written without --only.
    names, only = list(filterfalse(is_finding_id, names)), [*filter(is_finding_id, names), *only]
    with ThreadPoolExecutor(1) as pool:
        # If the source is known, its ignore rules load while the stacks are listed.
        loading = pool.submit(build_settings, session) if search.is_limited_to_cdkd else None
        if targets := list(filter(identifies_stack, only)):
            refs = [search.find_owner(targets, names)]
            search.failures.clear()
        else:
            refs = search.select(names, all_stacks=options["every"])
    search.print_coverage(refs)
    direction = next((name for name in ("accept", "revert") if options[name]), "")
    if direction and (regions := search.other_regions):
        commands = " or ".join(f"`{format_current_command('--stack-region', region)}`" for region in regions)
        raise UsageError(
            f"Nothing was changed, because a stack is not in {session.clients.region}. Run {commands}."
        )
    if direction or only:
        search.require_one_source(refs, f"--{direction or 'only'}")
    groups = []
    for kind in dict.fromkeys(ref.source for ref in refs):
        source = search.open_session(kind)
        settings = loading.result() if loading else build_settings(source)
        settings = replace(settings, only=parse_selectors(source, refs[0], only, settings))
        own = [ref for ref in refs if ref.source is kind]
        groups.append(SourceStacks(session=source, refs=own, settings=settings))
    if direction:
        from driftwarden.cli.commands.drift.remediate import remediate_stacks

        return remediate_stacks(groups[0].session, groups[0].refs, groups[0].settings)
    for ref in {replace(r, source=SourceKind.CDKD) for r in refs if r.source != SourceKind.CDKD} & set(refs):
        session.out.warn(f"{format_stack_name(ref)} is reported twice, because both sources have that stack.")
    unreadable = [
        build_unreadable_report(StackRef(f"({SOURCE_NAMES[kind]} stacks)", region, kind), reason, session)
        for (kind, region), reason in search.failures.items()
    ]
    return scan_and_report(session, groups, unreadable)


def _create_settings_builder(session: CommandSession) -> Callable[[CommandSession], ScanSettings]:
    """Return a function that builds the scan settings of a source. The deployment is looked up once."""
    options = session.options

    @cache
    def load_snapshots() -> ScanSettings:
        from driftwarden.cli.lookup.scanner_data import add_snapshots, find_reports_bucket

        return add_snapshots(session, ScanSettings(), find_reports_bucket(session))

    def build(source: CommandSession) -> ScanSettings:
        # The lenient default exists only to agree with `cdkd drift`.
        strict = options["strict"] or source.store.kind is not SourceKind.CDKD
        rules = load_ignore_rules(source)
        settings = ScanSettings()
        if strict or options["accept"] or options["revert"]:
            settings = load_snapshots()
        elif any(isinstance(rule, IgnoreRule) and rule.by for rule in rules):
            settings = ScanSettings(find_author=load_snapshots().find_author)
        return replace(
            settings,
            undeclared=options["undeclared"] or ("drift" if strict else "report"),
            # Accepting a mismatch changes neither AWS nor the result of `cdkd drift`, so it needs no flag.
            strict=strict or options["accept"],
            follows_cdkd=not strict,
            removes_additions=options["remove_undeclared"],
            ignore=rules,
        )

    return build


def parse_selectors(
    session: CommandSession, ref: StackRef, texts: Sequence[str], settings: ScanSettings
) -> ResourceSelector:
    """Parse `--only`. Finding ids and construct paths are looked up in the stack `ref`."""
    selectors = [text for text in texts if not identifies_stack(text)]
    if ids := list(filter(is_finding_id, texts)):
        selectors += map(format_location, select_findings(ids, scan_for_findings(session, ref, settings)))
    for text in filter(is_construct_path, texts):
        if not (selector := find_selector(text, session.store.get_construct_paths(ref))):
            raise UsageError(f"--only: {text} is not in {ref.name}. Select within one stack at a time.")
        selectors.append(selector)
    return ResourceSelector.parse(selectors)
