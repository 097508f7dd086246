"""Point the user to the edits in nested stacks. Each has its own template, so it needs its own `keep`."""

from __future__ import annotations

import shlex
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from driftwarden.cli.lookup.states import load_states
from driftwarden.cli.options import list_scan_arguments
from driftwarden.cli.session import CommandSession
from driftwarden.core.errors import DriftwardenError, StateError
from driftwarden.core.exit_codes import is_fully_compared
from driftwarden.core.findings import StackReport, SuppressionKind
from driftwarden.core.model import StackRef, StackState
from driftwarden.core.text_files import read_text
from driftwarden.keep.report import KeepReport, KeepResult, Status
from driftwarden.state.template.parser import parse_template


def load_nested_stacks(session: CommandSession, ref: StackRef) -> list[StackState | StackReport]:
    """Return the state of each nested stack, or a report that says why it is unreadable."""
    try:
        return load_states(session, session.store.list_nested(ref), raise_errors=False)
    except StateError as error:
        session.out.warn(f"The nested stacks were not checked: {error}")
        return []


def find_nested_file(file: Path, parent: StackRef, child: StackRef) -> Path:
    """Follow the local paths that `aws cloudformation package` and SAM accept. Otherwise return `FILE`."""
    # The name of a nested stack is `Parent~LogicalId~LogicalId`.
    logical_ids = child.name.removeprefix(parent.name).split("~")[1:]
    with suppress(DriftwardenError, LookupError, OSError, TypeError):
        for name in logical_ids:
            properties = dict(parse_template(read_text(file)).resources[name]["Properties"])
            file = file.parent / (properties.get("TemplateURL") or properties["Location"])
        if file.is_file():
            return file
    return Path("FILE")


def add_nested_stack(report: KeepReport, child: StackReport, template: Path | None) -> KeepReport:
    """Name each edit of a nested stack with the command that keeps it."""
    ref = child.ref
    arguments = ["driftwarden", "keep", ref.name]
    if template:
        arguments += ["--template", str(template)]
    arguments += ["--stack-region", ref.region, *list_scan_arguments()]
    reason = f"It is in a nested stack, which has its own template. Run `{shlex.join(arguments)}`."
    edits = [
        KeepResult(finding=item, status=Status.REFUSED, reason=reason)
        for item in child.findings
        if not item.suppression or item.suppression.kind is SuppressionKind.ACCEPTANCE
    ]
    if all(map(is_fully_compared, child.resources)):
        gaps = []
    else:
        gaps = [ref.name]
    return replace(report, results=[*report.results, *edits], not_compared=[*report.not_compared, *gaps])
