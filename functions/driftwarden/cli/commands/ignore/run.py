"""The `ignore` command. It uses only stored results, so it needs no access to the stack's resources."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import cache, partial
from itertools import chain
from typing import Final

from driftwarden.cli.commands.ignore.author import (
    ChangedPath,
    is_written_by,
    iter_changed_paths,
)
from driftwarden.cli.commands.rules.run import open_rule_file, print_change, save_rule_file
from driftwarden.cli.lookup.findings import StoredFinding, find_finding
from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.output.table import format_table
from driftwarden.cli.session import FAILED, CommandSession
from driftwarden.core.advice import format_stack_command
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import ConfigurationError, UsageError
from driftwarden.core.finding_ids import complete_id, require_full_id
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import matches_path, parse_path
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, ResourceState, SourceKind, StackId
from driftwarden.core.roles import parse_role, shorten_role
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.rules.rule_file import parse_rule_file
from driftwarden.core.rules.value_patterns import iter_matches
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import FindingState, TrackedFinding
from driftwarden.findings.store import load_history
from driftwarden.reports.display import format_difference, format_levels
from driftwarden.reports.rule_text import format_author_rule, format_ignore_rule, remove_ignore_rules
from driftwarden.reports.storage.keys import HISTORIES
from driftwarden.reports.storage.latest import load_latest_report, load_report_at
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.secrets.findings import strip_fingerprints
from driftwarden.state.control import ControlStore

_COLUMNS: Final = ("severity", "account", "region", "stack", "finding", "author", "change")
_MAX_ROWS: Final = 50


def run_ignore(session: CommandSession) -> int:
    """Add a rule for a finding, or with `withdraw` remove those that hide it.

    Returns:
        Exit code 0, or 1 if the user declined.
    """
    options = session.options
    require_full_id(finding_id := options["finding_id"])
    bucket = require_reports_bucket(session)
    target = find_finding(session, bucket, finding_id)
    complete_id(finding_id, target.history.findings_by_id if target.history else ())
    finding = _require_finding(target)
    control = _open_rule_file(session, target)
    stored = control.fetch_rule_file()
    old = stored.body if stored else b""
    try:
        rules = _parse_ignore_rules(old, control)
    except ConfigurationError as error:
        raise ConfigurationError(
            "First fix the file, with `driftwarden rules show`.", *error.lines
        ) from error
    if options["withdraw"]:
        changed = [rule for rule in rules if _hides(rule, target)]
        if not changed:
            raise UsageError(f"No rule in {control.ignore_rules_uri} hides the finding {finding.id}.")
        new = remove_ignore_rules(old.decode(), changed).encode()
    else:
        new = _add_rules(old, rules, _format_rules(session, bucket, target, finding), control)
        changed = _parse_ignore_rules(new, control)[len(rules) :]
        if not changed:
            session.out.print_line(f"{control.ignore_rules_uri} already has this rule.")
            return 0
    print_change(session, old, new)
    _print_matches(session, _find_matches(session, bucket, changed, options["withdraw"]), target)
    if not session.confirm(f"Change {control.ignore_rules_uri}?"):
        return FAILED
    save_rule_file(session, control, new, stored)
    command = format_stack_command(options["deployment"], "scan", target.stack)
    session.out.print_note(f"`status` changes with each stack's next scan. To scan this one now: {command}")
    return 0


def _format_rules(
    session: CommandSession, bucket: ReportBucket, target: StoredFinding, finding: Finding
) -> list[list[str]]:
    """Return the TOML lines of each rule that the options ask for."""
    options = session.options
    if options["by"]:
        return [
            format_author_rule(history.stack, tracked.logical_id, tracked.path, role, options["reason"])
            for history, tracked, role in _list_changed_paths(session, bucket, target)
        ]
    if options["all_stacks"]:
        return [format_ignore_rule(None, finding, options["reason"])]
    return [format_ignore_rule(target.stack.name, finding, options["reason"])]


def _list_changed_paths(
    session: CommandSession, bucket: ReportBucket, target: StoredFinding
) -> list[ChangedPath]:
    """Return the finding's path, and the others that the role changes in stacks with the same rule file."""
    try:
        role = parse_role(session.options["by"])
    except ValueError as error:
        raise UsageError(f"--by: {error}.") from None
    account = target.stack.account
    paths = []
    if target.history and target.tracked:
        paths.append(ChangedPath(target.history, target.tracked, shorten_role(role, account)))
        if target.tracked.is_open and not is_written_by(target, role):
            author = escape_controls(target.tracked.author_description)
            session.out.warn(
                f"the rule does not hide the finding's present {target.tracked.level} value. "
                f"Its author: {author}."
            )

    histories = map_concurrently(partial(_load_history, session, bucket), bucket.list_stacks(HISTORIES))
    by_stack = group_by(iter_changed_paths(histories, role, account), lambda path: path.history.stack_id)
    for stack, found in by_stack.items():
        other = StoredFinding(stack, found[0].history, load_latest_report(bucket, stack), found[0].finding)
        if _locate_rules(other) == _locate_rules(target):
            paths += found
        else:
            session.out.warn(
                f"the role also changes {stack.description}, which uses another rule file. "
                f"Repeat the command for {other.id}."
            )
    return paths


def _add_rules(
    body: bytes, rules: Sequence[IgnoreRule], tables: Sequence[list[str]], control: ControlStore
) -> bytes:
    """Return the file with each of the tables that none of its `rules` equals."""
    known = [replace(rule, number=0, line=0, reason="") for rule in rules]
    for lines in tables:
        table = "\n".join([*lines, ""]).encode()
        (rule,) = _parse_ignore_rules(table, control)
        rule = replace(rule, number=0, line=0, reason="")
        if rule not in known:
            known.append(rule)
            body = (body.rstrip() + b"\n\n").lstrip() + table
    return body


