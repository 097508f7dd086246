"""The `ignore` command. It uses only stored results, so it needs no access to the stack's resources."""

from __future__ import annotations

import glob
from dataclasses import replace
from fnmatch import fnmatchcase

from driftwarden.cli.commands.ignore import IgnoreOptions
from driftwarden.cli.commands.ignore.matches import (
    hides_finding,
    is_written_by,
    print_effect_of_adding,
    print_effect_of_removing,
)
from driftwarden.cli.exit_codes import FAILED, SUCCESS
from driftwarden.cli.lookup.findings import StoredFinding, find_finding
from driftwarden.cli.lookup.rule_file import get_rule_file_body, open_rule_file, print_change, save_rule_file
from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.advice import format_cli_command, format_stack_command
from driftwarden.core.errors import ConfigurationError, UsageError
from driftwarden.core.finding_ids import complete_id, require_full_id
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import Path, SeverityLevel, SourceKind
from driftwarden.core.roles import parse_role, shorten_role
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.rules.rule_file import parse_rule_file
from driftwarden.reports.rule_text import (
    format_author_rule,
    format_creator_rule,
    format_ignore_rule,
    remove_ignore_rules,
)
from driftwarden.resources.registry import get_declaration
from driftwarden.state.control import ControlStore


def run_ignore(options: IgnoreOptions) -> int:
    """Add a rule for a finding, or with `withdraw` remove those that hide it.

    Returns:
        Exit code 0, or 1 if the user declined.
    """
    session = create_session(options)
    finding_id = options.finding_id
    require_full_id(finding_id)
    bucket = require_reports_bucket(session)
    target = find_finding(session, bucket, finding_id)
    known_ids = []
    if target.history:
        known_ids = list(target.history.findings_by_id)
    complete_id(finding_id, known_ids)  # Raises UsageError for an unknown id, and suggests a similar one.
    finding = _require_finding(target)

    control = _open_rule_file(session, target)
    stored = control.fetch_rule_file()
    old = get_rule_file_body(stored)
    try:
        rules = _parse_ignore_rules(old, control)
    except ConfigurationError as error:
        raise ConfigurationError(
            "First fix the file, with `driftwarden rules show`.", *error.lines
        ) from error

    if options.withdraw:
        changed = [rule for rule in rules if hides_finding(rule, target)]
        if not changed:
            raise UsageError(f"No rule in {control.ignore_rules_uri} hides the finding {finding.id}.")
        new = remove_ignore_rules(old.decode(), changed).encode()
        print_change(session, old, new)
        print_effect_of_removing(session, bucket, changed, target)
    else:
        table = "\n".join([*_format_rule(session, options, target, finding), ""])
        new = (old.rstrip() + b"\n\n").lstrip() + table.encode()
        changed = _parse_ignore_rules(new, control)[len(rules) :]
        if _normalize(changed[0]) in map(_normalize, rules):
            session.out.print_line(f"{control.ignore_rules_uri} already has this rule.")
            return SUCCESS
        print_change(session, old, new)
        print_effect_of_adding(session, bucket, changed, target)

    if not session.confirm(f"Change {control.ignore_rules_uri}?", assume_yes=options.yes):
        return FAILED
    save_rule_file(session, control, new, stored)
    command = format_stack_command(options.deployment, "scan", target.stack)
    session.out.print_note(f"`status` changes with each stack's next scan. To scan this one now: {command}")
    return SUCCESS


def _format_rule(
    session: CommandSession, options: IgnoreOptions, target: StoredFinding, finding: Finding
) -> list[str]:
    """Return the TOML lines of the rule that the options ask for."""
    limit = options.max_severity or SeverityLevel.CRITICAL
    if not (options.by or limit.is_at_least(finding.severity.level)):
        explain = format_cli_command(options.deployment, "explain", finding.id)
        raise UsageError(
            f"The finding is now {finding.severity.level}, not {limit}. See why with `{explain}`."
        )
    if options.all_stacks:
        return format_ignore_rule(None, finding, options.rule_reason)
    name = target.stack.name
    if not options.by:
        return format_ignore_rule(name, finding, options.rule_reason)

    try:
        role = shorten_role(parse_role(options.by), target.stack.account)
    except ValueError as error:
        raise UsageError(f"--by: {error}.") from None
    pattern = options.stack_pattern or glob.escape(name)
    if not fnmatchcase(name, pattern):
        raise UsageError(f"--stack: the pattern must match the finding's stack, {name}.")
    is_covered = is_written_by(target, role) and limit.is_at_least(finding.severity.level)
    if target.tracked and target.tracked.is_open and not is_covered:
        author = escape_controls(target.tracked.author_description)
        session.out.warn(
            f"the rule does not hide the finding's present {target.tracked.level} value. "
            f"Its author: {author}."
        )
    if target.stack.ref.is_placeholder:
        return format_creator_rule(role, options.rule_reason)
    role_level = _find_role_level(target, role)
    level = role_level or finding.severity.highest_level
    # An alert has the level that an override has set, but a rule needs the built-in one.
    if not limit.is_at_least(role_level or finding.severity.level):
        level = limit
    path: Path = finding.path
    if _is_in_address_list(finding):
        path = path[:1]
        session.out.print_line(
            f"The finding's path contains an address, so the rule covers all of {format_path(path)}: "
            f"any entry that role {role} adds, changes or removes, up to its max_severity."
        )
    return format_author_rule(pattern, finding.logical_id, path, role, level, options.rule_reason)


def _is_in_address_list(finding: Finding) -> bool:
    """Return whether a finding is an element of a list such as a security group's rules."""
    declaration = get_declaration(finding.resource_type)
    return declaration is not None and len(finding.path) > 1 and finding.path[0] in declaration.address_lists


def _find_role_level(target: StoredFinding, role: str) -> SeverityLevel | None:
    """Return the severity of a role's last value, if a value that may be worse has replaced it."""
    if target.tracked is None or is_written_by(target, role):
        return None
    for edit in reversed(target.tracked.revisions.edits):
        is_own_value = edit.author and edit.author.role == role and not edit.is_undo
        if is_own_value and edit.level is not SeverityLevel.CRITICAL:
            return edit.level
    return None


def _normalize(rule: IgnoreRule) -> IgnoreRule:
    """Remove the position and the reason, which do not change what a rule hides."""
    return replace(rule, number=0, line=0, reason="")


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
    return open_rule_file(session.with_state_location(target.state_location), stack.source)


def _parse_ignore_rules(body: bytes, control: ControlStore) -> list[IgnoreRule]:
    rules = parse_rule_file(body, control.ignore_rules_uri, control.kind).rules
    return [rule for rule in rules if isinstance(rule, IgnoreRule)]
