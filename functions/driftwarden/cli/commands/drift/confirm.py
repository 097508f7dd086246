"""The confirmation that `drift --accept` and `drift --revert` ask for after a plan."""

from driftwarden.cli.commands.drift import DriftOptions
from driftwarden.cli.session import CommandSession


def confirm_changes(session: CommandSession, options: DriftOptions, change_count: int, question: str) -> bool:
    """Return whether to proceed: there are changes, this is not a dry run, and the user agrees."""
    if options.dry_run:
        session.out.print_line("Dry run. Nothing was changed.")
        return False
    if not change_count:
        session.out.print_line(f"Nothing here can be {options.action}ed.")
        return False
    if options.yes or session.out.confirm(question):
        return True
    session.out.print_line("Cancelled — nothing was changed.")
    return False
