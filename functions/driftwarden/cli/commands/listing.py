"""The `stacks` command for a single state bucket."""

from __future__ import annotations

from dataclasses import replace

from driftwarden.cli.commands.session import Selection, Session, selected
from driftwarden.wording.names import stack_name


def stacks(session: Session, selection: Selection) -> int:
    """Print the stacks that have state, one per line or as a JSON array of {stack, region}."""
    refs = selected(session, replace(selection, every=not selection.names))
    if session.out.json:
        session.out.payload([{"stack": ref.name, "region": ref.region} for ref in refs])
        return 0
    for ref in refs:
        session.out.say(stack_name(ref))
    return 0
