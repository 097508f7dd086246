"""The advice in the NEXT STEP section of `explain`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from driftwarden.cli.commands.explain.details import ResourceDetails
from driftwarden.core.findings import Finding
from driftwarden.core.model import Outcome, SourceKind
from driftwarden.reports.next_steps import NextStep
from driftwarden.reports.stack_commands import StackCommands
from driftwarden.scan.snapshots.reader import NOT_CHECKED


def iter_next_steps(
    details: ResourceDetails, commands: StackCommands, findings: Sequence[Finding]
) -> Iterator[NextStep]:
    """Yield the ways to resolve the findings, and then the advice for a clean or uncompared resource."""
    yield from commands.iter_remediation_steps(findings)
    yield from _offer_keep(details, commands, findings)
    if findings and not commands.ref.is_placeholder:
        yield NextStep("Deploying the same template does not undo a change", is_secondary=True)
    if findings and details.scanner:
        yield NextStep("To confirm the result now", commands.format_stack_command("scan"), is_secondary=True)
    for resource in details.report.resources:
        if resource.cause is not None:
            reason = resource.reason.rstrip(".") or "scan again"
            yield NextStep(f"Not fully compared ({resource.cause.value}): {reason}")
        if resource.outcome is Outcome.NOT_SUPPORTED:
            yield NextStep("This resource type is not supported. Check it in the AWS console")
        if resource.outcome is Outcome.CLEAN and not findings:
            yield NextStep(_explain_clean_result(details))


def _offer_keep(
    details: ResourceDetails, commands: StackCommands, findings: Sequence[Finding]
) -> Iterator[NextStep]:
    """Offer `keep` for the first finding that is a property value. Alerts never offer it."""
    # Only an acceptance has a time, `at`. An accepted value still belongs in the template.
    accepted = [f for f in details.report.findings if f.suppression and f.suppression.at]
    finding = next(filter(commands.can_keep, (*findings, *accepted)), None)
    if finding is None:
        return

    is_cdkd = commands.ref.source is SourceKind.CDKD
    if is_cdkd or any(item.construct_path for item in details.report.resources):
        yield NextStep("To see what to set in the CDK app", commands.format_keep(finding))
    else:
        command = commands.format_keep(finding, "--template", "template.yaml")
        yield NextStep("To write it into your template (prints a diff)", command)


def _explain_clean_result(details: ResourceDetails) -> str:
    """Return the advice for a clean resource, which may still have an open finding in the history."""
    if details.history is None or not details.history.updated_at:
        return f"{NOT_CHECKED} To check them, use the account, region and --deployment of the scanner"
    if any(item.is_open for item in details.tracked):
        return "The scanner's finding is still open, but this check did not see it. Confirm with a new scan"
    if details.report.findings:
        return "The differences above are suppressed. Review whether they are still intended"
    return "No action is needed"
