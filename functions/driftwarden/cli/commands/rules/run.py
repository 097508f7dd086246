"""The `rules` commands, which show, validate and store the rule file."""

from __future__ import annotations

import re
from collections.abc import Iterator
from difflib import unified_diff
from itertools import islice
from pathlib import Path
from typing import Final

from driftwarden.cli.lookup.sources import switch_source
from driftwarden.cli.options import list_scan_arguments
from driftwarden.cli.session import CommandSession
from driftwarden.core.deployment_outputs import CONTROL_OUTPUT
from driftwarden.core.errors import StateConflict
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.model import SourceKind
from driftwarden.core.rules.rule_file import RuleFile, parse_rule_file
from driftwarden.core.text_files import read_text
from driftwarden.fleet.deployment import StackScanTarget
from driftwarden.scan.evaluate.rule_checks import find_rule_problem
from driftwarden.state.bucket import FetchedObject
from driftwarden.state.control import ControlStore, open_control_store

_VERSION_LINE: Final = re.compile(rb"^# driftwarden-version: (\S+) (\S+)[^\n]*\n?", re.MULTILINE)


def open_rule_file(session: CommandSession, kind: SourceKind) -> ControlStore:
    """Return the store that has the rules of one source. Raises ConfigurationError without a deployment."""
    if kind is SourceKind.CDKD or session.options["control_bucket"]:
        return switch_source(session, kind).store.control
    deployment = session.deployment.find()
    return open_control_store(deployment.clients, deployment.get_output(CONTROL_OUTPUT))


def show_rules(session: CommandSession) -> int:
    """Print the stored file as UTF-8, so that it can be edited and stored again."""
    control = open_rule_file(session, _get_kind(session))
    stored = control.fetch_rule_file()
    if problem := control.load_rule_file().problem:
        session.out.warn(*problem)
    # The version comes last, so that line numbers agree with those in reports.
    version = f"# driftwarden-version: {control.ignore_rules_uri} {_get_version(stored)} (keep this line)\n"
    body = stored.body.removesuffix(b"\n") + b"\n" if stored and stored.body else b""
    session.out.write_document([body, version.encode()], None)
    return 0


def validate_rules(session: CommandSession, file: Path) -> int:
    """Print what a local file contains. Raises ConfigurationError if it is invalid."""
    parsed = _parse(session, read_text(file).encode(), file)
    session.out.print_line(
        f"{file} is valid: {len(parsed.rules):,} rule(s), {len(parsed.exclusions):,} exclusion(s), "
        f"{len(parsed.reminders)} reminder interval(s)."
    )
    return 0


def store_rules(session: CommandSession, file: Path) -> int:
    """Store a local file and print the change.

    Raises:
        ConfigurationError: The file is invalid.
        StateConflict: The stored file is not the version that the local one was made from.
    """
    content = read_text(file).encode()
    parsed, body = _parse(session, content, file), _VERSION_LINE.sub(b"", content)
    control = open_rule_file(session, _get_kind(session))
    stored, uri = control.fetch_rule_file(), control.ignore_rules_uri
    if body.splitlines() == (stored.body if stored else b"").splitlines():
        session.out.print_line(f"{uri} already has this content.")
        return 0
    version = dict(_VERSION_LINE.findall(content)).get(uri.encode(), b"").decode()
    print_change(session, stored.body if stored else b"", body)
    if (version or _get_version(None)) != _get_version(stored):
        cause = (
            "has changed since your `rules show`"
            if version
            else f"exists, and {file} does not name its version"
        )
        raise StateConflict(
            f"Nothing was stored: {uri} {cause}. Run `driftwarden rules show > {file}.new`, make your edit "
            "there, and store that file."
        )
    for warning in _check_listed_stacks(session, parsed):
        session.out.warn(warning)
    save_rule_file(session, control, body, stored)
    if parsed.exclusions:
        session.out.print_note(
            "Exclusions apply from each fleet's next run. `driftwarden scan` starts one now."
        )
    return 0


def print_change(session: CommandSession, old: bytes, new: bytes) -> None:
    """Print the difference between two versions of the file."""
    before, after = (body.decode(errors="replace").splitlines() for body in (old, new))
    lines = unified_diff(before, after, lineterm="", n=2)
    session.out.print_lines(
        StyledLine(line, "added" if line[0] == "+" else "removed" if line[0] == "-" else "dim")
        for line in islice(lines, 2, None)
    )


def save_rule_file(
    session: CommandSession, control: ControlStore, body: bytes, replaced: FetchedObject | None
) -> None:
    """Store a valid file. Raises StateConflict if `replaced` is no longer the stored one."""
    try:
        control.save_rule_file(body, replaced.etag if replaced else None)
    except StateConflict as error:
        raise StateConflict(f"Nothing was stored. {error} Run the command again.") from error
    session.out.print_line(f"Stored {control.ignore_rules_uri}. Each scan reads it.")


def _parse(session: CommandSession, body: bytes, file: Path) -> RuleFile:
    parsed = parse_rule_file(body, str(file), _get_kind(session))
    for rule in parsed.rules:
        if problem := find_rule_problem(rule, ()):
            session.out.warn(f"{rule} has no effect: {problem}")
    return parsed


def _check_listed_stacks(session: CommandSession, file: RuleFile) -> Iterator[str]:
    """Yield a warning for each exclusion that matches a listed stack. Without a deployment, yield none."""
    if not file.exclusions or session.options["control_bucket"]:
        return
    listed = session.deployment.find().list_targets(StackScanTarget)
    for exclusion in file.exclusions:
        if names := sorted({target.name for target in listed if exclusion.matches(target.stack_id)}):
            yield f"listed stacks cannot be excluded, so {exclusion.scope} does not cover {', '.join(names)}."


def _get_kind(session: CommandSession) -> SourceKind:
    """CDKD_STATE_BUCKET alone does not select cdkd's file, because many users always set it."""
    implied = SourceKind.CDKD if list_scan_arguments(["state_bucket"]) else SourceKind.CLOUDFORMATION
    return SourceKind(session.options["source"] or implied)


def _get_version(stored: FetchedObject | None) -> str:
    return stored.etag.strip('"') if stored else "none"
