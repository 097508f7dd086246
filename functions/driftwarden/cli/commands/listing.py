"""The `stacks` command for a single state bucket."""

from __future__ import annotations

from dataclasses import replace

from driftwarden.cli.commands.session import CommandSession, StackSelection, resolve_stack_refs
from driftwarden.core.formatting.names import format_stack_name


def print_stacks(session: CommandSession, selection: StackSelection) -> int:
    """Print the stacks that have state, one per line or as a JSON array of {stack, region}."""
    refs = resolve_stack_refs(session, replace(selection, all_stacks=not selection.names))
    if session.out.json:
        session.out.print_json([{"stack": ref.name, "region": ref.region} for ref in refs])
        return 0
    for ref in refs:
        session.out.print_line(format_stack_name(ref))
    return 0