def _load_history(session: CommandSession, bucket: ReportBucket, stack: StackId) -> FindingHistory:
    stored = load_history(bucket, stack)
    if stored.error:
        session.out.warn(f"{stack.description} is not listed, because its finding history {stored.error}.")
    return stored.record


def _require_finding(target: StoredFinding) -> Finding:
    if target.tracked and not target.tracked.path:
        raise UsageError(
            "A rule ignores a property. This finding is about a deleted resource, or a failed or incomplete "
            "scan. `driftwarden explain ID` shows what to do."
        )
    if target.finding is None:
        raise UsageError("The finding's report is no longer stored. Run `driftwarden scan STACK` first.")
    return target.finding


def _open_rule_file(session: CommandSession, target: StoredFinding) -> ControlStore:
    stack = target.stack
    if stack.source is SourceKind.CDKD and stack.account != session.clients.account_id:
        raise ConfigurationError(
            f"The rules of {stack.name} are in cdkd's state bucket in account {stack.account}. "
            "Pass --role-arn with a role in that account that can write them."
        )
    return open_rule_file(session.with_options(**target.state_options), stack.source)


def _parse_ignore_rules(body: bytes, control: ControlStore) -> list[IgnoreRule]:
    rules = parse_rule_file(body, control.ignore_rules_uri, control.kind).rules
    return [rule for rule in rules if isinstance(rule, IgnoreRule)]


def _find_matches(
    session: CommandSession, bucket: ReportBucket, rules: Sequence[IgnoreRule], are_ignored: bool
) -> list[StoredFinding]:
    """Return the open or else the ignored findings that the rules match, whichever file their stack uses."""

    def search(stack: StackId) -> list[StoredFinding]:
        history = _load_history(session, bucket, stack)
        load_report = cache(partial(load_report_at, bucket, stack))
        ignored = (item for item in history.suppressed if item.state is FindingState.IGNORED)
        candidates = (
            StoredFinding(stack, history, load_report(item.last_seen), item)
            for item in (ignored if are_ignored else history.open_findings)
            if not history.destroyed_at and any(_addresses(rule, stack, item) for rule in rules)
        )
        return [found for found in candidates if any(_hides(rule, found) for rule in rules)]

    stacks = [s for s in bucket.list_stacks(HISTORIES) if any(fnmatchcase(s.name, r.stack) for r in rules)]
    return list(chain.from_iterable(map_concurrently(search, stacks)))


def _addresses(rule: IgnoreRule, stack: StackId, item: TrackedFinding) -> bool:
    """Return whether a rule can match a finding or a part of it, whatever its value."""
    path = parse_path(item.path)
    record = ResourceState(
        logical_id=item.logical_id,
        resource_type=item.type,
        physical_id=item.physical_id,
        properties={},
        construct_path=item.construct_path,
    )
    return (
        bool(path)
        and fnmatchcase(stack.name, rule.stack)
        and rule.matches_resource(record)
        and matches_path(rule.path[: len(path)], path)
    )


def _hides(rule: IgnoreRule, stored: StoredFinding) -> bool:
    """Return whether a rule matches a finding or a part of it. Without its report, assume that it does."""
    if not (stored.tracked and _addresses(rule, stored.stack, stored.tracked)):
        return False
    if rule.by and not is_written_by(stored, rule.by):
        return False
    if (finding := stored.finding) is None:
        return True
    inner = rule.path[len(finding.path) :]
    values = (value for _, value in iter_matches(strip_fingerprints(finding.live), inner))
    return rule.max_severity.is_at_least(finding.severity.highest_level) and any(
        rule.matches_live(value) and not (inner and value is ABSENT) for value in values
    )


def _print_matches(session: CommandSession, found: Sequence[StoredFinding], target: StoredFinding) -> None:
    groups = group_by(found, lambda item: _locate_rules(item) == _locate_rules(target))
    matches = sorted(
        ((item, item.tracked) for item in groups.get(True, ()) if item.tracked), key=lambda m: m[1].level.rank
    )
    levels = format_levels(tracked.level for _, tracked in matches) or "none"
    effect = "that these rules hide" if session.options["withdraw"] else "that this rule would hide"
    stacks = len({item.stack for item, _ in matches})
    session.out.print_line(f"Findings {effect}, as of the last scans: {levels}, in {stacks:,} stack(s).")
    rows = [
        {
            "severity": tracked.level,
            "account": item.stack.account,
            "region": item.stack.region,
            "stack": item.stack.name,
            "finding": f"{tracked.logical_id}:{tracked.path}",
            "author": escape_controls(tracked.author_description),
            "change": format_difference(item.finding) if item.finding else "",
        }
        for item, tracked in matches[:_MAX_ROWS]
    ]
    session.out.print_lines(format_table(_COLUMNS, rows))
    if matches[_MAX_ROWS:]:
        session.out.print_line(f"and {len(matches) - _MAX_ROWS:,} more")
    remaining = () if session.options["withdraw"] else groups.get(False, ())
    for others in group_by(remaining, _locate_rules).values():
        first = others[0]
        session.out.warn(
            f"{len(others):,} more stay open, because their stacks use another rule file. Repeat the command "
            f"for {first.finding.id if first.finding else first.stack.description}."
        )


def _locate_rules(stored: StoredFinding) -> tuple[str, ...]:
    """Return a value that is the same for the stacks that share a rule file."""
    return tuple(stored.state_options.values()) if stored.stack.source is SourceKind.CDKD else ()
