"""The `stacks` command for a single state bucket."""

from __future__ import annotations

from collections.abc import Sequence

from driftwarden.cli.commands.session import CommandSession
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import StackRef


def print_stacks(session: CommandSession, refs: Sequence[StackRef]) -> int:
    """Print stacks, one per line or as a JSON array of {stack, region}."""
    if session.out.json:
        session.out.print_json([{"stack": ref.name, "region": ref.region} for ref in refs])
        return 0
    for ref in refs:
        session.out.print_line(format_stack_name(ref))
    return 0
