"""The `rules` commands, which show, validate and store the rule file."""

import re
from collections.abc import Container, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from driftwarden.cli.commands.rules import LocalFileOptions
from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.lookup.rule_file import (
    open_rule_file,
    print_diff,
)
from driftwarden.cli.options import ControlOptions, list_scan_arguments
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.errors import ConfigurationError, DriftwardenError, StateConflict
from driftwarden.core.formatting.names import format_count
from driftwarden.core.limits import MAX_REASON_CHARACTERS, MAX_RULE_FILE_BYTES
from driftwarden.core.rules.authors import remove_authors
from driftwarden.core.rules.ignore_rules import SeverityRule, list_stackless_overrides
from driftwarden.core.rules.rule_file import RuleFile, parse_rule_file
from driftwarden.core.stacks import SourceKind
from driftwarden.core.text_files import read_text
from driftwarden.deployment.lookup import StackScanTarget
from driftwarden.responses.rule_file import diff_rule_files, get_rule_file_body, save_rule_file
from driftwarden.scan.evaluate.rule_checks import find_rule_problem, find_stack_problem
from driftwarden.state.bucket import FetchedObject
from driftwarden.status.loader import load_status

_VERSION_LINE: Final = re.compile(rb"^# driftwarden-version: (\S+) (\S+)[^\n]*\n?", re.MULTILINE)
"""The comment that `rules show` appends: the URI of the stored file, and its ETag."""
_NO_FILE_VERSION: Final = "none"


def show_rules(options: ControlOptions) -> int:
    """Print the stored file as UTF-8, so that it can be edited and stored again."""
    session = create_session(options)
    control = open_rule_file(session, _get_kind(session))
    stored = control.fetch_rule_file()
    if problem := control.load_rule_file().problem:
        session.out.warn(*problem)
    # The version comes last, so that line numbers agree with those in reports.
    version = f"# driftwarden-version: {control.ignore_rules_uri} {_get_version(stored)} (keep this line)\n"
    body = get_rule_file_body(stored)
    if body:
        body = body.removesuffix(b"\n") + b"\n"
    session.out.write_document([body, version.encode()], None)
    return SUCCESS


def validate_rules(options: LocalFileOptions) -> int:
    """Print what a local file contains. Raises ConfigurationError if it is invalid."""
    session = create_session(options)
    file = options.file
    parsed = _parse(session, read_text(file, MAX_RULE_FILE_BYTES).encode(), file)
    if problems := list(_find_long_reasons(parsed)):
        raise ConfigurationError(*problems)
    session.out.print_line(
        f"{file} is valid: {format_count(len(parsed.rules), 'rule')}, "
        f"{format_count(len(parsed.exclusions), 'exclusion')}."
    )
    for clause in parsed.alerts.describe_routine_deletions():
        session.out.print_line(f"Routine deletion: {clause}.")
    return SUCCESS


def store_rules(options: LocalFileOptions) -> int:
    """Store a local file and print the change.

    Raises:
        ConfigurationError: The file is invalid.
        StateConflict: The stored file is not the version that the local one was made from.
    """
    session = create_session(options)
    file = options.file
    content = read_text(file, MAX_RULE_FILE_BYTES).encode()
    parsed = _parse(session, content, file)
    body = remove_authors(_VERSION_LINE.sub(b"", content))
    control = open_rule_file(session, _get_kind(session))
    stored = control.fetch_rule_file()
    old_body = get_rule_file_body(stored)
    uri = control.ignore_rules_uri
    if body.splitlines() == old_body.splitlines():
        session.out.print_line(f"{uri} already has this content.")
        return SUCCESS

    stored_reasons = {rule.reason for rule in control.select_valid_rules(stored).rules}
    if problems := list(_find_long_reasons(parsed, stored_reasons)):
        raise ConfigurationError("Nothing was stored.", *problems)

    versions_by_uri = dict(_VERSION_LINE.findall(content))
    version = versions_by_uri.get(uri.encode(), b"").decode()
    print_diff(session, diff_rule_files(old_body, body))
    if (version or _NO_FILE_VERSION) != _get_version(stored):
        if version:
            cause = "has changed since your `rules show`"
        else:
            cause = (
                f"exists, and {file} lacks the `driftwarden-version` comment that shows which version you "
                "edited"
            )
        raise StateConflict(
            f"Nothing was stored: {uri} {cause}. Run `driftwarden rules show > {file}.new`, make your edit "
            "there, and store that file."
        )

    for warning in (*_check_listed_stacks(session, parsed), *_check_overrides(session, parsed)):
        session.out.warn(warning)
    save_rule_file(session.out, session.clients.caller_arn, control, body.decode(), stored)
    if parsed.exclusions:
        session.out.print_note(
            "Exclusions apply from each fleet's next scan. `driftwarden scan` starts that scan now."
        )
    return SUCCESS


def _parse(session: CommandSession, body: bytes, file: Path) -> RuleFile:
    parsed = parse_rule_file(body, str(file), _get_kind(session))
    for rule in parsed.rules:
        if problem := find_stack_problem(rule) or find_rule_problem(rule):
            session.out.warn(f"{rule} has no effect: {problem}")
    return parsed


def _find_long_reasons(file: RuleFile, stored: Container[str] = ()) -> Iterator[str]:
    """The parser has no such limit, because a file that is already stored must load."""
    for rule in file.rules:
        if len(rule.reason) > MAX_REASON_CHARACTERS and rule.reason not in stored:
            yield (
                f"{rule.location}:{rule.line}: the reason has {len(rule.reason):,} characters, and the limit "
                f"is {MAX_REASON_CHARACTERS:,}."
            )


def _check_overrides(session: CommandSession, file: RuleFile) -> Iterator[str]:
    """Yield a warning for each severity override that applies to no watched stack."""
    overrides = [rule for rule in file.rules if isinstance(rule, SeverityRule)]
    if not overrides or session.options.control_bucket:
        return
    try:
        deployment = session.deployment.find()
        stacks = [row.stack_id for row in load_status(deployment.reports, deployment, datetime.now(UTC)).rows]
    except DriftwardenError:
        return  # Storing the file needs neither a deployment nor access to its reports.
    for rule in list_stackless_overrides(overrides, stacks):
        yield f"{rule} matches no watched stack. It is for {rule.scope}."


def _check_listed_stacks(session: CommandSession, file: RuleFile) -> Iterator[str]:
    """Yield a warning for each exclusion that matches a listed stack. Without a deployment, yield none."""
    if not file.exclusions or session.options.control_bucket:
        return
    listed = session.deployment.find().list_targets(StackScanTarget)
    for exclusion in file.exclusions:
        if names := sorted({target.name for target in listed if exclusion.matches(target.stack_id)}):
            yield (
                f"stacks that watched-stacks.toml lists by name cannot be excluded, so {exclusion.scope} "
                f"does not cover {', '.join(names)}."
            )


def _get_kind(session: CommandSession) -> SourceKind:
    """CDKD_STATE_BUCKET alone does not select cdkd's file, because many users always set it."""
    if session.options.source:
        return session.options.source
    if list_scan_arguments(["state_bucket"]):
        return SourceKind.CDKD
    return SourceKind.CLOUDFORMATION


def _get_version(stored: FetchedObject | None) -> str:
    if stored:
        return stored.etag.strip('"')
    return _NO_FILE_VERSION
