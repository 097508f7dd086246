"""The warnings of a stack's report about its managing tool, its rules, and values of unknown ownership."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from driftwarden.core.findings import SuppressionKind
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import StackState
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner


def iter_tool_warnings(state: StackState, results: Sequence[ResourceScanResult]) -> Iterator[str]:
    """Name the tool that manages the stack, if there is one and a difference is reported."""
    tool = find_managing_tool(state.ref)
    differences = [item for result in results for item in result.differences]
    if tool and not all(item.suppression for item in differences):
        yield tool.note


def iter_file_warnings(
    scanner: ResourceScanner, rules_source: str, results: Sequence[ResourceScanResult]
) -> Iterator[str]:
    """Name the files in S3 whose rules or acceptances applied.

    Any stack can have a deployment's name and outputs, so the reader must see whose files they are.
    """
    findings = [finding for result in results for finding in result.findings]
    kinds = {f.suppression.kind for f in findings if f.suppression and f.suppression.is_exception}
    if any(gap.acknowledged_by for result in results for gap in result.resource.gaps):
        kinds.add(SuppressionKind.RULE)
    is_rerated = any(finding.severity.built_in_level or scanner.trusted_accounts for finding in findings)
    if rules_source.startswith("s3://") and (SuppressionKind.RULE in kinds or is_rerated):
        yield f"findings are ignored or rated by the rules in {rules_source}"
    uri = scanner.state.acceptances_uri
    if uri and SuppressionKind.ACCEPTANCE in kinds:
        yield f"findings are suppressed by the accepted values in {uri}"


def iter_ownership_warnings(results: Sequence[ResourceScanResult]) -> Iterator[str]:
    """Name the resources with a difference that another stack may declare, once for each reason."""
    names_by_reason: dict[str, set[str]] = {}
    for result in results:
        for item in result.differences:
            if not item.suppression and item.is_foreign.is_unknown:
                names_by_reason.setdefault(item.is_foreign.reason, set()).add(result.record.logical_id)
    for reason in sorted(names_by_reason):
        names = ", ".join(sorted(names_by_reason[reason]))
        yield f"ownership could not be checked for {names}. {reason}"
