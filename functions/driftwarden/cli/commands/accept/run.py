"""The `accept` command: accept the live values of findings, or withdraw that."""

from collections.abc import Iterator, Sequence

from driftwarden.cli.commands.accept import AcceptOptions
from driftwarden.cli.exit_codes import FAILED, PARTIAL, SUCCESS
from driftwarden.cli.invocation import get_invocation
from driftwarden.cli.lookup.request_cautions import warn_about_requests
from driftwarden.cli.lookup.response_session import CallerSession
from driftwarden.cli.lookup.rule_file import print_diff
from driftwarden.cli.options import DriftAction
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.advice import format_cli_command
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.grouping import group_by
from driftwarden.core.showing import shows_values
from driftwarden.reports.text import format_entry
from driftwarden.responses.accept import (
    AcceptanceProposal,
    propose_acceptance,
    propose_acceptance_withdrawal,
)
from driftwarden.responses.rule_draft import LOCAL_RULE_NOTE
from driftwarden.responses.selection import SelectedFinding
from driftwarden.wording.description import describe_edits


def run_accept(options: AcceptOptions) -> int:
    """Accept findings, or withdraw their acceptances.

    Returns:
        Exit code 0, 1 if the user declined, or 2 if a named stack has a finding that cannot be accepted.

    Raises:
        UsageError: There is no such finding or acceptance, or a finding that an id names cannot be accepted.
    """
    # A local rule must match what `drift` reports, and needs no bucket.
    action = DriftAction.REPORT if options.ignore_file else DriftAction.ACCEPT
    session = create_session(
        options,
        regions=options.regions,
        ignore_file=options.ignore_file,
        action=action,
        trusts_absence=bool(options.ignore_file),
    )
    if options.withdraw:
        return _withdraw(session, options)
    return _accept(session, options)


def _accept(session: CommandSession, options: AcceptOptions) -> int:
    proposal = propose_acceptance(
        CallerSession(session), options.names, reason=options.reason, expires=options.expires
    )
    total = len(proposal.findings) + len(proposal.refusals)
    if not total:
        session.out.print_line("There is no open finding to accept.")
        return SUCCESS
    _print_preview(session, proposal)
    warn_about_requests(session, proposal)
    if proposal.question and not session.confirm(proposal.question, assume_yes=options.yes):
        return FAILED
    proposal.apply()
    get_invocation().handled_ids.update(item.id for item in proposal.findings)
    if left := len(proposal.refusals):
        session.out.warn(f"{left:,} of {format_count(total, 'finding')} could not be accepted.")
        return PARTIAL
    return SUCCESS


def _withdraw(session: CommandSession, options: AcceptOptions) -> int:
    proposal = propose_acceptance_withdrawal(CallerSession(session), options.names)
    print_diff(session, proposal.diff)
    if shows_values():
        session.out.print_lines(_format_findings(session, proposal.findings))
    for stack, _, logical_id, entry in proposal.acceptances:
        session.out.print_line(f"{logical_id}:{format_path(entry.path)} in stack {stack.description}")
        session.out.print_line(f"        accepted by {entry.accepted_by}: {entry.reason or 'no reason'}")
    if not session.confirm(proposal.question, assume_yes=options.yes):
        return FAILED
    proposal.apply()
    return SUCCESS


def _print_preview(session: CommandSession, proposal: AcceptanceProposal) -> None:
    out = session.out
    out.print_lines(_format_findings(session, proposal.findings))
    out.print_lines(StyledLine(f"! {text}", "warn") for text in proposal.refusals)
    if proposal.diff:
        print_diff(session, proposal.diff)
        out.print_line(LOCAL_RULE_NOTE)
    out.print_lines(StyledLine(text, "warn") for text in proposal.cautions)
    for text in proposal.outdated_rules:
        out.warn(text)


def _format_findings(session: CommandSession, findings: Sequence[SelectedFinding]) -> Iterator[StyledLine]:
    by_resource = group_by(findings, lambda item: (item.stack, item.details.resource))
    for (stack, resource), group in by_resource.items():
        yield StyledLine(f"{resource} in stack {stack.description}")
        for entry in describe_edits(item.details for item in group):
            yield from format_entry(entry, shows_ids=False)
        if unknown := [item.id for item in group if item.stored.tracked is None]:
            explain = format_cli_command(session.deployment.name, "explain", unknown[0])
            yield StyledLine(f"    To see who made this edit, run `{explain}`", "dim")
